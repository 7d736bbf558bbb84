#!/usr/bin/env bash
# The store under faults, with the full counts: script/suite durability [power|syscalls|flips|size]. As root.
set -euo pipefail
script/setup node dev
NAVARCH_DURABILITY=$RESULT .venv/bin/python -m pytest --timeout 7200 -k "${1:-}" \
  tests/contract/test_store_faults.py tests/clients/test_failing_disk.py ||
  { echo "- **Some tests have failed.**" >>"$RESULT"; exit 1; }
