"""GRPCRoute: sends calls to backends by host, service, method and headers."""

from __future__ import annotations

from navarch.api.apiextensions.builders import array, checked, record, text
from navarch.api.gateway.common import define
from navarch.api.gateway.filters import filters
from navarch.api.gateway.routes import (
    COMPARISON,
    HOST_COLUMNS,
    HOSTNAMES,
    RULE_NAME,
    backends,
    request_rules,
    route,
    value_matches,
)
from navarch.machinery.types import Obj

IDENTIFIER = r"[A-Za-z_]\w*"


def _method() -> Obj:
    method = record(
        "What is called.",
        type=COMPARISON,
        service=text("The service, with its package. Without it, any.", 1024, least=0),
        method=text("The method. Without it, any.", 1024, least=0),
    )
    for field, pattern in (("service", rf"\.?{IDENTIFIER}(\.{IDENTIFIER})*"), ("method", IDENTIFIER)):
        rule = f"self.type != 'Exact' || !has(self.{field}) || self.{field}.matches(r'^{pattern}$')"
        method = checked(method, rule, f"{field} must be a name as in a .proto file")
    return checked(method, "has(self.service) || has(self.method)", "give a service, a method, or both")


def definition() -> Obj:
    headers = value_matches("Headers that it must have.", 4096)
    match = record("All of this must be true of a call.", method=_method(), headers=headers)
    rule = record(
        "What happens to some calls.",
        name=RULE_NAME,
        matches=array("One of these must fit. Without any, every call does.", match, 64),
        filters=filters(),
        backendRefs=backends(filters=filters()),
    )
    schema = route("Sends gRPC calls from a Gateway to backends.", hostnames=HOSTNAMES, rules=request_rules(rule))
    return define("GRPCRoute", "grpcroutes", schema, columns=HOST_COLUMNS)
