"""Three nodes and a client on one link: who answers for a load balancer's address, by ARP and by NDP.

A rule on each node stands in for the proxy, and leads port 80 to a server that tells the node's name.
"""

from __future__ import annotations

import asyncio
import contextlib
from collections.abc import AsyncGenerator, Callable
from typing import Any

import pytest
from tests.support.cloud import balanced, cloud, no_cloud, node
from tests.support.hollow import told
from tests.support.hosts import Host

from navarch.api.well_known import SERVICE_NAME
from navarch.apiserver.config import ApiServerConfig
from navarch.apiserver.server import ApiServer
from navarch.client.informer import InformerFactory
from navarch.client.resources import ENDPOINT_SLICES, NODES, SERVICES
from navarch.cloud.nocloud import announcer, links
from navarch.cloud.nocloud.announcer import Announcer, AnnouncerConfig
from navarch.cloud.nocloud.election import ANNOUNCES, holder
from navarch.cloud.nocloud.pool import Pool
from navarch.kernel import addresses, nft, sysctl
from navarch.machinery.clock import RealWorld, Timer
from navarch.machinery.names import ip_family
from navarch.testing.inprocess import api_server, until

V4, V6, ELSEWHERE, NOT_GIVEN = "192.0.2.100", "2001:db8::100", "198.51.100.1", "192.0.2.101"
TABLE, NAMES = "navarch", frozenset("abc")
both_families = pytest.mark.parametrize("address", [V4, V6])


class WorldOn(RealWorld):
    """Runs timers on a host: an announcer touches the kernel only from them."""

    def __init__(self, host: Host) -> None:
        super().__init__()
        self._host = host

    def call_later(self, delay: float, callback: Callable[[], None]) -> Timer:
        return super().call_later(delay, self._host.entered()(callback))


class Link:
    def __init__(self, server: ApiServer, new_host: Callable[[str], Host]) -> None:
        self.server, self.informers = server, InformerFactory(server.system, server.world)
        self.client, self.hosts = new_host("client"), {name: new_host(name) for name in sorted(NAMES)}
        self.announcers: dict[str, Announcer] = {}
        self.client.ip("link add eth0 address 02:00:00:00:00:09 up type bridge mcast_snooping 0")
        for name, host in self.hosts.items():
            self.client.connect(f"to-{name}", host, "eth0")
            self.client.ip(f"link set to-{name} master eth0")
            host.serve(22)
        for number, host in enumerate((*self.hosts.values(), self.client), 1):
            host.ip(f"address add 192.0.2.{number}/24 dev eth0", f"address add 2001:db8::{number}/64 dev eth0")
            rules = f"tcp dport 80 dnat ip to 192.0.2.{number}:22; tcp dport 80 dnat ip6 to [2001:db8::{number}]:22"
            with host.entered():
                nft.apply(f"table inet proxy {{ chain c {{ type nat hook prerouting priority -100; {rules}; }}; }}")
                for family in ("ipv4", "ipv6"):  # nobody asks twice: only an announcement moves an address
                    sysctl.write(f"net/{family}/neigh/eth0/delay_first_probe_time", "600")

    async def start(self, name: str) -> None:
        config = AnnouncerConfig(node_name=name, pool=Pool.parse([V4, V6, ELSEWHERE]), table=TABLE)
        self.announcers[name] = Announcer(config, self.server.system, self.informers, WorldOn(self.hosts[name]))
        await self.announcers[name].start()

    async def expose(self, name: str, address: str, **spec: Any) -> None:
        service = balanced(name, loadBalancerIP=address, ipFamilies=[ip_family(address)], **spec)
        await self.server.system.create(SERVICES, service, "default")

    def holders(self, address: str) -> set[str]:
        listed = {name: host.entered()(addresses.listed)() for name, host in self.hosts.items()}
        return {name for name, found in listed.items() if any(each.ip == address for each in found)}

    async def answered_by(self, name: str, address: str, *also_held_by: str) -> None:
        def answers() -> bool:
            with contextlib.suppress(OSError):
                return self.client.ask(address, 80, timeout=0.5).server == name
            return False

        await until(f"{name} holds {address}", lambda: self.holders(address) == {name, *also_held_by})
        await until(f"{name} answers", lambda: asyncio.to_thread(answers))

    def isolate(self, name: str, isolated: bool) -> None:
        self.client.ip(f"link set to-{name} {'nomaster' if isolated else 'master eth0'}")
        for each, running in self.announcers.items():
            silent = NAMES - {name} if each == name else {name}
            running.set_silent_nodes(frozenset(silent if isolated else ()))


@contextlib.asynccontextmanager
async def shared_link(new_host: Callable[[str], Host]) -> AsyncGenerator[Link]:
    config = ApiServerConfig(service_cidrs=("10.96.0.0/16", "fd00:96::/108"))
    async with api_server(config=config) as server, cloud(server, no_cloud(V4, V6, ELSEWHERE, NOT_GIVEN)):
        link = Link(server, new_host)
        try:
            for name in NAMES:
                await server.system.create(NODES, node(name))
                await link.start(name)
            nodes, wanted = link.informers[NODES], [{ANNOUNCES: f"{V4},{V6}"}] * 3
            await until(
                "all are known", lambda: [each["metadata"].get("annotations") for each in nodes.list()] == wanted
            )
            yield link
        finally:
            await asyncio.gather(*(each.stop() for each in link.announcers.values()), link.informers.stop())


@both_families
async def test_an_address_leaves_a_silent_node_and_has_one_holder_after_healing(new_host: Any, address: str) -> None:
    first = holder(address, NAMES)
    second = holder(address, NAMES - {first})
    async with shared_link(new_host) as link:
        await link.expose("web", address)
        await link.answered_by(first, address)
        for isolated, answering in ((first, second), (second, first)):
            link.isolate(isolated, True)
            await link.answered_by(answering, address, isolated)
            link.isolate(isolated, False)
            await link.answered_by(first, address)
        await link.server.system.delete(SERVICES, "web", "default")
        await until("nobody holds it", lambda: not link.holders(address))


@both_families
async def test_with_policy_local_an_address_follows_the_endpoint(new_host: Any, address: str) -> None:
    metadata = {"name": "web", "labels": {SERVICE_NAME: "web"}}
    async with shared_link(new_host) as link:
        client = link.server.system
        await link.expose("web", address, externalTrafficPolicy="Local")
        await client.create(ENDPOINT_SLICES, {"metadata": metadata, "addressType": ip_family(address)}, "default")
        for name in ("a", "b", "c", "far"):
            endpoint = {"addresses": ["10.244.0.2" if address == V4 else "fd00::2"], "nodeName": name}
            await client.patch(ENDPOINT_SLICES, "web", {"endpoints": [endpoint]}, "default")
            if name in NAMES:
                await link.answered_by(name, address)
        await until("it is told", lambda: told(link.server, "NoLocalEndpoints"))


@both_families
async def test_an_address_outlives_the_process_and_hides_the_machines_servers(new_host: Any, address: str) -> None:
    name = holder(address, NAMES)
    async with shared_link(new_host) as link:
        host = link.hosts[name]
        await link.expose("web", address)
        await link.answered_by(name, address)
        await link.announcers[name].stop()
        link.client.ip("neighbour flush all")
        await link.answered_by(name, address)
        host.run("nft", "delete", "table", "inet", f"{TABLE}.announced")
        await link.start(name)
        await until("the table is back", lambda: TABLE in host.run("nft", "list", "tables").stdout)
        with pytest.raises(ConnectionRefusedError):
            link.client.ask(address, 22, timeout=30)
        await link.announcers[name].stop()
        with host.entered():
            links.remove("another")
            assert len(addresses.listed()) == 3
            links.remove(TABLE)
            assert len(addresses.listed()) == 2
        assert TABLE not in host.run("nft", "list", "tables").stdout


async def test_the_addresses_of_a_process_that_stays_away_end(new_host: Any, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(links, "LEASE_SECONDS", 1)
    monkeypatch.setattr(announcer, "RENEW_SECONDS", 0.3)
    async with shared_link(new_host) as link:
        await link.expose("four", V4)
        await link.expose("six", V6)
        await until("both are held", lambda: link.holders(V4) and link.holders(V6))
        await asyncio.gather(*(each.stop() for each in link.announcers.values()))
        await until("both end", lambda: not link.holders(V4) | link.holders(V6))


async def test_only_free_addresses_of_the_pool_and_the_link_are_announced(new_host: Any) -> None:
    async with shared_link(new_host) as link:
        link.hosts[holder(V4, NAMES)].ip(f"address add {V4}/24 dev eth0")
        for number, address in enumerate((NOT_GIVEN, ELSEWHERE, V4)):
            await link.expose(f"s{number}", address)
        for words in (f"in the subnet of {ELSEWHERE}", f"has {V4} for another purpose"):
            await until(words, lambda words=words: words in str(told(link.server, "NotAnnounced")))
        assert not link.holders(ELSEWHERE) | link.holders(NOT_GIVEN)
        assert link.client.ask(V4, 22, timeout=30).server == holder(V4, NAMES)
