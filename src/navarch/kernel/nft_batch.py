"""Changes and lists the contents of an nftables table over netlink, for tables that are too large for libnftables.

Rules are text, and go through `nft.apply`. Keys and values of elements are bytes as the kernel compares them: each part of a
concatenation is padded to four bytes. Decision 063 has the measurements.
"""

from __future__ import annotations

import select
import socket
import struct
from collections.abc import Iterable, Mapping
from functools import cache
from itertools import islice

from navarch.kernel import nfnetlink
from navarch.kernel.nfnetlink import CREATE, DUMP, FAMILIES, NESTED, attribute, attributes, message, string

SUBSYSTEM = 10
BEGIN, END = 0x10, 0x11
GET_TABLE, GET_CHAIN, DELETE_CHAIN, DELETE_RULE, GET_SET, DELETE_SET = 0xA01, 0xA04, 0xA05, 0xA08, 0xA0A, 0xA0B
NEW_ELEMENT, GET_ELEMENT, DELETE_ELEMENT = 0xA0C, 0xA0D, 0xA0E
TABLE, SET_NAME, RULE_CHAIN, CHAIN_NAME, ELEMENTS = 1, 2, 2, 3, 3
ELEMENT, KEY, DATA = 1, 1, 2
VALUE, VERDICT = 1, 2
VERDICT_CODE, VERDICT_CHAIN, GOTO = 1, 2, struct.pack("!i", -4)
ELEMENTS_PER_MESSAGE = 128
"""The length of an attribute has 16 bits."""
SO_SNDBUFFORCE = 32

Elements = Mapping[bytes, bytes | str]
"""Key -> a map's value, the name of the chain that a verdict map goes to, or b"" in a set."""


class Batch:
    """One transaction on `table`, a family and a name."""

    def __init__(self, table: str) -> None:
        self._table = table
        self._messages: list[bytes] = []

    def __bool__(self) -> bool:
        return bool(self._messages)

    def add_elements(self, name: str, elements: Elements) -> None:
        self._elements(NEW_ELEMENT, CREATE, name, map(_element, elements, elements.values()))

    def delete_elements(self, name: str, keys: Iterable[bytes]) -> None:
        self._elements(DELETE_ELEMENT, 0, name, map(_element, keys))

    def flush_set(self, name: str) -> None:
        self._add(DELETE_ELEMENT, string(SET_NAME, name))

    def delete_set(self, name: str) -> None:
        self._add(DELETE_SET, string(SET_NAME, name))

    def delete_chains(self, names: list[str]) -> None:
        """Deletes chains, which may lead to each other."""
        for name in names:
            self._add(DELETE_RULE, string(RULE_CHAIN, name))
        for name in names:
            self._add(DELETE_CHAIN, string(CHAIN_NAME, name))

    def commit(self, channel: socket.socket) -> None:
        """Applies all of it or nothing. After an OSError the channel may hold further errors, and is of no more use."""
        if not self:
            return
        begin, end = (message(kind, 0, 0, resource=SUBSYSTEM) for kind in (BEGIN, END))
        data = b"".join([begin, *self._messages, end])
        try:
            channel.setsockopt(socket.SOL_SOCKET, SO_SNDBUFFORCE, len(data))
        except PermissionError:  # in a user namespace
            channel.setsockopt(socket.SOL_SOCKET, socket.SO_SNDBUF, len(data))
        channel.send(data)  # returns when the kernel is done, which replies only with errors
        errors = select.poll()
        errors.register(channel, select.POLLIN)
        if errors.poll(0):
            list(nfnetlink.replies(channel))

    def _elements(self, kind: int, flags: int, name: str, encoded: Iterable[bytes]) -> None:
        rest = iter(encoded)
        while some := b"".join(islice(rest, ELEMENTS_PER_MESSAGE)):
            self._add(kind, string(SET_NAME, name) + attribute(ELEMENTS | NESTED, some), flags)

    def _add(self, kind: int, body: bytes, flags: int = 0) -> None:
        self._messages.append(_request(kind, flags, self._table, body))


def tables(channel: socket.socket, family: str) -> list[str]:
    """Lists the names of a family's tables."""
    replies = nfnetlink.ask(channel, message(GET_TABLE, DUMP, FAMILIES[family]))
    return [_text(dict(attributes(reply))[TABLE]) for reply in replies]


def chains(channel: socket.socket, table: str) -> list[str]:
    return [_text(found[CHAIN_NAME]) for found in _dump(channel, GET_CHAIN, table)]


def sets(channel: socket.socket, table: str) -> list[str]:
    """Lists the sets and maps, except those that are written within a rule."""
    names = (_text(found[SET_NAME]) for found in _dump(channel, GET_SET, table))
    return [name for name in names if not name.startswith("__")]


def keys(channel: socket.socket, table: str, name: str) -> list[bytes]:
    """Lists the keys of a set or a map; none where there is no such."""
    return [
        dict(attributes(dict(attributes(element))[KEY]))[VALUE]
        for found in _dump(channel, GET_ELEMENT, table, string(SET_NAME, name))
        for _, element in attributes(found.get(ELEMENTS, b""))
    ]


def _dump(channel: socket.socket, kind: int, table: str, body: bytes = b"") -> list[dict[int, bytes]]:
    try:
        replies = [dict(attributes(reply)) for reply in nfnetlink.ask(channel, _request(kind, DUMP, table, body))]
    except FileNotFoundError:
        return []
    return [found for found in replies if _text(found[TABLE]) == table.split()[1]]


def _request(kind: int, flags: int, table: str, body: bytes) -> bytes:
    family, name = table.split()
    return message(kind, flags, FAMILIES[family], string(TABLE, name) + body)


def _text(content: bytes) -> str:
    return content.rstrip(b"\0").decode(errors="replace")


def _element(key: bytes, value: bytes | str = b"") -> bytes:
    if isinstance(value, str):
        verdict = attribute(VERDICT_CODE, GOTO) + string(VERDICT_CHAIN, value)
        return _nested(key, attribute(VERDICT | NESTED, verdict))
    before_key, before_value = _headers(len(key), len(value))
    return before_key + key + before_value + value


@cache
def _headers(key_size: int, value_size: int) -> tuple[bytes, bytes]:
    """Returns what stands before the key and before the value of an element, which only their sizes decide."""
    blank = _nested(bytes(key_size), attribute(VALUE, bytes(value_size)) if value_size else b"")
    return blank[:12], blank[12 + key_size : len(blank) - value_size]


def _nested(key: bytes, data: bytes) -> bytes:
    content = attribute(KEY | NESTED, attribute(VALUE, key)) + (attribute(DATA | NESTED, data) if data else b"")
    return attribute(ELEMENT | NESTED, content)
