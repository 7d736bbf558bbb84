"""Bounds on time and on how much runs at once."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable
from time import monotonic

from navarch.api.well_known import MASTERS
from navarch.apiserver.filters.request_info import is_long_running
from navarch.apiserver.request import Handler, Request, Response
from navarch.machinery import durations, errors
from navarch.machinery.clock import World
from navarch.machinery.metrics import Gauge

REQUEST_SECONDS = 60.0
MOST_RETRY_SECONDS = 32
READ_VERBS = frozenset(("get", "list", "watch"))


def with_deadline(handler: Handler, world: World) -> Handler:
    """Ends what takes longer than the client's `timeout`, at most a minute. What is answered at once needs no timer."""

    def run(request: Request) -> Response | Awaitable[Response]:
        if is_long_running(request.info):
            return handler(request)
        seconds = wanted_seconds(request)
        answer = handler(request)
        return answer if isinstance(answer, Response) else bounded(answer, seconds)

    async def bounded(answer: Awaitable[Response], seconds: float) -> Response:
        task = asyncio.current_task()
        assert task is not None
        expired = False

        def expire() -> None:
            nonlocal expired
            expired = True
            task.cancel()

        timer = world.call_later(seconds, expire)
        try:
            return await answer
        except asyncio.CancelledError:
            if not expired or task.uncancel():
                raise
            raise errors.timeout("request did not complete within the allotted timeout") from None
        finally:
            timer.cancel()

    return run


def wanted_seconds(request: Request) -> float:
    """Returns how long the request may take. Raises 400."""
    text = request.param("timeout") if "timeout=" in request.raw_query else ""
    if not text:
        return REQUEST_SECONDS
    try:
        seconds = durations.parse(text)
    except ValueError as err:
        raise errors.bad_request(f"invalid timeout specified in the request URL - {err}") from None
    return min(seconds, REQUEST_SECONDS) if seconds > 0 else REQUEST_SECONDS


class InFlight:
    """Counts what is under way: reads and writes apart. What is answered at once is never under way."""

    def __init__(self, max_reads: int, max_writes: int) -> None:
        self.reads = 0
        self.writes = 0
        self._max_reads = max_reads
        self._max_writes = max_writes
        self._retry = RetryAfter()

    def measure(self, gauge: Gauge) -> None:
        gauge.function(("readOnly",), lambda: self.reads)
        gauge.function(("mutating",), lambda: self.writes)

    def with_limit(self, handler: Handler) -> Handler:
        """Refuses with 429 what exceeds the bounds; administrators and long-running requests never."""

        def run(request: Request) -> Response | Awaitable[Response]:
            info = request.info
            reading = info.verb in READ_VERBS
            full = self.reads >= self._max_reads if reading else self.writes >= self._max_writes
            if full and not is_long_running(info) and MASTERS not in request.user.groups:
                return rejected(self._retry.after("", monotonic()))
            answer = handler(request)
            if isinstance(answer, Response) or is_long_running(info):
                return answer
            return self._counted(answer, reading)

        return run

    async def _counted(self, answer: Awaitable[Response], reading: bool) -> Response:
        if reading:
            self.reads += 1
        else:
            self.writes += 1
        try:
            return await answer
        finally:
            if reading:
                self.reads -= 1
            else:
                self.writes -= 1


def rejected(seconds: int) -> Response:
    """The 429 of a server that has too much to do, in upstream's plain text."""
    headers = [("Retry-After", str(seconds)), ("X-Content-Type-Options", "nosniff")]
    return Response(429, b"Too many requests, please try again later.\n", "text/plain; charset=utf-8", headers)


class RetryAfter:
    """Tells refused clients when to come back: the later, the more have been refused of late. Source: filters'
    dropped-requests tracker of upstream's util/flowcontrol."""

    def __init__(self) -> None:
        self._seen: dict[str, tuple[float, int, int]] = {}
        """What was refused (a priority level) -> since when, how many, seconds."""

    def after(self, what: str, now: float) -> int:
        """Counts a refusal; returns seconds."""
        since, count, seconds = self._seen.get(what, (now, 0, 1))
        if now - since >= seconds:
            if count >= 3 * seconds:
                seconds = min(seconds * 2, MOST_RETRY_SECONDS)
            elif count < seconds:
                seconds = max(seconds // 2, 1)
            since, count = now, 0
        self._seen[what] = (since, count + 1, seconds)
        return seconds
