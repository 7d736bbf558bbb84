"""The cache of other servers' answers. It has no clock: callers say what time it is."""

from __future__ import annotations

from collections import OrderedDict
from collections.abc import Mapping, Sequence
from typing import NamedTuple

from navarch.dns import wire
from navarch.dns.corefile import Cache, within
from navarch.dns.wire import Record, Reply

MAX_BYTES = 6 << 20
ENTRY_BYTES = 500
"""What an entry takes besides its message."""


class Query(NamedTuple):
    """The key of the cache: all that another server's answer depends on."""

    zone: str
    """Of the server block that forwards it."""
    name: str
    type: int
    dnssec: int


class _Entry(NamedTuple):
    message: bytes
    type: str
    expires: float


def type_of(reply: Reply) -> str:
    """Returns `success` or `denial`; empty for what may not be cached, such as a denial that does not say for how long."""
    if reply.code == wire.NOERROR and reply.answers:
        return "success"
    timed = any(record.type == wire.SOA for record in reply.authority)
    return "denial" if timed and reply.code in (wire.NOERROR, wire.NXDOMAIN) else ""


class AnswerCache:
    """Answers until they expire. Where it is full, the one that was not asked for longest goes."""

    def __init__(self) -> None:
        self._entries: OrderedDict[Query, _Entry] = OrderedDict()
        self._bytes = 0

    def count(self, kind: str) -> int:
        return sum(entry.type == kind for entry in self._entries.values())

    def get(self, query: Query, now: float) -> Reply | None:
        """Returns the answer, with the time that it has left to live."""
        entry = self._entries.get(query)
        if entry is None or entry.expires <= now:
            self._drop(query)
            return None
        self._entries.move_to_end(query)
        return _with_ttl(wire.parse_answer(entry.message), int(entry.expires - now))

    def put(self, query: Query, message: bytes, rules: Mapping[str, Cache], now: float) -> Reply:
        """Keeps an answer where the rules say so, and returns it as clients get it. Raises FormatError."""
        reply = wire.parse_answer(message)
        rule = rules.get(kind := type_of(reply))
        if rule is None or not within(query.name, rule.zones) or within(query.name, rule.disabled):
            return reply
        ttls = [record.ttl for record in (*reply.answers, *reply.authority, *reply.additional)]
        ttls += [int.from_bytes(record.data[-4:]) for record in reply.authority if record.type == wire.SOA]
        ttl = min(max(min(ttls), rule.min_ttl), rule.max_ttl)
        self._drop(query)
        self._entries[query] = _Entry(message, kind, now + ttl)
        self._bytes += ENTRY_BYTES + len(message)
        while self._bytes > MAX_BYTES:
            self._drop(next(iter(self._entries)))
        return _with_ttl(reply, ttl)

    def _drop(self, query: Query) -> None:
        if entry := self._entries.pop(query, None):
            self._bytes -= ENTRY_BYTES + len(entry.message)


def _with_ttl(reply: Reply, ttl: int) -> Reply:
    def timed(records: Sequence[Record]) -> list[Record]:
        return [Record(record.name, record.type, ttl, record.data) for record in records]

    return Reply(reply.code, timed(reply.answers), timed(reply.authority), timed(reply.additional), reply.flags)
