#!/usr/bin/env bash
# Kubernetes' own tests of the network on three nodes: script/suite network FOLDER, as for conformance. Half an hour, as root.
set -euo pipefail
cloud='Provider:GCE|KubeProxyDaemonSetMigration'
internet='Feature:Networking-(IPv4|IPv6|DNS)'
exec bash tests/suites/conformance.sh "${1:-}" '\[sig-network\]' "$cloud|$internet|Feature:SCTPConnectivity"
