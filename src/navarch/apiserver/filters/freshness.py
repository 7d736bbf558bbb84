"""The filter that makes several servers one: a request waits until the caches show all that was acknowledged before it came.

So authentication, authorization, admission and the registries may all judge by the caches. With a store of its own, a server
never waits.
"""

from __future__ import annotations

from collections.abc import Awaitable

from navarch.apiserver.request import Handler, Request, Response
from navarch.store.interface import Store

ABOUT_THIS_SERVER = ("/livez", "/readyz", "/healthz", "/metrics", "/version")
"""Answered also while the store is away."""


def with_fresh_caches(handler: Handler, store: Store) -> Handler:
    def handle(request: Request) -> Response | Awaitable[Response]:
        return handler(request) if store.is_fresh or request.path.startswith(ABOUT_THIS_SERVER) else later(request)

    async def later(request: Request) -> Response:
        await store.fresh()
        answer = handler(request)
        return answer if isinstance(answer, Response) else await answer

    return handle
