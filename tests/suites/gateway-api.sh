#!/usr/bin/env bash
# The conformance tests of Gateway API on a real cluster: script/suite gateway-api FOLDER [WORDS FOR THE TESTS]. As root.
# FOLDER has three programs, linked statically: gateway-conformance.test and echo-basic of Gateway API 1.6.1, and coredns.
# Where it has a folder crds, those definitions are applied first: the experimental ones add the test of retries.
set -euo pipefail
for program in gateway-conformance.test echo-basic coredns; do
  [ -x "${1:-}/$program" ] || { sed -n '2,4s/^# //p' "$0" >&2; exit 2; }
done
exec .venv/bin/python -m tests.suites.gateway_api "$@"
