"""Starts, lists and removes the forks of a cluster. Each is one process, with a folder in the cluster's own."""

from __future__ import annotations

import os
import re
import select
import shutil
import subprocess
import time
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from typing import NamedTuple

import orjson

from navarch.cluster import kubeconfig, processes
from navarch.cluster.adminapi import AdminApi
from navarch.cluster.config import ClusterConfig
from navarch.cluster.errors import ClusterError
from navarch.host import config_file
from navarch.host.supervisor import Process
from navarch.machinery.types import Obj

FOLDER, FILE = "forks", "fork.json"
CHANGES, REHEARSAL = "/navarch/fork/changes", "/navarch/fork/rehearsal"
PATIENCE = 300.0
"""Seconds for reading or judging all objects of a large cluster."""


class Finding(NamedTuple):
    """Something that an upgrade breaks, or that is only deprecated."""

    what: str
    """setting, object, manifest or client."""
    name: str
    why: str
    breaks: bool = True


@dataclass(frozen=True, slots=True)
class Record:
    release: str
    created: float


@dataclass(frozen=True, slots=True)
class Fork:
    cluster: ClusterConfig
    name: str

    @property
    def folder(self) -> Path:
        return self.cluster.layout.state / FOLDER / self.name

    @property
    def context(self) -> str:
        return f"{kubeconfig.context_name(self.cluster)}{kubeconfig.FORK}{self.name}"

    def record(self) -> Record | None:
        return config_file.read(self.folder / FILE, Record)

    def process(self) -> Process | None:
        return Process.read(self.folder / "pid")

    def access(self) -> Obj:
        """Returns its administrator's kubeconfig. Raises ClusterError."""
        if not self.process():
            raise ClusterError(f"fork {self.name} has ended, and its objects with it; its log is {self.folder / 'log'}")
        return kubeconfig.renamed(orjson.loads((self.folder / "kubeconfig").read_bytes()), self.context)

    def changes(self) -> list[Obj]:
        return AdminApi(self.access()).request("GET", CHANGES, timeout=PATIENCE)

    def findings(self) -> list[Finding]:
        """Returns what its release would break of the cluster as it was copied."""
        found: list[Finding] = []
        try:
            requested = _requested(AdminApi.of(self.cluster).get("/metrics"))
        except OSError:
            requested = []
            found.append(Finding("client", "whoever only reads", "not judged: the cluster does not answer", False))
        answer = AdminApi(self.access()).request("POST", REHEARSAL, {"requested": requested}, PATIENCE)
        return [Finding(**each) for each in answer] + found


def _requested(metrics: str) -> list[tuple[str, str]]:
    """Returns apiVersion and resource of all that a server has served since its start."""
    found: set[tuple[str, str]] = set()
    for line in re.findall(r"^apiserver_request_total\{.*", metrics, re.MULTILINE):
        labels: dict[str, str] = dict(re.findall(r'(\w+)="([^"]*)"', line))
        if labels["resource"] and labels["code"].startswith("2"):
            found.add((f"{labels['group']}/{labels['version']}".removeprefix("/"), labels["resource"]))
    return sorted(found)


def of(cluster: ClusterConfig) -> list[Fork]:
    return [Fork(cluster, folder.name) for folder in sorted((cluster.layout.state / FOLDER).glob("*"))]


def start(fork: Fork, release: str) -> None:
    """Returns when its API server answers. Raises ClusterError, and leaves nothing of it then."""
    try:
        fork.folder.mkdir(0o700, parents=True)
    except FileExistsError:
        raise ClusterError(f"there is a fork {fork.name} already; `navarch fork rm {fork.name}` removes it") from None
    try:
        config_file.write(fork.folder / FILE, Record(release, time.time()))
        _start_process(fork)
    except BaseException:
        remove(fork)
        raise


def _start_process(fork: Fork) -> None:
    command = processes.navarch_command(fork.cluster.layout, "forked", fork.name)
    with open(fork.folder / "log", "ab") as log:
        started = subprocess.Popen(
            command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=log, start_new_session=True, cwd="/"
        )
    if process := Process.of(started.pid):
        process.write(fork.folder / "pid")
    assert started.stdout
    with started.stdout as said:
        if not (select.select([said], [], [], PATIENCE)[0] and said.readline()):
            last_words = (fork.folder / "log").read_text(errors="replace").strip().rpartition("\n")[2]
            raise ClusterError(f"fork {fork.name} did not start: {last_words or 'it said nothing'}")


def remove(fork: Fork) -> None:
    if process := fork.process():
        process.stop(5.0)
    with suppress(FileNotFoundError):
        shutil.rmtree(fork.folder)
    kubeconfig.remove_context(fork.context)


def rehearse(cluster: ClusterConfig, release: str) -> list[Finding]:
    """Returns what an upgrade to a release would break, tried on a fork that is gone afterwards. Raises ClusterError."""
    fork = Fork(cluster, f"rehearsal-{os.getpid()}")
    start(fork, release)
    try:
        return fork.findings()
    finally:
        remove(fork)
