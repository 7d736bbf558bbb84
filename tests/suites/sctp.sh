#!/usr/bin/env bash
# SCTP on three nodes under systemd, with Debian's kernel in QEMU. An hour, as root, after the suites vm and conformance have run once.
set -euo pipefail
inside=$(mktemp); trap 'rm -f "$inside" "$inside.log"' EXIT
.venv/bin/python -m compileall -q src tests >/dev/null    # the machine inside is slow
echo "cd $PWD; uname -srm; modprobe sctp; NAVARCH_PATIENCE=30 .venv/bin/python -u -m tests.suites.sctp" >"$inside"
code=0; VM_MEGABYTES=10240 bash tests/suites/vm/boot.sh "$inside" | tee "$inside.log" || code=$?
grep -E '^(Linux |- [a-z]+: |[0-9]+ of [0-9]+ passed)' "$inside.log" >"$RESULT" || true
exit $code
