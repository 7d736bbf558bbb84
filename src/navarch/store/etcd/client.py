"""A thin client of etcd: one member at a time, and the next when that one fails.

A member that has lost its leader keeps requests waiting for many seconds. So when a call fails, or an answer shows that there was
an election, the connection is replaced, and what is still under way on the old one a moment later is given up.
"""

from __future__ import annotations

import asyncio
import itertools
from collections.abc import AsyncGenerator, Generator
from contextlib import contextmanager
from functools import partial
from typing import Any

import grpc

from navarch.machinery.errors import StatusError
from navarch.machinery.types import Obj
from navarch.store.etcd.address import EtcdAddress
from navarch.store.etcd.messages import MESSAGES, PATHS
from navarch.store.interface import CompactedError, FullError, FutureError, UnavailableError

CALL_SECONDS = 30.0
PATIENCE_SECONDS = 5.0
"""How long a read is tried again. Each member gets its turn, however long the others have taken."""
RETRY_SECONDS = 0.1
GRACE_SECONDS = 1.0
"""How long calls may go on over a connection that was replaced."""
OPTIONS = (
    ("grpc.max_receive_message_length", -1),
    ("grpc.use_local_subchannel_pool", 1),  # a new connection inherits no backoff
    ("grpc.enable_http_proxy", 0),
    ("grpc.enable_retries", 0),
)
FULL = "it is full: run `navarch store defragment`, or first raise its --quota-backend-bytes"
REMEDIES = {
    "permission denied": "the user must be allowed to read and write all keys",
    "authentication failed": "the user or the password is wrong",
    "user name is empty": "it wants a user: etcd://USER@HOST?password-file=FILE",
}
"""Words of an error that every member would give -> what to do."""
HUNG_UP = ("TSI_DATA_CORRUPTED", "BAD_CERTIFICATE", "Socket closed", "reset by peer", "Broken pipe")
"""How gRPC tells that its certificate was refused, which TLS 1.3 does only after the handshake."""


class MemberError(UnavailableError):
    """One member has failed; another may do."""


class _Connection:
    """A channel to one member. It reads certificates when it is made, so a new one has those that were renewed."""

    def __init__(self, address: EtcdAddress, member: str) -> None:
        self.member = member
        if address.ca:
            files = [path.read_bytes() if path else None for path in (address.ca, address.key, address.cert)]
            self.channel = grpc.aio.secure_channel(member, grpc.ssl_channel_credentials(*files), OPTIONS)
        else:
            self.channel = grpc.aio.insecure_channel(member, OPTIONS)
        self.password = address.password_file.read_text().rstrip("\n") if address.password_file else None
        """None once nobody has to log in."""
        self.logging_in = asyncio.Lock()
        self.metadata = [("hasleader", "true")]
        self.calls: set[Any] = set()
        self._methods: dict[str, Any] = {}

    def start(self, method: str, request: Obj | None, seconds: float | None) -> Any:
        if method not in self._methods:
            shape: Any = self.channel.stream_stream if request is None else self.channel.unary_unary
            codec = MESSAGES.writer(f"{method}Request"), partial(MESSAGES.decode, f"{method}Response")
            self._methods[method] = shape(PATHS[method], *codec)
        return self._methods[method](request, timeout=seconds, metadata=tuple(self.metadata))

    async def close(self, grace: float) -> None:
        try:
            await asyncio.sleep(grace)
        finally:
            for call in list(self.calls):
                call.cancel()
            await self.channel.close()


class EtcdClient:
    """Calls raise UnavailableError, CompactedError or FutureError; a request that is too large gets a StatusError."""

    def __init__(self, address: EtcdAddress) -> None:
        self.address = address
        self._index = 0
        self._connection: _Connection | None = None
        self._closing: set[asyncio.Task[None]] = set()
        self._closed = False
        self._cluster = self._term = self._revision = 0

    async def call(self, method: str, request: Obj, seconds: float = CALL_SECONDS) -> Obj:
        """Calls once. After UnavailableError a write may or may not have happened."""
        return await self._call(await self._connect(), method, request, seconds)

    async def read(self, method: str, request: Obj, seconds: float = CALL_SECONDS) -> Obj:
        """Calls what does no harm twice, at one member after the other. Each round waits twice as long for an answer."""
        loop, members = asyncio.get_running_loop(), len(self.address.members)
        deadline = loop.time() + PATIENCE_SECONDS
        for attempt in itertools.count():
            try:
                return await self.call(method, request, min(seconds * 2 ** (attempt // members), CALL_SECONDS))
            except MemberError:
                if loop.time() > deadline and attempt + 1 >= members:
                    raise
            await asyncio.sleep(RETRY_SECONDS if attempt else 0)
        raise AssertionError("unreachable")

    async def watch(self, create: Obj) -> AsyncGenerator[list[Obj]]:
        """Yields the events of whole revisions."""
        connection = await self._connect()
        with self._calling(connection, "Watch", None, None) as stream:
            await stream.write({"create": {**create, "fragment": True}})
            events: list[Obj] = []
            async for answer in stream:
                self._learn(connection, answer["header"])
                if "compact_revision" in answer:
                    raise CompactedError(answer["compact_revision"])
                if answer.get("canceled"):
                    raise self._error(connection, answer.get("cancel_reason", "it has ended the watch"), None)
                events += answer.get("events", ())
                if events and not answer.get("fragment"):
                    yield events
                    events = []

    async def close(self) -> None:
        self._closed = True
        if self._connection is not None:
            self._replace(self._connection, 0)
        await asyncio.sleep(0)  # a task that is cancelled before it began would close nothing
        for task in self._closing:
            task.cancel()
        await asyncio.gather(*self._closing, return_exceptions=True)

    async def _connect(self) -> _Connection:
        if self._closed:
            raise UnavailableError("the client of etcd is closed")
        if self._connection is None:
            try:
                self._connection = _Connection(self.address, self.address.members[self._index])
            except OSError as error:
                raise UnavailableError(f"{error.filename} cannot be read: {error.strerror}") from None
        connection = self._connection
        if connection.password is not None:
            await self._log_in(connection)
        return connection

    async def _log_in(self, connection: _Connection) -> None:
        async with connection.logging_in:
            if connection.password is not None:
                request = {"name": self.address.user, "password": connection.password}
                answer = await self._call(connection, "Authenticate", request, PATIENCE_SECONDS)
                connection.metadata.append(("token", answer["token"]))
                connection.password = None

    async def _call(self, connection: _Connection, method: str, request: Obj, seconds: float) -> Obj:
        with self._calling(connection, method, request, seconds) as call:
            answer = await call
        self._learn(connection, answer.get("header", {}))
        return answer

    @contextmanager
    def _calling(
        self, connection: _Connection, method: str, request: Obj | None, seconds: float | None
    ) -> Generator[Any]:
        """Starts a call (without a request, a stream), and turns gRPC's errors into the store's."""
        call: Any = None
        try:
            connection.calls.add(call := connection.start(method, request, seconds))
            yield call
        except grpc.aio.AioRpcError as error:
            raise self._error(connection, error.details() or error.code().name, request) from None
        except (asyncio.CancelledError, asyncio.InvalidStateError, grpc.aio.BaseError):
            if (task := asyncio.current_task()) and task.cancelling():
                raise
            raise self._error(connection, "no answer", request) from None
        finally:
            if call is not None:
                connection.calls.discard(call)
                call.cancel()

    def _learn(self, connection: _Connection, header: Obj) -> None:
        self._cluster = self._cluster or header.get("cluster_id", 0)
        if header.get("cluster_id", self._cluster) != self._cluster:
            raise self._error(connection, "it is a member of another etcd than the one that answered first", None)
        self._revision = header.get("revision", self._revision)
        if (term := header.get("raft_term", 0)) > self._term:
            if self._term:
                self._replace(connection, 0)
            self._term = term

    def _error(self, connection: _Connection, text: str, request: Obj | None) -> Exception:
        if "has been compacted" in text:
            return CompactedError((request or {}).get("revision", 0) + 1)
        if "future revision" in text:
            return FutureError(self._revision)
        if "too large" in text or "larger than max" in text or "too many operations" in text:
            return StatusError(500, "", text)
        if "database space exceeded" in text:
            return FullError(f"etcd at {connection.member}: {FULL}")
        if remedy := next((remedy for words, remedy in REMEDIES.items() if words in text), ""):
            return UnavailableError(f"etcd at {connection.member}: {remedy}")
        self._replace(connection, 1)
        if "CERTIFICATE_VERIFY_FAILED" in text:
            text = f"its certificate has expired, or is not from the authority in {self.address.ca}"
        elif self.address.cert and not self._cluster and any(words in text for words in HUNG_UP):
            text = f"it hung up; it may not accept the certificate in {self.address.cert}, if that has expired or is of another authority"
        elif not (self._cluster or self.address.cert or "refused" in text):  # it has never answered
            text += "; if it wants certificates, the address needs ?ca=FILE&cert=FILE&key=FILE"
        return MemberError(f"etcd at {connection.member}: {text.rpartition(f'{connection.member}: ')[2]}")

    def _replace(self, connection: _Connection, step: int) -> None:
        """Has later calls go to the member `step` places further, unless the connection was replaced already."""
        if connection is self._connection:
            self._connection, self._index = None, (self._index + step) % len(self.address.members)
            closing = asyncio.create_task(connection.close(GRACE_SECONDS))
            self._closing.add(closing)
            closing.add_done_callback(self._closing.discard)
