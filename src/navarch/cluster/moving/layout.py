"""Keys and plain values as a kube-apiserver keeps them, and as we do. Source: kubeapiserver's storage factory.

Our keys are `/registry/GROUP/RESOURCE/...`. Upstream's are the same for custom resources, and lack the group for most others.
"""

from __future__ import annotations

from copy import deepcopy
from functools import cache

import orjson

from navarch.api import scheme, wire
from navarch.api.kind import Kind, Version
from navarch.apiserver import codec
from navarch.apiserver.storage.watchcache import ROOT, resource_prefix, stored_form
from navarch.machinery import protobuf
from navarch.machinery.types import Obj

IRREGULAR = {
    "nodes": "minions",
    "services": "services/specs",
    "endpoints": "services/endpoints",
    "replicationcontrollers": "controllers",
    "ingresses": "ingress",
    "customresourcedefinitions": "apiextensions.k8s.io/customresourcedefinitions",
    "apiservices": "apiregistration.k8s.io/apiservices",
}
"""Where upstream keeps a resource, if not under its plural."""
SAME_AS_OURS = {
    ("admissionregistration.k8s.io/v1beta1", "mutatingadmissionpolicies"),
    ("admissionregistration.k8s.io/v1beta1", "mutatingadmissionpolicybindings"),
    ("apiregistration.k8s.io/v1beta1", "apiservices"),
    ("flowcontrol.apiserver.k8s.io/v1beta3", "flowschemas"),
    ("networking.k8s.io/v1beta1", "ipaddresses"),
    ("networking.k8s.io/v1beta1", "servicecidrs"),
    ("storage.k8s.io/v1beta1", "volumeattributesclasses"),
}
"""Versions that upstream stores or has stored, whose fields are those of our version."""
REBUILT = (f"{ROOT}ranges/", f"{ROOT}masterleases/", f"{ROOT}peerserverleases/", "compact_rev_key")
"""What either server makes anew when it starts. Allocated ports and addresses follow from the Services."""


@cache
def _kinds() -> dict[str, Kind]:
    return {resource_prefix(kind.group_resource): kind for kind in scheme.kinds() if not kind.ephemeral}


@cache
def _table(to_upstream: bool) -> dict[str, str]:
    pairs = {ours: f"{ROOT}{IRREGULAR.get(kind.plural, kind.plural)}/" for ours, kind in _kinds().items()}
    return pairs if to_upstream else {theirs: ours for ours, theirs in pairs.items()}


def _prefix(key: str, folders: int) -> str:
    return "/".join(key.split("/")[: folders + 2]) + "/"


def translate_key(key: str, to_upstream: bool) -> str | None:
    """Returns the key in the other layout, or None where it is of no resource that we serve."""
    for prefix in (_prefix(key, 1), _prefix(key, 2)):
        if other := _table(to_upstream).get(prefix):
            return other + key.removeprefix(prefix)
    is_custom = key.startswith(ROOT) and "." in _prefix(key, 1)
    return key if is_custom else None


def upstream_value(value: bytes) -> bytes:
    """Returns JSON of the version that we store: upstream reads every version that it knows."""
    obj = orjson.loads(value)
    obj["metadata"].pop("resourceVersion", None)
    return orjson.dumps(obj)


class VersionError(Exception):
    """An object is stored in a version that is not served any more, or not yet."""


def our_value(our_key: str, value: bytes) -> bytes:
    """Reads protobuf or JSON. A custom resource stays in its version, and a built-in one gets our version and defaults."""
    kind = _kinds().get(_prefix(our_key, 2))
    if kind is None:
        return stored_form(orjson.loads(value))
    if value.startswith(protobuf.MAGIC):
        api_version, _, message = protobuf.unseal(value)
        version = _version(kind, api_version)
        tree = wire.decode(version.definition, message)
    else:
        tree = orjson.loads(value)
        if tree["apiVersion"] == "apiextensions.k8s.io/v1beta1":
            _upgrade_definition(tree)
        version = _version(kind, tree.pop("apiVersion"))
    return stored_form(codec.decode_object(kind, version, tree, codec.IGNORE, []))


def _version(kind: Kind, api_version: str) -> Version:
    for version in kind.versions:
        if version.api_version == api_version:
            return version
    if (api_version, kind.plural) in SAME_AS_OURS:
        return kind.hub
    raise VersionError(f"it is stored as {api_version}; have its server write it again as {kind.hub.api_version}")


def _upgrade_definition(definition: Obj) -> None:
    """Makes v1 of v1beta1, in which upstream still stores definitions. There, what all versions share is said once."""
    definition["apiVersion"] = "apiextensions.k8s.io/v1"
    spec = definition["spec"]
    spec["schema"] = spec.pop("validation", None)
    for field in ("schema", "subresources", "additionalPrinterColumns", "selectableFields"):
        if shared := spec.pop(field, None):
            for version in spec["versions"]:
                version[field] = deepcopy(shared)
    for version in spec["versions"]:
        for column in version.get("additionalPrinterColumns") or ():
            column["jsonPath"] = column.pop("JSONPath")
    conversion = spec.get("conversion") or {}
    if client := conversion.pop("webhookClientConfig", None):
        reviews = conversion.pop("conversionReviewVersions")
        conversion["webhook"] = {"clientConfig": client, "conversionReviewVersions": reviews}
