"""Small messages that Envoy's resources share, in protobuf's JSON form."""

from __future__ import annotations

import ipaddress
from typing import Any

from navarch.machinery.types import Obj

ADS: Obj = {"ads": {}}
BUFFER_BYTES = 32 * 1024
HTTP2_WINDOWS: Obj = {"initial_stream_window_size": 64 * 1024, "initial_connection_window_size": 1024 * 1024}
_YEAR = 365 * 24 * 3600


def typed(message: str, /, **fields: Any) -> Obj:
    """Returns an Any that holds a message from below `envoy.extensions`."""
    return {"@type": f"type.googleapis.com/envoy.extensions.{message}", **fields}


def extension(name: str, message: str, /, **fields: Any) -> Obj:
    return {"name": name, "typed_config": typed(message, **fields)}


def present(**fields: Any) -> Obj:
    """Returns the fields that are not empty."""
    return {name: value for name, value in fields.items() if value}


def duration(seconds: float) -> str:
    """Returns a Duration in the range that Envoy takes: none, or from a millisecond to ten years."""
    bounded = min(max(seconds, 0.001), 10 * _YEAR) if seconds > 0 else 0
    return f"{bounded:.3f}".removesuffix(".000") + "s"


def uint32(number: int) -> int:
    return min(number, 2**32 - 1)


def fraction(share: float) -> Obj:
    return {"default_value": {"numerator": round(share * 1_000_000), "denominator": "MILLION"}}


def socket_address(address: str, port: int, **fields: Any) -> Obj:
    return {"socket_address": {"address": address, "port_value": port, **fields}}


def cidr_range(cidr: str) -> Obj:
    network = ipaddress.ip_network(cidr, strict=False)
    without_zone = str(network.network_address).partition("%")[0]
    return {"address_prefix": without_zone, "prefix_len": network.prefixlen}


def safe_regex(pattern: str) -> Obj:
    return {"safe_regex": {"regex": pattern}}


def literal(text: str) -> str:
    """Returns the format string that prints this text as it is."""
    return text.replace("%", "%%")


def set_header(name: str, format_string: str) -> Obj:
    return {"header": {"key": name, "value": format_string}, "append_action": "OVERWRITE_IF_EXISTS_OR_ADD"}
