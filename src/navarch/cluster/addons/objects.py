"""The objects that a cluster has before its first request: rights of administrators and nodes, its spec, and some defaults."""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Iterator
from contextlib import suppress

from navarch.api.settings import kube_proxy
from navarch.api.well_known import CSI_ACCOUNT, JOINING_NODES, LOCAL_PROVISIONER
from navarch.client.interface import Client, Resource
from navarch.client.resources import (
    CLUSTER_ROLE_BINDINGS,
    CLUSTER_ROLES,
    CONFIG_MAPS,
    CUSTOM_RESOURCE_DEFINITIONS,
    ROLE_BINDINGS,
    ROLES,
    STORAGE_CLASSES,
)
from navarch.cluster import planes
from navarch.cluster.addons import volumes
from navarch.cluster.addons.definitions import built_in
from navarch.cluster.pki import ADMINISTRATORS, KUBELET_CLIENT
from navarch.dns import corefile
from navarch.host import config_file
from navarch.machinery.deny_list import DENY_LIST
from navarch.machinery.errors import StatusError
from navarch.machinery.types import Obj
from navarch.node.identity import GROUP as NODES
from navarch.node.registry import REGISTRY
from navarch.node.spec import CONFIG_MAP, CONFIG_MAP_FIELD, ClusterSpec
from navarch.node.trust import ROOT_CA

log = logging.getLogger(__name__)

RBAC = "rbac.authorization.k8s.io"
NODE_NETWORK, LOCAL_VOLUMES, NODE_CONFIG = "navarch:node-network", "navarch:local-volumes", "navarch:node-config"
ADDON_MANAGER = "system:addon-manager"
"""The user that the controllers of add-ons act as."""
INGRESS, INGRESS_USER = "navarch:ingress", "system:ingress-controller"
GATEWAY_API = "gateway.networking.k8s.io"
REQUESTS = "system:certificates.k8s.io:certificatesigningrequests"


def _rule(group: str, resources: str, verbs: str = "get list watch") -> Obj:
    return {"apiGroups": [group], "resources": resources.split(), "verbs": verbs.split()}


RULES = {
    NODE_NETWORK: [
        _rule("", "namespaces nodes pods services", "list watch"),
        _rule("discovery.k8s.io", "endpointslices", "list watch"),
        _rule("networking.k8s.io", "networkpolicies servicecidrs", "list watch"),
        _rule("policy.networking.k8s.io", "clusternetworkpolicies", "list watch"),
    ],
    LOCAL_VOLUMES: [  # NodeRestriction keeps each node to its own
        _rule("", "persistentvolumes", "list watch create patch delete"),
        _rule("", "persistentvolumeclaims", "list watch patch"),
        _rule("", "persistentvolumeclaims/status", "patch"),
        _rule("storage.k8s.io", "storageclasses", "list watch"),
    ],
    INGRESS: [  # it reads from the caches that all controllers share
        _rule("", "serviceaccounts services", "create update delete"),
        _rule("", "secrets", "create update"),
        _rule("", "configmaps", "create"),
        _rule("", "configmaps", "update") | {"resourceNames": ["navarch-ingress-ca"]},
        _rule("", "events", "create patch"),
        _rule("apps", "daemonsets", "create update delete"),
        _rule("authentication.k8s.io", "tokenreviews", "create"),
        _rule("networking.k8s.io", "ingresses/status", "update"),
        _rule(GATEWAY_API, "gatewayclasses gatewayclasses/status gateways/status listenersets/status", "update"),
        _rule(GATEWAY_API, "httproutes/status grpcroutes/status backendtlspolicies/status", "update"),
        _rule(GATEWAY_API, "tlsroutes/status tcproutes/status udproutes/status", "update"),
    ],
    "navarch:addon-manager": [
        _rule("", "services endpoints", "create patch"),
        _rule("apps", "daemonsets", "create delete"),
        _rule("apiextensions.k8s.io", "customresourcedefinitions", "create patch"),
        _rule("discovery.k8s.io", "endpointslices", "create patch delete"),
        _rule("certificates.k8s.io", "certificatesigningrequests/approval", "update"),
        _rule("certificates.k8s.io", "signers", "approve") | {"resourceNames": ["kubernetes.io/kubelet-serving"]},
    ],
}
"""Cluster roles for what a node does besides being a kubelet, and for the add-ons."""
AWS_RULES = {
    "alb-controller": [
        _rule("networking.k8s.io", "ingresses ingresses/status", "patch"),
        _rule(GATEWAY_API, "gateways", "patch"),
        _rule(GATEWAY_API, "gatewayclasses gatewayclasses/status gateways/status", "update"),
        _rule(GATEWAY_API, "listenersets/status httproutes/status", "update"),
        _rule("", "events", "create patch"),
    ],
    "node-group-controller": [
        _rule("", "nodes", "patch"),
        _rule("", "pods/eviction", "create"),
        _rule("", "events", "create patch"),
    ],
}
"""What the controllers of a cluster on AWS may write, by their service accounts in kube-system."""
BINDINGS = {
    ADMINISTRATORS: ("cluster-admin", "Group", ADMINISTRATORS),
    "navarch:apiserver-kubelet-client": ("system:kubelet-api-admin", "User", KUBELET_CLIENT),
    "navarch:kubelet-bootstrap": ("system:node-bootstrapper", "Group", JOINING_NODES),
    "navarch:node-autoapprove-bootstrap": (f"{REQUESTS}:nodeclient", "Group", JOINING_NODES),
    "navarch:node-autoapprove-certificate-rotation": (f"{REQUESTS}:selfnodeclient", "Group", NODES),
    NODE_NETWORK: (NODE_NETWORK, "Group", NODES),
    LOCAL_VOLUMES: (LOCAL_VOLUMES, "Group", NODES),
    INGRESS: (INGRESS, "User", INGRESS_USER),
    "navarch:addon-manager": ("navarch:addon-manager", "User", ADDON_MANAGER),
}
"""Name -> the cluster role, and who has it. The first five are as kubeadm makes them."""
STANDARD: Obj = {
    "apiVersion": "storage.k8s.io/v1",
    "kind": "StorageClass",
    "metadata": {"name": "standard", "annotations": {"storageclass.kubernetes.io/is-default-class": "true"}},
    "provisioner": LOCAL_PROVISIONER,
    "reclaimPolicy": "Delete",
    "volumeBindingMode": "WaitForFirstConsumer",
    "allowVolumeExpansion": True,
}


def given_once(spec: ClusterSpec) -> Iterator[tuple[Resource, Obj]]:
    """Yields what a fresh cluster gets. Who changes or deletes one of them does so for good."""
    yield STORAGE_CLASSES, STANDARD | {"metadata": {"name": "standard"}} if spec.aws else STANDARD  # gp2 is the default
    yield CONFIG_MAPS, corefile.default_config_map(spec.dns_domain)


def kept(spec: ClusterSpec) -> Iterator[tuple[Resource, Obj]]:
    """Yields the objects that are put right at every start."""
    for name, rules in RULES.items():
        yield CLUSTER_ROLES, {"metadata": {"name": name}, "rules": rules}
    for name, (role, kind, who) in BINDINGS.items():
        binding = {"roleRef": _reference("ClusterRole", role), "subjects": [_reference(kind, who)]}
        yield CLUSTER_ROLE_BINDINGS, {"metadata": {"name": name}, **binding}
    for account, rules in AWS_RULES.items() if spec.aws else ():
        name, subject = f"navarch:{account}", {"kind": "ServiceAccount", "name": account, "namespace": "kube-system"}
        yield CLUSTER_ROLES, {"metadata": {"name": name}, "rules": rules}
        binding = {"roleRef": _reference("ClusterRole", name), "subjects": [subject]}
        yield CLUSTER_ROLE_BINDINGS, {"metadata": {"name": name}, **binding}
    if spec.aws:
        yield from _rights_of_volumes()
    metadata = {"name": NODE_CONFIG, "namespace": CONFIG_MAP.namespace}
    keys = CONFIG_MAP, planes.CONFIG_MAP, DENY_LIST, ROOT_CA, kube_proxy.KEY, REGISTRY
    names = [corefile.NAME, *(key.name for key in keys)]
    rule = _rule("", "configmaps") | {"resourceNames": names}
    readers = [_reference("Group", NODES), _reference("Group", JOINING_NODES)]
    yield ROLES, {"metadata": metadata, "rules": [rule]}
    yield ROLE_BINDINGS, {"metadata": metadata, "roleRef": _reference("Role", NODE_CONFIG), "subjects": readers}
    yield CONFIG_MAPS, {"metadata": CONFIG_MAP._asdict(), "data": {CONFIG_MAP_FIELD: config_file.encode(spec)}}


def _rights_of_volumes() -> Iterator[tuple[Resource, Obj]]:
    metadata, account = (
        {"name": volumes.ROLE},
        {"kind": "ServiceAccount", "name": CSI_ACCOUNT, "namespace": "kube-system"},
    )
    yield CLUSTER_ROLES, {"metadata": metadata, "rules": [_rule(*each) for each in volumes.RIGHTS]}
    yield (
        CLUSTER_ROLE_BINDINGS,
        {"metadata": metadata, "roleRef": _reference("ClusterRole", volumes.ROLE), "subjects": [account]},
    )


def _reference(kind: str, name: str) -> Obj:
    return {"apiGroup": RBAC, "kind": kind, "name": name}


async def publish(api: Client, spec: ClusterSpec) -> None:
    """Writes what is missing or differs. A cluster is fresh until it has the role of local volumes."""
    if await _find(api, CLUSTER_ROLES, {"name": LOCAL_VOLUMES}) is None:
        for definition in built_in(on_aws=bool(spec.aws)):  # their controller would come later than the first clients
            with suppress(StatusError):  # one that is there stays
                await api.create(CUSTOM_RESOURCE_DEFINITIONS, definition)
        await asyncio.gather(*(_ensure(api, *each) for each in given_once(spec)))
    if spec.aws and await _find(api, CLUSTER_ROLES, {"name": volumes.ROLE}) is None:
        await asyncio.gather(*(_ensure(api, *each) for each in volumes.GIVEN_ONCE))
    missing = await _find(api, CONFIG_MAPS, kube_proxy.KEY._asdict()) is None
    of_proxy = [(CONFIG_MAPS, kube_proxy.config_map(spec.pod_cidrs))] if missing else []
    await asyncio.gather(*(_ensure(api, *each) for each in (*kept(spec), *of_proxy)))


async def _ensure(api: Client, resource: Resource, wanted: Obj) -> None:
    """A refusal, by somebody's webhook perhaps, does not keep the control plane from starting."""
    metadata = wanted["metadata"]
    try:
        found = await _find(api, resource, metadata)
        if found is None:
            await api.create(resource, wanted, metadata.get("namespace", ""))
        elif (better := {**found, **wanted, "metadata": found["metadata"]}) != found:
            await api.update(resource, better, metadata.get("namespace", ""))
    except StatusError as error:
        if error.reason != "AlreadyExists":  # else another control plane was first
            log.warning("%s %s is not as it should be: %s", resource.plural, metadata["name"], error)


async def _find(api: Client, resource: Resource, metadata: Obj) -> Obj | None:
    with suppress(StatusError):
        return await api.get(resource, metadata["name"], metadata.get("namespace", ""))
    return None
