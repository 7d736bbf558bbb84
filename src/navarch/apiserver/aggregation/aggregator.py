"""The aggregator: follows APIServices, judges their servers, keeps what they say of themselves, carries requests to them."""

from __future__ import annotations

import asyncio
import hashlib
import logging
import random
from collections.abc import Mapping, Sequence
from typing import Any, NamedTuple

import orjson

from navarch.apiserver.aggregation import availability, merge, openapi_v2_to_v3
from navarch.apiserver.aggregation.availability import LOCAL, PASSED, Verdict
from navarch.apiserver.aggregation.extension_client import Extensions
from navarch.apiserver.aggregation.remote import Remote, remote_of
from navarch.apiserver.bootstrap.apiservices import STAND_INS
from navarch.apiserver.core import Core
from navarch.apiserver.outbound.service_resolver import SERVICES
from navarch.apiserver.outbound.webhook_client import WebhookError
from navarch.apiserver.request import Request, RequestInfo, Response
from navarch.apiserver.scheme import GROUP_PRIORITIES, REGISTRATION
from navarch.apiserver.storage.watchcache import Entry
from navarch.client.backends import service_name
from navarch.client.interface import Client
from navarch.client.resources import API_SERVICES, ENDPOINT_SLICES
from navarch.controlloop.queue import ShutDown, WorkQueue
from navarch.http.client import Answer
from navarch.machinery.errors import StatusError
from navarch.machinery.go_text import host_port
from navarch.machinery.metrics import Counter
from navarch.machinery.types import GroupResource, Obj

log = logging.getLogger(__name__)
WORKERS = 4
ASKED = 5
"""Endpoints of a service that are asked at once: one that answers is enough."""
AGAIN_SECONDS = 30.0
FIRST_SECONDS, LAST_SECONDS = 0.1, 30.0
"""Between two tries of a server that does not answer."""
DISPUTE_SECONDS = 1.0
"""Before a new verdict is checked: API servers that judge otherwise must not overwrite each other without a pause."""
CUSTOM = 1000
"""The priority of groups without APIService."""
DISCOVERY = (
    "application/json;g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList,"
    "application/json;g=apidiscovery.k8s.io;v=v2beta1;as=APIGroupDiscoveryList"
)
Remotes = dict[tuple[str, str], Remote]
API_SERVICE, SLICE = (GroupResource(r.group, r.plural) for r in (API_SERVICES, ENDPOINT_SLICES))


class Learned(NamedTuple):
    """The documents of an extension server: discovery and OpenAPI."""

    discovery: Obj
    """APIVersionDiscovery."""
    openapi: Obj | None
    """Its entry in /openapi/v3; None where it has none."""
    swagger: Obj | None
    """Its /openapi/v2."""
    converted: bytes = b""
    """Its document of version 3 as it follows from version 2, where it has no other."""


class Aggregator:
    def __init__(self, core: Core, client: Client, extensions: Extensions, remotes: Remotes) -> None:
        self._core = core
        self._client = client
        self._extensions = extensions
        self.remotes = remotes
        """Who answers for a group and version. Not there: a server that is not available, where this one can stand in."""
        self.failures = Counter(
            "aggregator_unavailable_apiservice_total",
            "Counter of APIServices which are marked as unavailable broken down by APIService name and reason.",
            ("name", "reason"),
        )
        self._by_name: dict[str, Remote] = {}
        self._learned: dict[str, Learned] = {}
        self.generation = 0
        """Grows whenever an APIService changes, or what is known of a server."""
        self.revision = 0
        """Grows whenever another server answers for something, or one says something else of itself."""
        self._queue: WorkQueue[str] = WorkQueue(core.world)
        self._workers: list[asyncio.Task[None]] = []
        self._cache = core.caches[API_SERVICE]
        self._cache.on_change(self._service_changed)
        core.caches[SERVICES].on_change(self._backend_changed)
        core.caches[SLICE].on_change(self._slice_changed)

    def start(self) -> None:
        self._workers = [asyncio.create_task(self._work()) for _ in range(WORKERS)]

    def stop(self) -> None:
        self._queue.shut_down()
        for worker in self._workers:
            worker.cancel()
        self._extensions.close()

    # -- what changes

    def _service_changed(self, entry: Entry | None, previous: Entry | None) -> None:
        obj = entry.obj if entry else previous.obj if previous else None
        if obj is None:
            return
        self.generation += 1
        name = obj["metadata"]["name"]
        old = self._by_name.get(name)
        new = remote_of(obj) if entry else None
        if new is not None and new.group == REGISTRATION:
            return
        if old == new:
            if entry and new is None and not availability.is_local(obj):
                self._queue.add(name)
            return
        if old is not None:
            del self._by_name[name]
            self.remotes.pop((old.group, old.version), None)
        stands_in = new is not None and (new.group, new.version) in STAND_INS
        if new is not None:
            self._by_name[name] = new
            if new.available or not stands_in:
                self.remotes[new.group, new.version] = new
        if old is None or new is None or old._replace(available=new.available) != new:
            self._learned.pop(name, None)
            self._forget()
            self._queue.add(name)
            return
        if stands_in:
            self._forget()
        self._queue.add_after(name, DISPUTE_SECONDS)

    def _backend_changed(self, entry: Entry | None, previous: Entry | None) -> None:
        if self._by_name and (found := entry or previous):
            self._recheck(found.namespace, found.name)

    def _slice_changed(self, entry: Entry | None, previous: Entry | None) -> None:
        if self._by_name and (found := entry or previous):
            self._recheck(found.namespace, service_name(found.labels))

    def _recheck(self, namespace: str, service: str) -> None:
        for remote in self._by_name.values():
            if (remote.namespace, remote.service) == (namespace, service):
                self._queue.add(remote.name)

    def _forget(self) -> None:
        """Documents that name what is served are made anew."""
        self.generation += 1
        self.revision += 1

    # -- judging and learning

    async def _work(self) -> None:
        failures: dict[str, int] = {}
        while True:
            try:
                name = await self._queue.get()
            except ShutDown:
                return
            try:
                good = await self._sync(name)
            except Exception:
                log.exception("API service %s", name)
                good = False
            finally:
                self._queue.done(name)
            if good:
                failures.pop(name, None)
                if name in self._by_name:
                    self._queue.add_after(name, AGAIN_SECONDS)
            else:
                failures[name] = failures.get(name, 0) + 1
                self._queue.add_after(name, min(FIRST_SECONDS * 2 ** failures[name], LAST_SECONDS))

    async def _sync(self, name: str) -> bool:
        """Whether all is well and told."""
        remote = self._by_name.get(name)
        if remote is None:
            return await self._tell(name, LOCAL)
        verdict, place = await self._judge(remote)
        told = await self._tell(name, verdict)
        if place is not None:
            await self._learn(remote, place)
        elif (known := self._learned.get(name)) and known.discovery["freshness"] != "Stale":
            self._learned[name] = known._replace(discovery={**known.discovery, "freshness": "Stale"})
            self._forget()
        return told and verdict.status

    async def _judge(self, remote: Remote) -> tuple[Verdict, tuple[str, int] | None]:
        """The verdict, and a place where the server answers."""
        service = self._core.lookup(SERVICES, remote.namespace, remote.service)
        slices = self._core.slices_of(remote.namespace, remote.service)
        if verdict := availability.before_asking(remote, service, slices):
            return verdict, None
        try:
            places = self._extensions.places(remote)
        except StatusError as error:
            return availability.failed(error.message), None
        chosen = random.sample(places, min(ASKED, len(places)))
        found = await asyncio.gather(*(self._answers(remote, place) for place in chosen))
        for place, trouble in zip(chosen, found, strict=True):
            if not trouble:
                return PASSED, place
        return availability.failed(found[-1]), None

    async def _answers(self, remote: Remote, place: tuple[str, int]) -> str:
        """Returns what is wrong with a server's answer to the question what it serves; "" for nothing."""
        url = f"https://{host_port(place[0], place[1])}{remote.root}"
        try:
            answer = await self._extensions.ask(remote, place, remote.root)
        except (ConnectionError, WebhookError) as error:
            return f'failing or missing response from {url}: Get "{url}": {error}'
        if not 200 <= answer.status < 300:
            return f"failing or missing response from {url}: bad status from {url}: {answer.status}"
        return ""

    async def _tell(self, name: str, verdict: Verdict) -> bool:
        """Puts the verdict into the APIService's status."""
        entry = self._cache.get("", name)
        if entry is None:
            return True
        wanted = availability.with_condition(entry.obj, verdict, self._core.world.now())
        if wanted is None:
            return True
        try:
            await self._client.update(API_SERVICES, wanted, subresource="status")
        except StatusError as error:
            if error.reason not in ("Conflict", "NotFound"):
                log.warning("status of API service %s: %s", name, error)
            return False
        if not verdict.status:
            self.failures.add((name, verdict.reason))
        return True

    async def _learn(self, remote: Remote, place: tuple[str, int]) -> None:
        ask = self._extensions.ask
        try:
            discovery = await self._discover(remote, place)
            answered = await ask(remote, place, "/openapi/v3")
            document = _document(await ask(remote, place, "/openapi/v2"))
        except (ConnectionError, WebhookError):
            return  # the next check says so
        index = _document(answered)
        entry: Any = (index.get("paths") or {}).get(remote.root[1:]) if index else None
        learned = Learned(discovery, entry if isinstance(entry, dict) else None, document)
        if answered.status == 404 and document:
            learned = await asyncio.to_thread(_converted, remote, learned, document)
        if self._by_name.get(remote.name, remote)._replace(available=True) != remote._replace(available=True):
            return  # it was another meanwhile
        if remote.name in self._by_name and self._learned.get(remote.name) != learned:
            self._learned[remote.name] = learned
            self._forget()

    async def _discover(self, remote: Remote, place: tuple[str, int]) -> Obj:
        """APIVersionDiscovery, from either form of discovery; without resources where there is neither."""
        try:
            answer = await self._extensions.ask(remote, place, "/apis", {"accept": DISCOVERY})
            if "as=APIGroupDiscoveryList" in answer.headers.get("content-type", "") and (tree := _tree(answer)):
                if found := merge.from_aggregated(tree, remote):
                    return found
            elif tree := _tree(await self._extensions.ask(remote, place, remote.root)):
                return merge.from_legacy(tree, remote)
        except (KeyError, TypeError, AttributeError):
            pass  # no discovery that anybody could read
        return {"version": remote.version, "freshness": "Current"}

    # -- what requests see

    def of(self, info: RequestInfo) -> Remote | None:
        """Returns the extension server whose request it is; None: it is answered here."""
        if info.is_resource:
            return self.remotes.get((info.group, info.version))
        parts = info.path.strip("/").split("/")
        if len(parts) == 3 and parts[0] == "apis":
            return self.remotes.get((parts[1], parts[2]))
        return None

    async def carry(self, request: Request, remote: Remote) -> Response:
        return await self._extensions.carry(request, remote)

    def merged(self, tree: Obj | None, parts: Sequence[str]) -> Obj | None:
        """This server's discovery at /apis and /apis/G with that of extension servers (`discovery.Others`)."""
        if parts[0] != "apis" or len(parts) > 2:
            return tree
        own = [remote for remote in self.remotes.values() if len(parts) == 1 or remote.group == parts[1]]
        if not own:
            return tree
        if len(parts) == 2:
            return {"kind": "APIGroup", "apiVersion": "v1", **merge.group(tree, parts[1], own)}
        assert tree
        if tree["kind"] == "APIGroupList":
            return merge.group_list(tree, own, self._priority)
        known = {name: learned.discovery for name, learned in self._learned.items()}
        return merge.aggregated(tree, own, known, self._priority)

    def _priority(self, group: str) -> int:
        """The highest that any of the group's APIServices asks for."""
        found = [e.obj["spec"] for e in self._cache.range() if e.obj["spec"].get("group", "") == group]
        known = GROUP_PRIORITIES.get(group, CUSTOM)
        return max((spec["groupPriorityMinimum"] for spec in found), default=known)

    def openapi_paths(self) -> Mapping[str, Obj]:
        """Entries of /openapi/v3, by path."""
        learned = ((remote, self._learned.get(remote.name)) for remote in self.remotes.values())
        return {remote.root[1:]: known.openapi for remote, known in learned if known and known.openapi}

    def converted(self, remote: Remote) -> bytes:
        """Its document of version 3 where it has version 2 only; else empty."""
        learned = self._learned.get(remote.name)
        return learned.converted if learned else b""

    def swaggers(self) -> list[tuple[Remote, Obj]]:
        learned = ((remote, self._learned.get(remote.name)) for remote in self.remotes.values())
        return [(remote, known.swagger) for remote, known in learned if known and known.swagger]


def _converted(remote: Remote, learned: Learned, swagger: Obj) -> Learned:
    try:
        made = orjson.dumps(openapi_v2_to_v3.document(remote, swagger))
    except (AttributeError, KeyError, TypeError):
        return learned  # no Swagger that anybody could read
    url = f"/openapi/v3{remote.root}?hash={hashlib.sha512(made).hexdigest().upper()}"
    return learned._replace(openapi={"serverRelativeURL": url}, converted=made)


def _document(answer: Answer) -> Obj | None:
    """An OpenAPI document; None where a part of it that is read here is no object: all documents are made with it."""
    tree = _tree(answer)
    parts = ("paths", "definitions", "parameters")
    return tree if tree and all(isinstance(tree.get(part) or {}, dict) for part in parts) else None


def _tree(answer: Answer) -> Obj | None:
    """The JSON object of an answer; None where it is none."""
    if answer.status != 200:
        return None
    try:
        tree = orjson.loads(answer.body)
    except orjson.JSONDecodeError:
        return None
    return tree if isinstance(tree, dict) else None
