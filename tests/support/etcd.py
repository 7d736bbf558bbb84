"""Real etcd processes on loopback. NAVARCH_TEST_ETCD names another program than the distribution's."""

from __future__ import annotations

import os
import subprocess
from collections.abc import AsyncGenerator
from contextlib import asynccontextmanager, suppress
from dataclasses import replace
from pathlib import Path

from tests.support.ports import free_port

from navarch.cluster.certificates import Authority
from navarch.machinery.types import Obj
from navarch.store.etcd.address import EtcdAddress
from navarch.store.etcd.client import EtcdClient
from navarch.store.interface import UnavailableError
from navarch.testing.files import keep_pair
from navarch.testing.inprocess import until

PROGRAM = os.environ.get("NAVARCH_TEST_ETCD", "etcd")


class Etcd:
    """The members of one etcd, by number."""

    def __init__(self, folder: Path, members: int, tls: bool, flags: tuple[str, ...]) -> None:
        folder.mkdir(parents=True, exist_ok=True)
        ports: set[int] = set()
        while len(ports) < 2 * members:
            ports.add(free_port())
        self.address = EtcdAddress(tuple(f"127.0.0.1:{ports.pop()}" for _ in range(members)))
        self.processes: dict[int, subprocess.Popen[bytes]] = {}
        self._peers = [f"http://127.0.0.1:{port}" for port in ports]
        self._folder, self._flags = folder, flags
        if members == 1:  # it need not wait a second to elect itself
            self._flags += ("--heartbeat-interval=10", "--election-timeout=100")
        if tls:
            authority = Authority.new("etcd-ca")
            ca, _ = keep_pair(folder, "ca", (authority.pem, authority.key_pem))
            cert, key = keep_pair(folder, "server", authority.server("etcd", [], ["127.0.0.1"]))
            self._flags += (f"--cert-file={cert}", f"--key-file={key}", f"--trusted-ca-file={ca}", "--client-cert-auth")
            self.address = EtcdAddress(self.address.members, ca, *keep_pair(folder, "client", authority.client("api")))

    def start(self, number: int) -> None:
        url, peer = f"http{'s' if self.address.ca else ''}://{self.address.members[number]}", self._peers[number]
        command = [
            PROGRAM, f"--name=m{number}", f"--data-dir={self._folder}/m{number}", f"--listen-client-urls={url}",
            f"--advertise-client-urls={url}", f"--listen-peer-urls={peer}", f"--initial-advertise-peer-urls={peer}",
            "--initial-cluster=" + ",".join(f"m{n}={each}" for n, each in enumerate(self._peers)), "--pre-vote", *self._flags,
        ]  # fmt: skip
        with open(self._folder / f"m{number}.log", "ab") as log:
            self.processes[number] = subprocess.Popen(command, stdout=log, stderr=log)

    def kill(self, number: int) -> None:
        process = self.processes.pop(number)
        process.kill()
        process.wait()

    async def status(self, number: int) -> Obj:
        """Returns a member's status; empty where it does not answer, or has no leader."""
        client = EtcdClient(replace(self.address, members=(self.address.members[number],)))
        try:
            with suppress(UnavailableError):
                return await client.call("Status", {}, 2.0)
            return {}
        finally:
            await client.close()

    async def leader(self) -> int:
        """Waits until all members that run have a leader among them, and returns it."""

        async def leaders() -> list[int]:
            found = {number: await self.status(number) for number in self.processes}
            answered = found if all(found.values()) else {}
            return [n for n, status in answered.items() if status.get("leader") == status["header"]["member_id"]]

        return (await until("etcd has a leader", leaders, seconds=90))[0]


@asynccontextmanager
async def etcd(folder: Path, *flags: str, members: int = 1, tls: bool = False) -> AsyncGenerator[Etcd]:
    made = Etcd(folder, members, tls, flags)
    try:
        for number in range(members):
            made.start(number)
        await made.leader()
        yield made
    finally:
        for number in list(made.processes):
            made.kill(number)
