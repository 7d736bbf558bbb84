"""Keeps a route in the cloud's network to each node's pods. Source: cloud-provider/controllers/route."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from ipaddress import ip_network
from typing import NamedTuple

from navarch.api import objects
from navarch.client.interface import Client
from navarch.client.resources import NODES
from navarch.cloud.nodes import UNINITIALIZED
from navarch.cloud.provider import Route, Routes
from navarch.controlloop.plan import Action, Caches, Patch, Plan, RecordEvent, Run, Watch
from navarch.machinery.clock import rfc3339
from navarch.machinery.types import Key, Obj, key_of

ALL = Key("", "routes")
RESYNC_SECONDS = 600.0
"""A change of the nodes is followed at once. One that somebody makes in the cloud is found within so long."""
UNAVAILABLE = "NetworkUnavailable"
ROUTED = {"status": "False", "reason": "RouteCreated", "message": "RouteController created a route"}
UNROUTED = {"status": "True", "reason": "NoRouteCreated", "message": "RouteController failed to create a route"}


class Observed(NamedTuple):
    nodes: Sequence[Obj]
    routes: frozenset[Route] | None = None


class NotCreatedError(OSError):
    """The cloud has refused a route to `node`."""

    def __init__(self, destination: str, node: Obj, cause: OSError) -> None:
        super().__init__(f"Could not create route {destination} for node {key_of(node).name}: {cause}")
        self.node = node


class RouteController:
    """Routes that lead outside the cluster's `pod_cidrs` are somebody else's, and stay."""

    name = "route-controller"
    event_source = "route_controller"

    def __init__(self, routes: Routes, pod_cidrs: Sequence[str]) -> None:
        self.watches = (Watch(NODES, _node_keys),)
        self._routes, self._ranges = routes, [ip_network(cidr) for cidr in pod_cidrs]

    def observe(self, key: Key, caches: Caches) -> Observed:
        return Observed([node for node in caches[NODES].list() if _routes_of(node)])

    async def fetch(self, observed: Observed, client: Client, now: float) -> Observed:
        routes = await self._routes.list()
        return observed._replace(routes=None if routes is None else frozenset(routes))

    def reconcile(self, observed: Observed, now: float) -> Plan:
        nodes, routes = observed
        if routes is None:
            return Plan(requeue_after=RESYNC_SECONDS, reasons=["the cloud's network has no table for the cluster"])
        wanted = {route: node for node in nodes for route in _routes_of(node)}
        calls = [Run("delete", (route,)) for route in sorted(routes) if route not in wanted and self._is_ours(route)]
        calls += [Run("create", (route.destination, node)) for route, node in wanted.items() if route not in routes]
        routed = [node for node in nodes if routes.issuperset(_routes_of(node))]
        actions: list[Action] = [*calls, *(patch for node in routed for patch in _condition(node, ROUTED, now))]
        reasons = [f"{len(routed)} of {len(nodes)} nodes have their routes"]
        return Plan(actions, requeue_after=RESYNC_SECONDS, again=bool(calls), reasons=reasons, keep_going=True)

    def failed(self, observed: Observed, plan: Plan, error: Exception, now: float) -> Plan:
        actions: list[Action] = []
        for each in error.exceptions if isinstance(error, ExceptionGroup) else ():
            if isinstance(each, NotCreatedError):
                actions.append(RecordEvent(each.node, "Warning", "FailedToCreateRoute", str(each)))
                actions += _condition(each.node, UNROUTED, now)
        return Plan(actions, keep_going=True)

    def _is_ours(self, route: Route) -> bool:
        destination = ip_network(route.destination)
        return any(destination[0] in own and destination[-1] in own for own in self._ranges)

    async def create(self, destination: str, node: Obj) -> None:
        try:
            await self._routes.create(destination, node)
        except OSError as error:
            raise NotCreatedError(destination, node, error) from error

    async def delete(self, route: Route) -> None:
        await self._routes.delete(route)


def _routes_of(node: Obj | None) -> list[Route]:
    """A node has none until the cloud knows its machine."""
    if node is None or objects.has_taint(node, UNINITIALIZED):
        return []
    return [Route(cidr, node["metadata"]["name"]) for cidr in node["spec"].get("podCIDRs") or ()]


def _condition(node: Obj, wanted: Obj, now: float) -> list[Patch]:
    """Returns the patch of a node's condition NetworkUnavailable, if it needs one.

    A condition that the node's own pod network has set stays: that takes a tunnel where there is no route."""
    has = objects.condition_of(node["status"], UNAVAILABLE)
    if has and (
        has["status"] == wanted["status"] or has.get("message") not in (ROUTED["message"], UNROUTED["message"])
    ):
        return []
    made = {"type": UNAVAILABLE, **wanted, "lastTransitionTime": rfc3339(now), "lastHeartbeatTime": rfc3339(now)}
    return [Patch(NODES, key_of(node), {"status": {"conditions": [made]}}, "strategic", "status")]


def _node_keys(old: Obj | None, new: Obj | None, caches: Caches) -> Iterable[Key]:
    same = old and new and objects.uid_of(old) == objects.uid_of(new) and _routes_of(old) == _routes_of(new)
    return () if same else [ALL]
