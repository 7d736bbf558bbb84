"""The box: it takes requests, lets the parts judge and answer them, and leaves the rest to moto."""

from __future__ import annotations

import asyncio
import logging
import weakref
from collections import Counter
from collections.abc import Awaitable, Callable, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Any, TypeVar

import orjson

from navarch.awslocal.core import services, tuning
from navarch.awslocal.interface import Call, Part
from navarch.cloud.aws.api import AwsApi, AwsError
from navarch.cloud.aws.spec import AwsSpec
from navarch.cluster.aws.box import HEALTH, AccessKey
from navarch.http.messages import Request, Response
from navarch.http.server import Limits, Server, serve
from navarch.machinery.clock import World
from navarch.machinery.go_text import host_port
from navarch.machinery.types import Obj
from navarch.node.layout import MachineLayout

if TYPE_CHECKING:
    from navarch.awslocal.core.engine import Engine
    from navarch.awslocal.core.wire import Answer

log = logging.getLogger(__name__)

T = TypeVar("T")
P = TypeVar("P", bound=Part)
LIMITS = Limits(body_bytes=256 << 20, held_bytes=512 << 20, connections=1000, body_seconds=300.0)
FIRST_BACKOFF, MAX_BACKOFF = 0.2, 30.0
_OF_THE_SERVER = ("content-length", "content-type", "date")


class LocalBox:
    """Implements `Box`. Before `start` it has loaded nothing of moto, and its parts can only `remove`."""

    def __init__(
        self, folder: Path, spec: AwsSpec, place: MachineLayout | None, world: World, parts: Sequence[type[Part]]
    ) -> None:
        self.folder, self.place, self.world = folder, place, world
        self.endpoint, self.region = spec.endpoint, spec.region
        self.calls = Counter[str]()
        """How often each operation was admitted, as `ec2:DescribeInstances`."""
        self._thread = ThreadPoolExecutor(1, tuning.THREAD)
        self._engine: Engine | None = None
        self._server: Server | None = None
        self._ready = asyncio.Event()
        self._watchers = weakref.WeakKeyDictionary[asyncio.Event, frozenset[str]]()
        self._tasks: list[asyncio.Task[None]] = []
        self._apis: dict[str, AwsApi] = {}
        self.api = self.api_in(spec.region)
        self._kinds = parts
        self._parts: list[Part] = []
        self._operations: dict[tuple[str, str], Callable[[Call], Awaitable[Obj]]] = {}

    async def start(
        self, hosts: list[str], port: int, keys: Mapping[str, AccessKey], before: Callable[[], None] | None = None
    ) -> None:
        """Listens at once; who asks before moto is loaded waits for it.

        `keys` are those of its first users, and `before` is the first thing to run on moto's thread."""
        self.folder.mkdir(mode=0o700, parents=True, exist_ok=True)
        self._server = await serve(self._handle, hosts, port, limits=LIMITS)
        self.endpoint = self.endpoint or f"http://{host_port(hosts[0], self._server.port)}"
        self.api.spec = replace(self.api.spec, endpoint=self.endpoint)
        if before:
            await self._on_thread(before)
        self._engine = await self._on_thread(partial(self._load, keys))
        self._make_parts()
        for part in self._parts:
            if twice := self._operations.keys() & (operations := part.operations()).keys():
                raise ValueError(f"{type(part).__name__} answers what another part does: {sorted(twice)}")
            self._operations |= operations
        self._tasks = [asyncio.create_task(self._keep_running(part)) for part in self._parts]
        self._ready.set()

    async def stop(self) -> None:
        if self._server:
            await self._server.close(grace=1.0)
        for task in self._tasks:
            task.cancel()
        await asyncio.gather(*self._tasks, return_exceptions=True)
        if self._engine:
            await self._on_thread(self._engine.close)
        self._thread.shutdown()

    def remove(self, keep_data: bool) -> list[str]:
        """Has each part take off the machine what it has left there. Returns what has failed."""
        self._make_parts()
        failures: list[str] = []
        for part in reversed(self._parts):
            try:
                part.remove(keep_data)
            except Exception as error:  # the others' turn comes all the same
                failures.append(f"{type(part).__name__}: {error}")
        return failures

    def _make_parts(self) -> None:
        for kind in self._kinds:
            self._parts.append(kind(self))

    def _load(self, keys: Mapping[str, AccessKey]) -> Engine:
        from navarch.awslocal.core.engine import Engine

        return Engine(self.folder / "moto", self.region, self.endpoint, keys)

    async def _keep_running(self, part: Part) -> None:
        backoff = FIRST_BACKOFF
        while True:
            started = self.world.monotonic()
            try:
                return await part.run()
            except Exception:
                log.exception("%s has failed, and starts again", type(part).__name__)
            backoff = FIRST_BACKOFF if self.world.monotonic() - started > MAX_BACKOFF else min(2 * backoff, MAX_BACKOFF)
            await self.world.sleep(backoff)

    # -- what parts use

    @property
    def engine(self) -> Engine:
        assert self._engine, "the box is not running"
        return self._engine

    @property
    def regions(self) -> set[str]:
        return set(self._engine.regions if self._engine else [self.region])

    def api_in(self, region: str) -> AwsApi:
        if region not in self._apis:
            if self._engine:  # a registry's password names any region that its owner likes
                self._engine.judge_region(region)
            self._apis[region] = _DirectApi(self, AwsSpec(region=region, cluster="", endpoint=self.endpoint))
        return self._apis[region]

    def part(self, kind: type[P]) -> P:
        for part in self._parts:
            if isinstance(part, kind):
                return part
        raise LookupError(f"the box has no part {kind.__name__}")

    def arn_of(self, call: Call) -> str | None:
        return next(filter(None, (part.arn_of(call) for part in self._parts)), None)

    def changes(self, *services: str) -> asyncio.Event:
        event = asyncio.Event()
        event.set()
        self._watchers[event] = frozenset(services)
        return event

    async def in_moto(self, function: Callable[[], T], *changes: str, region: str = "") -> T:
        changed = services.changed_with(*changes)
        done = self._on_thread(partial(self.engine.run, function, changed, region))
        if not changed:
            return await done
        done.add_done_callback(partial(self._tell, changed))
        return await asyncio.shield(done)  # a write is told of, even where nobody waits for it any more

    async def as_call(self, service: str, operation: str, region: str, function: Callable[[], T]) -> T:
        """Calls a function on moto's thread that does what the operation does."""
        return await self.in_moto(function, *([service] if services.writes(operation) else []), region=region)

    async def forward(self, call: Call) -> Obj:
        from navarch.awslocal.core import wire

        send = partial(
            wire.forward, call.service, call.operation, call.params, call.region, call.request, self.endpoint
        )
        return await self.as_call(call.service, call.operation, call.region, send)

    def _tell(self, changed: set[str], _: object) -> None:
        for event, watched in self._watchers.items():
            if watched & changed:
                event.set()

    def _on_thread(self, function: Callable[[], T]) -> asyncio.Future[T]:
        return asyncio.get_running_loop().run_in_executor(self._thread, function)

    # -- requests

    async def _handle(self, request: Request) -> Response:
        if request.path == HEALTH:
            return Response(200 if self._ready.is_set() else 503, orjson.dumps({"calls": self.calls}))
        await self._ready.wait()
        for part in self._parts:
            if (response := part.serve(request)) is not None:
                return response if isinstance(response, Response) else await response
        from navarch.awslocal.core import wire

        service = ""
        try:
            service, region = services.addressed(request, self.region)
            return _response(request, await self._answer(request, service, region))
        except AwsError as refused:
            error = refused
        except Exception as failure:
            log.exception("%s: %s %s", service, request.method, request.path)
            error = AwsError("InternalFailure", f"The box has failed at this call: {failure!r:.300}", 500)
        return _response(request, await self._on_thread(partial(wire.refusal, service, request, error)))

    async def _answer(self, request: Request, service: str, region: str) -> Answer:
        from navarch.awslocal.core import wire

        self.engine.judge_region(region)
        call = Call(service, "", region, {}, request)
        for part in self._parts:
            await part.screen(call)
        parsed = await self._on_thread(partial(wire.parse, service, request, self.endpoint))
        call.operation, call.params = parsed.name, parsed.params
        for part in self._parts:
            await part.admit(call)
        self.calls[f"{service}:{parsed.name}"] += 1
        if (operation := self._operations.get((service, parsed.name))) is None:
            return await self.as_call(service, parsed.name, region, partial(wire.execute, parsed, region))
        if parsed.missing:
            raise AwsError("MissingParameter", f"The request must contain the parameter {parsed.missing[0]}.")
        return await self._on_thread(partial(wire.serialize, parsed, await operation(call)))


class _DirectApi(AwsApi):
    """Reaches moto past the parts, and without a socket."""

    def __init__(self, box: LocalBox, spec: AwsSpec) -> None:
        super().__init__(spec)
        self._box = box

    async def call(self, service: str, operation: str, /, **params: Any) -> Obj:
        name, region = operation.title().replace("_", ""), self.spec.region
        send = partial(self._box.engine.call, service, operation, region, params)
        return await self._box.as_call(service, name, region, send)


def _response(request: Request, answer: Answer) -> Response:
    """Values come from callers too, such as an object's metadata: none may start a header of its own."""
    headers = {name: value.replace("\r", " ").replace("\n", " ") for name, value in answer.headers.items()}
    others = [(name, value) for name, value in headers.items() if name not in _OF_THE_SERVER and name.isprintable()]
    length = int(headers["content-length"]) if request.method == "HEAD" and "content-length" in headers else None
    return Response(answer.status, answer.body, headers.get("content-type", ""), others, length=length, compress=False)
