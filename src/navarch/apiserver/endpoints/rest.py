"""HTTP requests for resources: the path's resource and verb, the registry call, the answer.

Reads answer at once, without a task; writes answer a coroutine.
"""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Collection, Sequence
from typing import Any

from navarch.api import wire
from navarch.api.kind import Kind, Version
from navarch.api.schemas import schema
from navarch.apiserver import codec, negotiate
from navarch.apiserver.auth.interface import Attributes
from navarch.apiserver.call import Call, DeleteOptions
from navarch.apiserver.conversion import converting
from navarch.apiserver.core import Core
from navarch.apiserver.endpoints import book_names, options, watch_websocket
from navarch.apiserver.endpoints.discovery import not_found
from navarch.apiserver.endpoints.methods import check_method
from navarch.apiserver.endpoints.output import View, partial
from navarch.apiserver.endpoints.patch_body import read_patch
from navarch.apiserver.negotiate import JSON, PROTOBUF, YAML, accepted, is_pretty, read_body
from navarch.apiserver.offload import is_heavy, judged
from navarch.apiserver.operations import Operations
from navarch.apiserver.registry import connect_options
from navarch.apiserver.registry.delete import delete_corrupt
from navarch.apiserver.registry.generic import Registry
from navarch.apiserver.registry.list_watch import Page, list_objects, open_watch, parse_revision, select, selected
from navarch.apiserver.registry.subresource import SubresourceHandler
from navarch.apiserver.request import Request, RequestInfo, Response, StreamWriter
from navarch.apiserver.served_resources import ConnectHandler, ServedResources
from navarch.apiserver.storage.watchcache import Entry
from navarch.apiserver.storage.watchers import Watcher
from navarch.http import websocket
from navarch.http.streaming import HIGH_WATER
from navarch.machinery import decode, errors, trees
from navarch.machinery.errors import StatusError
from navarch.machinery.types import GroupResource, Obj

Answer = Response | Awaitable[Response]
NAMESPACES = GroupResource("", "namespaces")
NAMESPACE_NEEDED = frozenset(("create", "get", "update", "patch", "delete", "deletecollection"))
"""Verbs that no path across namespaces has, where the kind is in namespaces."""
WATCHABLE = ("application/json;stream=watch", "application/vnd.kubernetes.protobuf;stream=watch")
UNSAFE = "unsafe-delete-ignore-read-errors"
"""The verb of deleting what cannot be read."""
STATUS = "io.k8s.apimachinery.pkg.apis.meta.v1.Status"
WATCH_SECONDS = 1800
"""A watch without timeoutSeconds lasts once to twice as long, by chance, so that clients do not return together."""


class Rest:
    """Answers requests for the resources that one server has."""

    def __init__(self, core: Core, resources: ServedResources, operations: Operations) -> None:
        self._core = core
        self._resources = resources
        self._operations = operations

    def handle(self, request: Request, target: RequestInfo) -> Answer:
        """Raises StatusError."""
        served = self._resources.stored(target.group, target.version, target.resource)
        if served is not None and served[0].converting:
            return self._converting(request, target)
        return self._handle(request, target)

    async def _converting(self, request: Request, target: RequestInfo) -> Response:
        """Answers for a kind that a webhook converts, and runs again after each conversion that was needed."""
        warned = len(request.warnings)

        async def attempt() -> Response:
            del request.warnings[warned:]
            answer = self._handle(request, target)
            return await answer if isinstance(answer, Awaitable) else answer

        return await converting(attempt)

    def _handle(self, request: Request, target: RequestInfo) -> Answer:
        served = self._resources.stored(target.group, target.version, target.resource)
        if served is None or target.verb == "proxy":
            if ephemeral := self._resources.ephemeral(target.group, target.version, target.resource):
                return self._ephemeral(request, target, *ephemeral)
            raise errors.path_not_found()
        registry, version = served
        kind = registry.kind
        if target.namespace and not kind.namespaced and registry.resource != NAMESPACES:
            raise errors.path_not_found()
        if not kind.is_custom:
            check_method(kind, target, request.method)
        if version.deprecation and (not target.subresource or kind.has_subresource(target.subresource)):
            request.warnings.append(version.deprecation)
        if target.subresource:
            return self._subresource(request, target, registry, version)
        verb = target.verb
        if verb not in kind.verbs or (request.method == "HEAD" and not kind.is_custom):
            raise errors.method_not_allowed()
        if kind.namespaced and not target.namespace and verb in NAMESPACE_NEEDED:
            return not_found()
        match verb:
            case "get":
                return self._get(request, target, registry, version)
            case "list":
                return self._list(request, target, registry, version)
            case "watch":
                return self._watch(request, target, registry, version)
            case "create" if not target.name:
                return self._create(request, target, registry, version)
            case "update" if target.name:
                return self._update(request, target, registry, version)
            case "patch" if target.name:
                return self._patch(request, target, registry, version)
            case "delete":
                return self._delete(request, target, registry, version)
            case "deletecollection":
                return self._delete_collection(request, target, registry, version)
            case _:
                raise errors.method_not_allowed()

    # -- reads

    def _view(self, request: Request, kind: Kind, version: Version, many: bool = False, watch: bool = False) -> View:
        output = accepted(request.headers.get("accept", ""), messages=not kind.is_custom)
        if output.kind.startswith("Partial") and output.kind.endswith("List") != many:
            what = "is a list" if many else "is not a list"
            raise StatusError(406, "NotAcceptable", f"you requested {output.kind}, but the requested object {what}")
        if watch and output.media == YAML:
            raise errors.not_acceptable(WATCHABLE)
        include = request.param("includeObject") if output.kind == "Table" else ""
        if include not in ("", "None", "Metadata", "Object", "Brief"):
            raise errors.bad_request(f'unrecognized includeObject value: "{include}"')
        return View(kind, version, output, include, self._core.world)

    def _answer(self, request: Request, view: View, entry: Entry, status: int = 200) -> Response:
        return Response(status, view.object(entry, is_pretty(request)), content_type=view.media)

    def _get(self, request: Request, target: RequestInfo, registry: Registry, version: Version) -> Answer:
        view = self._view(request, registry.kind, version)
        wanted = parse_revision(request.param("resourceVersion")) if request.raw_query else 0
        if wanted > self._core.caches.revision:
            raise errors.too_large_resource_version(self._core.caches.revision, wanted)
        try:
            entry = registry.get(target.namespace, target.name)
        except StatusError:
            request.warnings.extend(book_names.hints(self._core, target, target.name))
            raise
        return self._answer(request, view, entry)

    def _list(self, request: Request, target: RequestInfo, registry: Registry, version: Version) -> Answer:
        view = self._view(request, registry.kind, version, many=True)
        asked = options.list_options(request, False)

        def answer(page: Page) -> Answer:
            if not page.entries and not asked.field_selector:
                request.warnings.extend(book_names.hints_for_none(self._core, request, target))
            pretty = is_pretty(request)
            if view.takes_turns(page, pretty):
                return in_turns(page, pretty)
            return Response(200, view.list(page, pretty), content_type=view.media)

        async def in_turns(page: Page, pretty: bool) -> Response:
            return Response(200, await view.list_in_turns(page, pretty), content_type=view.media)

        async def older(found: Awaitable[Page]) -> Response:
            made = answer(await found)
            return made if isinstance(made, Response) else await made

        page = list_objects(registry, target.namespace, asked, self._core.caches.revision)
        return answer(page) if isinstance(page, Page) else older(page)

    def _watch(self, request: Request, target: RequestInfo, registry: Registry, version: Version) -> Response:
        watch_websocket.accept_tables(request)
        view = self._view(request, registry.kind, version, watch=True)
        asked = options.list_options(request, True)
        core = self._core
        select(registry, target.namespace, asked)
        wanted = parse_revision(asked.resource_version)
        if wanted > core.caches.revision:
            raise errors.too_large_resource_version(core.caches.revision, wanted)
        seconds = asked.timeout_seconds or WATCH_SECONDS * (1 + core.world.random().random())

        def stream(writer: StreamWriter) -> Callable[[], None] | None:
            watcher: Watcher | None = None
            started = False

            def sink(chunks: Sequence[bytes]) -> None:
                nonlocal started
                writer.write(chunks if started else [view.first_event(chunks[0]), *chunks[1:]])
                started = True
                if writer.buffered > HIGH_WATER and watcher is not None and not watcher.paused:
                    watcher.pause()
                    writer.on_drain(watcher.resume)

            def close() -> None:
                timer.cancel()
                if watcher is not None:
                    watcher.cancel()
                writer.finish()

            try:
                watcher = open_watch(
                    registry, target.namespace, asked, core.caches.revision, view, sink, lambda: close()
                )
            except StatusError as err:
                writer.write([view.error(err.to_status())])
                writer.finish()
                return None
            timer = core.world.call_later(seconds, close)

            def gone() -> None:
                timer.cancel()
                watcher.cancel()

            return gone

        if websocket.wanted(request):
            return watch_websocket.watched(request, stream, view.media != PROTOBUF)
        content_type = f"{PROTOBUF};stream=watch" if view.media == PROTOBUF else JSON
        return Response(200, content_type=content_type, stream=stream)

    # -- writes

    def _call(
        self, request: Request, target: RequestInfo, version: Version, kind: str, subresource: str = ""
    ) -> tuple[Call, str]:
        """The call, and the fieldValidation directive."""
        dry_run, manager, validation = options.write_options(request, kind)
        call = Call(
            user=request.user,
            version=version,
            namespace=target.namespace,
            name=target.name,
            subresource=subresource,
            manager=manager or options.manager_of_agent(request.headers.get("user-agent", "")),
            session=options.session_of(request),
            dry_run=dry_run,
            options=options.options_tree(request, kind),
            warnings=request.warnings,
            note=request.note,
            heavy=is_heavy(request),
        )
        return call, validation

    def _tree(
        self, request: Request, registry: Registry, version: Version, validation: str, warnings: list[str]
    ) -> Any:
        """The body's tree; duplicate fields warned about or refused."""
        if registry.kind.is_custom and request.headers.get("content-type", "").startswith(PROTOBUF):
            raise errors.unsupported_media_type((JSON, YAML))
        body = read_body(request, registry.kind.kind, version.definition, validation != "Ignore")
        if body.duplicates:
            unknown = list[str]()
            if validation == codec.STRICT:
                version.normalised(trees.copy(body.tree), unknown)
                raise decode.strict_error(version.schema, body.tree, decode.strict_errors(unknown, body.duplicates))
            warnings.extend(decode.strict_errors([], body.duplicates))
        return body.tree

    async def _create(self, request: Request, target: RequestInfo, registry: Registry, version: Version) -> Response:
        view = self._view(request, registry.kind, version)
        call, validation = self._call(request, target, version, "CreateOptions")
        if registry.kind.namespaced and not target.namespace:
            raise errors.bad_request("an empty namespace may not be set during creation")
        tree = await judged(call.heavy, self._tree, request, registry, version, validation, call.warnings)
        entry = await self._operations.create(registry, call, tree, validation)
        return await judged(call.heavy, self._answer, request, view, entry, 201)

    async def _update(
        self, request: Request, target: RequestInfo, registry: Registry, version: Version, subresource: str = ""
    ) -> Response:
        view = self._view(request, registry.kind, version)
        call, validation = self._call(request, target, version, "UpdateOptions", subresource)
        first = [await judged(call.heavy, self._tree, request, registry, version, validation, call.warnings)]

        def tree() -> Any:
            return first.pop() if first else read_body(request, registry.kind.kind, version.definition).tree

        entry, created = await self._operations.update(registry, call, tree, validation)
        return await judged(call.heavy, self._answer, request, view, entry, 201 if created else 200)

    async def _patch(
        self, request: Request, target: RequestInfo, registry: Registry, version: Version, subresource: str = ""
    ) -> Response:
        view = self._view(request, registry.kind, version)
        call, validation = self._call(request, target, version, "PatchOptions", subresource)
        try:
            patch = await judged(call.heavy, read_patch, request, validation, registry.patch_types)
        except StatusError as err:
            if err.code == 400 and "apply-patch" not in request.headers.get("content-type", ""):
                registry.get(target.namespace, target.name)  # that nothing is there is told before
            raise
        entry, created = await self._operations.patch(registry, call, patch, validation)
        return await judged(call.heavy, self._answer, request, view, entry, 201 if created else 200)

    async def _delete(self, request: Request, target: RequestInfo, registry: Registry, version: Version) -> Response:
        view = self._view(request, registry.kind, version)
        asked, dry_run = await judged(is_heavy(request), options.delete_options, request)
        call, _ = self._call(request, target, version, "DeleteOptions")
        call.dry_run = call.dry_run or dry_run
        call.options = options.delete_tree(asked, call.dry_run)
        if asked.ignore_store_read_error and registry.cache.key(call.namespace, call.name) in registry.cache.corrupt:
            return await self._delete_corrupt(request, registry, call, asked)
        entry, gone = await self._operations.delete(registry, call, asked)
        status = 202 if not gone and asked.orphan_dependents is False else 200
        if not gone or registry.kind.returns_deleted:
            return self._answer(request, view, entry, status)
        return _tree_answer(request, _deleted(registry, entry), status)

    async def _delete_corrupt(self, request: Request, registry: Registry, call: Call, asked: DeleteOptions) -> Response:
        """Upstream's unsafe deletion, which takes a right of its own."""
        resource, version = registry.resource, call.version.version
        asks = Attributes(call.user, UNSAFE, True, group=resource.group, version=version, resource=resource.resource)
        self._core.authorize(asks._replace(namespace=call.namespace, name=call.name))
        if call.note is not None:
            call.note("apiserver.k8s.io/unsafe-delete-ignore-read-error", "")
        await delete_corrupt(registry, call, asked)
        details = {"name": call.name, "kind": registry.kind.kind}
        status = {"kind": "Status", "apiVersion": "v1", "metadata": {}, "status": "Success", "details": details}
        return _tree_answer(request, {**status, "code": 200}, 200)

    async def _delete_collection(
        self, request: Request, target: RequestInfo, registry: Registry, version: Version
    ) -> Response:
        view = self._view(request, registry.kind, version, many=True)
        asked, dry_run = await judged(is_heavy(request), options.delete_options, request)
        selection = options.list_options(request, False)
        call, _ = self._call(request, target, version, "DeleteOptions")
        call.dry_run = call.dry_run or dry_run
        call.options = options.delete_tree(asked, call.dry_run)
        page = await self._operations.delete_collection(registry, call, asked, selection)
        return Response(200, view.list(page, is_pretty(request)), view.media)

    # -- subresources

    def _subresource(self, request: Request, target: RequestInfo, registry: Registry, version: Version) -> Answer:
        name = target.subresource
        found = next((s for s in registry.kind.subresources if s.name == name), None)
        if found is None:
            raise errors.not_found(registry.resource, target.name) if registry.patch_types else errors.path_not_found()
        if carried := self._resources.connect(registry.resource, name):
            if not _carries(request.method, target, found.verbs):
                raise errors.method_not_allowed()
            return carried(request, target) if name == "log" else self._connect(request, target, registry, carried)
        if virtual := self._resources.handler(registry.resource, name, registry):
            return self._virtual(request, target, registry, version, virtual)
        if request.method in ("GET", "HEAD") and "get" in found.verbs:
            return self._get(request, target, registry, version)
        if request.method == "PUT" and "update" in found.verbs:
            return self._update(request, target, registry, version, name)
        if request.method == "PATCH" and "patch" in found.verbs:
            return self._patch(request, target, registry, version, name)
        raise errors.method_not_allowed()

    async def _connect(
        self, request: Request, target: RequestInfo, registry: Registry, carried: ConnectHandler
    ) -> Response:
        """Tunnels and proxies, once admission has seen what is asked for."""
        if "dryRun" in request.query:
            raise errors.bad_request("dryRun is not supported")
        call = Call(user=request.user, version=registry.kind.hub, warnings=request.warnings, note=request.note)
        call.namespace, call.name, call.subresource = target.namespace, target.name, target.subresource
        asked, body = connect_options.options_of(request, target)
        before = dict(asked)
        await registry.review(call, "CONNECT", asked, body)
        if asked != before:
            connect_options.take(request, target, asked)
        return await carried(request, target)

    async def _virtual(
        self, request: Request, target: RequestInfo, registry: Registry, version: Version, virtual: SubresourceHandler
    ) -> Response:
        call, validation = self._call(request, target, version, "UpdateOptions", target.subresource)
        match target.verb:
            case "get":
                if virtual.shown is None:
                    return _tree_answer(request, await virtual.get(call), 200, virtual.definition)
                view = self._view(request, virtual.shown, virtual.shown.hub)
                return Response(200, view.shown(await virtual.get(call), is_pretty(request)), view.media)
            case "create":
                body = await judged(call.heavy, self._body, request, virtual.definition, validation)
                return _tree_answer(request, await virtual.create(call, body), 201, virtual.definition)
            case "update":
                wanted = await judged(call.heavy, self._body, request, virtual.definition, validation)
                return _tree_answer(request, await virtual.update(call, lambda _: wanted), 200, virtual.definition)
            case "patch":
                patch = await judged(call.heavy, read_patch, request)
                if patch.type == "apply":
                    answer = await virtual.apply(call, patch.tree, patch.force)
                else:
                    answer = await virtual.update(call, patch.applied_to_virtual)
                return _tree_answer(request, answer, 200, virtual.definition)
            case _:
                raise errors.method_not_allowed()

    async def _ephemeral(self, request: Request, target: RequestInfo, kind: Kind, version: Version) -> Response:
        """A kind that is never stored: its objects are questions, answered as they come."""
        virtual = self._resources.handler(kind.group_resource, "")
        if virtual is None:
            raise errors.path_not_found()
        check_method(kind, target, request.method)
        if "get" in kind.verbs:
            return await self._computed(request, target, kind, version, virtual)
        output = accepted(request.headers.get("accept", ""), tables=False)
        call, validation = self._call(request, target, version, "CreateOptions")

        def read() -> Obj:
            tree = read_body(request, kind.kind, version.definition).tree
            obj = codec.decode_object(kind, version, tree, validation, request.warnings)
            return self._core.field_manager.update(kind, call, None, obj)

        obj = await judged(call.heavy, read)
        answer = codec.from_hub(kind, version, await virtual.create(call, obj))
        if output.kind:
            return _tree_answer(request, partial(answer, output.version), 201)
        return _tree_answer(request, answer, 201, version.definition)

    async def _computed(
        self, request: Request, target: RequestInfo, kind: Kind, version: Version, virtual: SubresourceHandler
    ) -> Response:
        """Objects that are found out when they are read."""
        if version.deprecation:
            request.warnings.append(version.deprecation)
        if target.verb not in kind.verbs:
            raise errors.method_not_allowed()
        many, pretty = target.verb == "list", is_pretty(request)
        view = self._view(request, kind, version, many)
        call = Call(user=request.user, version=version, namespace=target.namespace, name=target.name)
        if many:
            objs = selected(kind, await virtual.everything(call), options.list_options(request, False))
            return Response(200, view.listed(objs, {}, pretty), view.media)
        return Response(200, view.shown(await virtual.get(call), pretty), view.media)

    def _body(self, request: Request, definition: str, validation: str) -> Obj:
        """The body of a write to an object that is no kind of its own. Raises 400 and 415."""
        kind = definition.rpartition(".")[2]
        body = read_body(request, kind, definition, validation != codec.IGNORE)
        tree = body.tree
        if not isinstance(tree, dict):
            raise decode.unreadable("couldn't get version/kind", kind)
        shape, unknown = schema(definition), list[str]()
        obj = decode.normalise(shape, tree, unknown)
        messages = decode.strict_errors(unknown, body.duplicates)
        if messages and validation == codec.STRICT:
            raise decode.strict_error(shape, tree, messages)
        if validation == codec.WARN:
            request.warnings.extend(messages)
        return obj


def _tree_answer(request: Request, tree: Obj, status: int, definition: str = "") -> Response:
    """An object that has no entry (a Scale, a Status), as the client wants it; JSON where it has no protobuf form."""
    media = accepted(request.headers.get("accept", "")).media
    if tree.get("kind") == "Status" and tree.get("apiVersion") == "v1":
        definition = STATUS
    if media == PROTOBUF and not wire.has_message(definition):
        media = JSON
    return Response(status, negotiate.encode(tree, media, definition, is_pretty(request)), media)


def _carries(method: str, target: RequestInfo, verbs: Collection[str]) -> bool:
    """Whether a tunnel, log or proxy takes a method: proxies take OPTIONS, which is no verb; tunnels take no HEAD."""
    if method == "OPTIONS":
        return target.subresource == "proxy"
    return target.verb in verbs and (method != "HEAD" or target.subresource in ("proxy", "log"))


def _deleted(registry: Registry, entry: Entry) -> Obj:
    """The Status that answers a DELETE."""
    details: Obj = {"name": entry.name}
    if registry.resource.group:
        details["group"] = registry.resource.group
    details["kind"] = registry.resource.resource
    details["uid"] = entry.obj["metadata"].get("uid", "")
    return {"kind": "Status", "apiVersion": "v1", "metadata": {}, "status": "Success", "details": details}
