"""A cluster as a unit of systemd, where that runs: it comes back after a restart of the machine, and outlives the session
of whoever brought it up."""

from __future__ import annotations

import os
import subprocess
from collections.abc import Mapping, Sequence
from pathlib import Path

from navarch.cluster.config import ClusterConfig
from navarch.host.files import write_atomically

UNITS = Path("/etc/systemd/system")
PROXIES = ("http_proxy", "https_proxy", "all_proxy", "no_proxy")


def unit_name(config: ClusterConfig) -> str:
    return f"navarch-{config.name}.service"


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


def unit(config: ClusterConfig, command: Sequence[str], environment: Mapping[str, str]) -> str:
    """The unit's text. Its main process is the cluster's supervisor, which ends the others by itself; containers and the
    runtime's shims outlive both."""
    passed = [f"{name}={value}" for name, value in sorted(environment.items()) if name.lower() in PROXIES]
    variables = "".join(f"Environment={_quoted(variable)}\n" for variable in passed)
    start = " ".join(_quoted(word).replace("$", "$$") for word in command)
    return f"""\
# Written by `navarch up`, removed by `navarch down`.
[Unit]
Description=Navarch cluster {config.name}
Wants=network-online.target
After=network-online.target local-fs.target

[Service]
Type=exec
ExecStart={start}
{variables}StandardOutput=append:{config.logs}/supervisor.log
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


def install(config: ClusterConfig, command: Sequence[str]) -> None:
    """Writes the unit where it is not as it should be, and has it start with the machine. Starts nothing."""
    path, wanted = UNITS / unit_name(config), unit(config, command, os.environ)
    if not path.exists() or path.read_text() != wanted:
        write_atomically(path, wanted, 0o644)
        _systemctl("daemon-reload")
    _systemctl("enable", "--quiet", unit_name(config))


def start(config: ClusterConfig) -> None:
    _systemctl("restart", unit_name(config))


def is_active(config: ClusterConfig) -> bool:
    """Whether the unit runs, or is about to."""
    state = subprocess.run(["systemctl", "is-active", unit_name(config)], capture_output=True, text=True, check=False)
    return state.stdout.strip() in ("active", "activating")


def remove(config: ClusterConfig) -> None:
    """Stops the unit and forgets it; nothing where there is none."""
    path = UNITS / unit_name(config)
    if path.exists() and is_in_charge():
        _systemctl("disable", "--now", "--quiet", unit_name(config))
        path.unlink()
        _systemctl("daemon-reload")


def _systemctl(*words: str) -> None:
    done = subprocess.run(["systemctl", *words], capture_output=True, text=True, check=False)
    if done.returncode:
        raise OSError(f"systemctl {' '.join(words)}: {done.stderr.strip()}")
