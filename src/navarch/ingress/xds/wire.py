"""Encodes Envoy's messages from protobuf's JSON form, and decodes its requests.

`fields.json` has the numbers of the fields that we use. `python -m tools.envoy_fields` makes it anew.
"""

from __future__ import annotations

import binascii
import struct
from decimal import Decimal
from pathlib import Path
from typing import Any

import orjson

from navarch.machinery.protobuf import Tables, varint
from navarch.machinery.types import Obj

TYPE_PREFIX = "type.googleapis.com/"
TABLE = Path(__file__).with_name("fields.json")

_table = orjson.loads(TABLE.read_bytes())
_MESSAGES: dict[str, dict[str, tuple[int, str]]] = _table["messages"]
_ENUMS: dict[str, dict[str, int]] = _table["enums"]
_VARINT, _FIXED64, _LENGTH, _FIXED32 = 0, 1, 2, 5
_VALUE_FIELDS = {bool: "bool_value", str: "string_value", dict: "struct_value", list: "list_value"}
_REQUESTS = Tables(
    {
        "DeltaDiscoveryRequest": "type_url=2:string resource_names_subscribe=3:[]string"
        " resource_names_unsubscribe=4:[]string initial_resource_versions=5:map<string>"
        " response_nonce=6:string error_detail=7:Status",
        "Status": "message=2:string",
    }
)


def decode_request(data: bytes) -> Obj:
    """Raises ValueError."""
    return _REQUESTS.decode("DeltaDiscoveryRequest", data)


def encode(message: str, value: Any) -> bytes:
    """Encodes a message; `bytes` stand for one that is encoded already. Raises KeyError for what the table lacks."""
    if isinstance(value, bytes):
        return value
    if message.startswith("google.protobuf."):
        value = _well_known(message.removeprefix("google.protobuf."), value)
    fields, parts = _MESSAGES[message], list[bytes]()
    for name, content in value.items():
        number, kind = fields[name]
        if not kind.startswith("[]"):
            parts.append(_field(number, kind, content))
        elif isinstance(content, dict):
            parts += [_field(number, kind[2:], {"key": key, "value": each}) for key, each in content.items()]
        else:
            parts += [_field(number, kind[2:], each) for each in content]
    return b"".join(parts)


def _field(number: int, kind: str, value: Any) -> bytes:
    if kind == "varint" or kind in _ENUMS:
        return varint(number << 3 | _VARINT) + varint(_ENUMS[kind][value] if isinstance(value, str) else value)
    if kind == "double":
        return varint(number << 3 | _FIXED64) + struct.pack("<d", value)
    if kind == "float":
        return varint(number << 3 | _FIXED32) + struct.pack("<f", value)
    if kind == "string":
        payload = value.encode()
    elif kind == "bytes" and isinstance(value, str):
        payload = binascii.a2b_base64(value)
    else:
        payload = encode(kind, value)
    return varint(number << 3 | _LENGTH) + varint(len(payload)) + payload


def _well_known(name: str, value: Any) -> Obj:
    """Returns the fields of a type that has a JSON form of its own."""
    match name:
        case "Any":
            fields = {key: each for key, each in value.items() if key != "@type"}
            return {"type_url": value["@type"], "value": encode(value["@type"].removeprefix(TYPE_PREFIX), fields)}
        case "Duration":
            seconds, nanos = divmod(int(Decimal(value.removesuffix("s")) * 10**9), 10**9)
            return {"seconds": seconds, "nanos": nanos}
        case "Struct":
            return {"fields": value}
        case "ListValue":
            return {"values": value}
        case "Value":
            return {_VALUE_FIELDS.get(type(value), "number_value"): value}
        case _:
            return {"value": value} if name.endswith("Value") else value


def packed(message: str, payload: bytes) -> bytes:
    """Returns an encoded message as an Any."""
    return _field(1, "string", TYPE_PREFIX + message) + _field(2, "bytes", payload)
