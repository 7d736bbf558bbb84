"""Answers a client's message: at once where the answer is known, else after asking others."""

from __future__ import annotations

import itertools
import math
from collections.abc import Iterator, Mapping
from typing import NamedTuple

from navarch.dns import answers, cache, wire
from navarch.dns.answers import Forwarded
from navarch.dns.cache import Query
from navarch.dns.corefile import Corefile, zone_of
from navarch.dns.metrics import DROPPED, Labels
from navarch.dns.records import Objects
from navarch.dns.upstream import Upstream
from navarch.dns.wire import Question, Reply
from navarch.machinery.clock import World

MEMO_BYTES, ENTRY_BYTES = 6 << 20, 600
"""Answers over UDP are kept packed until an object changes: the room for all, and what one takes besides its messages."""
MEMO_SECONDS = 1.0
"""For how long those are kept whose time to live counts down, or that have more addresses than ROTATIONS."""
ROTATIONS = 4
"""In how many orders an answer's addresses are packed."""


class Answer(NamedTuple):
    labels: Labels
    bodies: Iterator[bytes]
    """The message without its id; the next one for each client."""
    size: int = 0
    expires: float = math.inf


class Pending(NamedTuple):
    """A question that others must be asked for."""

    question: Question
    tcp: bool
    query: Query
    forwarded: Forwarded


class Resolver:
    """Answers by one Corefile. A new Corefile gets a new resolver, so nothing cached outlives the rules that led to it."""

    def __init__(self, corefile: Corefile, objects: Objects, upstream: Upstream, world: World) -> None:
        self.upstream = upstream
        self.box_records: Mapping[str, str] = {}
        self._corefile, self._objects, self._world = corefile, objects, world
        self._memo: dict[bytes, Answer] = {}
        self._memo_bytes = 0

    def forget(self) -> None:
        """Drops the packed answers."""
        self._memo.clear()
        self._memo_bytes = 0

    def answer(self, message: bytes, tcp: bool, now: float) -> Answer | Pending | None:
        """Returns the answer, or what `forward` needs to get it. None: the message gets no answer."""
        if tcp or len(message) > wire.MAX_UDP:
            return self._resolve(message, tcp, now)
        found = self._memo.get(message[2:])
        if found is None or found.expires <= now:
            found = self._resolve(message, tcp, now)
            if isinstance(found, Answer):
                if self._memo_bytes > MEMO_BYTES:
                    self.forget()
                self._memo_bytes += ENTRY_BYTES + len(message) + found.size
                self._memo[message[2:]] = found
        return found

    async def forward(self, pending: Pending) -> Answer:
        reply = pending.forwarded.reply(await self.upstream.ask(pending.query, pending.forwarded))
        return self._pack(pending.question, reply, pending.tcp, "miss" if pending.forwarded.block.cache else "")

    def refuse(self, pending: Pending) -> Answer:
        return self._pack(pending.question, Reply(wire.REFUSED, flags=0), pending.tcp)

    def _resolve(self, message: bytes, tcp: bool, now: float) -> Answer | Pending | None:
        try:
            question = wire.parse_question(message)
        except wire.FormatError as error:
            body = wire.pack_error(0, error.code)[2:]
            return None if error.id is None else Answer(Labels(DROPPED, 0, error.code), itertools.repeat(body))
        if question.edns:
            return self._pack(question, Reply(wire.BADVERS, flags=0), tcp)
        found = answers.resolve(self._corefile, self._objects, question.name, question.type, self.box_records)
        if isinstance(found, Reply):
            return self._pack(question, found, tcp)
        query = Query(found.zone, found.name, question.type, question.dnssec)
        if cached := self.upstream.cache.get(query, now):
            return self._pack(question, found.reply(cached), tcp, cache.type_of(cached))
        return Pending(question, tcp, query, found)

    def _pack(self, question: Question, reply: Reply, tcp: bool, cached: str = "") -> Answer:
        zone = zone_of(question.name, self._corefile.blocks)
        replies = [reply]
        if len(reply.answers) > 1 and zone is not None and self._corefile.blocks[zone].loadbalance:
            replies = answers.rotations(reply, self._world.random().getrandbits(16), 1 if tcp else ROTATIONS)
        bodies = [wire.pack_answer(question, each, wire.MAX_TCP if tcp else question.size)[2:] for each in replies]
        labels = Labels(
            DROPPED if zone is None else f"{zone}.", question.type, reply.code, cached, bool(question.dnssec & wire.DO)
        )
        expires = self._world.monotonic() + MEMO_SECONDS if cached or len(reply.answers) > ROTATIONS else math.inf
        return Answer(labels, itertools.cycle(bodies), sum(map(len, bodies)), expires)
