#!/usr/bin/env bash
# 100,000 events for watchers that move between two API servers on etcd, with kills and compaction. Five minutes.
set -euo pipefail
NAVARCH_TWIN_EVENTS=100000 .venv/bin/python -m pytest -s tests/clients/test_watches_across_servers.py |
  tee >(cat >&2) | grep -E '^(- |FAILED)' >"$RESULT"
