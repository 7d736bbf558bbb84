"""Gateway: addresses and listeners at which traffic enters the cluster."""

from __future__ import annotations

from navarch.api.apiextensions.builders import (
    AGE,
    array,
    checked,
    column,
    default,
    mapping,
    number,
    port_number,
    record,
    root,
    text,
    word,
)
from navarch.api.gateway.common import (
    DOMAIN,
    DOMAIN_AND_PATH,
    LABEL_NAME,
    LABEL_VALUE,
    NAMESPACE,
    WILDCARD_DOMAIN,
    condition_column,
    define,
    pending_status,
    reference,
)
from navarch.api.gateway.listeners import certificate, listener_statuses, listeners, namespaces
from navarch.machinery.types import Obj


def _address(*, needs_value: bool) -> Obj:
    types = f"^Hostname|IPAddress|NamedAddress|{DOMAIN_AND_PATH}$"
    address = record(
        "An address.",
        ["value"] if needs_value else [],
        type=default("IPAddress", text("IPAddress, Hostname, or a controller's own type.", 253, types)),
        value=text("The address itself.", 253, least=1 if needs_value else 0),
    )
    is_ip = {"enum": ["IPAddress"]}
    address["oneOf"] = [
        {"properties": {"type": is_ip, "value": {"anyOf": [{"format": "ipv4"}, {"format": "ipv6"}]}}},
        {"properties": {"type": {"not": is_ip}}},
    ]
    rule = f"self.type != 'Hostname' || !has(self.value) || self.value.matches(r'{WILDCARD_DOMAIN}')"
    return checked(address, rule, "the value must be a host's name in lower case")


def _with_label_keys(schema: Obj) -> Obj:
    schema = checked(
        schema,
        f"self.all(k, k.matches(r'^({DOMAIN}/)?{LABEL_NAME}$'))",
        "keys must look like `name` or `example.com/name`, with a name of at most 63 characters",
    )
    return checked(schema, "self.all(k, k.indexOf('/') < 253)", "a key's prefix may have at most 252 characters")


def _infrastructure() -> Obj:
    return record(
        "Settings for the objects that are made to run the Gateway.",
        labels=_with_label_keys(mapping("Their labels.", text("", 63, f"^{LABEL_VALUE}?$", least=0), 8)),
        annotations=_with_label_keys(mapping("Their annotations.", text("", 4096, least=0), 16)),
        parametersRef=reference("An object with settings for the controller."),
    )


def _tls() -> Obj:
    authority = reference("A ConfigMap with the key ca.crt.", namespace=NAMESPACE)
    mode = word("Whether clients without a good certificate are let in.", "AllowValidOnly", "AllowInsecureFallback")
    validation = record(
        "How their certificates are checked.",
        ["caCertificateRefs"],
        caCertificateRefs=array("The authorities to trust.", authority, 16, least=1),
        mode=default("AllowValidOnly", mode),
    )
    clients = record("What is asked of clients.", validation=validation)
    port = record("The settings of one port.", ["port", "tls"], port=port_number("The port."), tls=clients)
    ports = array("Ports that differ from the default.", port, 64, key="port")
    return record(
        "Client certificates, in both directions.",
        frontend=record("Between clients and the Gateway.", ["default"], default=clients, perPort=ports),
        backend=record("Between the Gateway and backends.", clientCertificateRef=certificate()),
    )


def definition() -> Obj:
    addresses = checked(
        array("The addresses to ask for.", _address(needs_value=False), 16),
        "self.all(a, !has(a.value) || !(a.type in ['IPAddress', 'Hostname'])"
        " || self.exists_one(b, has(b.value) && a.value == b.value && a.type == b.type))",
        "give each address only once",
    )
    spec = record(
        "What the Gateway listens to.",
        ["gatewayClassName", "listeners"],
        gatewayClassName=text("The GatewayClass, whose controller runs this Gateway.", 253),
        listeners=listeners(),
        addresses=addresses,
        allowedListeners=record(
            "Which ListenerSets may attach.", namespaces=namespaces("None", "Same", "All", "Selector")
        ),
        infrastructure=_infrastructure(),
        tls=_tls(),
    )
    status = pending_status(
        "Accepted",
        "Programmed",
        addresses=array("Where the Gateway is reached.", _address(needs_value=True), 16),
        listeners=listener_statuses(),
        attachedListenerSets=number("How many ListenerSets it has."),
    )
    schema = root("A way into the cluster, to which routes attach.", spec=spec, status=status)
    columns = [
        column("Class", ".spec.gatewayClassName"),
        column("Address", ".status.addresses[*].value"),
        condition_column("Programmed"),
        AGE,
    ]
    return define("Gateway", "gateways", schema, short="gtw", versions=("v1", "v1beta1"), columns=columns)
