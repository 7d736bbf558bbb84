"""A cluster as a unit of systemd, where that runs: it comes back after a restart of the machine, and outlives the session
of whoever brought it up."""

from __future__ import annotations

import os
import subprocess
from collections.abc import Mapping, Sequence
from pathlib import Path

from navarch.host.files import write_atomically
from navarch.node.layout import MachineLayout

UNITS = Path("/etc/systemd/system")
PROXIES = ("http_proxy", "https_proxy", "all_proxy", "no_proxy")


def unit_name(layout: MachineLayout) -> str:
    return f"{layout.label}.service"


def is_in_charge() -> bool:
    """Whether systemd runs, and what it starts would find itself where this process is."""
    if not Path("/run/systemd/system").is_dir():
        return False
    try:
        return all(
            os.stat(f"/proc/1/ns/{kind}").st_ino == os.stat(f"/proc/self/ns/{kind}").st_ino for kind in ("net", "mnt")
        )
    except OSError:
        return False


def unit(layout: MachineLayout, command: Sequence[str], environment: Mapping[str, str]) -> str:
    """The unit's text. Its main process is the cluster's supervisor, which ends the others by itself; containers and the
    runtime's shims outlive both."""
    passed = [f"{name}={value}" for name, value in sorted(environment.items()) if name.lower() in PROXIES]
    variables = "".join(f"Environment={_quoted(variable)}\n" for variable in passed)
    start = " ".join(_quoted(word).replace("$", "$$") for word in command)
    return f"""\
# Written by `navarch up`, removed by `navarch down`.
[Unit]
Description=Navarch cluster {layout.name}
Wants=network-online.target
After=network-online.target local-fs.target

[Service]
Type=exec
ExecStart={start}
{variables}StandardOutput=append:{layout.logs}/supervisor.log
StandardError=inherit
Restart=always
RestartSec=1
KillMode=process
TimeoutStopSec=60
Delegate=yes
TasksMax=infinity
LimitNOFILE=1048576

[Install]
WantedBy=multi-user.target
"""


def _quoted(word: str) -> str:
    escaped = word.replace("\\", "\\\\").replace('"', '\\"').replace("%", "%%")
    return f'"{escaped}"'


def install(layout: MachineLayout, command: Sequence[str]) -> None:
    """Writes the unit where it is not as it should be, and has it start with the machine. Starts nothing."""
    path, wanted = UNITS / unit_name(layout), unit(layout, command, os.environ)
    if not path.exists() or path.read_text() != wanted:
        write_atomically(path, wanted)
        _systemctl("daemon-reload")
    _systemctl("enable", "--quiet", unit_name(layout))


def start(layout: MachineLayout) -> None:
    _systemctl("restart", unit_name(layout))


def is_active(layout: MachineLayout) -> bool:
    """Whether the unit runs, or is about to."""
    state = subprocess.run(["systemctl", "is-active", unit_name(layout)], capture_output=True, text=True, check=False)
    return state.stdout.strip() in ("active", "activating")


def remove(layout: MachineLayout) -> None:
    """Stops the unit and forgets it; nothing where there is none."""
    path = UNITS / unit_name(layout)
    if path.exists() and is_in_charge():
        _systemctl("disable", "--now", "--quiet", unit_name(layout))
        path.unlink()
        _systemctl("daemon-reload")


def _systemctl(*words: str) -> None:
    done = subprocess.run(["systemctl", *words], capture_output=True, text=True, check=False)
    if done.returncode:
        raise OSError(f"systemctl {' '.join(words)}: {done.stderr.strip()}")
