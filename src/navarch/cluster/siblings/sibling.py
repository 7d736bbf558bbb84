"""A sibling: an API server with caches of its own, on the store of the first process and on connections that it hands over."""

from __future__ import annotations

import asyncio
import pickle
import socket
from collections.abc import Awaitable
from copy import copy
from dataclasses import replace
from functools import partial

from navarch.apiserver.filters.responses import wire_error
from navarch.apiserver.inprocess.transport import Connection
from navarch.apiserver.request import Request, Response
from navarch.apiserver.server import ApiServer
from navarch.dashboard import with_dashboard
from navarch.http.server import Limits, Server
from navarch.http.tls import ServerContexts
from navarch.machinery.clock import RealWorld
from navarch.store.link import Link
from navarch.store.remote import RemoteStore, shared_number

OWN_PATHS = "/navarch/"
"""What is below is answered by the first process, from what only it has."""


async def serve(stop_event: asyncio.Event, calls: int, connections: int, memory: int) -> None:
    """Serves until it is told to stop, or the first process is gone."""
    link = Link()
    store = RemoteStore(link, shared_number(memory))
    await link.connect(socket.socket(fileno=calls))
    config, tls = pickle.loads(await link.call("settings"))
    server = ApiServer(store, RealWorld(), replace(config, history=None))  # the first process records for all
    _connect(server, link)
    await server.start(housekeeping=False)
    listener = Server(with_dashboard(server.handle), Limits(), Request, wire_error, ServerContexts(tls))
    listener.take_from(socket.socket(fileno=connections))
    link.tell("ready")
    ends = [asyncio.create_task(event.wait()) for event in (stop_event, link.closed)]
    await asyncio.wait(ends, return_when=asyncio.FIRST_COMPLETED)
    server.core.progress.stopping = True
    await listener.close()
    await server.stop()


def _connect(server: ApiServer, link: Link) -> None:
    def forward(request: Request) -> Awaitable[Response]:
        whole = copy(request)  # with all that the filters found out, such as who impersonates
        whole.connection = Connection()
        return link.call("answer", whole)

    async def metrics() -> str:
        return server.metrics.text()

    async def heartbeat(components: set[str]) -> None:
        server.core.progress.components = components

    server.routes.below[OWN_PATHS] = server.routes.extra["/metrics"] = forward
    server.usage.source = partial(link.call, "usage")  # hollow nodes are in the first process
    link.methods |= {"metrics": metrics, "heartbeat": heartbeat}
