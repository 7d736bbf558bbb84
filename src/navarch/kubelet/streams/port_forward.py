"""Port-forward, served by the kubelet itself: a port of a pod is one in its network namespace."""

from __future__ import annotations

import asyncio
import errno
import os
import resource
import socket
from collections.abc import Coroutine, Iterable, Sequence
from contextlib import suppress
from typing import Any

from navarch.http import spdy, websocket
from navarch.http.messages import Request, Response, Tunnel
from navarch.kernel import namespaces
from navarch.kubelet.streams.channels import ByteStream, Channels, copy

PROTOCOL = "portforward.k8s.io"
TUNNELLED = f"{spdy.PROTOCOL}+{PROTOCOL}"
CHANNELS = ("v4.channel.k8s.io", "v4.base64.channel.k8s.io")
VERSION = "X-Stream-Protocol-Version"
MOST_CONNECTIONS = 2000
"""Connections to pods that one client may have at once, those included that it has left and the pod has not."""
MOST_UNPAIRED = 100
"""Streams that may wait for the other of their pair; then the first ones go."""
MOST_PORTS = 127
"""Ports of one WebSocket: each has two channels, and a channel's number is a byte."""
LOOPBACKS = ((socket.AF_INET, "127.0.0.1"), (socket.AF_INET6, "::1"))


class Refused(Exception):
    """A request that cannot be served; the text is for its client."""

    def __init__(self, status: int, message: str) -> None:
        super().__init__(message)
        self.status = status


def serve(request: Request, pod: str, namespace: str) -> Response:
    """The answer to an upgrade. `pod` names the pod to clients, `namespace` is the path of its network namespace. Raises
    Refused."""
    forwarder = Forwarder(pod, namespace)
    if not websocket.wanted(request):
        offered = [text.strip() for text in request.headers.get(VERSION.lower(), "").split(",") if text.strip()]
        if offered and PROTOCOL not in offered:
            why = f"client supports {offered}, server accepts [{PROTOCOL}]"
            raise Refused(403, f"unable to upgrade: unable to negotiate protocol: {why}")
        headers = [("Connection", "Upgrade"), ("Upgrade", spdy.PROTOCOL), (VERSION, PROTOCOL)]
        return Response(101, headers=headers, upgrade=forwarder.over_spdy)
    shaken = websocket.handshake(request, (TUNNELLED, *CHANNELS))
    if shaken is None:
        raise Refused(403, "")
    headers, protocol = shaken
    if protocol == TUNNELLED:
        return Response(101, headers=headers, upgrade=lambda near: forwarder.over_spdy(websocket.MessageTunnel(near)))
    ports = ports_of(request)
    return Response(101, headers=headers, upgrade=lambda near: forwarder.over_channels(near, protocol, ports))


def ports_of(request: Request) -> Sequence[int]:
    """The ports that a WebSocket is for: given several times, or with commas. Raises Refused."""
    given = request.query.get("port", [])
    if not given:
        raise Refused(400, 'query parameter "port" is required')
    found: list[int] = []
    for text in ",".join(given).split(","):
        if not _is_port(text):
            raise Refused(400, f'unable to parse "{text}" as a port')
        found.append(int(text))
    if len(found) > MOST_PORTS:
        raise Refused(400, f"{len(found)} ports are more than the {MOST_PORTS} that one connection may have")
    return found


class Forwarder:
    """Connections to the ports of one pod."""

    def __init__(self, pod: str, namespace: str) -> None:
        self._pod, self._namespace = pod, namespace

    async def over_spdy(self, near: Tunnel) -> None:
        """Serves any number of connections, each a pair of streams with one request id: for data, and for an error."""
        waiting: dict[str, spdy.Stream] = {}
        tasks: set[asyncio.Task[None]] = set()

        def start(work: Coroutine[Any, Any, None]) -> None:
            task = asyncio.ensure_future(work)
            tasks.add(task)
            task.add_done_callback(tasks.discard)

        def accept(stream: spdy.Stream) -> bool:
            port, kind = stream.headers.get("port", ""), stream.headers.get("streamtype")
            if kind not in ("data", "error") or not _is_port(port) or len(tasks) >= MOST_CONNECTIONS:
                return False
            request = stream.headers.get("requestid") or str(stream.id - 2 * (kind == "data"))
            other = waiting.pop(request, None)
            if other is None:
                waiting[request] = stream
                if len(waiting) > MOST_UNPAIRED:
                    start(waiting.pop(next(iter(waiting))).reset())
            elif other.headers["streamtype"] == kind:
                return False
            else:
                data, error = (stream, other) if kind == "data" else (other, stream)
                start(self._forward(int(port), data, error))
            return True

        session = spdy.Session(near, accept)
        try:
            await session.run()
        finally:
            _cancel(tasks)
            session.close()

    async def over_channels(self, near: Tunnel, protocol: str, ports: Sequence[int]) -> None:
        """Serves one connection to each port, in two channels that begin with the port's number."""
        channels = Channels(near, protocol, 2 * len(ports))
        pairs = list(zip(ports, channels.all[::2], channels.all[1::2], strict=True))
        for port, *pair in pairs:
            for channel in pair:
                await channel.write(port.to_bytes(2, "little"))
        client = asyncio.ensure_future(channels.run())
        all_over = asyncio.gather(*(self._forward(*each) for each in pairs))
        try:
            await asyncio.wait((client, all_over), return_when=asyncio.FIRST_COMPLETED)
            await channels.close()
        finally:
            _cancel((client, all_over))

    async def _forward(self, port: int, data: ByteStream, error: ByteStream) -> None:
        """One connection, until the pod ends it. That it is refused is told; that it breaks is no error of forwarding:
        clients would give up all connections for it."""
        error.ignore()
        try:
            try:
                pod = await connect(self._namespace, port)
            except OSError as why:
                await error.write(f"error forwarding port {port} to pod {self._pod}: {why}".encode())
            else:
                sending = asyncio.ensure_future(copy(data, pod))
                try:
                    await copy(pod, data)
                finally:
                    sending.cancel()
                    pod.close()
            data.ignore()
            await data.finish()
            await error.finish()
        except ConnectionError:
            data.ignore()  # what nobody will read would hold up the other streams


class PodPort:
    """A connection to a port in a pod."""

    def __init__(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        self._reader, self._writer = reader, writer

    async def read(self) -> bytes:
        return await self._reader.read(1 << 16)

    async def write(self, data: bytes) -> None:
        self._writer.write(data)
        await self._writer.drain()

    async def finish(self) -> None:
        with suppress(OSError):
            self._writer.write_eof()

    def ignore(self) -> None:
        """Nothing to do: it is closed when its client has gone."""

    def close(self) -> None:
        self._writer.close()


async def connect(namespace: str, port: int) -> PodPort:
    """A connection to localhost:`port` within a network namespace. Raises OSError, in the words of upstream's clients."""
    loop, reasons = asyncio.get_running_loop(), list[str]()
    for version, (family, address) in zip((4, 6), LOOPBACKS, strict=True):
        made = await asyncio.to_thread(_socket_within, namespace, family)
        try:
            await loop.sock_connect(made, (address, port))
            return PodPort(*await asyncio.open_connection(sock=made))
        except OSError as error:
            made.close()
            shown = f"[{address}]" if version == 6 else address
            why = os.strerror(error.errno or 0).lower()
            reasons.append(f"IPv{version}: dial tcp{version} {shown}:{port}: connect: {why}")
    raise OSError(f"failed to connect to localhost:{port} inside namespace, {' '.join(reasons)}")


def _socket_within(namespace: str, family: int) -> socket.socket:
    """A socket belongs to the namespace that its thread was in when it was made."""
    with namespaces.in_network(namespace):
        made = socket.socket(family, socket.SOCK_STREAM)
    made.setblocking(False)
    if made.fileno() > resource.getrlimit(resource.RLIMIT_NOFILE)[0] // 2:
        made.close()  # the other half is for the node's own work
        raise OSError(errno.EMFILE, os.strerror(errno.EMFILE))
    return made


def _is_port(text: str) -> bool:
    return text.isascii() and text.isdigit() and len(text) < 6 and 0 < int(text) < 1 << 16


def _cancel(tasks: Iterable[asyncio.Future[Any]]) -> None:
    for task in list(tasks):
        task.cancel()
