#!/usr/bin/env bash
# Kubernetes' own end-to-end tests: script/suite conformance FOLDER [FOCUS [SKIP]]. Half an hour, as root.
# FOLDER has the programs e2e.test and ginkgo as Kubernetes publishes them, and archives of the tests' images in images/ (CONFORMANCE.md).
# Without FOCUS, the conformance tests are run.
set -euo pipefail
[ -x "${1:-}/e2e.test" ] && [ -x "$1/ginkgo" ] || { sed -n '2,4s/^# //p' "$0" >&2; exit 2; }
exec .venv/bin/python -m tests.suites.conformance "$@"
