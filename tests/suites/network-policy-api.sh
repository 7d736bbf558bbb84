#!/usr/bin/env bash
# The conformance tests of ClusterNetworkPolicy on three nodes: script/suite network-policy-api BINARY AGNHOST [WORDS FOR BINARY]. 20 minutes, as root.
# BINARY is the compiled test of network-policy-api 0.2, and AGNHOST an archive of that image.
set -euo pipefail
[ -x "${1:-}" ] && [ -f "${2:-}" ] || { sed -n '2,3s/^# //p' "$0" >&2; exit 2; }
exec .venv/bin/python -m tests.suites.network_policy_api "$@"
