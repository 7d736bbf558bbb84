#!/usr/bin/env bash
# 500 kills of API servers and of etcd under 32 clients, judged for linearizability: script/suite kills [sqlite|etcd]
set -euo pipefail
NAVARCH_DURABILITY=$RESULT .venv/bin/python -m pytest --timeout 7200 -k "${1:-}" tests/clients/test_linearizable.py ||
  { echo "- **Some tests have failed.**" >>"$RESULT"; exit 1; }
