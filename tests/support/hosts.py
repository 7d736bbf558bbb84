"""Hosts for tests of packets: network namespaces, the cables between them, and servers that say whom they see.

A host has no way to the machine's own network, and it ends with the process that made it.
"""

from __future__ import annotations

import contextlib
import ctypes
import os
import select
import socket
import subprocess
import threading
from collections.abc import Generator
from typing import Any, NamedTuple

from tests.support.harness import CLONE_NEWNET, LIBC, run

from navarch.kernel import iproute, sysctl

KINDS = {"tcp": socket.SOCK_STREAM, "udp": socket.SOCK_DGRAM}
THIS_THREAD = "/proc/thread-self/ns/net"


class Reply(NamedTuple):
    server: str
    """The name of the host that answered."""
    client: str
    """The address that it saw the request come from."""


class Host:
    """A network namespace: a new one with nothing but loopback, or the one at `path` (/proc/PID/ns/net)."""

    def __init__(self, name: str, path: str = "") -> None:
        self.name = name
        self._closed = threading.Event()
        with _returning():
            if not path:
                _checked(LIBC.unshare(CLONE_NEWNET))
                sysctl.write("net/ipv6/conf/default/accept_dad", "0")
                iproute.run("link", "set", "lo", "up")
            self._descriptor = os.open(path or THIS_THREAD, os.O_RDONLY)
        self.path = f"/proc/{os.getpid()}/fd/{self._descriptor}"

    @contextlib.contextmanager
    def entered(self) -> Generator[None]:
        """Puts this thread on the host. Sockets, threads and processes that it makes meanwhile stay there."""
        with _returning():
            _checked(LIBC.setns(self._descriptor, CLONE_NEWNET))
            yield

    def run(self, *words: str, **options: Any) -> subprocess.CompletedProcess[str]:
        with self.entered():
            return run(*words, **options)

    def ip(self, *commands: str) -> None:
        with self.entered():
            iproute.batch(commands)

    def connect(self, link: str, other: Host, other_link: str) -> None:
        """Lays a cable to another host; both ends are up, and have no address."""
        self.ip(f"link add {link} type veth peer name {other_link} netns {other.path}", f"link set {link} up")
        other.ip(f"link set {other_link} up")

    def socket(self, address: str, protocol: str = "tcp") -> socket.socket:
        """Makes a socket of the address's family on this host."""
        with self.entered():
            return socket.socket(socket.AF_INET6 if ":" in address else socket.AF_INET, KINDS[protocol])

    def serve(self, port: int, protocol: str = "tcp") -> None:
        """Answers whatever comes to the port, in both families, with a `Reply`, until the host is closed."""
        server = self.socket("::", protocol)
        server.bind(("::", port))
        if protocol == "tcp":
            server.listen(1024)
        threading.Thread(target=self._answer, args=(server,), daemon=True).start()

    def ask(self, address: str, port: int, protocol: str = "tcp", timeout: float = 2.0) -> Reply:
        """Asks a server of `serve` over a new connection. Raises OSError; TimeoutError where packets are dropped."""
        with self.socket(address, protocol) as client:
            client.settimeout(timeout)
            client.connect((address, port))
            client.send(b"?")
            return Reply(*client.recv(200).decode().split())

    def close(self) -> None:
        self._closed.set()
        os.close(self._descriptor)

    def _answer(self, server: socket.socket) -> None:
        peers: dict[socket.socket, Any] = {}
        while not self._closed.is_set():
            for ready in select.select([server, *peers], [], [], 0.2)[0]:
                with contextlib.suppress(OSError):
                    if server.type == socket.SOCK_DGRAM:
                        peer = server.recvfrom(65535)[1]
                        server.sendto(self._reply(peer), peer)
                    elif ready is server:
                        peers.update([server.accept()])
                    elif ready.recv(65535):
                        ready.send(self._reply(peers[ready]))
                    else:
                        del peers[ready]
                        ready.close()
        for each in (server, *peers):
            each.close()

    def _reply(self, peer: tuple[str, int]) -> bytes:
        return f"{self.name} {peer[0].removeprefix('::ffff:')}".encode()


@contextlib.contextmanager
def _returning() -> Generator[None]:
    home = os.open(THIS_THREAD, os.O_RDONLY)
    try:
        yield
    finally:
        _checked(LIBC.setns(home, CLONE_NEWNET))
        os.close(home)


def _checked(result: int) -> None:
    if result:
        raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()))
