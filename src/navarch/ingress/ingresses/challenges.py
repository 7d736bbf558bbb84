"""HTTP-01 challenges, by which cert-manager proves to an authority that a host is ours."""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Iterator
from dataclasses import replace

from navarch.ingress.model import ANY_HOST, RouteTable, Rule, ValueMatch, VirtualHost

ACME = "/.well-known/acme-challenge/"
_CHALLENGE = re.compile(re.escape(ACME) + r"[\w-]+")


def is_challenge(path: str) -> bool:
    return _CHALLENGE.fullmatch(path) is not None


def fold_challenges(table: RouteTable) -> RouteTable:
    """Moves the rules of a host that has nothing but challenges to the wildcard that serves it.

    As a host of its own, it would hide the wildcard's rules for as long as its certificate is being renewed.
    """
    hosts = {each.hostname: each for each in table.hosts}
    moved = defaultdict[str, list[Rule]](list)
    for name, host in list(hosts.items()):
        if name.startswith("*") or not is_challenge(host.rules[0].source.section):
            continue
        wildcard = next((each for each in _wildcards(name) if each in hosts), None)
        if wildcard is None:
            continue
        own = [rule for rule in host.rules if rule is not hosts[wildcard].rules[-1]]  # the default backend of all hosts
        if all(is_challenge(rule.source.section) for rule in own):
            only = ValueMatch("host", rf"(?i){re.escape(name)}\.?(:.*)?", regex=True)
            moved[wildcard] += (replace(r, match=replace(r.match, headers=(*r.match.headers, only))) for r in own)
            del hosts[name]
    for name, rules in moved.items():
        hosts[name] = VirtualHost(name, (*rules, *hosts[name].rules))
    return RouteTable(table.name, tuple(hosts.values()))


def _wildcards(host: str) -> Iterator[str]:
    """Yields all that would cover a host, the most specific first."""
    while host := host.partition(".")[2]:
        yield f"*.{host}"
    yield ANY_HOST
