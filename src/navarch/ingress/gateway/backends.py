"""Resolves the backends of a route."""

from __future__ import annotations

from dataclasses import replace
from typing import Literal

from navarch.ingress.gateway.fields import MALFORMED, Problem, Refused, number, port_number, problem_of
from navarch.ingress.gateway.references import Reader, Ref, target_of
from navarch.ingress.gateway.tls import MAX_AUTHORITY_BYTES, read_policy, winning_policy
from navarch.ingress.model import Certificate, Upstream
from navarch.ingress.upstreams import upstream
from navarch.machinery.types import Obj

_PROTOCOLS: dict[str, Literal["http", "http2", "tcp", "udp"]] = {
    "HTTPRoute": "http",
    "GRPCRoute": "http2",
    "TLSRoute": "tcp",
    "TCPRoute": "tcp",
    "UDPRoute": "udp",
}
MAX_TRUSTED_BYTES = 16 * MAX_AUTHORITY_BYTES
"""The authorities of all backends of one route. Envoy keeps a copy for each port of a Service."""


def weight_of(reference: Obj) -> int:
    return number(reference.get("weight", 1), "a weight", 0, 1_000_000)


class Resolver:
    """Resolves one route's references, and collects what is wrong with them."""

    def __init__(self, reader: Reader, route: Ref, client_certificate: Certificate | None) -> None:
        self.route = route
        self.problems: list[Problem] = []
        self._reader = reader
        self._client_certificate = client_certificate
        self._known: dict[Upstream, Upstream | None] = {}
        self._trusted_bytes = 0

    def resolve(self, reference: Obj, *, policies: bool = True) -> Upstream | None:
        """Returns None for a backend that must get nothing: one whose policy is broken is never reached in the clear."""
        target = target_of(reference, self.route.namespace, "Service")
        try:
            found = self._upstream(target, reference)
        except MALFORMED as error:
            self.problems.append(problem_of(error, "BackendNotFound"))
            return None
        if not policies:
            return found
        if found not in self._known:
            self._known[found] = self._secured(found, target)
        return self._known[found]

    def _upstream(self, target: Ref, reference: Obj) -> Upstream:
        if target.kind != "Service":
            raise Refused("InvalidKind", f"{target} is not a Service")
        service = self._reader.follow(self.route, target)
        if service["spec"].get("type") == "ExternalName":
            # It could name a Service of another namespace, without a grant (CVE-2021-25740).
            raise Refused("InvalidKind", f"{target} is of type ExternalName")
        return upstream(service, port_number(reference.get("port")), _PROTOCOLS[self.route.kind])

    def _secured(self, plain: Upstream, service: Ref) -> Upstream | None:
        policy = winning_policy(self._reader, service, plain.port_name) or winning_policy(self._reader, service, "")
        if policy is None:
            return plain
        if self._trusted_bytes >= MAX_TRUSTED_BYTES:
            self.problems.append(Problem("UnsupportedValue", "the backends have too many CA certificates together"))
            return None
        tls = read_policy(self._reader, policy).tls
        self._trusted_bytes += len(tls.authorities) if tls else 0
        return replace(plain, tls=replace(tls, client_certificate=self._client_certificate)) if tls else None
