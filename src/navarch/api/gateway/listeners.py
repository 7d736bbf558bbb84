"""Listeners, as Gateways and ListenerSets have them."""

from __future__ import annotations

from navarch.api.apiextensions.builders import (
    array,
    checked,
    default,
    number,
    port_number,
    record,
    selector,
    text,
    word,
)
from navarch.api.gateway.common import (
    API_GROUP,
    DOMAIN,
    GROUP,
    HOSTNAME,
    KIND_NAME,
    OPTIONS,
    conditions,
    domain,
    reference_to,
    same,
)
from navarch.machinery.types import Obj

PROTOCOL = rf"^[a-zA-Z0-9]([-a-zA-Z0-9]*[a-zA-Z0-9])?$|{DOMAIN}\/[A-Za-z0-9]+$"
RULES = {
    "HTTP, TCP and UDP listeners cannot have tls": "!has(a.tls) || !(a.protocol in ['HTTP', 'TCP', 'UDP'])",
    "HTTPS listeners must terminate TLS": "a.protocol != 'HTTPS' || !has(a.tls) || a.tls.mode == 'Terminate'",
    "TLS listeners need tls, with a mode": "a.protocol != 'TLS' || has(a.tls)",
    "TCP and UDP listeners cannot have a hostname": "!has(a.hostname) || !(a.protocol in ['TCP', 'UDP'])",
    "listeners must differ in port, protocol or hostname": (
        f"self.exists_one(b, a.port == b.port && a.protocol == b.protocol && {same('hostname')})"
    ),
}
"""What holds for every listener `a`."""


def namespaces(usual: str, *others: str) -> Obj:
    fields = {
        "from": default(usual, word("Which namespaces.", usual, *others)),
        "selector": selector("Their labels, if `from` is Selector."),
    }
    return default({"from": usual}, record("The namespaces that may attach.", **fields))


def certificate() -> Obj:
    return reference_to("", "Secret", "A certificate with its key. Another namespace must grant the reference.")


def _kinds() -> Obj:
    kind = record("A kind of route.", ["kind"], group=default(GROUP, API_GROUP), kind=KIND_NAME)
    return array("The kinds of routes that may attach.", kind, 8)


def _tls() -> Obj:
    tls = record(
        "How TLS is handled.",
        mode=default("Terminate", word("Whether TLS ends here or at the backend.", "Terminate", "Passthrough")),
        certificateRefs=array("What clients are shown.", certificate(), 64),
        options=OPTIONS,
    )
    return checked(
        tls,
        "self.mode != 'Terminate' || has(self.certificateRefs) && size(self.certificateRefs) > 0"
        " || has(self.options) && size(self.options) > 0",
        "to terminate TLS, give certificateRefs or options",
    )


def listeners() -> Obj:
    allowed = record("Which routes may attach.", kinds=_kinds(), namespaces=namespaces("Same", "All", "Selector"))
    listener = record(
        "A port with its protocol, for one host or for all.",
        ["name", "port", "protocol"],
        name=domain("What routes give as their sectionName."),
        hostname=HOSTNAME,
        port=port_number("Where clients connect."),
        protocol=text("HTTP, HTTPS, TLS, TCP or UDP.", 255, PROTOCOL),
        tls=_tls(),
        allowedRoutes=default({"namespaces": {"from": "Same"}}, allowed),
    )
    schema = array("Where traffic comes in.", listener, 64, least=1, key="name")
    for message, rule in RULES.items():
        schema = checked(schema, f"self.all(a, {rule})", message)
    return schema


def listener_statuses() -> Obj:
    status = record(
        "The state of a listener.",
        ["name", "attachedRoutes", "conditions"],
        name=domain("The listener's name."),
        attachedRoutes=number("How many routes it has."),
        supportedKinds=_kinds(),
        conditions=conditions(),
    )
    return array("One report for each listener.", status, 64, key="name")
