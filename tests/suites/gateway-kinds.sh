#!/usr/bin/env bash
# Our definitions of Gateway API against the published ones: script/suite gateway-kinds CHECKOUT (of Gateway API 1.6.1).
set -euo pipefail
[ -d "${1:-}/config/crd" ] || { sed -n '2s/^# //p' "$0" >&2; exit 2; }
.venv/bin/python -m tests.suites.gateway_kinds "$1" | tee "$RESULT"
