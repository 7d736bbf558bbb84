"""Starts, renews and stops the simulated cluster. It is one process of the user's, which takes orders at a unix socket."""

from __future__ import annotations

import os
import select
import shutil
import socket
import subprocess
import sys
from pathlib import Path

import orjson

from navarch.cluster.errors import ClusterError
from navarch.machinery.types import Obj

SOCKET, LOG, FOLDER = "socket", "log", "cluster"
FORK, STOP, DONE = b"fork\n", b"stop\n", b"done\n"
PATIENCE = 120.0
LONGEST_PATH = 103 if sys.platform == "darwin" else 107
"""The bytes that the path of a unix socket may have."""


def fresh(home: Path) -> Obj:
    """Returns the kubeconfig of a cluster with six machines and nothing on them. Raises ClusterError."""
    if not _fits(home):
        raise ClusterError(
            f"the path {home} is too long for the simulated cluster's socket. Name a shorter folder of your own: export XDG_STATE_HOME=FOLDER"
        )
    if not _order(home, FORK):
        _start(home)
        if not _order(home, FORK):
            raise ClusterError(f"the simulated cluster did not start; its log is {home / LOG}")
    return orjson.loads((home / FOLDER / "kubeconfig").read_bytes())


def stop(home: Path) -> None:
    if _fits(home):
        _order(home, STOP)
    (home / SOCKET).unlink(missing_ok=True)
    shutil.rmtree(home / FOLDER, ignore_errors=True)


def _fits(home: Path) -> bool:
    return len(os.fsencode(home / SOCKET)) <= LONGEST_PATH


def _order(home: Path, order: bytes) -> bool:
    """Returns whether the process was there and has done it."""
    with socket.socket(socket.AF_UNIX) as connection:
        connection.settimeout(PATIENCE)
        try:
            connection.connect(str(home / SOCKET))
            connection.sendall(order)
            return connection.recv(len(DONE)) == DONE
        except (FileNotFoundError, ConnectionError):
            return False


def _start(home: Path) -> None:
    command = [sys.executable, "-m", "navarch.learn.simulator", str(home)]
    with open(home / LOG, "wb") as log:
        started = subprocess.Popen(
            command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=log, start_new_session=True, cwd="/"
        )
    assert started.stdout
    with started.stdout as said:
        if not (select.select([said], [], [], PATIENCE)[0] and said.readline()):
            started.kill()
