"""The two paths at which a fork tells its administrator what has changed in it, and what its release would break."""

from __future__ import annotations

import asyncio
from collections.abc import Sequence

import msgspec
import orjson

from navarch.api.well_known import MASTERS
from navarch.apiserver.request import Request, Response
from navarch.apiserver.server import ApiServer
from navarch.apiserver.storage.watchcache import ROOT
from navarch.cluster.forks.changes import changes
from navarch.cluster.forks.lifecycle import CHANGES, REHEARSAL, Finding
from navarch.cluster.forks.rehearsal import Rehearsal
from navarch.machinery import errors
from navarch.store.interface import KV


def serve(server: ApiServer, copied: Sequence[KV], of_settings: Sequence[Finding]) -> None:
    core = server.core

    async def changed(request: Request) -> Response:
        _authorize(request)
        return Response(200, orjson.dumps(list(changes(copied, (await core.store.range(ROOT)).kvs))))

    async def rehearsed(request: Request) -> Response:
        _authorize(request)
        try:
            asked = msgspec.json.decode(request.body, type=dict[str, list[tuple[str, str]]])
        except msgspec.DecodeError as error:
            raise errors.bad_request(str(error)) from None
        rehearsal = Rehearsal([*core.scheme.kinds, *(registry.kind for registry in core.registries.values())])
        found = {*of_settings, *rehearsal.of_requests(asked.get("requested", ()))}
        for kv in copied:
            found.update(rehearsal.of_stored(kv))
            await asyncio.sleep(0)
        return Response(200, orjson.dumps([finding._asdict() for finding in sorted(found)]))

    server.routes.extra |= {CHANGES: changed, REHEARSAL: rehearsed}


def _authorize(request: Request) -> None:
    """Raises 403 for others: the answers tell of all objects, so a right to the path is not enough."""
    if MASTERS not in request.user.groups:
        raise errors.StatusError(403, "Forbidden", "only the administrator of a fork may ask this")
