"""The controllers of Gateway API on a real API server, with CRDs that let everything in. No proxy runs."""

import asyncio
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager

from tests.support.custom import DEFINITIONS, Rig, definition, rig, version
from tests.support.gateways import CLASS, SERVICE, complaints, gateway, listener, make, route
from tests.support.hollow import until
from tests.support.outside import Outside

from navarch.client.informer import InformerFactory
from navarch.controlloop.loop import ControllerLoop
from navarch.ingress.gateway.classes import ClassController
from navarch.ingress.gateway.controller import controllers
from navarch.ingress.gateway.fields import entries
from navarch.ingress.gateway.references import GROUP, RESOURCES
from navarch.machinery.clock import RealWorld
from navarch.machinery.types import Obj, key_of

BASE = f"/apis/{GROUP}/v1/namespaces/default"
FRONT, ROUTE, SET = f"{BASE}/gateways/front", f"{BASE}/httproutes/web", f"{BASE}/listenersets/more"


async def define(api: Rig, kind: str, served: str = "v1") -> None:
    anything = {"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": True}}
    plural = RESOURCES[kind].plural
    crd = definition(
        version(served, schema=anything, subresources={"status": {}}), kind=kind, group=GROUP, plural=plural
    )
    crd["metadata"] = {"name": f"{plural}.{GROUP}", "annotations": {"api-approved.kubernetes.io": "unapproved"}}
    crd["spec"]["scope"] = "Namespaced" if RESOURCES[kind].namespaced else "Cluster"
    url = f"{DEFINITIONS}/{plural}.{GROUP}?fieldManager=test&force=true"
    await api.good("PATCH", url, crd, "application/apply-patch+yaml")
    await api.until(f"/apis/{GROUP}/{served}/{plural}", bool)


async def create(api: Rig, *objects: Obj) -> None:
    for obj in objects:
        await api.server.system.create(RESOURCES[obj["kind"]], obj, key_of(obj).namespace)


@asynccontextmanager
async def running(*objects: Obj) -> AsyncIterator[tuple[Rig, Outside]]:
    async with rig() as api:
        for obj in (CLASS, *objects):
            await define(api, obj["kind"])
            await create(api, obj)
        client, world, outside = api.server.system, RealWorld(), Outside()
        informers = InformerFactory(client, world)
        loops = [
            ControllerLoop(each, client, informers, world)
            for each in (ClassController(), *controllers(outside, outside))
        ]
        informers.start()
        try:
            await asyncio.gather(*(loop.start() for loop in loops))
            yield api, outside
        finally:
            await asyncio.gather(*(loop.stop() for loop in loops))
            await informers.stop()


def said(obj: Obj) -> list[str]:
    return [complaints(each["conditions"]) for each in entries(obj, "status", "parents")]


async def test_a_route_follows_its_service_and_its_gateway_beside_another_controller() -> None:
    async with running(gateway(), route()) as (api, outside):
        found = await api.until(ROUTE, lambda obj: said(obj) == ["BackendNotFound"])
        await outside.does("Respond")
        theirs = {"controllerName": "example.com/other", "parentRef": {"name": "front"}, "conditions": []}
        await api.good("PATCH", f"{ROUTE}/status", {"status": {"parents": [*found["status"]["parents"], theirs]}})
        await create(api, SERVICE)
        await outside.does("Forward")
        assert (await api.until(ROUTE, lambda obj: said(obj) == ["", ""]))["status"]["parents"][1] == theirs
        await api.until(
            FRONT, lambda obj: [each["attachedRoutes"] for each in entries(obj, "status", "listeners")] == [1]
        )
        await api.good("DELETE", FRONT)
        await api.until(ROUTE, lambda obj: obj["status"]["parents"] == [theirs])
        await until("the proxy is withdrawn", lambda: not outside.published)


async def test_grants_count_under_the_definition_of_an_older_bundle() -> None:
    far = route({"backendRefs": [{"name": "web", "namespace": "kube-public", "port": 80}]})
    ends = {
        "from": [{"group": GROUP, "kind": "HTTPRoute", "namespace": "default"}],
        "to": [{"group": "", "kind": "Service"}],
    }
    grant = make("ReferenceGrant", "web", "kube-public", **ends) | {"apiVersion": f"{GROUP}/v1beta1"}
    async with running(gateway(), far) as (api, outside):
        await define(api, "ReferenceGrant", "v1beta1")
        await create(api, make("Service", "web", "kube-public", **SERVICE["spec"]))
        await api.good("POST", f"/apis/{GROUP}/v1beta1/namespaces/kube-public/referencegrants", grant)
        await outside.does("Forward")


async def test_a_kind_may_come_late_and_go() -> None:
    async with running(gateway()) as (api, outside):
        await define(api, "HTTPRoute")
        await create(api, make("HTTPRoute", "odd", parentRefs=[1, {"name": "front"}], rules="all"), route())
        await outside.does("Respond")
        await api.until(f"{BASE}/httproutes/odd", lambda obj: said(obj) == ["UnsupportedValue"])
        await api.good("DELETE", f"{DEFINITIONS}/httproutes.{GROUP}")
        await outside.does()


async def test_a_gateway_and_its_listener_sets_keep_their_class_until_they_leave_it() -> None:
    front = gateway(allowedListeners={"namespaces": {"from": "All"}})
    more = make("ListenerSet", "more", parentRef={"name": "front"}, listeners=[listener(port=81)])
    ours = f"/apis/{GROUP}/v1/gatewayclasses/ours"

    def states(obj: Obj) -> set[str]:
        return {each["status"] for each in entries(obj, "status", "conditions")}

    async with running(front, more) as (api, outside):
        for url in (ours, FRONT, SET):
            await api.until(url, lambda obj: states(obj) == {"True"})
        await api.good("DELETE", ours)
        assert (await api.good("GET", ours))["metadata"]["finalizers"]
        await api.good("PATCH", FRONT, {"spec": {"gatewayClassName": "another"}})
        await api.gone(ours)
        for url in (FRONT, SET):
            await api.until(url, lambda obj: states(obj) == {"Unknown"})
        await until("the proxy is withdrawn", lambda: not outside.published)


async def test_the_deployer_is_told_of_the_infrastructure_and_the_address() -> None:
    front = gateway(
        infrastructure={"labels": {"a": "b"}, "annotations": {"c": "d"}}, addresses=[{"value": "192.0.2.1"}]
    )
    labels = {"a": "b", f"{GROUP}/gateway-name": "front", f"{GROUP}/gateway-class-name": "ours"}
    async with running(front) as (_, outside):
        assert await until("the deployer is asked", lambda: outside.asked) == (labels, {"c": "d"}, "192.0.2.1")


async def test_a_route_is_told_when_older_ones_spend_the_budget_and_when_there_is_room_again() -> None:
    large = {"hostnames": [f"h{i}.test" for i in range(128)], "rules": [{"matches": [{}] * 64}]}
    async with running(gateway()) as (api, _):
        await define(api, "HTTPRoute")
        await create(api, SERVICE, *(route(name=name, **large) for name in "abcd"), route(name="e"), route())
        await api.until(ROUTE, lambda obj: said(obj) == [""])
        await api.good("PATCH", f"{BASE}/httproutes/e", {"spec": large})
        await api.until(ROUTE, lambda obj: said(obj) == ["OverBudget"])
        await api.good("DELETE", f"{BASE}/httproutes/a")
        await api.until(ROUTE, lambda obj: said(obj) == [""])
