"""Takes the place of the proxies and their deployer, for tests of the controllers alone."""

from typing import Any, NamedTuple

from tests.support.hollow import until

from navarch.ingress.model import Proxy
from navarch.machinery.types import Key, Obj, key_of


class Deployed(NamedTuple):
    addresses: tuple[Obj, ...] = ({"ip": "192.0.2.1"},)
    ready: bool = True
    problem: str = ""


class Outside:
    """Notes what the proxies and their deployer are told."""

    reserved_ports = ()
    proxy_key = staticmethod(key_of)

    def __init__(self) -> None:
        self.published: dict[Key, Proxy] = {}
        self.asked: tuple[Any, ...] = ()

    def publish(self, proxy: Proxy) -> None:
        self.published[proxy.key] = proxy

    def withdraw(self, key: Key) -> None:
        del self.published[key]

    def watches(self, owner_kind: str) -> list[Any]:
        return []

    def observe(self, owner: Obj, caches: Any) -> Deployed:
        return Deployed()

    def actions(self, deployed: Deployed, proxy: Proxy | None, *more: Any) -> list[Any]:
        self.asked = more
        return []

    async def does(self, *actions: str) -> None:
        def done() -> bool:
            hosts = [host for each in self.published.values() for host in each.listeners[0].servers[0].handler.hosts]
            return tuple(type(rule.action).__name__ for host in hosts for rule in host.rules) == actions

        await until(f"the proxy's rules are {actions}", done)
