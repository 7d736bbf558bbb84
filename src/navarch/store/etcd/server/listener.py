"""Serves etcd's services at a unix socket. Nobody logs in: only the owner of the socket's folder can reach it."""

from __future__ import annotations

import asyncio
import os
import socket
from collections.abc import AsyncGenerator, AsyncIterator, Awaitable, Callable
from contextlib import aclosing, asynccontextmanager
from functools import partial
from pathlib import Path
from typing import Any

import grpc

from navarch.machinery.clock import World
from navarch.machinery.types import Obj
from navarch.store.engines import maintenance_of
from navarch.store.etcd.messages import MESSAGES, SERVICES
from navarch.store.etcd.server.keys import MEMBER, RefusedError, header
from navarch.store.etcd.server.kv import KvService
from navarch.store.etcd.server.leases import Leases
from navarch.store.etcd.server.watches import WatchStream
from navarch.store.interface import ClosedError, CompactedError, FutureError, Store, UnavailableError

VERSION = "3.5.13"
"""The API's version: the first whose progress notifications a kube-apiserver trusts."""
OPTIONS = (
    ("grpc.max_receive_message_length", 16 << 20),
    ("grpc.keepalive_permit_without_calls", 1),
    ("grpc.http2.max_ping_strikes", 0),  # etcd's clients ping more often than gRPC allows by default
)


@asynccontextmanager
async def serve_etcd(store: Store, world: World, path: Path) -> AsyncGenerator[None]:
    """Serves a store that this process has for itself. Raises OSError."""
    _prepare(path)
    leases = Leases(store, world)
    await leases.load()
    server = grpc.aio.server(handlers=_handlers(store, world, leases), options=OPTIONS)
    try:
        server.add_insecure_port(f"unix://{path.absolute()}")
    except RuntimeError:
        raise OSError(f"no socket can be made at {path}; is another file there?") from None
    await server.start()
    expiring = asyncio.create_task(leases.expire())
    try:
        yield
    finally:
        expiring.cancel()
        await server.stop(None)


def _prepare(path: Path) -> None:
    path.parent.mkdir(mode=0o700, parents=True, exist_ok=True)
    folder = path.parent.stat()
    if folder.st_mode & 0o077 or folder.st_uid != os.geteuid():
        raise OSError(f"others can enter {path.parent}; put the socket into a new folder, or one of mode 700")
    with socket.socket(socket.AF_UNIX) as probe:
        if probe.connect_ex(str(path.absolute())) == 0:
            raise OSError(f"another process listens at {path}")


def _handlers(store: Store, world: World, leases: Leases) -> list[Any]:
    async def status(request: Obj) -> Obj:
        errors = [store.failure] if store.failure else []
        maintenance = maintenance_of(store)
        files = (await maintenance.health()).replicas if maintenance else ()
        sizes = {"db_size": sum(file.size for file in files), "db_size_in_use": sum(file.used for file in files)}
        return {"header": header(store.revision), "version": VERSION, "leader": MEMBER, "errors": errors, **sizes}

    kv = KvService(store, leases)
    calls = {
        "Range": kv.range,
        "Put": kv.put,
        "DeleteRange": kv.delete_range,
        "Txn": kv.txn,
        "Compact": kv.compact,
        "LeaseGrant": leases.grant,
        "LeaseRevoke": leases.revoke,
        "LeaseTimeToLive": leases.time_to_live,
        "Status": status,
    }
    methods = {name: _unary(name, call) for name, call in calls.items()}
    methods["Watch"] = _stream("Watch", lambda requests: WatchStream(store, world).serve(requests))
    methods["LeaseKeepAlive"] = _stream("LeaseKeepAlive", leases.keep_alive)
    return [
        grpc.method_handlers_generic_handler(f"etcdserverpb.{service}", {n: methods[n] for n in names if n in methods})
        for service, names in SERVICES.items()
    ]


def _unary(method: str, call: Callable[[Obj], Awaitable[Obj]]) -> Any:
    async def handle(request: Obj, context: Any) -> Obj:
        async with _errors_of_etcd(context):
            return await call(request)

    return grpc.unary_unary_rpc_method_handler(handle, *_codec(method))


def _stream(method: str, call: Callable[[AsyncIterator[Obj]], AsyncGenerator[Obj]]) -> Any:
    async def handle(requests: AsyncIterator[Obj], context: Any) -> None:
        async with _errors_of_etcd(context), aclosing(call(requests)) as answers:
            async for answer in answers:
                await context.write(answer)

    return grpc.stream_stream_rpc_method_handler(handle, *_codec(method))


def _codec(method: str) -> tuple[Any, Any]:
    return partial(MESSAGES.decode, f"{method}Request"), MESSAGES.writer(f"{method}Response")


@asynccontextmanager
async def _errors_of_etcd(context: Any) -> AsyncGenerator[None]:
    try:
        yield
    except RefusedError as error:
        await context.abort(error.code, str(error))
    except CompactedError:
        await context.abort(grpc.StatusCode.OUT_OF_RANGE, "etcdserver: mvcc: required revision has been compacted")
    except FutureError:
        await context.abort(grpc.StatusCode.OUT_OF_RANGE, "etcdserver: mvcc: required revision is a future revision")
    except (UnavailableError, ClosedError) as error:
        await context.abort(grpc.StatusCode.UNAVAILABLE, str(error))
