"""A crun before 1.20 gives no HOME to a user whom the container's /etc/passwd does not name. Other runtimes give "/", and many
programs end without one; here a script gives it on crun's behalf."""

from __future__ import annotations

import os
import re
import shlex
import subprocess

from navarch.host.files import write_atomically
from navarch.host.platform import program
from navarch.node.layout import MachineLayout

GIVES_HOME = (1, 20)
"""The first release that does it itself."""

# What is in a container's /etc/passwd may be anything: a pipe, or endless. HOME comes last, as upstream's tests expect.
SCRIPT = r"""#!/bin/sh
file= before=
for word; do
  case $before in --bundle) file=$word/config.json ;; --process) file=$word ;; esac
  before=$word
done
if [ -n "$file" ]; then
  start=$(head -c 200 "$file") && user=${start#*'"user":{"uid":'} && user=${user%%[!0-9]*}
  [ "${user:-0}" = 0 ] ||
    dd if=TASKS/"$word"/rootfs/etc/passwd iflag=nonblock bs=1M count=1 2>/dev/null | grep -aq "^[^:]*:[^:]*:$user:" ||
    sed -i '/"env":\["/{/"HOME=/!s/\],"cwd":/,"HOME=\/"&/}' "$file"
fi
exec CRUN "$@"
"""


def command(layout: MachineLayout) -> str:
    """The path of what containerd runs as crun."""
    crun = program("crun")
    told = subprocess.run([crun, "--version"], capture_output=True, text=True, timeout=10, check=False).stdout
    version = re.match(r"crun version (\d+)\.(\d+)", told)
    if not version or (int(version[1]), int(version[2])) >= GIVES_HOME:
        return crun
    path = layout.state / "crun"
    tasks = layout.run / "containerd/io.containerd.runtime.v2.task/k8s.io"
    text = SCRIPT.replace("TASKS", shlex.quote(os.fspath(tasks))).replace("CRUN", shlex.quote(crun))
    write_atomically(path, text, 0o755)
    return str(path) if os.access(path, os.X_OK) else crun  # nothing runs from some file systems
