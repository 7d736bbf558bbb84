#!/usr/bin/env bash
# Clusters grow to several control planes, on one machine and on three, and lose one. As root; takes some minutes.
set -euo pipefail
.venv/bin/python -m pytest tests/suites/control_planes.py "$@"
echo "All passed." >"$RESULT"
