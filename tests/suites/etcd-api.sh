#!/usr/bin/env bash
# A real kube-apiserver on the embedded store: script/suite etcd-api PATH/TO/kube-apiserver
set -euo pipefail
[ -x "${1:-}" ] || { sed -n '2s/^# //p' "$0" >&2; exit 2; }
.venv/bin/python -u -m tests.suites.etcd_api "$1" | tee "$RESULT"
