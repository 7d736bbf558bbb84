#!/usr/bin/env bash
# SCTP on three nodes, our checks and Kubernetes' own tests: script/suite sctp FOLDER, as for conformance. As root.
# Of the images, only agnhost is needed. Where the kernel has no SCTP, Debian's is run in QEMU as the suite vm sets it up: that takes hours.
set -euo pipefail
[ -x "${1:-}/e2e.test" ] && [ -x "$1/ginkgo" ] || { sed -n '2,3s/^# //p' "$0" >&2; exit 2; }
inside=$(mktemp); trap 'rm -f "$inside" "$inside.log"' EXIT
printf 'cd %q; uname -srm; NAVARCH_PATIENCE=30 .venv/bin/python -u -m tests.suites.sctp %q\n' "$PWD" "$1" >"$inside"
machine=()
if [ ! -d /proc/net/sctp ] && ! modprobe -q sctp; then
  .venv/bin/python -m compileall -q src tests >/dev/null    # the machine inside is slow
  machine=(tests/suites/vm/boot.sh)
fi
code=0; VM_MEGABYTES=10240 bash "${machine[@]}" "$inside" | tee "$inside.log" || code=$?
grep -E '^(Linux |- [a-z]+: |[0-9]+ of [0-9]+ passed)' "$inside.log" | sed '/^[0-9]/s/.*/\nOf the tests of Kubernetes, &\n/' >"$RESULT" || true
exit $code
