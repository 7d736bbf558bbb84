#!/usr/bin/env bash
# The README's way from `aws eks create-cluster` to the application on DynamoDB, typed as it stands there. As root; five minutes.
set -euo pipefail
script/setup node dev aws-local
.venv/bin/python -u -m tests.suites.aws | tee "$RESULT"
