"""Serves traces, which docs/trace.md describes. Nothing is recorded, and the store is not watched, unless one is open."""

from __future__ import annotations

import logging
from collections.abc import Awaitable, Callable, Sequence
from itertools import islice

import orjson

from navarch.api.well_known import MASTERS
from navarch.apiserver.admission.interface import AdmissionRequest
from navarch.apiserver.auth.x509 import CREDENTIAL_ID
from navarch.apiserver.core import Core
from navarch.apiserver.history.past import Target
from navarch.apiserver.request import Handler, Request, Response, StreamWriter, User
from navarch.apiserver.storage.watchcache import ROOT
from navarch.apiserver.trace.follower import Change, Deciders, Follower, Said
from navarch.apiserver.trace.sentences import API_SERVER
from navarch.client.trace import MAX_SECONDS, PATH, PULSE_SECONDS
from navarch.machinery import errors
from navarch.machinery.types import GroupResource, Obj
from navarch.store.interface import Event, WatchHandle

log = logging.getLogger(__name__)
MAX_TRACES, MAX_OF_USER = 16, 4
MAX_STEPS, MAX_TEXT = 5000, 1000
MAX_NAMED = 10
"""So many unfinished objects are named in a pulse."""
QUIET_PULSES = 3
WRITES = frozenset(("create", "update", "patch", "delete", "deletecollection"))
REVIEWS = frozenset(("authorization.k8s.io", "authentication.k8s.io"))
"""Groups whose objects are questions, though they are posted."""
LEASES = f"{ROOT}coordination.k8s.io/leases/"


class Trace:
    """One open trace, which writes a line of JSON for each step, and a pulse in between."""

    def __init__(self, core: Core, user: User, writer: StreamWriter, deciders: Deciders) -> None:
        self.user, self._world, self._writer = user, core.world, writer
        self.follower = Follower(user.name, lambda verb, at: core.decide(at.attributes(user, verb)).allowed, deciders)
        self._began: float | None = None
        self._steps = self._quiet = 0
        self._deadline = core.world.monotonic() + MAX_SECONDS

    def say(self, said: Said) -> None:
        now = self._world.monotonic()
        self._began = now if self._began is None else self._began
        self._steps, self._quiet = self._steps + 1, 0
        if self._steps <= MAX_STEPS:
            # The names of a request that is refused may be as long as its body.
            step = {key: part[:MAX_TEXT] if isinstance(part, str) else part for key, part in said._asdict().items()}
            self._write({"step": {"ms": round((now - self._began) * 1000, 1), **step}})

    def pulse(self) -> bool:
        """Tells what is still to come, or why the trace ends. Returns whether it goes on."""
        if self._steps > MAX_STEPS or self._world.monotonic() > self._deadline:
            self._write({"end": f"A trace ends after {MAX_STEPS} steps or {MAX_SECONDS} seconds."})
            return False
        self._quiet += 1
        unfinished = list(islice(self.follower.unfinished.values(), MAX_NAMED))
        self._write({"unfinished": unfinished, "settled": self._quiet >= QUIET_PULSES and not unfinished})
        return True

    def _write(self, line: Obj) -> None:
        self._writer.write([orjson.dumps(line, option=orjson.OPT_APPEND_NEWLINE)])


class Tracer:
    """The open traces of a server, and what feeds them: its requests, its admission, and its store."""

    def __init__(self, core: Core) -> None:
        self._core = core
        self.deciders = Deciders()
        self._open: list[Trace] = []
        self._watch: WatchHandle | None = None

    def handle(self, request: Request) -> Response:
        """Opens a trace of what the request's user does from now on. It lasts as long as the connection."""
        if (request.method, request.path) != ("GET", PATH):
            raise errors.path_not_found()
        own = sum(trace.user.name == request.user.name for trace in self._open)
        # It takes no right to open a trace, so strangers must not keep the administrator from one.
        full = len(self._open) >= MAX_TRACES and MASTERS not in request.user.groups
        if full or own >= MAX_OF_USER:
            raise errors.StatusError(429, "TooManyRequests", "too many traces are open; end one, and try again")
        return Response(200, content_type="application/jsonl", stream=lambda writer: self._begin(request.user, writer))

    def _begin(self, user: User, writer: StreamWriter) -> Callable[[], None]:
        core = self._core
        trace = Trace(core, user, writer, self.deciders)
        self._open.append(trace)
        self._feed()

        def beat() -> None:
            if trace not in self._open:
                return
            if not core.progress.stopping and trace.pulse():
                core.world.call_later(PULSE_SECONDS, beat)
            else:
                self._end(trace)
                writer.finish()

        beat()
        return lambda: self._end(trace)

    def _end(self, trace: Trace) -> None:
        if trace in self._open:
            self._open.remove(trace)
            self._feed()

    def _feed(self) -> None:
        """Observes admission for the users who have a trace, and watches the store while anybody has one."""
        self._core.admission.observers = {trace.user.name: self._admitted for trace in self._open}
        if self._open and not self._watch:
            self._watch = self._core.store.watch(ROOT, 0, self._stored)
        elif self._watch and not self._open:
            self._watch.cancel()
            self._watch = None

    def _say(self, user: User, about: str, namespace: str, text: str) -> None:
        for trace in self._open:
            if trace.user == user:
                trace.say(Said(API_SERVER, about, text, namespace))

    # -- requests

    def with_trace(self, handler: Handler) -> Handler:
        """Returns the filter that tells traces of requests. It stands around authorization, and all behind it."""

        def run(request: Request) -> Response | Awaitable[Response]:
            return self._traced(request, handler) if self._open and self._is_traced(request) else handler(request)

        return run

    def _is_traced(self, request: Request) -> bool:
        writes = request.info.verb in WRITES and request.info.group not in REVIEWS
        return writes and any(trace.user == request.user for trace in self._open)

    async def _traced(self, request: Request, handler: Handler) -> Response:
        info, user = request.info, request.user
        registry = self._core.registries.get(GroupResource(info.group, info.resource))
        about = f"{registry.kind.kind.lower() if registry else info.resource}/{info.name}".rstrip("/")

        def say(text: str) -> None:
            self._say(user, about, info.namespace, text)

        say(f"Received {request.method} {request.path}. {_authenticated(request)}")
        try:
            try:
                answer = handler(request)
            finally:
                if (decision := request.decision) and decision.allowed:
                    say(f"Authorized to {info.verb} {info.resource}. {decision.reason or _privilege(user)}".strip())
            return answer if isinstance(answer, Response) else await answer
        except errors.StatusError as error:
            say(f"Refused it with {error.code} {error.reason}: {error.message}")
            raise

    def _admitted(self, request: AdmissionRequest, asked: Sequence[str], changers: Sequence[str] | None) -> None:
        if request.resource.group in REVIEWS or not asked:
            return
        if changers is None:
            text = f"Validating admission let it pass: {', '.join(asked)}."
        else:
            text = f"Mutating admission saw it: {', '.join(asked)}. {' and '.join(changers) or 'None'} changed it."
        name = request.name or ((request.object or {}).get("metadata") or {}).get("name", "")
        self._say(request.user, f"{request.kind.kind.lower()}/{name}".rstrip("/"), request.namespace, text)

    # -- the store

    def _stored(self, events: Sequence[Event]) -> None:
        for event in events:
            try:
                if change := self._change(event):
                    for trace in self._open:
                        for said in trace.follower.steps(change):
                            trace.say(said)
            except (ValueError, LookupError, TypeError, AttributeError):  # a custom resource may have any shape
                log.debug("a trace leaves out %s at revision %d", event.key, event.revision, exc_info=True)

    def _change(self, event: Event) -> Change | None:
        target = Target.of(event.key)
        registry = self._core.registries.get(target.resource)
        if registry is None or event.key.startswith(LEASES):
            return None
        old, new = (orjson.loads(v) if v else None for v in (event.previous and event.previous.value, event.value))
        user = orjson.loads(event.note)[1] if event.note else ""
        return Change(target, registry.kind.kind, event.revision, user, old, new)


def _authenticated(request: Request) -> str:
    user = request.user
    who = f"{user.name}, in the groups {', '.join(user.groups)}"
    if request.impersonator:
        return f"Authenticated as {request.impersonator.name}, who acts as {who}."
    by_certificate = any(value.startswith("X509") for value in dict(user.extra).get(CREDENTIAL_ID, ()))
    return f"Authenticated {'by a client certificate ' if by_certificate else ''}as {who}."


def _privilege(user: User) -> str:
    return "The group system:masters may do everything." if MASTERS in user.groups else ""
