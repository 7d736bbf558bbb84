"""The node's own HTTPS server: logs, exec, attach, port-forward, statistics. Source: pkg/kubelet/server."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Iterable, Mapping, Sequence
from pathlib import Path
from typing import NamedTuple, Protocol
from urllib.parse import urlsplit

import orjson

from navarch.api import built_in
from navarch.http.client import Pool, relay
from navarch.http.messages import Request, Response
from navarch.http.server import Server, serve
from navarch.http.streaming import pour
from navarch.http.tls import TlsConfig
from navarch.kubelet import host_logs, logs, node_metrics, sockets
from navarch.kubelet.auth import Access, Visitor
from navarch.kubelet.cri import Cri, CriError
from navarch.kubelet.logs import LogOptions
from navarch.kubelet.runtime_state import Container, PodRuntime
from navarch.kubelet.stand_ins import StandIns
from navarch.kubelet.stats import Stats
from navarch.kubelet.streams import port_forward, remote_command
from navarch.kubelet.streams.port_forward import Refused
from navarch.kubelet.streams.unread_input import UnreadInput
from navarch.kubelet.usage_history import UsageHistory
from navarch.machinery import integers
from navarch.machinery.clock import World, parse_time, rfc3339
from navarch.machinery.metrics import CONTENT_TYPE, health_text
from navarch.machinery.selectors import parse_label_selector
from navarch.machinery.types import Obj

STREAMS = {"stdin": "input", "stdout": "output", "stderr": "error", "tty": "tty"}
TUNNEL_HEADERS = ("host", "authorization", "content-length")
CONTAINER_FIELDS = ("containers", "initContainers", "ephemeralContainers")


class NodeView(Protocol):
    """The part of the kubelet that its server shows."""

    @property
    def name(self) -> str: ...

    @property
    def terminations(self) -> Mapping[tuple[str, str, str], int]: ...

    def pods(self) -> Sequence[Obj]: ...

    def runtime(self, uid: str) -> PodRuntime: ...


class Extras(NamedTuple):
    """Facts that the server gets from other parts of the kubelet."""

    probe_counts: Callable[[], Iterable[tuple[tuple[str, ...], float]]]
    claims: Callable[[], Iterable[tuple[str, str, str]]]
    """(namespace, claim, path) of the persistent volumes in use."""
    configuration: Callable[[], Obj]
    """The KubeletConfiguration that is in force."""
    stand_ins: StandIns | None = None


class KubeletServer:
    def __init__(
        self,
        node: NodeView,
        cri: Cri,
        access: Access,
        stats: Stats,
        world: World,
        log_path: Callable[[Obj, str, int], Path],
        disk: str,
        extras: Extras,
    ) -> None:
        """`log_path(pod, container, run)` is a container's log file; `disk` a folder on the pods' file system."""
        self.guests: dict[str, Callable[[Request, Visitor | None], Awaitable[Response]]] = {}
        """The first part of a path -> another part of the node that is served here, and judges its visitors itself."""
        self._node = node
        self._cri = cri
        self._access = access
        self._stats = stats
        self._world = world
        self._log_path = log_path
        self._disk = disk
        self._extras = extras
        self._own = node_metrics.Own(node.name, node.pods, node.runtime, lambda: node.terminations, cri.measures)
        self.history = UsageHistory(node.name, node.pods, stats, world)
        self._started = world.now()
        self._server: Server | None = None
        self._routes: dict[str, Callable[[Request, list[str]], Awaitable[Response]]] = {
            "healthz": self._health,
            "configz": self._configz,
            "pods": self._pods,
            "runningpods": self._pods,
            "stats": self._summary,
            "metrics": self._metrics,
            "containerLogs": self._logs,
            "exec": self._exec,
            "attach": self._attach,
            "portForward": self._port_forward,
            "sockets": self._sockets,
            "run": self._run,
            "logs": self._host_logs,
        }

    async def start(self, host: str | list[str], port: int, tls: TlsConfig) -> None:
        self._server = await serve(self._handle, host, port, tls)

    async def stop(self) -> None:
        if self._server is not None:
            await self._server.close()

    @property
    def port(self) -> int:
        return self._server.port if self._server is not None else 0

    async def _handle(self, request: Request) -> Response:
        parts = request.segments()
        if parts and (guest := self.guests.get(parts[0])):
            return await guest(request, await self._access.visitor(request))
        code, why = await self._access.check(request)
        if code:
            return _text(code, why)
        route = self._routes.get(parts[0]) if parts else None
        if route is None:
            return _text(404, "404 page not found\n")
        try:
            return await route(request, parts)
        except Refused as refused:
            return _text(refused.status, str(refused))
        except CriError as error:
            return _text(500, str(error))

    # -- what is here

    async def _health(self, request: Request, parts: list[str]) -> Response:
        return _text(200, "ok")

    async def _configz(self, request: Request, parts: list[str]) -> Response:
        return Response(200, orjson.dumps({"kubeletconfig": self._extras.configuration()}))

    async def _pods(self, request: Request, parts: list[str]) -> Response:
        items = [pod for pod in self._node.pods() if parts[0] == "pods" or self._runs(pod)]
        items += self._standing_in()
        body = {"kind": "PodList", "apiVersion": "v1", "metadata": {}, "items": items}
        return Response(200, orjson.dumps(body))

    def _standing_in(self) -> Sequence[Obj]:
        return self._extras.stand_ins.pods() if self._extras.stand_ins else ()

    def _runs(self, pod: Obj) -> bool:
        return any(run.running for run in self._node.runtime(pod["metadata"]["uid"]).all())

    async def _summary(self, request: Request, parts: list[str]) -> Response:
        if parts[1:] == ["history"]:
            return await self._history(request)
        if parts[1:] != ["summary"]:
            raise Refused(404, "404 page not found\n")
        node, now = self._node, self._world.now()
        made = await asyncio.to_thread(
            self._stats.summary, node.name, list(node.pods()), node.runtime, now, self._started, self._disk
        )
        return Response(200, orjson.dumps(made))

    async def _history(self, request: Request) -> Response:
        """GET /stats/history: the last hour of the node, or of pods of a `namespace`. It is Navarch's own, for the dashboard."""
        if not (namespace := request.param("namespace")):
            return Response(200, orjson.dumps(await self.history.of_node()))
        try:
            selector = parse_label_selector(request.param("labelSelector"))
            since = float(request.param("since") or 0)
        except ValueError as error:
            raise Refused(400, str(error)) from None
        return Response(200, orjson.dumps(await self.history.of_pods(namespace, request.param("pod"), selector, since)))

    async def _metrics(self, request: Request, parts: list[str]) -> Response:
        node, stats = self._node, self._stats
        match parts[1:]:
            case ["resource"]:
                uses = await self._extras.stand_ins.uses() if self._extras.stand_ins else ()
                text = await asyncio.to_thread(node_metrics.resource, stats, list(node.pods()), node.runtime, uses)
            case ["cadvisor"]:
                now = self._world.now()
                text = await asyncio.to_thread(node_metrics.cadvisor, stats, list(node.pods()), node.runtime, now)
            case ["probes"]:
                text = node_metrics.probes(self._extras.probe_counts())
            case ["slis"]:
                text = health_text([(("ping", "healthz"), 1)])
            case []:
                text = self._own.text() + node_metrics.volumes(self._extras.claims())
            case _:
                raise Refused(404, "404 page not found\n")
        return Response(200, text.encode(), CONTENT_TYPE)

    # -- which container

    def _pod(self, namespace: str, name: str) -> Obj:
        for pod in (*self._node.pods(), *self._standing_in()):
            meta = pod["metadata"]
            if (meta["namespace"], meta["name"]) == (namespace, name):
                return pod
        raise Refused(404, f'pod "{name}" not found in namespace "{namespace}"\n')

    def _target(self, parts: list[str], words: int) -> tuple[Obj, str]:
        """(pod, container) of /VERB/NAMESPACE/POD[/UID]/CONTAINER."""
        if len(parts) not in (words, words + 1):
            raise Refused(404, "404 page not found\n")
        pod, name = self._pod(parts[1], parts[2]), parts[-1]
        if not any(c["name"] == name for field in CONTAINER_FIELDS for c in pod["spec"].get(field) or ()):
            raise Refused(404, f'container "{name}" not found in pod "{parts[2]}"\n')
        return pod, name

    def _refuse_stand_in(self, pod: Obj) -> None:
        if self._extras.stand_ins and self._extras.stand_ins.claims(pod):
            raise Refused(400, built_in.no_container(built_in.part_named(pod), self._node.name))

    def _running(self, pod: Obj, name: str) -> Container:
        self._refuse_stand_in(pod)
        run = self._node.runtime(pod["metadata"]["uid"]).latest(name)
        if run is None or not run.running:
            raise Refused(500, f'unable to upgrade connection: container not found ("{name}")')
        return run

    # -- logs

    async def _logs(self, request: Request, parts: list[str]) -> Response:
        pod, name = self._target(parts, 4)
        uid, previous = pod["metadata"]["uid"], request.param("previous") == "true"
        options = _log_options(request, self._world.now())
        if (stand_ins := self._extras.stand_ins) and stand_ins.claims(pod):
            try:
                pieces = stand_ins.log(pod, options, previous)
            except logs.NoLog as error:
                raise Refused(400, str(error)) from None
            return Response(200, content_type="text/plain", stream=lambda out: pour(pieces, out))
        run = self._run_of_log(pod, name, previous)
        path = self._log_path(pod, name, run.attempt)
        if not path.exists():
            raise Refused(400, f"unable to retrieve container logs for containerd://{run.id}")

        def ended() -> bool:
            latest = next((r for r in self._node.runtime(uid).all() if r.id == run.id), None)
            return latest is None or latest.exited

        return Response(200, content_type="text/plain", stream=lambda out: pour(logs.read(path, options, ended), out))

    def _run_of_log(self, pod: Obj, name: str, previous: bool) -> Container:
        try:
            id = logs.logged_run(pod, name, previous)
        except logs.NoLog as error:
            raise Refused(400, str(error)) from None
        runs = self._node.runtime(pod["metadata"]["uid"]).containers.get(name, ())
        for run in runs:
            if run.id == id:
                return run
        raise Refused(400, f"unable to retrieve container logs for containerd://{id}")

    async def _host_logs(self, request: Request, parts: list[str]) -> Response:
        found = host_logs.place(parts[1:])
        if found is None:
            raise Refused(404, "404 page not found\n")
        if found.is_dir():
            return Response(200, await asyncio.to_thread(host_logs.listing, found), "text/html; charset=utf-8")
        return Response(
            200, content_type="text/plain; charset=utf-8", stream=lambda out: pour(host_logs.pieces(found), out)
        )

    # -- tunnels

    async def _exec(self, request: Request, parts: list[str]) -> Response:
        pod, name = self._target(parts, 4)
        run, options = self._running(pod, name), _streams(request)
        url = await self._cri.exec_url(run.id, request.query.get("command", []), options)
        state = await self._cri.state_folder() if options["stdin"] else None
        return await self._join(request, url, options, UnreadInput(self._cri, run.id, state) if state else None)

    async def _attach(self, request: Request, parts: list[str]) -> Response:
        pod, name = self._target(parts, 4)
        run, options = self._running(pod, name), _streams(request)
        container = next(c for f in CONTAINER_FIELDS for c in pod["spec"].get(f) or () if c["name"] == name)
        options["tty"] = bool(container.get("tty"))
        return await self._join(request, await self._cri.attach_url(run.id, options), options)

    async def _port_forward(self, request: Request, parts: list[str]) -> Response:
        if len(parts) not in (3, 4):
            raise Refused(404, "404 page not found\n")
        if "upgrade" not in request.headers:
            raise Refused(400, "Upgrade request required")
        sandbox, network = await self._network(parts[1], parts[2])
        return port_forward.serve(request, f"{sandbox}, uid ", network)

    async def _network(self, namespace: str, name: str) -> tuple[str, str]:
        """Returns the id of a pod's sandbox, and the path of its network namespace."""
        pod = self._pod(namespace, name)
        if pod in self._standing_in():
            return "", "/proc/self/ns/net"
        sandbox = self._node.runtime(pod["metadata"]["uid"]).sandbox
        if sandbox is None:
            raise Refused(500, f"sandbox of pod {name} is not running")
        return sandbox.id, await self._cri.sandbox_network(sandbox.id) or "/proc/self/ns/net"

    async def _sockets(self, request: Request, parts: list[str]) -> Response:
        """GET /sockets/NAMESPACE/POD: where the pod listens. It is Navarch's own, for `navarch why connection`."""
        if len(parts) != 3:
            raise Refused(404, "404 page not found\n")
        _, network = await self._network(parts[1], parts[2])
        try:
            return Response(200, orjson.dumps(await asyncio.to_thread(sockets.listening, network)))
        except OSError as error:
            raise Refused(500, f"the network of pod {parts[2]} cannot be entered: {error.strerror}") from None

    async def _join(
        self, request: Request, url: str, options: Mapping[str, bool], unread: UnreadInput | None = None
    ) -> Response:
        """Joins a client to what the runtime's streaming server has at a URL."""
        there = urlsplit(url)
        pool = Pool(there.hostname or "127.0.0.1", there.port or 80, None)
        target = there.path + (f"?{there.query}" if there.query else "")
        try:
            if remote_command.understands(request):
                return await remote_command.serve(request, pool, target, options, unread)
            return await _tunnel(request, pool, target)
        except ConnectionError as error:
            raise Refused(500, f"error dialing the runtime: {error}") from None

    async def _run(self, request: Request, parts: list[str]) -> Response:
        """POST /run: a command without streams; answers what it printed."""
        if request.method != "POST":
            raise Refused(405, "405: Method Not Allowed")
        pod, name = self._target(parts, 4)
        run = self._running(pod, name)
        words = request.query.get("cmd", [""])[0].split(" ")
        code, out, err = await self._cri.exec_sync(run.id, words, 60)
        if code:
            raise Refused(
                500, f"command '{' '.join(words)}' exited with {code}: {(out + err).decode(errors='replace')}"
            )
        return Response(200, out + err, "text/plain")


async def _tunnel(request: Request, pool: Pool, target: str) -> Response:
    """Raw bytes to and from the runtime's streaming server, which knows the older protocols over WebSockets."""
    headers = {name: value for name, value in request.headers.items() if name not in TUNNEL_HEADERS}
    answer, far = await pool.upgrade(request.method, target, headers)
    if far is None:
        return Response(answer.status, answer.body, answer.headers.get("content-type", "text/plain"))
    kept = [(name, value) for name, value in answer.headers.items() if name not in ("content-length", "date")]
    return Response(101, headers=kept, upgrade=lambda near: relay(near, far))


def _text(status: int, text: str) -> Response:
    return Response(status, text.encode(), "text/plain; charset=utf-8")


def _streams(request: Request) -> dict[str, bool]:
    found = {ours: request.param(theirs) in ("1", "true") for ours, theirs in STREAMS.items()}
    if found["tty"]:
        found["stderr"] = False
        found["stdin"] = True  # without it, output is lost with the runtime's terminals
    return found


def _log_options(request: Request, now: float) -> LogOptions:
    def number(name: str) -> int | None:
        return integers.parse(request.param(name))

    since = request.param("sinceTime")
    if since:
        since = rfc3339(parse_time(since)) if "." not in since else since
    elif (seconds := number("sinceSeconds")) is not None:
        since = rfc3339(now - seconds)
    return LogOptions(
        tail=number("tailLines"),
        since=since,
        limit=number("limitBytes"),
        timestamps=request.param("timestamps") == "true",
        follow=request.param("follow") == "true",
        stream=request.param("stream").lower(),
    )
