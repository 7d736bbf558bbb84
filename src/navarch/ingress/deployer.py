"""Keeps the objects of each proxy as `workload.py` wants them. Their owner is a Gateway or an IngressClass."""

from __future__ import annotations

import hashlib
from collections.abc import Iterator, Mapping, Sequence
from functools import partial
from typing import Any, NamedTuple

from navarch.api.objects import (
    annotations_of,
    controller_reference,
    controller_uid,
    is_deleting,
    is_ready,
    labels_of,
    uid_of,
)
from navarch.client.interface import Resource
from navarch.client.resources import DAEMON_SETS, EVENTS, GATEWAYS, INGRESS_CLASSES, PODS, SERVICE_ACCOUNTS, SERVICES
from navarch.controlloop.plan import Action, Caches, Create, Delete, EventOnResult, Update, Watch
from navarch.ingress import workload
from navarch.ingress.envoy.bootstrap import Bootstrap
from navarch.ingress.model import Proxy
from navarch.machinery.names import dns1035_label
from navarch.machinery.trees import get
from navarch.machinery.types import Key, Obj, key_of

RESERVED_PORTS = frozenset({Bootstrap(xds_host="", xds_port=0, address="").status_port})
OWNERS = {"Gateway": GATEWAYS, "IngressClass": INGRESS_CLASSES}
PARTS = {SERVICE_ACCOUNTS: "ServiceAccount", SERVICES: "Service", DAEMON_SETS: "DaemonSet"}
GIVEN = {"labels": "navarch.io/given-labels", "annotations": "navarch.io/given-annotations"}
"""Annotations that list the keys which are ours to take away again."""
_BY_PROXY = "ingress-proxy"


class Deployed(NamedTuple):
    owner: Obj
    found: Mapping[Resource, Obj]
    """What has the proxy's name, whoever owns it."""
    addresses: Sequence[Obj] = ()
    ready: bool = False
    problem: str = ""


def proxy_key(owner: Obj) -> Key:
    """Returns `NAME-gateway` or `NAME-ingress`; where no Service can be called so, a name that ends in a hash."""
    namespace, name = key_of(owner)
    word = "gateway" if namespace else "ingress"
    chosen = f"{name}-{word}"
    if dns1035_label(chosen):
        chosen = f"{word}-{name[:40].replace('.', '-')}-{hashlib.sha256(name.encode()).hexdigest()[:12]}"
    return Key(namespace or "kube-system", chosen)


class Deployer:
    reserved_ports = RESERVED_PORTS

    def __init__(self, bootstrap: Bootstrap) -> None:
        self._bootstrap = bootstrap

    def proxy_key(self, owner: Obj) -> Key:
        return proxy_key(owner)

    def watches(self, owner_kind: str) -> list[Watch]:
        """Returns what `observe` reads. The keys are those of owners."""
        owners = OWNERS[owner_kind]

        def keys(resource: Resource, old: Obj | None, new: Obj | None, caches: Caches) -> set[Key]:
            names = {name for obj in (old, new) if obj for name in _proxy_of(resource, obj)}
            return {key_of(owner) for name in names for owner in caches[owners].by_index(_BY_PROXY, name)}

        def indexed(resource: Resource, **more: Any) -> Watch:
            return Watch(resource, partial(keys, resource), {_BY_PROXY: partial(_proxy_of, resource)}, **more)

        return [
            indexed(owners, optional=owners == GATEWAYS),
            indexed(PODS),
            indexed(EVENTS, field_selector="reason=FailedCreate,involvedObject.kind=DaemonSet"),
            *(Watch(resource, partial(keys, resource)) for resource in PARTS),
        ]

    def observe(self, owner: Obj, caches: Caches) -> Deployed:
        key = proxy_key(owner)
        found = {resource: obj for resource in PARTS if (obj := caches[resource].get(*key))}
        for resource, obj in found.items():
            if controller_uid(obj) != uid_of(owner):
                return Deployed(owner, found, problem=f"the {PARTS[resource]} {key} is somebody else's")
        addresses = get(found.get(SERVICES), "status", "loadBalancer", "ingress", default=[])
        uid = get(found.get(DAEMON_SETS), "metadata", "uid")
        pods = [pod for pod in caches[PODS].by_index(_BY_PROXY, str(key)) if controller_uid(pod) == uid]
        if any(map(is_ready, pods)):
            return Deployed(owner, found, addresses, ready=True)
        events = caches[EVENTS].by_index(_BY_PROXY, str(key))
        refusals = (each.get("message", "") for each in events if get(each, "involvedObject", "uid") == uid)
        return Deployed(owner, found, addresses, problem=min(_hindrances(pods) if pods else refusals, default=""))

    def actions(
        self,
        deployed: Deployed,
        proxy: Proxy | None,
        labels: Mapping[str, str],
        annotations: Mapping[str, str],
        address: str = "",
    ) -> list[Action]:
        """Without a proxy, its objects are removed. One without listeners keeps what it has, and so its address."""
        owner = deployed.owner
        ours = {resource: obj for resource, obj in deployed.found.items() if controller_uid(obj) == uid_of(owner)}
        if proxy is None:
            return [Delete(each, key_of(obj), uid_of(obj)) for each, obj in ours.items() if not is_deleting(obj)]
        if len(ours) < len(deployed.found) or not proxy.listeners or is_deleting(owner):
            return []
        actions: list[Action] = []
        for resource, plain in workload.objects(proxy, self._bootstrap, labels, annotations, address).items():
            wanted, found = _with_given_keys(plain), ours.get(resource)
            if found is None:
                actions.append(_create(resource, wanted, owner))
            elif not is_deleting(found) and not _covers(found, wanted):
                actions.append(Update(resource, _mended(found, wanted)))
        return actions


def _proxy_of(resource: Resource, obj: Obj) -> list[str]:
    """Returns the proxy that an object may belong to, as an index does."""
    namespace, name = proxy_key(obj) if resource in OWNERS.values() else key_of(obj)
    if resource == PODS:
        name = labels_of(obj).get(workload.PROXY_LABEL)
    elif resource == EVENTS:
        name = get(obj, "involvedObject", "name")
    return [str(Key(namespace, name))] if name else []


def _hindrances(pods: Sequence[Obj]) -> Iterator[str]:
    for pod in pods:
        if message := get(pod, "status", "containerStatuses", 0, "state", "waiting", "message"):
            yield f"pod {key_of(pod)}: {message}"
        for condition in get(pod, "status", "conditions", default=()):
            if condition.get("reason") == "Unschedulable":
                yield f"pod {key_of(pod)}: {condition.get('message')}"


def _create(resource: Resource, wanted: Obj, owner: Obj) -> Create:
    kind = "Gateway" if key_of(owner).namespace else "IngressClass"
    reference = controller_reference(owner, f"{OWNERS[kind].group}/v1", kind) | {"blockOwnerDeletion": False}
    report = EventOnResult(owner, failed=("FailedCreate", f"The proxy gets no {PARTS[resource]}: {{error}}"))
    return Create(resource, wanted | {"metadata": wanted["metadata"] | {"ownerReferences": [reference]}}, report=report)


def _with_given_keys(obj: Obj) -> Obj:
    metadata = obj["metadata"]
    given = {annotation: ",".join(sorted(metadata[field])) for field, annotation in GIVEN.items()}
    return obj | {"metadata": metadata | {"annotations": metadata["annotations"] | given}}


def _covers(found: Any, wanted: Any) -> bool:
    """Whether all that is wanted is there. Further fields, such as defaults, may be there too, but not in a selector."""
    if isinstance(wanted, dict) and isinstance(found, dict):
        same_selector = found.get("selector") == wanted.get("selector")
        return same_selector and all(_covers(found.get(name), value) for name, value in wanted.items())
    if isinstance(wanted, list) and isinstance(found, list):
        return len(found) == len(wanted) and all(map(_covers, found, wanted))
    return found == wanted


def _mended(found: Obj, wanted: Obj) -> Obj:
    """Returns the object as it is wanted, with the labels and annotations that others gave it."""
    metadata = dict(found["metadata"])
    for field, annotation in GIVEN.items():
        given = annotations_of(found).get(annotation, "").split(",")
        others = {name: value for name, value in metadata.get(field, {}).items() if name not in given}
        metadata[field] = others | wanted["metadata"][field]
    spec = {"spec": found["spec"] | wanted["spec"]} if "spec" in wanted else {}
    return found | {"metadata": metadata} | spec
