"""The objects that every cluster has from its first moment, made and kept by the server itself."""

from __future__ import annotations

import asyncio
import ipaddress

from navarch.api.well_known import SERVICE_NAME, SKIP_MIRROR
from navarch.apiserver.admission.pods import SYSTEM_CLASSES
from navarch.apiserver.auth.policy import completed, defaults
from navarch.apiserver.bootstrap import apiservices, client_ca, flowcontrol, peers
from navarch.apiserver.core import Core
from navarch.apiserver.registry.service import ServiceRegistry
from navarch.client.interface import Client, Resource
from navarch.client.resources import (
    CONFIG_MAPS,
    ENDPOINT_SLICES,
    ENDPOINTS,
    NAMESPACES,
    PRIORITY_CLASSES,
    SERVICE_CIDRS,
    SERVICES,
)
from navarch.machinery.clock import rfc3339
from navarch.machinery.errors import StatusError
from navarch.machinery.names import ip_family
from navarch.machinery.types import GroupResource, Obj
from navarch.store.interface import FullError

ATTEMPTS, RETRY_SECONDS = 6, 0.1
SYSTEM_NAMESPACES = ("kube-system", "kube-public", "kube-node-lease", "default")
TRACKING = "kube-apiserver-legacy-service-account-token-tracking"
"""The ConfigMap that says since when the use of tokens in secrets is noted."""
KUBERNETES = "kubernetes"
"""The name of the Service that leads to this server, of its endpoints, and of the default range of services."""
CLASS_DESCRIPTIONS = {
    "system-cluster-critical": "Used for system critical pods that must run in the cluster, but can be moved to another "
    "node if necessary.",
    "system-node-critical": "Used for system critical pods that must not be moved from their current node.",
}


async def ensure(core: Core, client: Client) -> bool:
    """Creates what is missing, at a server's start. It begins anew when another server was first, or the store was away.

    Returns False where the store is full, and `keep` has work left."""
    for attempt in range(1, ATTEMPTS):
        try:
            return await _ensure(core, client)
        except StatusError:
            await core.world.sleep(RETRY_SECONDS * attempt)
    return await _ensure(core, client)


async def _ensure(core: Core, client: Client) -> bool:
    await _namespaces(core, client)
    for name, value in SYSTEM_CLASSES.items():
        await _create(
            core,
            client,
            PRIORITY_CLASSES,
            {"metadata": {"name": name}, "value": value, "description": CLASS_DESCRIPTIONS[name]},
        )
    await _policy(core, client)
    await apiservices.ensure(core, client)
    try:
        await keep(core, client)
    except FullError:  # somebody must serve the deletions that make room
        return False
    return True


async def keep(core: Core, client: Client) -> None:
    """Creates or mends what has to be right at any time, not at a start alone."""
    await _namespaces(core, client)
    today = rfc3339(core.world.now())[:10]
    await _create(core, client, CONFIG_MAPS, {"metadata": {"name": TRACKING}, "data": {"since": today}}, "kube-system")
    await asyncio.gather(flowcontrol.ensure(core, client), client_ca.ensure(core, client))
    await _service_range(core, client)
    await _kubernetes_service(core, client)


async def _namespaces(core: Core, client: Client) -> None:
    for name in SYSTEM_NAMESPACES:
        await _create(core, client, NAMESPACES, {"metadata": {"name": name}})


async def _policy(core: Core, client: Client) -> None:
    """The default roles and bindings. All at once: they share the store's commits."""
    await asyncio.gather(
        *(_keep_policy(core, client, resource, wanted) for resource, wanted in defaults(core.features))
    )


async def _keep_policy(core: Core, client: Client, resource: Resource, wanted: Obj) -> None:
    namespace, name = wanted["metadata"].get("namespace", ""), wanted["metadata"]["name"]
    entry = core.registries[GroupResource(resource.group, resource.plural)].cache.get(namespace, name)
    if entry is None:
        await _create(core, client, resource, wanted, namespace)
    elif (better := completed(entry.obj, wanted)) is not None:
        await client.update(resource, better, namespace)


async def _create(core: Core, client: Client, resource: Resource, obj: Obj, namespace: str = "") -> None:
    registry = core.registries.get(GroupResource(resource.group, resource.plural))
    if registry is None or registry.cache.get(namespace, obj["metadata"]["name"]) is not None:
        return
    try:
        await client.create(resource, obj, namespace)
    except StatusError as err:
        if err.reason != "AlreadyExists":
            raise


async def _service_range(core: Core, client: Client) -> None:
    """The range that services have their addresses from, as an object; and an address object for every service."""
    cidrs = [str(ipaddress.ip_network(cidr)) for cidr in core.config.service_cidrs]
    await _create(core, client, SERVICE_CIDRS, {"metadata": {"name": KUBERNETES}, "spec": {"cidrs": cidrs}})
    found = await client.get(SERVICE_CIDRS, KUBERNETES)
    if len(cidrs) == 2 and found["spec"]["cidrs"] == cidrs[:1]:  # the cluster has become dual-stack
        found = await client.update(SERVICE_CIDRS, {**found, "spec": {"cidrs": cidrs}})
    conditions = (found.get("status") or {}).get("conditions") or ()
    if found["spec"]["cidrs"] == cidrs and not any(c.get("type") == "Ready" for c in conditions):
        ready = {
            "type": "Ready",
            "status": "True",
            "reason": "",
            "message": "Kubernetes default Service CIDR is ready",
            "lastTransitionTime": rfc3339(core.world.now()),
        }
        made = {**found, "status": {"conditions": [*conditions, ready]}}
        await client.update(SERVICE_CIDRS, made, subresource="status")
    registry = core.registries[GroupResource("", "services")]
    if isinstance(registry, ServiceRegistry):
        await registry.repair()


async def _kubernetes_service(core: Core, client: Client) -> None:
    """The service `kubernetes`, which leads pods to this server and its peers."""
    config = core.config
    number, addresses = await peers.endpoints(core)
    labels = {"component": "apiserver", "provider": "kubernetes"}
    service: Obj = {
        "metadata": {"name": KUBERNETES, "labels": labels},
        "spec": {
            "type": "ClusterIP",
            "clusterIP": str(ipaddress.ip_network(config.service_cidrs[0])[1]),
            "ports": [{"name": "https", "port": 443, "protocol": "TCP", "targetPort": number}],
            "sessionAffinity": "None",
        },
    }
    await _create(core, client, SERVICES, service, "default")
    if not peers.pods_can_reach(addresses[0], number):
        return
    port = {"name": "https", "port": number, "protocol": "TCP"}
    await _keep(
        core,
        client,
        ENDPOINTS,
        {
            "metadata": {"name": KUBERNETES, "labels": {SKIP_MIRROR: "true"}},
            "subsets": [{"addresses": [{"ip": address} for address in addresses], "ports": [port]}],
        },
        "subsets",
    )
    await _keep(
        core,
        client,
        ENDPOINT_SLICES,
        {
            "metadata": {"name": KUBERNETES, "labels": {SERVICE_NAME: KUBERNETES}},
            "addressType": ip_family(addresses[0]),
            "endpoints": [{"addresses": [address], "conditions": {"ready": True}} for address in addresses],
            "ports": [port],
        },
        "endpoints",
        "ports",
    )


async def _keep(core: Core, client: Client, resource: Resource, obj: Obj, *fields: str) -> None:
    """Creates the object in `default`, or puts its fields right where the server's address has changed."""
    registry = core.registries.get(GroupResource(resource.group, resource.plural))
    if registry is None:
        return
    entry = registry.cache.get("default", obj["metadata"]["name"])
    if entry is None:
        await _create(core, client, resource, obj, "default")
    elif any(entry.obj.get(field) != obj[field] for field in fields):
        wanted = {**entry.obj, **{field: obj[field] for field in fields}}
        await client.update(resource, wanted, "default")
