#!/usr/bin/env bash
# The README's way from `aws eks create-cluster` to the application on DynamoDB, typed as it stands there. As root; five minutes.
set -euo pipefail
script/setup node dev
wheels=$(mktemp -d); trap 'rm -rf "$wheels"' EXIT    # the test's machine reaches no registry
.venv/bin/python -m pip download -q --disable-pip-version-check --dest "$wheels" boto3 flask
BASE=$(container/base.sh) PIP_NO_INDEX=1 PIP_FIND_LINKS=$wheels .venv/bin/python -u -m tests.suites.aws | tee "$RESULT"
