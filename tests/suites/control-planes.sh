#!/usr/bin/env bash
# Clusters grow to several control planes, on one machine and on three, and lose one. As root; takes some minutes.
set -euo pipefail
.venv/bin/python -m pytest --timeout 1800 -rpf tests/suites/control_planes.py "$@" | tee >(cat >&2) |
  sed -En 's/^(PASSED|FAILED) [^ ]*::test_([a-z_]*).*/- \L\1: \2/; T; y/_/ /; p' >"$RESULT"
