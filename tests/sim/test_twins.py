"""Two API servers on one store whose events come late: clients cannot tell them from one."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from contextlib import AsyncExitStack

import pytest
from tests.support.custom import GROUP, definition, version, widget

from navarch.apiserver.config import ApiServerConfig
from navarch.apiserver.customresources.handler import CRDS
from navarch.apiserver.customresources.status import ESTABLISHED, is_true
from navarch.apiserver.request import User
from navarch.apiserver.server import ApiServer
from navarch.client.interface import Resource
from navarch.client.resources import CONFIG_MAPS, ENDPOINT_SLICES, NAMESPACES, SERVICES
from navarch.cluster.leadership import LostError, lead
from navarch.machinery.errors import StatusError
from navarch.machinery.types import Obj
from navarch.sim import virtual_time
from navarch.store.interface import Write
from navarch.store.lagging import LaggingBackend
from navarch.store.memory import MemoryStore
from navarch.store.shared import SharedStore


def with_twins(test: Callable[[ApiServer, ApiServer], Awaitable[None]]) -> Callable[[], None]:
    """Runs a test on virtual time. The servers start at the same moment, and the second lags far more."""

    async def main() -> None:
        memory, servers = MemoryStore(), list[ApiServer]()
        async with AsyncExitStack() as stack:
            for number, lag in ((1, 0.01), (2, 0.3)):
                world = virtual_time.VirtualWorld(number)
                store = await SharedStore.open(LaggingBackend(memory, world, lag, number), world)
                config = ApiServerConfig(
                    advertise_address=f"192.0.2.{number}",
                    service_cidrs=("10.96.0.0/28",),
                    node_port_range=(30000, 30012),
                )
                servers.append(ApiServer(store, world, config))
                stack.push_async_callback(store.close)
                stack.push_async_callback(servers[-1].stop)
            await asyncio.gather(*(server.start() for server in servers))
            await asyncio.wait_for(test(*servers), 3600)

    return lambda: virtual_time.run(main())


def service(name: str, **spec: object) -> Obj:
    return {"metadata": {"name": name}, "spec": {"type": "NodePort", "ports": [{"port": 80}], **spec}}


@with_twins
async def test_what_one_has_acknowledged_the_other_judges_by(a: ApiServer, b: ApiServer) -> None:
    await a.system.create(NAMESPACES, {"metadata": {"name": "n"}})
    made = await b.system.create(CONFIG_MAPS, {"metadata": {"name": "c"}}, "n")
    changed = await a.system.update(CONFIG_MAPS, {**made, "data": {"k": "1"}}, "n")
    await b.system.update(CONFIG_MAPS, {**changed, "data": {"k": "2"}}, "n")
    await a.system.patch(CONFIG_MAPS, "c", {"data": {"k": "3"}}, "n")
    await b.system.patch(CONFIG_MAPS, "c", {"data": {"k": "2"}}, "n")  # by a stale cache, it would change nothing
    assert (await a.system.delete(CONFIG_MAPS, "c", "n"))["data"] == {"k": "2"}
    await b.system.create(CONFIG_MAPS, {"metadata": {"name": "c"}}, "n")


@with_twins
async def test_no_patch_is_lost(a: ApiServer, b: ApiServer) -> None:
    await a.system.create(CONFIG_MAPS, {"metadata": {"name": "c"}}, "default")
    await asyncio.gather(
        *(each.system.patch(CONFIG_MAPS, "c", {"data": {f"k{n}": ""}}, "default") for n, each in enumerate([a, b] * 10))
    )
    assert len((await b.system.get(CONFIG_MAPS, "c", "default"))["data"]) == 20


@with_twins
async def test_rights_come_and_go_at_both_at_once(a: ApiServer, b: ApiServer) -> None:
    bindings = Resource("rbac.authorization.k8s.io", "v1", "clusterrolebindings", namespaced=False)
    role, ann = {"kind": "ClusterRole", "name": "cluster-admin"}, b.client(User("ann"))
    await a.system.create(
        bindings, {"metadata": {"name": "ann"}, "roleRef": role, "subjects": [{"kind": "User", "name": "ann"}]}
    )
    await ann.raw("GET", "/api/v1/secrets")
    await a.system.delete(bindings, "ann")
    with pytest.raises(StatusError, match="forbidden"):
        await ann.raw("GET", "/api/v1/secrets")


@with_twins
async def test_addresses_and_ports_are_given_once_and_come_back(a: ApiServer, b: ApiServer) -> None:
    for _ in range(5):
        made = await asyncio.gather(
            *(each.system.create(SERVICES, service(f"s{n}"), "default") for n, each in enumerate([a, b] * 5))
        )
        assert len({each["spec"]["clusterIP"] for each in made}) == 10
        assert len({each["spec"]["ports"][0]["nodePort"] for each in made}) == 10
        await asyncio.gather(*(each.system.delete(SERVICES, f"s{n}", "default") for n, each in enumerate([b, a] * 5)))


@with_twins
async def test_the_second_who_asks_for_an_address_is_refused(a: ApiServer, b: ApiServer) -> None:
    asked = (
        s.system.create(SERVICES, service(f"s{n}", clusterIP="10.96.0.5"), "default") for n, s in enumerate((a, b))
    )
    answers = await asyncio.gather(*asked, return_exceptions=True)
    assert [each.code for each in answers if isinstance(each, StatusError)] == [422]


@with_twins
async def test_a_kind_that_one_has_established_the_other_serves(a: ApiServer, b: ApiServer) -> None:
    crd = await a.system.create(CRDS, definition(version()))
    while not is_true(crd, ESTABLISHED):
        crd = await a.system.get(CRDS, crd["metadata"]["name"])
    await asyncio.gather(
        b.system.raw("GET", f"/apis/{GROUP}/v1"),
        b.system.raw("POST", f"/apis/{GROUP}/v1/namespaces/default/widgets", body=widget("w")),
    )


@with_twins
async def test_the_endpoints_are_the_servers_that_live(a: ApiServer, b: ApiServer) -> None:
    for cut, expected in ((False, "12"), (True, "1"), (False, "12")):
        b.core.store.backend.cut = cut
        await asyncio.sleep(5)
        found = await a.system.get(ENDPOINT_SLICES, "kubernetes", "default")
        assert [each["addresses"] for each in found["endpoints"]] == [[f"192.0.2.{n}"] for n in expected]
        assert bool(b.core.store.failure) == cut
        await asyncio.sleep(20)
        assert await a.system.get(ENDPOINT_SLICES, "kubernetes", "default") == found


@with_twins
async def test_one_leads_and_the_one_before_it_writes_no_more(a: ApiServer, b: ApiServer) -> None:
    leaders: asyncio.Queue[str] = asyncio.Queue()
    first = asyncio.create_task(lead(a, a.core.store, lambda: leaders.put("a"), identity="a"))
    assert await leaders.get() == "a"
    second = asyncio.create_task(lead(b, b.core.store, lambda: leaders.put("b"), identity="b"))
    await asyncio.sleep(60)
    assert leaders.empty()
    a.core.store.backend.cut = True
    assert await leaders.get() == "b"
    assert isinstance(first.exception(), LostError)
    a.core.store.backend.cut = False
    with pytest.raises(StatusError, match="taken the lead"):
        await a.core.store.commit([Write("/late", b"")])
    assert await b.core.store.get("/late") is None
    second.cancel()
    await asyncio.wait([second])


@with_twins
async def test_a_server_that_has_missed_what_is_compacted_answers_no_more(a: ApiServer, b: ApiServer) -> None:
    b.core.store.backend.cut = True
    await asyncio.sleep(600)
    b.core.store.backend.cut = False
    with pytest.raises(StatusError, match="missed changes"):
        await b.system.list(NAMESPACES)


@with_twins
async def test_what_somebody_spoils_in_the_store_harms_nothing_else(a: ApiServer, b: ApiServer) -> None:
    await a.core.store.commit([Write("/registry/core/configmaps/default/c", b"{")])
    with pytest.raises(StatusError, match="not decodable"):
        await b.system.get(CONFIG_MAPS, "c", "default")
    await b.system.create(CONFIG_MAPS, {"metadata": {"name": "d"}}, "default")
