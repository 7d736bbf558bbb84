#!/usr/bin/env bash
# The suite conformance on three control planes and three members of etcd: script/suite conformance-etcd FOLDER [FOCUS [SKIP]]. As root.
set -euo pipefail
NAVARCH_UP_OPTIONS="--control-planes 3 ${NAVARCH_UP_OPTIONS:-}" exec bash tests/suites/conformance.sh "$@"
