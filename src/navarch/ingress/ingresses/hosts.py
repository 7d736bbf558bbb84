"""Merges what several Ingresses want of one host: conflicts, canaries, the certificate, and the order of rules."""

from __future__ import annotations

import re
from dataclasses import replace
from typing import NamedTuple
from urllib.parse import unquote

from navarch.ingress.gateway.fields import Problem
from navarch.ingress.ingresses.challenges import ACME
from navarch.ingress.ingresses.parameters import refuse_hidden_steps, refuse_lookalikes
from navarch.ingress.ingresses.reading import DEFAULT, Place, Reading
from navarch.ingress.model import (
    Backend,
    Forward,
    FrontendTls,
    PathMatch,
    Redirect,
    Rule,
    Source,
    ValueMatch,
    VirtualHost,
)
from navarch.machinery.types import Key

TO_HTTPS = Redirect(status=308, scheme="https")
Problems = list[tuple[Key, Problem]]


class Host(NamedTuple):
    readings: list[Reading]
    plain: VirtualHost
    secure: VirtualHost
    tls: tuple[Source, FrontendTls] | None
    securing: Reading | None
    has_default: bool
    """Whether the last rule is a default backend."""
    problems: Problems


def merge(name: str, readings: list[Reading]) -> Host:
    """`readings` are those that name the host, the oldest first."""
    problems: Problems = []
    mains = [each for each in readings if not each.values.get("canary")]
    owners = _owners(name, mains, problems)
    canaries = _canaries(name, [each for each in readings if each.values.get("canary")], owners, problems)
    securing = _securing(name, mains, problems)
    plain: list[Rule] = []
    secure: list[Rule] = []
    guards = [owner.rules[name][place] for place, owner in owners.items() if owner.guarded]
    if guards and (len(owners) > 1 or guards[0].match.path != PathMatch()):
        plain.append(refuse_hidden_steps(guards[0]))
        secure.append(plain[-1])
    for place in sorted(owners, key=lambda each: (each.kind != "exact", -len(unquote(each.path)))):
        rule, values = owners[place].rules[name][place], owners[place].values
        canary = canaries.get(place)
        rules = _with_canary(rule, canary, canary.rules[name][place]) if canary else [rule]
        secure += rules
        redirected = values.get("force-ssl-redirect") or (securing and values.get("ssl-redirect", True))
        if redirected and not place.path.startswith(ACME):
            rules = [Rule(source=rule.source, match=rule.match, action=TO_HTTPS)]
        plain += rules
        if owners[place].guarded and rule.match.path != PathMatch():
            plain.append(refuse_lookalikes(rule, place.path))
            secure.append(plain[-1])
    certificate = securing and securing.certificates[name]
    tls = (securing.source, FrontendTls(certificates=(certificate,))) if securing and certificate else None
    return Host(
        readings, _virtual_host(name, plain), _virtual_host(name, secure), tls, securing, DEFAULT in owners, problems
    )


def _owners(name: str, mains: list[Reading], problems: Problems) -> dict[Place, Reading]:
    owners: dict[Place, Reading] = {}
    for reading in mains:
        for place in reading.rules.get(name, ()):
            if (owner := owners.setdefault(place, reading)) is not reading:
                message = f"{place.path or 'the default backend'} of {name} belongs to the older Ingress {owner.key}"
                problems.append((reading.key, Problem("Conflict", message)))
    return owners


def _canaries(
    name: str, readings: list[Reading], owners: dict[Place, Reading], problems: Problems
) -> dict[Place, Reading]:
    found: dict[Place, Reading] = {}
    for reading in readings:
        for place in reading.rules.get(name, ()):
            if place not in owners or owners[place].key.namespace != reading.key.namespace:
                message = f"no Ingress of this namespace serves {name}{place.path}"
                problems.append((reading.key, Problem("InvalidCanary", message)))
            elif found.setdefault(place, reading) is not reading:
                message = f"{name}{place.path} has the older canary {found[place].key}"
                problems.append((reading.key, Problem("Conflict", message)))
    return found


def _securing(name: str, mains: list[Reading], problems: Problems) -> Reading | None:
    """Returns the Ingress whose certificate counts. It is in the namespace that named the host first."""
    asking = [each for each in mains if name in each.certificates]
    entitled = [each for each in asking if each.key.namespace == mains[0].key.namespace]
    chosen = min(entitled, key=lambda each: each.certificates[name] is None, default=None)
    for each in asking:
        if chosen is None or each.certificates[name] != chosen.certificates[name]:
            message = f"the certificate of {name} is up to the Ingress {(chosen or mains[0]).key}"
            problems.append((each.key, Problem("Conflict", message)))
    return chosen


def _with_canary(main: Rule, canary: Reading, wanted: Rule) -> list[Rule]:
    """A header counts first, then a cookie, then the weight. All but the backend is the main rule's."""
    if not isinstance(main.action, Forward) or not isinstance(wanted.action, Forward):
        return [main]
    values, rules = canary.values, list[Rule]()
    other = replace(main, source=wanted.source, action=replace(main.action, backends=wanted.action.backends))
    words = (("always", other), ("never", main))
    if header := values.get("canary-by-header", "").lower():
        if value := values.get("canary-by-header-value"):
            rules.append(_only(other, ValueMatch(header, value)))
        elif pattern := values.get("canary-by-header-pattern"):
            rules.append(_only(other, ValueMatch(header, pattern, regex=True)))
        else:
            rules += [_only(rule, ValueMatch(header, word)) for word, rule in words]
    if cookie := re.escape(values.get("canary-by-cookie", "")):
        rules += [
            _only(rule, ValueMatch("cookie", f"(.*; *)?{cookie}={word}(;.*)?", regex=True)) for word, rule in words
        ]
    weight, total = values.get("canary-weight", 0), values.get("canary-weight-total", 100)
    shares = ((main.action, total - weight), (wanted.action, weight))
    backends = tuple(Backend(action.backends[0].upstream, share) for action, share in shares if share > 0)
    return [*rules, replace(main, action=replace(main.action, backends=backends))]


def _only(rule: Rule, header: ValueMatch) -> Rule:
    return replace(rule, match=replace(rule.match, headers=(*rule.match.headers, header)))


def _virtual_host(name: str, rules: list[Rule]) -> VirtualHost:
    if name.startswith("*."):
        one_label = ValueMatch("host", rf"(?i)[^.]+{re.escape(name[1:])}\.?(:.*)?", regex=True)
        rules = [_only(each, one_label) for each in rules]
    return VirtualHost(name, tuple(rules))
