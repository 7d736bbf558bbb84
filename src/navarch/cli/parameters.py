"""Kinds of values that options take: ranges, addresses, names and durations."""

from __future__ import annotations

import ipaddress
import re
from contextlib import suppress

import click

from navarch.host import hostname

DNS_NAME = r"[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*"


class Pattern(click.ParamType[str]):
    """A text of a fixed form. One that has another is not repeated: it may be a secret."""

    def __init__(self, name: str, pattern: str, remedy: str) -> None:
        self.name, self._pattern, self._remedy = name, pattern, remedy

    def convert(self, value: str, param: click.Parameter | None, ctx: click.Context | None) -> str:
        if not re.fullmatch(self._pattern, value, re.ASCII):
            self.fail(f"it has not the right form; {self._remedy}", param, ctx)
        return value


NODE_NAME = Pattern("NAME", rf"(?=.{{1,63}}$){DNS_NAME}", "a node's name has up to 63 of a-z, 0-9, '-' and '.'")


class Host(Pattern):
    """A machine's name or address."""

    def __init__(self) -> None:
        super().__init__("HOST", rf"(?=.{{1,253}}$){DNS_NAME}", "it is a name or an address, without a port")

    def convert(self, value: str, param: click.Parameter | None, ctx: click.Context | None) -> str:
        with suppress(ValueError):
            return str(ipaddress.ip_address(value))
        return super().convert(value.lower(), param, ctx)


class ClusterStore(click.ParamType[str]):
    """The value of --store, which says where a cluster keeps its objects."""

    name = "STORE"

    def convert(self, value: str, param: click.Parameter | None, ctx: click.Context | None) -> str:
        from navarch.cluster.config import EMBEDDED, OWN_ETCD
        from navarch.store.etcd.address import SCHEME, EtcdAddress

        if value in (EMBEDDED, OWN_ETCD):
            return value
        if not value.startswith(SCHEME):
            self.fail(f"it is {EMBEDDED}, {OWN_ETCD}, or {SCHEME}HOST:PORT,...", param, ctx)
        try:
            return str(EtcdAddress.parse(value))
        except ValueError as error:
            self.fail(str(error), param, ctx)


class Duration(click.ParamType[float]):
    """A time like 90s or 1h30m, as seconds."""

    name = "DURATION"

    def convert(self, value: str, param: click.Parameter | None, ctx: click.Context | None) -> float:
        from navarch.machinery import durations

        with suppress(ValueError):
            if (seconds := durations.parse(value)) >= 0:
                return seconds
        return self.fail(f"{value!r} is no time like 90s, 10m or 24h", param, ctx)


class PerFamily(click.ParamType[tuple[str, ...]]):
    """One value, or one of IPv4 and one of IPv6 with a comma between them."""

    def one(self, text: str) -> str:
        """Raises ValueError."""
        raise NotImplementedError

    def convert(self, value: str, param: click.Parameter | None, ctx: click.Context | None) -> tuple[str, ...]:
        try:
            found = tuple(self.one(text.strip()) for text in value.split(","))
        except ValueError as error:
            self.fail(str(error), param, ctx)
        if len(set(map(hostname.family, found))) < len(found):
            self.fail("there is one of IPv4 at most, and one of IPv6", param, ctx)
        return found


class Ranges(PerFamily):
    """Ranges like 10.244.0.0/16. `ipv6` has the shortest and the longest prefix of that family."""

    name = "CIDR[,CIDR]"

    def __init__(self, ipv6: tuple[int, int]) -> None:
        self._prefixes = {4: (12, 24), 6: ipv6}

    def one(self, text: str) -> str:
        network = ipaddress.ip_network(text)
        least, most = self._prefixes[network.version]
        if not least <= network.prefixlen <= most:
            raise ValueError(f"{text} is too {'small' if network.prefixlen > most else 'large'}: /{least} to /{most}")
        return str(network)


class OwnAddresses(PerFamily):
    name = "ADDRESS[,ADDRESS]"

    def one(self, text: str) -> str:
        address, own = str(ipaddress.ip_address(text)), hostname.addresses()
        if address not in own:
            raise ValueError(f"{text} is no address of this machine: {', '.join(own)}")
        return address


class BindAddress(click.ParamType[str]):
    """An address of this machine, or 0.0.0.0."""

    name = "ADDRESS"

    def convert(self, value: str, param: click.Parameter | None, ctx: click.Context | None) -> str:
        own = ["127.0.0.1", "0.0.0.0", *hostname.addresses()]
        if value not in own:
            self.fail(f"{value} is no address of this machine: {', '.join(own)}", param, ctx)
        return value


class LoadBalancerPool(click.ParamType[tuple[str, ...]]):
    name = "RANGE,...|off"

    def convert(self, value: str, param: click.Parameter | None, ctx: click.Context | None) -> tuple[str, ...]:
        from navarch.node.spec import ClusterSpec

        pool = tuple(text.strip() for text in value.split(",")) if value else ()
        try:
            return ClusterSpec(load_balancer_pool=pool).load_balancer_pool
        except ValueError as error:
            self.fail(str(error), param, ctx)
