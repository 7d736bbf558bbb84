"""Defines what the kinds of routes share: parents, backends, and matches of headers."""

from __future__ import annotations

from collections.abc import Sequence

from navarch.api.apiextensions.builders import (
    AGE,
    array,
    checked,
    column,
    default,
    number,
    port_number,
    record,
    root,
    text,
    word,
)
from navarch.api.gateway.common import HOSTNAME, distinct, domain, parent, reference_to, status_by_parent
from navarch.machinery.types import Obj

MOST_RULES, MOST_MATCHES = 16, 128
RULE_NAME = domain("A name by which policies can mean this rule.")
HEADER_NAME = text("The name.", 256, r"^[A-Za-z0-9!#$%&'*+\-.^_\x60|~]+$")
COMPARISON = default("Exact", word("How to compare.", "Exact", "RegularExpression"))
HOSTNAMES = array("The hosts that the route is for. Without any, it is for all of the listener's.", HOSTNAME, 16)
HOST_COLUMNS = column("Hostnames", ".spec.hostnames"), AGE


def backend(**more: Obj) -> Obj:
    about = "A Service. Another namespace must grant the reference."
    schema = reference_to("", "Service", about, port=port_number("The Service's port."), **more)
    return checked(schema, "has(self.port) || self.kind != 'Service' || self.group != ''", "a Service needs a port")


def backends(least: int = 0, **more: Obj) -> Obj:
    weight = default(1, number("Its share of the traffic, out of the sum of all weights.", 0, 1_000_000))
    return array("Where the traffic goes.", backend(weight=weight, **more), 16, least)


def value_matches(description: str, longest: int) -> Obj:
    value = text("The value, or the expression for it.", longest)
    match = record("A name and its value.", ["name", "value"], type=COMPARISON, name=HEADER_NAME, value=value)
    return array(description, match, 16, key="name")


def request_rules(rule: Obj, least: int = 0) -> Obj:
    return checked(
        array("The rules. That with the most specific match takes a request.", rule, MOST_RULES, least),
        f"self.map(r, has(r.matches) ? size(r.matches) : 0).sum() <= {MOST_MATCHES}",
        f"all rules together may have at most {MOST_MATCHES} matches",
    )


def connection_rules() -> Obj:
    rule = record("What happens to all traffic.", ["backendRefs"], name=RULE_NAME, backendRefs=backends(least=1))
    return array("Exactly one rule.", rule, 1, least=1)


def route(description: str, required: Sequence[str] = (), **fields: Obj) -> Obj:
    parents = distinct(array("What the route attaches to.", parent(), 32))
    spec = record("Which traffic is meant, and where it goes.", required, parentRefs=parents, **fields)
    return root(description, spec=spec, status=status_by_parent("parents", "parentRef", 32))
