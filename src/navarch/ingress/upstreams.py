"""Finds the port of a Service that a route names."""

from __future__ import annotations

from typing import Literal

from navarch.ingress.model import Upstream
from navarch.machinery.types import Obj, key_of

_HTTP2 = ("kubernetes.io/h2c", "grpc")


def upstream(service: Obj, port: int | str, protocol: Literal["http", "http2", "tcp", "udp"]) -> Upstream:
    """`port` is a number or a name. The port's appProtocol may turn HTTP into HTTP/2. Raises ValueError."""
    spec, transport = service["spec"], "UDP" if protocol == "udp" else "TCP"
    external_name = spec["externalName"] if spec.get("type") == "ExternalName" else ""
    ports: list[Obj] = [each for each in spec.get("ports") or () if each.get("protocol", "TCP") == transport]
    if external_name and isinstance(port, int):
        ports.append({"port": port})
    found = next((each for each in ports if port in (each["port"], each.get("name"))), None)
    if found is None:
        raise ValueError(f"Service {key_of(service)} has no {transport} port {port}")
    return Upstream(
        service=key_of(service),
        port=found["port"],
        port_name=found.get("name", ""),
        protocol="http2" if protocol == "http" and found.get("appProtocol") in _HTTP2 else protocol,
        external_name=external_name,
    )
