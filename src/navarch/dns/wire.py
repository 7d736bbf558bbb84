"""DNS messages on the wire (RFC 1035, RFC 6891): just what a cluster's server reads and writes. Pure functions.

A name is text in lower case, without the last dot, with one character for each byte.
"""

from __future__ import annotations

import ipaddress
import socket
import struct
from collections.abc import Sequence
from typing import NamedTuple

A, NS, CNAME, SOA, PTR, HINFO, MX, TXT, AAAA, SRV, OPT, HTTPS = 1, 2, 5, 6, 12, 13, 15, 16, 28, 33, 41, 65
IXFR, AXFR, ANY = 251, 252, 255
IN = 1
NOERROR, FORMERR, SERVFAIL, NXDOMAIN, NOTIMP, REFUSED, BADVERS = 0, 1, 2, 3, 4, 5, 16
QR, AA, TC, RD, RA, AD, CD = 0x8000, 0x0400, 0x0200, 0x0100, 0x0080, 0x0020, 0x0010
OPCODE = 0x7800
DO = 0x8000
"""A flag of EDNS: the client wants the records of DNSSEC."""
MAX_UDP = 512
MAX_TCP = 65535
MAX_EDNS = 1232
"""The largest answer over UDP (the DNS flag day's figure): larger ones are truncated and asked again over TCP."""
MAX_TTL = 0x7FFFFFFF
REVERSE_ZONES = ("in-addr.arpa", "ip6.arpa")
INNER_DOT = "\N{ONE DOT LEADER}"
"""Stands for a dot inside a label."""
_NAMES_IN_DATA = {
    **dict.fromkeys((NS, 3, 4, CNAME, 7, 8, 9, PTR), (0, 1)),
    **dict.fromkeys((SOA, 14, 17), (0, 2)),
    **dict.fromkeys((MX, 18, 21), (2, 1)),
    SRV: (6, 1),
}
"""Record types whose data may have compressed names (RFC 3597, 4): where those begin, and how many they are."""


class Question(NamedTuple):
    id: int
    flags: int
    name: str
    type: int
    raw: bytes
    """The question section as it was sent: its case comes back in the answer."""
    size: int = MAX_UDP
    """How large an answer over UDP may be."""
    edns: int | None = None
    """The version of EDNS, where the client speaks it."""
    dnssec: int = 0
    """Its flags DO and CD, on which the answers of others depend."""


class Record(NamedTuple):
    """A resource record. `name` is the owner; `data` is packed by `pack_*`, with names written out."""

    name: str
    type: int
    ttl: int
    data: bytes


class Reply(NamedTuple):
    """The answer to a question."""

    code: int
    answers: Sequence[Record] = ()
    authority: Sequence[Record] = ()
    additional: Sequence[Record] = ()
    flags: int = AA
    """Of AA, TC and AD."""


FAILED = Reply(SERVFAIL, flags=0)


class FormatError(Exception):
    """Not a query that is answered. `id` is the message's; None: it gets no answer at all."""

    def __init__(self, message_id: int | None, code: int = FORMERR) -> None:
        super().__init__("malformed query")
        self.id = message_id
        self.code = code


# -- names and addresses


def is_name(name: str) -> bool:
    """Whether a name and its labels have lengths that a message can carry."""
    return len(name) <= 253 and all(0 < len(label) < 64 for label in name.split("."))


def pack_name(name: str) -> bytes:
    labels = "".join([chr(len(label)) + label for label in name.split(".")]) if name else ""
    return labels.replace(INNER_DOT, ".").encode("latin-1") + b"\0"


def unpack_name(packed: bytes) -> str:
    text, at = packed.lower().decode("latin-1"), 0
    labels: list[str] = []
    while length := packed[at]:
        labels.append(text[at + 1 : at + 1 + length].replace(".", INNER_DOT))
        at += 1 + length
    return ".".join(labels)


def pack_address(address: str) -> bytes:
    return socket.inet_pton(socket.AF_INET6 if ":" in address else socket.AF_INET, address)


def canonical_address(text: str) -> str:
    """Returns an address as it is usually written; empty where it is none."""
    try:
        return str(ipaddress.ip_address(pack_address(text)))
    except (OSError, ValueError):
        return ""


def reversed_address(name: str) -> str:
    """Returns the address whose reverse name this is; empty where it is none."""
    labels = name.split(".")[-3::-1]
    if name.endswith(".in-addr.arpa") and ":" not in name:
        return canonical_address(".".join(labels))
    if name.endswith(".ip6.arpa") and len(labels) == 32:
        return canonical_address(":".join("".join(labels[at : at + 4]) for at in range(0, 32, 4)))
    return ""


# -- reading


def parse_question(message: bytes) -> Question:
    """Reads the one question of a query. Raises FormatError."""
    if len(message) < 12:
        raise FormatError(None)
    message_id, flags, questions, _, _, additional = struct.unpack_from("!6H", message)
    if flags & QR:
        raise FormatError(None)  # an answer: never answered, or two servers could talk for ever
    if flags & OPCODE:
        raise FormatError(message_id, NOTIMP)
    try:
        name, at = _read_name(message, 12)
        kind, klass = struct.unpack_from("!HH", message, at)
        size, edns, edns_flags = MAX_UDP, None, 0
        if additional and message[at + 4 : at + 7] == bytes([0, 0, OPT]):
            size, edns, edns_flags = struct.unpack_from("!HxBH", message, at + 7)
    except (IndexError, struct.error):
        raise FormatError(message_id) from None
    if questions != 1 or name != message[12:at]:
        raise FormatError(message_id)
    if klass != IN or kind in (AXFR, IXFR):
        raise FormatError(message_id, REFUSED)
    size, dnssec = min(max(size, MAX_UDP), MAX_EDNS), edns_flags & DO | flags & CD
    return Question(message_id, flags, unpack_name(name), kind, message[12 : at + 4], size, edns, dnssec)


def is_answer_to(question: Question, message: bytes) -> bool:
    """Whether a message has a question's id and repeats it. A server that could not read it repeats nothing."""
    if len(message) < 12:
        return False
    message_id, flags = struct.unpack_from("!HH", message)
    repeated = message[12 : 12 + len(question.raw)].lower() == question.raw.lower()
    return message_id == question.id and bool(flags & QR) and (repeated or flags & 15 in (FORMERR, NOTIMP, REFUSED))


def is_truncated(message: bytes) -> bool:
    return bool(message[2] << 8 & TC)


def parse_answer(message: bytes) -> Reply:
    """Reads an answer. Raises FormatError."""
    sections: tuple[list[Record], list[Record], list[Record]] = ([], [], [])
    try:
        _, flags, questions, *counts = struct.unpack_from("!6H", message)
        at = 12
        for _ in range(questions):
            at = _read_name(message, at)[1] + 4
        for section, count in zip(sections, counts, strict=True):
            for _ in range(count):
                record, at = _read_record(message, at)
                if record.type != OPT:
                    section.append(record)
    except (IndexError, struct.error):
        raise FormatError(None) from None
    return Reply(flags & 15, *sections, flags & (AA | TC | AD))


def _read_record(message: bytes, at: int) -> tuple[Record, int]:
    owner, at = _read_name(message, at)
    kind, _, ttl, length = struct.unpack_from("!HHIH", message, at)
    start, end = at + 10, at + 10 + length
    offset, names = _NAMES_IN_DATA.get(kind, (0, 0))
    at = start + offset
    data = message[start:at]
    for _ in range(names):
        name, at = _read_name(message, at)
        data += name
    if not at <= end <= len(message) or (names and end - at != (20 if kind == SOA else 0)):
        raise IndexError("a record's data is not as long as it says")
    return Record(unpack_name(owner), kind, ttl if ttl <= MAX_TTL else 0, data + message[at:end]), end


def _read_name(message: bytes, at: int) -> tuple[bytes, int]:
    """Returns a packed name without pointers, and where the message goes on after it. Raises IndexError."""
    name, after = b"", 0
    for _ in range(160):
        length = message[at]
        if length >= 0xC0:
            after = after or at + 2
            at = (length & 0x3F) << 8 | message[at + 1]
        elif length > 63 or len(name) > 254:
            break
        elif length:
            name += message[at : at + 1 + length]
            at += 1 + length
        else:
            return name + b"\0", after or at + 1
    raise IndexError("a name does not end")


# -- writing


def pack_question(message_id: int, name: str, kind: int, dnssec: int = 0) -> bytes:
    """Returns a whole query of our own."""
    header = struct.pack("!6H", message_id, RD | AD | dnssec & CD, 1, 0, 0, 1)
    return header + pack_name(name) + struct.pack("!HH", kind, IN) + _pack_edns(NOERROR, dnssec)


def _pack_edns(code: int, dnssec: int) -> bytes:
    return struct.pack("!BHHBBHH", 0, OPT, MAX_EDNS, code >> 4, 0, dnssec & DO, 0)


def pack_srv(port: int, target: str, priority: int = 0, weight: int = 100) -> bytes:
    return struct.pack("!HHH", priority, weight, port) + pack_name(target)


def pack_txt(text: str) -> bytes:
    data = text.encode()[:255]
    return bytes([len(data)]) + data


def pack_soa(zone: str, serial: int, ttl: int) -> bytes:
    times = struct.pack("!5I", serial, 7200, 1800, 86400, ttl)
    return pack_name(f"ns.dns.{zone}") + pack_name(f"hostmaster.{zone}") + times


def pack_answer(question: Question, reply: Reply, limit: int = MAX_TCP) -> bytes:
    """Returns the whole answer, or as many records as fit into `limit` bytes and the mark that there are more: some
    resolvers take what they get, others ask again over TCP. Additional records are left out without that mark."""
    flags = QR | RA | question.flags & (RD | CD) | reply.flags | reply.code & 15
    if not (question.flags & AD or question.dnssec & DO):
        flags &= ~AD
    edns = b"" if question.edns is None else _pack_edns(reply.code, question.dnssec)
    message = bytearray(12) + question.raw
    places: dict[bytes, int] = {}
    _compress(question.raw[:-4].lower(), 12, places)
    counts = [0, 0, 1 if edns else 0]
    sections = enumerate((reply.answers, reply.authority, reply.additional))
    for section, record in ((section, record) for section, records in sections for record in records):
        packed = _pack_record(record, len(message), places)
        if len(message) + len(packed) + len(edns) > limit:
            flags |= TC if section < 2 else 0
            break
        message += packed
        counts[section] += 1
    struct.pack_into("!6H", message, 0, question.id, flags, 1, *counts)
    return bytes(message + edns)


def _pack_record(record: Record, at: int, places: dict[bytes, int]) -> bytes:
    owner, data = _compress(pack_name(record.name), at, places), record.data
    if record.type in (CNAME, NS, PTR):
        data = _compress(data, at + len(owner) + 10, places)
    return owner + struct.pack("!HHIH", record.type, IN, record.ttl, len(data)) + data


def _compress(name: bytes, at: int, places: dict[bytes, int]) -> bytes:
    """Returns a name that is to stand at `at`, with a pointer for the end that the message has already. Notes the rest."""
    start = 0
    while length := name[start]:
        if place := places.get(name[start:]):
            return name[:start] + (0xC000 | place).to_bytes(2)
        if at + start < 0x4000:
            places[name[start:]] = at + start
        start += 1 + length
    return name


def pack_error(message_id: int, code: int) -> bytes:
    return struct.pack("!6H", message_id, QR | code, 0, 0, 0, 0)
