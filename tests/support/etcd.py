"""Real etcd processes on loopback. NAVARCH_TEST_ETCD names another program than the distribution's."""

from __future__ import annotations

import asyncio
import os
import subprocess
from collections.abc import AsyncGenerator
from contextlib import AsyncExitStack, asynccontextmanager, closing, suppress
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

    def __init__(self, folder: Path, members: int, tls: bool, flags: tuple[str, ...], relayed: bool = False) -> None:
        folder.mkdir(parents=True, exist_ok=True)
        ports: set[int] = set()
        while len(ports) < 3 * members:
            ports.add(free_port())
        self.address = EtcdAddress(tuple(f"127.0.0.1:{ports.pop()}" for _ in range(members)))
        self.processes: dict[int, subprocess.Popen[bytes]] = {}
        self.cut_off: int | None = None
        """The member that clients reach and its peers do not. It needs `relayed`."""
        self._listening = [ports.pop() for _ in range(members)]
        self._advertised = list(ports) if relayed else self._listening
        self._peers = [f"http://127.0.0.1:{port}" for port in self._advertised]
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
            f"--advertise-client-urls={url}", f"--initial-advertise-peer-urls={peer}",
            f"--listen-peer-urls=http://127.0.0.1:{self._listening[number]}",
            "--initial-cluster=" + ",".join(f"m{n}={each}" for n, each in enumerate(self._peers)), "--pre-vote", *self._flags,
        ]  # fmt: skip
        with open(self._folder / f"m{number}.log", "ab") as log:
            self.processes[number] = subprocess.Popen(command, stdout=log, stderr=log)

    def kill(self, number: int) -> None:
        process = self.processes.pop(number)
        process.kill()
        process.wait()

    @asynccontextmanager
    async def relay(self, number: int) -> AsyncGenerator[None]:
        """Passes on what peers send to a member, and its answers."""
        tasks: set[asyncio.Task[None]] = set()

        def accept(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
            tasks.add(task := asyncio.create_task(self._relay(number, reader, writer)))
            task.add_done_callback(tasks.discard)

        with closing(await asyncio.start_server(accept, "127.0.0.1", self._advertised[number])):
            try:
                yield
            finally:
                for task in tasks:
                    task.cancel()

    async def _relay(self, number: int, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        ends = {number}

        async def carry(source: asyncio.StreamReader, target: asyncio.StreamWriter) -> None:
            with closing(target), suppress(OSError):
                while data := await source.read(1 << 16):
                    if data.startswith((b"GET ", b"POST ")):  # a header has the address of the sender
                        ends.update(n for n, peer in enumerate(self._peers) if peer.encode() in data)
                    while self.cut_off in ends:
                        await asyncio.sleep(0.1)
                    if target.is_closing():
                        return
                    target.write(data)
                    await target.drain()

        with closing(writer), suppress(OSError):
            answers, requests = await asyncio.open_connection("127.0.0.1", self._listening[number])
            await asyncio.gather(carry(reader, requests), carry(answers, writer))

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

        try:
            return (await until("etcd has a leader", leaders, seconds=90))[0]
        except AssertionError as error:
            for number, process in self.processes.items():
                log = (self._folder / f"m{number}.log").read_text(errors="replace")
                error.add_note(f"member {number}, exit code {process.poll()}; its log ends:\n{log[-2000:]}")
            raise


@asynccontextmanager
async def etcd(
    folder: Path, *flags: str, members: int = 1, tls: bool = False, relayed: bool = False
) -> AsyncGenerator[Etcd]:
    """`relayed`: the members reach each other through this event loop, so that one can be cut off."""
    made = Etcd(folder, members, tls, flags, relayed)
    async with AsyncExitStack() as relays:
        try:
            for number in range(members):
                if relayed:
                    await relays.enter_async_context(made.relay(number))
                made.start(number)
            await made.leader()
            yield made
        finally:
            for number in list(made.processes):
                made.kill(number)
