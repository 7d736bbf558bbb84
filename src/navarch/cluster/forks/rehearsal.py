"""Judges a cluster's settings, objects, manifests and clients by the release that this process serves. Pure."""

from __future__ import annotations

import base64
import zlib
from collections.abc import Iterable, Iterator
from dataclasses import replace

import orjson

from navarch.api import features, scheme
from navarch.api.kind import Kind, Version
from navarch.apiserver import codec
from navarch.apiserver.field_manager import LAST_APPLIED
from navarch.apiserver.registry import allocators
from navarch.apiserver.storage.watchcache import MALFORMED, ROOT, tree_of
from navarch.cluster.config import ClusterConfig
from navarch.cluster.forks.lifecycle import Finding
from navarch.machinery import trees
from navarch.machinery.errors import FieldErrors, StatusError
from navarch.machinery.types import Obj
from navarch.machinery.yaml_text import parse_documents
from navarch.store.interface import KV

HELM_RELEASE = "helm.sh/release.v1"
RELEASE_BYTES = 32 << 20
OWN_MANAGERS = ("addon-manager", "kube-apiserver", "kube-controller-manager", "kube-scheduler")
"""They are upgraded with the cluster."""
OWN_BUNDLES = "certificates.k8s.io/clustertrustbundles/kubernetes.io:kube-apiserver-serving:"
"""The cluster publishes them unasked, in each release that has the kind."""


def upgraded(config: ClusterConfig, release: str) -> tuple[ClusterConfig, list[Finding]]:
    """Returns the configuration for a release, without the gates and versions that it lacks, and a finding for each of those."""
    found: list[Finding] = []

    def is_known(setting: str, gates: str = "", versions: str = "") -> bool:
        try:
            features.parse(f"{features.ALL_ALPHA},{gates}", versions, release)
        except ValueError as error:
            found.append(Finding("setting", setting, str(error)))
            return False
        return True

    gates = ",".join(part for part in config.feature_gates.split(",") if is_known(part, gates=part.partition("=")[0]))
    versions = ",".join(part for part in config.runtime_config.split(",") if is_known(part, versions=part))
    return replace(config, kubernetes_version=release, feature_gates=gates, runtime_config=versions), found


class Rehearsal:
    """Compares with the kinds that a server serves, custom ones included."""

    def __init__(self, kinds: Iterable[Kind]) -> None:
        self._groups = {version.group for kind in scheme.kinds() for version in kind.versions}
        self._served: dict[tuple[str, str], tuple[Kind, Version]] = {
            (version.api_version, name): (kind, version)
            for kind in kinds
            for version in kind.versions
            for name in (kind.kind, kind.plural)
        }

    def of_requests(self, requested: Iterable[tuple[str, str]]) -> Iterator[Finding]:
        for api_version, resource in requested:
            found = self._of_version("client", f"whoever asks for {resource}", api_version, resource)
            is_ours = resource == "componentstatuses"  # `navarch up` and `status` ask for them
            yield from (each for each in found if each.breaks or not is_ours)

    def of_stored(self, kv: KV) -> Iterator[Finding]:
        """Judges an object, the clients that wrote it, and the manifests that it keeps."""
        name = kv.key.removeprefix(ROOT).removeprefix("core/")
        if name.startswith(OWN_BUNDLES) or kv.key.startswith(allocators.CLAIMS):
            return
        try:
            obj = tree_of(kv.value)
        except MALFORMED:
            yield Finding("object", name, "it cannot be read")
            return
        yield from self._of_object("object", name, obj)
        for entry in obj["metadata"].get("managedFields") or ():
            if (manager := entry.get("manager", "")) not in OWN_MANAGERS:
                yield from self._of_version("client", manager, entry.get("apiVersion", ""), obj["kind"])
        try:
            for source, manifest in _manifests(obj):
                yield from self._of_object("manifest", source or name, manifest)
        except (*MALFORMED, zlib.error, StatusError):
            yield Finding("manifest", name, "it cannot be read, and was not judged", breaks=False)

    def _of_version(self, what: str, name: str, api_version: str, kind: str) -> Iterator[Finding]:
        """`kind` may be a plural. What others serve does not depend on the release."""
        if served := self._served.get((api_version, kind)):
            if (warning := served[1].deprecation) and what != "object":  # it is for its writer to change
                yield Finding(what, name, warning, breaks=False)
        elif api_version.rpartition("/")[0] in self._groups:
            yield Finding(what, name, f"{api_version} {kind} is not served")

    def _of_object(self, what: str, name: str, obj: Obj) -> Iterator[Finding]:
        yield from self._of_version(what, name, obj["apiVersion"], obj["kind"])
        served = self._served.get((obj["apiVersion"], obj["kind"]))
        if served is None or served[0].is_custom:
            return
        unknown, problems = list[str](), list[str]()
        try:
            decoded = codec.decode_object(*served, trees.copy(obj), codec.WARN, unknown)
            if what == "object":  # a manifest is whole only after admission
                problems += _refusals(served[0], decoded)
        except StatusError as error:
            problems.append(error.message)
        # Many a chart has a field that no release ever knew. One that was known is in the object too.
        yield from (Finding(what, name, field, breaks=what == "object") for field in unknown)
        yield from (Finding(what, name, problem) for problem in problems)


def _refusals(kind: Kind, obj: Obj) -> list[str]:
    """Returns why an update that changes nothing would be refused."""
    errs = FieldErrors()
    if not kind.validate_update_only:
        kind.validate(obj, errs)
    kind.validate_update(obj, obj, errs)
    return [str(error) for error in errs.items]


def _manifests(obj: Obj) -> Iterator[tuple[str, Obj]]:
    """Yields what `kubectl apply` and Helm have kept in an object, each with its name if it is of another object."""
    metadata = obj["metadata"]
    if applied := trees.get(metadata, "annotations", LAST_APPLIED):
        yield "", orjson.loads(applied)
    if obj.get("type") == HELM_RELEASE and trees.get(metadata, "labels", "status") == "deployed":
        packed = base64.b64decode(base64.b64decode(obj["data"]["release"]))
        release = orjson.loads(zlib.decompressobj(16 + zlib.MAX_WBITS).decompress(packed, RELEASE_BYTES))
        source = f"Helm release {metadata['namespace']}/{release['name']}"
        for document in filter(None, parse_documents(release.get("manifest", "").encode())):
            for manifest in document.get("items", [document]):
                yield f"{manifest['kind']} {manifest['metadata']['name']} of {source}", manifest
