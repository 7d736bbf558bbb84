#!/usr/bin/env bash
# Load balancers, volumes and snapshots on AWS under failing calls and crashes, on virtual time: script/suite aws-faults [SEEDS].
set -euo pipefail
script/setup dev
seeds=${1:-200}
NAVARCH_TEST_AWS_SEEDS=$seeds .venv/bin/python -m pytest -q tests/sim/test_aws_faults.py
echo "$seeds seeds passed: every Service, Ingress and Gateway had its load balancer, every claim its volume, every VolumeSnapshot its snapshot, and nothing was left of those that went." >>"$RESULT"
