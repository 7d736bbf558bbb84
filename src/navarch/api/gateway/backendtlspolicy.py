"""BackendTLSPolicy: makes Gateways speak TLS to a Service, and says whom they trust."""

from __future__ import annotations

from navarch.api.apiextensions.builders import array, checked, record, root, text
from navarch.api.gateway.common import (
    DOMAIN,
    GROUP,
    HOSTNAME,
    LABEL_NAME,
    OPTIONS,
    define,
    distinct,
    domain,
    reference,
    status_by_parent,
    union,
)
from navarch.machinery.types import Obj

URI = r"^(([^:/?#]+):)(//([^/?#]*))([^?#]*)(\?([^#]*))?(#(.*))?"


def _validation() -> Obj:
    name = union("A name.", Hostname=("hostname", HOSTNAME), URI=("uri", text("Such as a SPIFFE ID.", 253, URI)))
    validation = record(
        "How the backend's certificate is checked.",
        ["hostname"],
        hostname=domain("The server name to ask for. Without subjectAltNames, the certificate must have it."),
        subjectAltNames=array("The certificate must have one of these.", name, 5),
        caCertificateRefs=array("The authorities to trust.", reference("A ConfigMap with the key ca.crt."), 8),
        wellKnownCACertificates=text(
            "System trusts the public authorities.", 253, f"^(System|({DOMAIN}/{LABEL_NAME}))$"
        ),
    )
    return checked(
        validation,
        "has(self.wellKnownCACertificates) != (has(self.caCertificateRefs) && size(self.caCertificateRefs) > 0)",
        "give either caCertificateRefs or wellKnownCACertificates",
    )


def definition() -> Obj:
    target = reference("A Service of this namespace.", sectionName=domain("Only the port of this name."))
    spec = record(
        "The backends, and how they prove who they are.",
        ["targetRefs", "validation"],
        targetRefs=distinct(array("The backends that speak TLS.", target, 16, least=1)),
        validation=_validation(),
        options=OPTIONS,
    )
    schema = root("TLS from Gateways to backends.", spec=spec, status=status_by_parent("ancestors", "ancestorRef", 16))
    made = define("BackendTLSPolicy", "backendtlspolicies", schema, short="btlspolicy")
    made["metadata"]["labels"] = {f"{GROUP}/policy": "Direct"}
    return made
