#!/usr/bin/env bash
# Objects go from a real kube-apiserver to ours and back: script/suite moving PATH/TO/kube-apiserver [--record]
set -euo pipefail
[ -x "${1:-}" ] || { sed -n '2s/^# //p' "$0" >&2; exit 2; }
.venv/bin/python -u -m tests.suites.moving "$@" | tee "$RESULT"
