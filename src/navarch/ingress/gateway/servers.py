"""Puts the listeners of one port and their routes together.

A host name belongs to the most specific listener alone. There, the rules of wider host names follow its own.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from functools import lru_cache
from itertools import accumulate
from operator import attrgetter

from navarch.ingress.gateway.listeners import Section
from navarch.ingress.gateway.placement import Placement
from navarch.ingress.gateway.routes import Route
from navarch.ingress.model import ANY_HOST, Listener, Respond, RouteTable, Rule, Server, Source, Stream, VirtualHost
from navarch.ingress.options import Options

Hosts = dict[Source, dict[str, VirtualHost]]
"""By listener and name, with those that a more specific listener hides."""

MAX_COPIES = 32_768
"""Rules of wider host names are copied into each host. The hosts of a listener share so many copies."""
MIN_SHARE = 128
"""As many plain rules as one route can have."""
MAX_NAMED = 64
"""Up to so many listeners of a port each name all the others, which grows with their square."""

_MISDIRECTED = Respond(421, "the host belongs to another listener than the connection's server name does")


@lru_cache(maxsize=16384)
def widening(name: str) -> tuple[str, ...]:
    """Returns a host name and all that cover it, the most specific first."""
    labels = name.split(".")
    wildcards = (".".join(("*", *labels[start:])) for start in range(1, len(labels) + 1))
    return tuple(dict.fromkeys((name, *wildcards)))


def share(hosts: int) -> int:
    """Returns how many rules a host takes from wider names. It changes only when the hosts double."""
    return max(MAX_COPIES >> hosts.bit_length(), MIN_SHARE)


def crowded_hosts(routes: Mapping[str, list[Route]]) -> list[str]:
    """Returns the hosts of a listener that are covered by more rules than they take."""
    sizes = {name: sum(each.cost for each in routes[name]) for name in routes if name.startswith("*")}
    most = share(len(routes))
    if sum(sizes.values()) <= most:
        return []
    return sorted(name for name in routes if sum(sizes.get(each, 0) for each in widening(name)[1:]) > most)


class Assembly:
    """Makes the listeners of one version of a proxy. Hosts whose routes are the same are those of the last version."""

    def __init__(self, placement: Placement, last: Hosts) -> None:
        self.hosts: Hosts = {}
        self._placement = placement
        self._last = last

    def listener(self, sections: Sequence[Section], options: Options) -> Listener:
        """A port of which nothing can be served has no servers, but stays, and so the Gateway keeps its address."""
        first = sections[0]
        claimed = {each.hostname: each for each in sections} if any(each.served for each in sections) else {}
        if claimed and first.protocol == "HTTP":
            hosts = tuple(host for each in claimed.values() for host in self._virtual_hosts(each, claimed))
            server = Server(source=first.source, handler=RouteTable("http", hosts))
            return Listener(port=first.port, servers=(server,), keep_escaped_slashes=options.keep_escaped_slashes)
        servers: list[Server] = []
        within = _within(claimed)
        for each in claimed.values():
            if not each.served:  # its connections are closed, or a wider listener would get them
                servers.append(Server(source=each.source, server_name=each.hostname, handler=Stream(each.source, ())))
            elif each.protocol == "HTTPS":
                servers.append(self._https(each, claimed, within))
            else:
                servers += self._streams(each, claimed)
        return Listener(
            port=first.port,
            transport="tls" if first.encrypted else "udp" if first.protocol == "UDP" else "tcp",
            servers=tuple(servers),
            http3=options.http3 and any(each.protocol == "HTTPS" for each in sections),
            keep_escaped_slashes=options.keep_escaped_slashes,
        )

    def _https(self, section: Section, claimed: Mapping[str, Section], within: Mapping[str, list[str]]) -> Server:
        if ANY_HOST in claimed or len(claimed) > MAX_NAMED:  # ANY_HOST stands for all that lie outside this listener
            names = [ANY_HOST, *within.get(section.hostname, ())]
        else:
            names = list(claimed)
        others = [name for name in names if name != section.hostname]
        misdirected = (Rule(source=section.source, action=_MISDIRECTED),)
        hosts = (*self._virtual_hosts(section, claimed), *(VirtualHost(name, misdirected) for name in others))
        table = RouteTable("/".join(section.source), hosts)
        return Server(source=section.source, server_name=section.hostname, tls=section.tls, handler=table)

    def _streams(self, section: Section, claimed: Mapping[str, Section]) -> list[Server]:
        servers: list[Server] = []
        routes = self._placement.by_host.get(section.source, {})
        for name in _names(section, routes, claimed):
            oldest = min(routes.get(name, ()), key=attrgetter("seniority"), default=None)
            stream = oldest and (oldest.terminated_stream if section.terminates else oldest.stream)
            handler = stream or Stream(section.source, ())
            servers.append(Server(source=section.source, server_name=name, tls=section.tls, handler=handler))
        return servers

    def _virtual_hosts(self, section: Section, claimed: Mapping[str, Section]) -> list[VirtualHost]:
        routes = self._placement.by_host.get(section.source, {})
        hosts = self.hosts[section.source] = dict(self._last.get(section.source, {}))
        stale = self._placement.touched.get(section.source, set()) if hosts else set(routes)
        most = share(len(routes))
        if most != share(len(hosts)):
            stale = stale | {name for name in routes if name.startswith("*")}
        if any(name.startswith("*") for name in stale):
            stale = stale | {name for name in routes if not stale.isdisjoint(widening(name))}
        inherited: dict[tuple[str, ...], list[list[Route]]] = {}
        for name in sorted(stale):
            if name in routes:
                wider = tuple(each for each in widening(name)[1:] if each in routes)
                if wider not in inherited:
                    inherited[wider] = _oldest([routes[each] for each in wider], most)
                hosts[name] = VirtualHost(name, _in_order([routes[name], *inherited[wider]]))
            else:
                hosts.pop(name, None)
        return [hosts.get(name) or _empty_host(name) for name in _names(section, hosts, claimed)]


def _within(names: Iterable[str]) -> dict[str, list[str]]:
    """Returns, for each wildcard, the other names that it covers."""
    found: dict[str, list[str]] = {}
    for name in names:
        for wider in widening(name)[1:]:
            found.setdefault(wider, []).append(name)
    return found


def _names(section: Section, routed: Mapping[str, object], claimed: Mapping[str, Section]) -> list[str]:
    """Returns the listener's host name and those of its routes, but for what a more specific listener has."""
    names = sorted({**routed, section.hostname: None})
    if len(claimed) == 1:
        return names
    return [name for name in names if next(filter(claimed.get, widening(name))) == section.hostname]


def _oldest(tiers: list[list[Route]], most: int) -> list[list[Route]]:
    """Leaves out routes that cost more than `most` alone, and then the youngest, until the others fit."""
    by_age = sorted({each for tier in tiers for each in tier if each.cost <= most}, key=attrgetter("seniority", "ref"))
    totals = accumulate(each.cost for each in by_age)
    kept = {each for each, total in zip(by_age, totals, strict=True) if total <= most}
    return [[each for each in tier if each in kept] for tier in tiers]


def _in_order(tiers: list[list[Route]]) -> tuple[Rule, ...]:
    rules: list[Rule] = []
    seen: set[Route] = set()
    for tier in tiers:
        ranked = [each for route in tier if route not in seen for each in route.rules]
        rules += [each.rule for each in sorted(ranked, key=attrgetter("precedence"))]
        seen.update(tier)
    return tuple(rules)


@lru_cache(maxsize=1024)
def _empty_host(name: str) -> VirtualHost:
    return VirtualHost(name, ())
