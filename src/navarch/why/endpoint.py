"""Serves /navarch/explain. Every fact is read through the server's own handler as the user who asks.

Checks run in a thread, so that the event loop only answers their reads.
"""

from __future__ import annotations

import asyncio
import time
from typing import Any
from weakref import WeakValueDictionary

import orjson

from navarch.apiserver.inprocess.transport import InProcessTransport
from navarch.apiserver.negotiate import dump
from navarch.apiserver.request import Request, Response
from navarch.apiserver.server import ApiServer
from navarch.machinery import errors
from navarch.why.engine import NoRoom, Unknown, decoded
from navarch.why.explanation import PATH, NotFound, Question

AT_ONCE, OF_ONE_USER = 4, 2
MOST_FETCHES = 100
MOST_BYTES = 32 << 20
SECONDS = 4.0
FETCH_SECONDS = 1.5
"""A kubelet that does not answer leaves time for the other facts."""


def serve(server: ApiServer) -> None:
    """Answers at PATH from now on."""
    room = asyncio.Semaphore(AT_ONCE)
    shares: WeakValueDictionary[str, asyncio.Semaphore] = WeakValueDictionary()

    async def handle(request: Request) -> Response:
        if request.method != "GET":
            raise errors.method_not_allowed()
        question = Question(*map(request.param, ("apiVersion", "kind", "namespace", "name")))
        if not (question.api_version and question.kind and (question.name or request.param("unwell") == "true")):
            raise errors.bad_request("apiVersion, kind and name are needed")
        share = shares.setdefault(request.user.name, asyncio.Semaphore(OF_ONE_USER))
        await share.acquire()
        try:
            await room.acquire()
        except asyncio.CancelledError:
            share.release()
            raise
        reader = _Reader(InProcessTransport(server.handle_as, request.user))
        work = asyncio.ensure_future(asyncio.to_thread(_answer, question, reader, server.world.now()))
        work.add_done_callback(lambda _: room.release())  # not before the thread ends, though the asker may leave
        work.add_done_callback(lambda _: share.release())
        return await asyncio.shield(work)

    server.routes.below[PATH] = handle


def _answer(question: Question, reader: _Reader, now: float) -> Response:
    from navarch.why.explain import explain
    from navarch.why.statuses import unwell

    try:
        if not question.name:
            return Response(200, dump(unwell(question, reader.fetch, now)))
        return Response(200, dump(explain(question, reader.fetch, now).to_json()))
    except NotFound as error:
        refusal = errors.StatusError(404, "NotFound", str(error))
    except Unknown as error:
        code, reason = (403, "Forbidden") if reader.last_status == 403 else (503, "ServiceUnavailable")
        refusal = errors.StatusError(code, reason, str(error))
    return Response(refusal.code, orjson.dumps(refusal.to_status()))


class _Reader:
    """Reads the API from another thread than the event loop's, within the bounds of one explanation."""

    def __init__(self, transport: InProcessTransport) -> None:
        self._transport = transport
        self._loop = asyncio.get_running_loop()
        self._deadline = time.monotonic() + SECONDS
        self._fetches, self._bytes = MOST_FETCHES, MOST_BYTES
        self.last_status = 0

    def fetch(self, path: str) -> Any:
        seconds = min(FETCH_SECONDS, self._deadline - time.monotonic())
        if seconds <= 0 or self._fetches <= 0 or self._bytes <= 0:
            raise NoRoom
        self._fetches -= 1
        asked = self._transport.request("GET", path, {"Accept": "application/json, */*"}, timeout=seconds)
        try:
            answer = asyncio.run_coroutine_threadsafe(asked, self._loop).result(seconds + 1)
        except OSError:
            raise Unknown(f"no answer to {path.partition('?')[0]}") from None
        self._bytes -= len(answer.body)
        self.last_status = answer.status
        return decoded(answer.status, answer.headers.get("content-type", ""), answer.body)
