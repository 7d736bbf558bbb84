"""TCPRoute: sends all connections of a listener to backends."""

from __future__ import annotations

from navarch.api.gateway.common import define
from navarch.api.gateway.routes import connection_rules, route
from navarch.machinery.types import Obj


def definition() -> Obj:
    schema = route("Sends TCP connections from a Gateway to backends.", ["rules"], rules=connection_rules())
    return define("TCPRoute", "tcproutes", schema)
