"""TLSRoute: sends connections to backends by the server name that the client asks for."""

from __future__ import annotations

from navarch.api.apiextensions.builders import array, checked
from navarch.api.gateway.common import HOSTNAME, define
from navarch.api.gateway.routes import connection_rules, route
from navarch.machinery.types import Obj


def definition() -> Obj:
    names = array("The server names (SNI) that the route is for.", HOSTNAME, 1024, least=1)
    names = checked(names, "!self.exists(name, isIP(name))", "a server name cannot be an IP address")
    about = "Sends TLS connections from a Gateway to backends."
    schema = route(about, ["hostnames", "rules"], hostnames=names, rules=connection_rules())
    return define("TLSRoute", "tlsroutes", schema)
