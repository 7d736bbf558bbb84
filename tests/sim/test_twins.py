"""Two API servers on one store whose events come late: clients cannot tell them from one."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from contextlib import AsyncExitStack
from pathlib import Path

import pytest
from tests.support.custom import GROUP, definition, version, widget

from navarch.apiserver.config import ApiServerConfig
from navarch.apiserver.customresources.handler import CRDS
from navarch.apiserver.customresources.status import ESTABLISHED, is_true
from navarch.apiserver.registry.list_watch import encode_continue
from navarch.apiserver.request import User
from navarch.apiserver.server import ApiServer
from navarch.apiserver.storage.watchcache import stored_form
from navarch.client.interface import Resource
from navarch.client.resources import (
    API_SERVICES,
    CONFIG_MAPS,
    ENDPOINT_SLICES,
    FLOW_SCHEMAS,
    LEASES,
    NAMESPACES,
    SERVICES,
)
from navarch.cluster.leadership import LEASE, LostError, lead
from navarch.machinery.errors import StatusError
from navarch.machinery.types import Obj
from navarch.sim import virtual_time
from navarch.store.encryption import configuration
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
        *(each.system.patch(CONFIG_MAPS, "c", {"data": {f"k{n}": ""}}, "default") for n, each in enumerate([a, b] * 55))
    )
    assert len((await b.system.get(CONFIG_MAPS, "c", "default"))["data"]) == 110


@with_twins
async def test_those_who_apply_a_new_object_at_once_all_succeed(a: ApiServer, b: ApiServer) -> None:
    async def apply(server: ApiServer, field: str) -> None:
        obj = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "c"}, "data": {field: ""}}
        await server.system.patch(CONFIG_MAPS, "c", obj, "default", type="apply", field_manager=field)

    await asyncio.gather(*(apply(each, f"k{n}") for n, each in enumerate([a, b] * 2)))
    assert len((await b.system.get(CONFIG_MAPS, "c", "default"))["data"]) == 4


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
async def test_of_definitions_that_come_at_once_one_gets_the_kind(a: ApiServer, b: ApiServer) -> None:
    def rival(plural: str) -> Obj:
        crd = definition(version())
        names = {"kind": "Same", "plural": plural, "singular": f"{plural}x"}
        return {**crd, "metadata": {"name": f"{plural}.{GROUP}"}, "spec": {**crd["spec"], "names": names}}

    await asyncio.gather(*(each.system.create(CRDS, rival(f"p{n}")) for n, each in enumerate([a, b] * 2)))
    await asyncio.sleep(10)
    assert sum(is_true(crd, ESTABLISHED) for crd in (await a.system.list(CRDS)).items) == 1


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


@with_twins
async def test_a_quota_is_spent_once(a: ApiServer, b: ApiServer) -> None:
    quotas, hard = Resource("", "v1", "resourcequotas"), {"configmaps": "7"}
    made = await a.system.create(quotas, {"metadata": {"name": "q"}, "spec": {"hard": hard}}, "default")
    status = {"hard": hard, "used": {"configmaps": "0"}}
    await a.system.update(quotas, {**made, "status": status}, "default", subresource="status")
    asked = (s.system.create(CONFIG_MAPS, {"metadata": {"name": f"c{n}"}}, "default") for n, s in enumerate([a, b] * 5))
    answers = await asyncio.gather(*asked, return_exceptions=True)
    assert [each.code for each in answers if isinstance(each, StatusError)] == [403] * 3


@with_twins
async def test_a_list_that_one_began_the_other_continues(a: ApiServer, b: ApiServer) -> None:
    before = (await a.system.list(NAMESPACES)).items
    first = await a.system.list(NAMESPACES, limit=1)
    await a.system.create(NAMESPACES, {"metadata": {"name": "later"}})
    rest = await b.system.list(NAMESPACES, limit=100, continue_token=first.continue_token)
    assert [*first.items, *rest.items] == before
    with pytest.raises(StatusError, match="Too large resource version"):
        await b.system.list(NAMESPACES, limit=1, continue_token=encode_continue("default", "", 10**9))


@with_twins
async def test_who_judges_an_extension_server_otherwise_is_not_raced(a: ApiServer, b: ApiServer) -> None:
    backend, name = {"namespace": "default", "name": "missing"}, f"v1.{GROUP}"
    spec = {"group": GROUP, "version": "v1", "groupPriorityMinimum": 1, "versionPriority": 1, "service": backend}
    await a.system.create(API_SERVICES, {"metadata": {"name": name}, "spec": spec})
    available, revisions = {"status": {"conditions": [{"type": "Available", "status": "True"}]}}, set[str]()
    for _ in range(200):
        written = await a.system.patch(API_SERVICES, name, available, subresource="status")
        revisions.add(written["metadata"]["resourceVersion"])
        await asyncio.sleep(0.05)
    assert 2 < len(revisions) < 60


async def outage(backend: LaggingBackend) -> None:
    """Takes the store away for a minute, and gives the server another to recover."""
    for cut in (True, False):
        backend.cut = cut
        await asyncio.sleep(60)


@with_twins
async def test_what_an_outage_has_cut_short_is_done_afterwards(a: ApiServer, b: ApiServer) -> None:
    await b.stop()
    await a.system.create(CRDS, definition(version()))
    await asyncio.sleep(5)
    await a.system.delete(API_SERVICES, f"v1.{GROUP}")
    await outage(a.core.store.backend)
    await a.system.get(API_SERVICES, f"v1.{GROUP}")
    spec = {"priorityLevelConfiguration": {"name": "missing"}}
    await a.system.create(FLOW_SCHEMAS, {"metadata": {"name": "f"}, "spec": spec})
    await outage(a.core.store.backend)
    assert (await a.system.get(FLOW_SCHEMAS, "f"))["status"]["conditions"][0]["reason"] == "NotFound"


def test_secrets_get_their_new_key_in_spite_of_an_outage(tmp_path: Path) -> None:
    async def main() -> None:
        memory, world = MemoryStore(), virtual_time.VirtualWorld(1)
        key, secret = (
            "/registry/core/secrets/default/s",
            {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "s"}},
        )
        await memory.commit([Write(key, stored_form(secret))])
        store = await SharedStore.open(backend := LaggingBackend(memory, world, 0.01), world)
        server = ApiServer(store, world, ApiServerConfig(encryption=configuration.ensure(tmp_path / "keys.yaml")))
        await server.start()
        await outage(backend)
        await server.stop()
        await store.close()
        assert (await memory.get(key)).value.startswith(b"k8s:enc:")

    virtual_time.run(main())


@with_twins
async def test_a_leader_whose_work_fails_leaves_the_lead_to_the_other(a: ApiServer, b: ApiServer) -> None:
    async def failing() -> None:
        raise OSError("the port is taken")

    with pytest.raises(OSError, match="the port is taken"):
        await lead(a, a.core.store, failing, identity="a")
    await asyncio.sleep(5)
    assert not (await b.system.get(LEASES, LEASE, "kube-system"))["spec"].get("holderIdentity")
