"""The endpoints behind a Service, as the proxy, DNS and the API server see them."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator, Sequence
from typing import Any

import pytest

from navarch.client.backends import Backends, Endpoint, ServicePort, by_port, endpoints, service_of
from navarch.client.informer import InformerFactory
from navarch.client.interface import ListResult, Resource, WatchEvent
from navarch.client.resources import ENDPOINT_SLICES, SERVICES
from navarch.machinery.clock import RealWorld
from navarch.machinery.types import Key

HTTP = {"name": "http", "port": 8080, "protocol": "TCP"}


def piece(name: str, service: str, *found: dict[str, Any], ports: Any = (HTTP,)) -> dict[str, Any]:
    labels = {"kubernetes.io/service-name": service} if service else {}
    meta = {"name": name, "namespace": "shop", "labels": labels, "resourceVersion": "1"}
    return {"metadata": meta, "addressType": "IPv4", "ports": list(ports), "endpoints": list(found)}


def at(address: str, **more: Any) -> dict[str, Any]:
    return {"addresses": [address], **more}


@pytest.mark.parametrize(
    ("conditions", "ready", "serving", "terminating"),
    [
        (None, True, True, False),
        ({}, True, True, False),
        ({"ready": False}, False, True, False),
        ({"ready": False, "serving": False}, False, False, False),
        ({"ready": False, "serving": True, "terminating": True}, False, True, True),
    ],
)
def test_conditions_that_are_not_said(
    conditions: dict[str, bool] | None, ready: bool, serving: bool, terminating: bool
) -> None:
    """An endpoint is ready and serving, and not terminating, unless its slice says otherwise."""
    more = {} if conditions is None else {"conditions": conditions}
    (found,) = endpoints(piece("a", "web", at("10.0.0.1", **more)))
    assert (found.ready, found.serving, found.terminating) == (ready, serving, terminating)


def test_what_a_slice_says_of_an_endpoint() -> None:
    target = {"kind": "Pod", "name": "web-0", "namespace": "shop"}
    hints = {"forZones": [{"name": "x"}, {"name": "y"}]}
    full = at("10.0.0.1", nodeName="a", zone="x", hostname="web-0", targetRef=target, hints=hints)
    said, bare = endpoints(piece("a", "web", full, at("10.0.0.2")))
    assert (said.node, said.zone, said.hostname, said.target) == ("a", "x", "web-0", target)
    assert (said.for_zones, said.for_nodes) == ({"x", "y"}, frozenset())
    assert (bare.node, bare.zone, bare.hostname, bare.target, bare.for_zones) == ("", "", "", None, frozenset())


def test_only_the_first_address_of_an_endpoint_gets_traffic() -> None:
    twice = piece("a", "web", {"addresses": ["10.0.0.2", "10.0.0.1"]})
    assert [each.address for each in by_port([twice])[ServicePort("http")]] == ["10.0.0.2"]
    assert [each.address for each in endpoints(twice, all_addresses=True)] == ["10.0.0.2", "10.0.0.1"]


def test_endpoints_of_all_slices_come_together_by_port() -> None:
    """Pods may give a named port different numbers: each such group has a slice of its own."""
    one, two, three = at("10.0.0.1"), at("10.0.0.2"), at("10.0.0.3")
    slices = [
        piece("a", "web", one, ports=[HTTP, {"name": "dns", "port": 53, "protocol": "UDP"}]),
        piece("b", "web", two, ports=[{"name": "http", "port": 9090}]),
        piece("c", "web", three, ports=[{"name": "http"}, {"port": 0}]),  # no number: nothing can be sent there
        piece("d", "web", three, ports=()),
    ]
    assert by_port(slices) == {
        ServicePort("http"): [Endpoint("10.0.0.1", 8080, one), Endpoint("10.0.0.2", 9090, two)],
        ServicePort("dns", "UDP"): [Endpoint("10.0.0.1", 53, one)],
    }


def test_a_slice_belongs_to_the_service_that_its_label_names() -> None:
    assert service_of(piece("a", "web")) == Key("shop", "web")
    assert service_of(piece("a", "")) is None
    assert service_of({"metadata": {"name": "a", "namespace": "shop"}}) is None


class Script:
    """A transport of one list for each resource, and of the events that the test feeds."""

    def __init__(self, lists: dict[Resource, list[Any]]) -> None:
        self.lists = lists
        self.feeds: dict[Resource, asyncio.Queue[Sequence[WatchEvent]]] = {each: asyncio.Queue() for each in lists}

    async def list(self, resource: Resource, namespace: str = "", **_: Any) -> ListResult:
        return ListResult("1", self.lists[resource])

    async def watch(self, resource: Resource, namespace: str = "", **_: Any) -> AsyncIterator[Sequence[WatchEvent]]:
        while True:
            yield await self.feeds[resource].get()


async def test_a_change_names_every_service_that_it_concerns() -> None:
    service = {"metadata": {"name": "web", "namespace": "shop", "resourceVersion": "1"}, "spec": {}}
    script = Script({SERVICES: [service], ENDPOINT_SLICES: [piece("a", "web"), piece("b", "")]})
    informers = InformerFactory(script, RealWorld(1))  # type: ignore[arg-type]
    backends, changed = Backends(informers), list[Key]()
    informers.start()
    await informers.wait_synced()
    web, shop = Key("shop", "web"), Key("shop", "other")
    backends.on_change(changed.append)
    assert changed == [web, web] and backends.service(web) == service
    assert [found["metadata"]["name"] for found in backends.slices_of(web)] == ["a"]

    async def see(resource: Resource, kind: Any, obj: dict[str, Any], revision: str) -> set[Key]:
        changed.clear()
        script.feeds[resource].put_nowait(
            [WatchEvent(kind, {**obj, "metadata": {**obj["metadata"], "resourceVersion": revision}})]
        )
        async with asyncio.timeout(30):
            while informers[resource].observed_revision < int(revision):
                await asyncio.sleep(0)
        return set(changed)

    assert await see(ENDPOINT_SLICES, "MODIFIED", piece("a", "other"), "2") == {web, shop}  # handed over
    assert not backends.slices_of(web) and len(backends.slices_of(shop)) == 1
    assert await see(ENDPOINT_SLICES, "MODIFIED", piece("b", ""), "3") == set()
    assert await see(ENDPOINT_SLICES, "DELETED", piece("a", "other"), "4") == {shop}
    assert await see(SERVICES, "DELETED", service, "5") == {web}
    assert backends.service(web) is None
    await informers.stop()
