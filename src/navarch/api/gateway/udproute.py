"""UDPRoute: sends all datagrams of a listener to backends."""

from __future__ import annotations

from navarch.api.gateway.common import define
from navarch.api.gateway.routes import connection_rules, route
from navarch.machinery.types import Obj


def definition() -> Obj:
    schema = route("Sends UDP datagrams from a Gateway to backends.", ["rules"], rules=connection_rules())
    return define("UDPRoute", "udproutes", schema)
