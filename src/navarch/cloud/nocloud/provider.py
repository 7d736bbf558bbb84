"""The provider "no cloud": a load balancer is an address in the Service's status, which every node's proxy translates.

The statuses are the only record of who has which address.
"""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Collection, Iterable, Sequence
from dataclasses import dataclass

from navarch.api.objects import node_addresses
from navarch.client.informer import InformerFactory
from navarch.client.resources import NODES, SERVICES
from navarch.cloud.balanced import ingress_ips
from navarch.cloud.nocloud.allocation import NoAddressError, choose, ports_of
from navarch.cloud.nocloud.machine_ports import MachinePorts
from navarch.cloud.nocloud.pool import Pool
from navarch.cloud.provider import LoadBalancer
from navarch.machinery.names import ip_family
from navarch.machinery.types import Key, Obj, key_of

SSH = 22
"""Never lent, though it be free: at boot a cluster may start before sshd does."""
SOON_SECONDS, LATER_SECONDS = 2.0, 15.0


@dataclass(frozen=True, slots=True)
class Machine:
    """The machine of this process, which lends its own addresses to Services."""

    node_name: str
    reserved: Callable[[], Awaitable[Collection[int]]]
    """Returns the ports that are in use though nothing may listen on them now, such as node ports and host ports."""


class NoCloud:
    """Gives addresses of `pool`, and besides those of `machine`. With an empty pool it has no load balancers."""

    name = "none"
    instances = None
    routes = None
    volumes = None

    def __init__(self, pool: Pool, informers: InformerFactory, machine: Machine | None = None) -> None:
        self.load_balancers = self if pool else None
        self._pool, self._machine, self._ports = pool, machine, MachinePorts()
        self._services, self._nodes = informers[SERVICES], informers[NODES]
        self._services.add_index("ingress-ip", ingress_ips)
        self._services.add_index("external-ip", _external_ips)
        self._nodes.add_index("address", _node_addresses)
        self._given: dict[Key, list[str]] = {}
        """The addresses that this process has given out, which are ahead of the statuses."""
        self._given_to: dict[str, dict[Key, Obj]] = {}

    async def ensure(self, service: Obj, nodes: Sequence[Obj]) -> LoadBalancer:
        key = key_of(service)
        reserved = await self._machine.reserved() if self._machine else ()
        had = self._given.get(key) or ingress_ips(service)
        try:
            addresses = choose(service, had, self._pool, lambda address: self._users(address, key))
        except NoAddressError as error:
            await self.delete(service)
            return LoadBalancer(pending=str(error), recheck_after=SOON_SECONDS)
        lent = self._ports.claim(key, self._lendable(service, nodes, reserved), ports_of(service))
        self._record(service, addresses + lent)
        complete = not self._machine and len(addresses) == len(service["spec"]["ipFamilies"])
        recheck = None if complete else SOON_SECONDS if lent else LATER_SECONDS
        return LoadBalancer([{"ip": address} for address in addresses + lent], recheck_after=recheck)

    async def delete(self, service: Obj) -> None:
        self._record(service, [])
        self._ports.release(key_of(service))

    def close(self) -> None:
        self._ports.close()

    def _record(self, service: Obj, addresses: list[str]) -> None:
        key = key_of(service)
        for address in self._given.pop(key, ()):
            del self._given_to[address][key]
            if not self._given_to[address]:
                del self._given_to[address]
        for address in addresses:
            self._given.setdefault(key, []).append(address)
            self._given_to.setdefault(address, {})[key] = service

    def _users(self, address: str, asking: Key) -> list[Obj]:
        written = [each for each in self._services.by_index("ingress-ip", address) if key_of(each) not in self._given]
        found = (*self._nodes.by_index("address", address), *written, *self._given_to.get(address, {}).values())
        return [each for each in found if key_of(each) != asking]

    def _lendable(self, service: Obj, nodes: Sequence[Obj], reserved: Collection[int]) -> Iterable[str]:
        """Yields the machine's addresses at which nothing in this cluster has a port of the Service."""
        key, ports = key_of(service), ports_of(service)
        if not self._machine or any(port.number == SSH or port.number in reserved for port in ports):
            return
        node = next((each for each in nodes if key_of(each).name == self._machine.node_name), {})
        for address in node_addresses(node, "InternalIP"):
            others = (*self._users(address, key), *self._services.by_index("external-ip", address))
            if ip_family(address) in service["spec"]["ipFamilies"] and not any(ports & ports_of(o) for o in others):
                yield address


def _external_ips(service: Obj) -> Iterable[str]:
    return service["spec"].get("externalIPs") or ()


def _node_addresses(node: Obj) -> Iterable[str]:
    return set(node_addresses(node))
