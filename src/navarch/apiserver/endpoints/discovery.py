"""Tells clients what the server serves: /api, /apis and below (legacy and aggregated), /version."""

from __future__ import annotations

import hashlib
import platform
from collections.abc import Sequence
from typing import Any, NamedTuple, Protocol

import orjson

from navarch.api import releases
from navarch.api.apiextensions.kinds import version_order
from navarch.api.kind import Kind, Subresource, Version, storage_hash
from navarch.apiserver.negotiate import JSON, MEDIA_TYPES, choices, encode, is_pretty
from navarch.apiserver.request import Request, Response
from navarch.apiserver.scheme import GROUP_PRIORITIES, REGISTRATION, Scheme, ServedVersion
from navarch.machinery import errors
from navarch.machinery.types import GroupVersion, Obj

AGGREGATED = ("v2", "v2beta1")
META = "io.k8s.apimachinery.pkg.apis.meta.v1"


class Form(NamedTuple):
    """The media type and version in which a client wants discovery."""

    media: str
    aggregated: str = ""
    """The version of the aggregated form; empty: the old one."""

    @property
    def content_type(self) -> str:
        if not self.aggregated:
            return self.media
        return f"{self.media};g=apidiscovery.k8s.io;v={self.aggregated};as=APIGroupDiscoveryList"


class Others(Protocol):
    """Adds to discovery what other servers serve beside this one."""

    generation: int
    """Grows whenever that changes."""

    def merged(self, tree: Obj | None, parts: Sequence[str]) -> Obj | None:
        """This server's document with theirs; None where there is neither."""
        ...


class Discovery:
    """Documents, each made when it is first asked for."""

    def __init__(self, scheme: Scheme, address: str, others: Others) -> None:
        self._scheme = scheme
        self._address = address
        self._others = others
        self._seen = (-1, -1)
        self._groups: dict[str, list[str]] = {}
        """The versions of each group."""
        self._made: dict[tuple[str, Form, bool, bool], bytes] = {}

    def _served(self) -> dict[str, list[str]]:
        """The groups that are served now; the documents of what was are forgotten."""
        seen = (self._scheme.revision, self._others.generation)
        if self._seen != seen:
            self._made.clear()
        if self._seen[0] != seen[0]:
            found: dict[str, list[str]] = {}
            for group, version in self._scheme.versions:
                found.setdefault(group, []).append(version)
            homes = {kind.hub.group for served in self._scheme.versions.values() for kind in served.kinds}
            order = sorted(found, key=lambda g: (g != REGISTRATION, -GROUP_PRIORITIES.get(g, 0), g not in homes, g))
            self._groups = {group: sorted(found[group], key=version_order) for group in order}
        self._seen = seen
        return self._groups

    def groups(self) -> list[str]:
        """Every group but the core one; those that hold only other groups' kinds come last."""
        return [group for group in self._served() if group]

    def versions(self, group: str) -> list[str]:
        """All versions of a group that are served, the preferred one first."""
        return self._served().get(group, [])

    def handle(self, request: Request, parts: Sequence[str]) -> Response | None:
        """Answers /api, /apis, /api/v1, /apis/G and /apis/G/V; None for any other path. Raises 406."""
        self._served()
        form = _form(request.headers.get("accept", ""), len(parts) == 1)
        old, pretty = finds_retired(request), is_pretty(request)
        key = ("/".join(parts), form, old, pretty)
        body = self._made.get(key)
        if body is None:
            tree = self._others.merged(self._document(parts, form.aggregated, old), parts)
            if tree is None:
                return None
            group = f"io.k8s.api.apidiscovery.{form.aggregated}" if form.aggregated else META
            body = self._made[key] = encode(tree, form.media, f"{group}.{tree['kind']}", pretty)
        if not form.aggregated:
            return Response(200, body, form.media)
        etag = f'"{hashlib.sha512(body).hexdigest().upper()}"'
        headers = [("ETag", etag), ("Vary", "Accept"), ("Cache-Control", "public")]
        if request.headers.get("if-none-match") == etag:
            return Response(304, b"", headers=headers)
        return Response(200, body, form.content_type, headers)

    def _document(self, parts: Sequence[str], aggregated: str, old: bool) -> Obj | None:
        match parts:
            case [root] if aggregated:
                return self._aggregate(root, aggregated, old)
            case ["api"]:
                cidrs = [{"clientCIDR": "0.0.0.0/0", "serverAddress": self._address}]
                return {"kind": "APIVersions", "versions": ["v1"], "serverAddressByClientCIDRs": cidrs}
            case ["apis"]:
                groups = [self._group(group, old) for group in self.groups() if self.told(group, old)]
                return {"kind": "APIGroupList", "apiVersion": "v1", "groups": groups}
            case ["apis", group] if group and group in self._served():
                return {"kind": "APIGroup", "apiVersion": "v1", **self._group(group, old)}
            case ["api", version]:
                return self._resources(GroupVersion("", version))
            case ["apis", group, version]:
                return self._resources(GroupVersion(group, version))
            case _:
                return None

    def told(self, group: str, old: bool = False) -> list[str]:
        """The versions that clients hear of; retired ones where `old`."""
        return [v for v in self.versions(group) if old or not self._retired(GroupVersion(group, v))]

    def _group(self, group: str, old: bool) -> Obj:
        shown = self.told(group, old) or self.versions(group)
        versions = [{"groupVersion": f"{group}/{v}", "version": v} for v in shown]
        return {"name": group, "versions": versions, "preferredVersion": versions[0]}

    def _retired(self, gv: GroupVersion) -> bool:
        """Whether upstream has this version no longer."""
        return self._scheme.versions[gv].once(_is_retired)

    def _resources(self, gv: GroupVersion) -> Obj | None:
        served = self._scheme.versions.get(gv)
        return None if served is None else orjson.loads(served.once(_resource_list))

    # -- aggregated

    def _aggregate(self, root: str, version: str, old: bool) -> Obj:
        groups = [""] if root == "api" else self.groups()
        items = [self._aggregated_group(group, told) for group in groups if (told := self.told(group, old))]
        api_version = f"apidiscovery.k8s.io/{version}"
        return {"kind": "APIGroupDiscoveryList", "apiVersion": api_version, "metadata": {}, "items": items}

    def _aggregated_group(self, group: str, told: Sequence[str]) -> Obj:
        served = (self._scheme.versions[GroupVersion(group, version)] for version in told)
        versions = [orjson.loads(each.once(_discovery)) for each in served]
        return {"metadata": {"name": group} if group else {}, "versions": versions}


def _is_retired(served: ServedVersion) -> bool:
    return all(version.deprecation and not kind.is_custom for kind, version in served.resources)


def _resource_list(served: ServedVersion) -> bytes:
    """An APIResourceList."""
    resources: list[Obj] = []
    for kind, version in served.resources:
        resources.append(_resource(kind, version))
        resources.extend(_subresource(kind, s) for s in subresources_of(kind, version))
    typed: Obj = {"kind": "APIResourceList", "apiVersion": "v1"} if served.gv.group else {"kind": "APIResourceList"}
    return orjson.dumps({**typed, "groupVersion": str(served.gv), "resources": resources})


def _discovery(served: ServedVersion) -> bytes:
    """An APIVersionDiscovery."""
    resources = [_discovered(kind, version) for kind, version in served.resources]
    return orjson.dumps({"version": served.gv.version, "resources": resources, "freshness": "Current"})


def finds_retired(request: Request) -> bool:
    """Whether discovery tells retired versions: to kubectl, which looks up there what a manifest names, and says in a header
    (KEP 859) which command it runs. Its lists of what there is, and every other client, get what upstream has."""
    _, _, command = request.headers.get("kubectl-command", "").partition(" ")
    return bool(command) and not command.startswith(("api-", "__complete"))


def subresources_of(kind: Kind, version: Version) -> list[Subresource]:
    """Sorts subresources by name; those of a custom kind may differ from version to version, and its status comes first."""
    if kind.is_custom:
        return list(kind.subresources_by_version.get(version.version, kind.subresources))
    return sorted(kind.subresources, key=lambda s: s.name)


def _verbs(kind: Kind) -> list[str]:
    return list(kind.verbs) if kind.is_custom else sorted(kind.verbs)


def _form(accept: str, root: bool) -> Form:
    """The first form of an Accept header that there is; the aggregated one is that of the roots. Raises 406."""
    for _, media, params in choices(accept or JSON):
        media = JSON if media in ("*/*", "application/*") else media
        if media not in MEDIA_TYPES:
            continue
        if "as" not in params:
            return Form(media)
        asked = (params["as"], params.get("g"))
        if root and asked == ("APIGroupDiscoveryList", "apidiscovery.k8s.io") and params.get("v") in AGGREGATED:
            return Form(media, params["v"])
    raise errors.not_acceptable(MEDIA_TYPES)


def storage_version_hash(kind: Kind) -> str:
    """Changes when what is stored changes: the hash of the storage version's group/version/kind."""
    hub = kind.hub
    return storage_hash(kind.storage_version or f"{hub.group}/{hub.version}/{kind.kind}")


def _singular(kind: Kind) -> str:
    return kind.singular or kind.kind.lower()


def _resource(kind: Kind, version: Version) -> Obj:
    found: Obj = {
        "name": kind.plural,
        "singularName": _singular(kind),
        "namespaced": kind.namespaced,
        "kind": kind.kind,
        "verbs": _verbs(kind),
    }
    if _competes(kind, version):
        if kind.short_names:
            found["shortNames"] = list(kind.short_names)
        if kind.categories:
            found["categories"] = list(kind.categories)
    if not kind.ephemeral:
        found["storageVersionHash"] = storage_version_hash(kind)
    return found


def _subresource(kind: Kind, sub: Subresource) -> Obj:
    found: Obj = {"name": f"{kind.plural}/{sub.name}", "singularName": "", "namespaced": kind.namespaced}
    if sub.group or sub.version:
        found["group"], found["version"] = sub.group, sub.version
    found["kind"] = sub.kind
    found["verbs"] = sorted(sub.verbs)
    return found


def _competes(kind: Kind, version: Version) -> bool:
    """Whether the group's short names count: those of a retired group do not."""
    return version.group == kind.hub.group or not version.deprecation


def _discovered(kind: Kind, version: Version) -> Obj:
    here = (version.group, version.version) if kind.is_custom else ("", "")
    found: Obj = {
        "resource": kind.plural,
        "responseKind": {"group": here[0], "version": here[1], "kind": kind.kind},
        "scope": "Namespaced" if kind.namespaced else "Cluster",
        "singularResource": _singular(kind),
        "verbs": _verbs(kind),
    }
    if _competes(kind, version):
        if kind.short_names:
            found["shortNames"] = list(kind.short_names)
        if kind.categories:
            found["categories"] = list(kind.categories)
    if subresources := subresources_of(kind, version):
        found["subresources"] = [
            {
                "subresource": s.name,
                "responseKind": {"group": s.group or here[0], "version": s.version or here[1], "kind": s.kind},
                "verbs": sorted(s.verbs),
            }
            for s in subresources
        ]
    return found


def version_info(product: str) -> Obj:
    version = releases.VERSIONS[releases.current()]
    major, minor, _ = version.removeprefix("v").split(".")
    return {
        "major": major,
        "minor": minor,
        "emulationMajor": major,
        "emulationMinor": minor,
        "minCompatibilityMajor": major,
        "minCompatibilityMinor": str(int(minor) - 1),
        "gitVersion": f"{version}+navarch{product}",
        "gitCommit": "",
        "gitTreeState": "clean",
        "buildDate": "1970-01-01T00:00:00Z",
        "goVersion": "",
        "compiler": platform.python_implementation(),
        "platform": f"linux/{ {'x86_64': 'amd64', 'aarch64': 'arm64'}.get(platform.machine(), platform.machine()) }",
    }


def plain(status: int, text: str) -> Response:
    headers = [("X-Content-Type-Options", "nosniff")]
    return Response(status, text.encode(), "text/plain; charset=utf-8", headers)


def not_found() -> Response:
    """Returns what upstream's mux says of a path that nothing serves."""
    return plain(404, "404 page not found\n")


def index(paths: Sequence[str]) -> Any:
    return {"paths": sorted(set(paths))}
