"""Makes the kernel forget flows that lead to endpoints which no longer serve, so that their next packet is translated anew.

A UDP client that keeps its port (resolvers, loggers) belongs to one flow for ever, and every packet renews it. A TCP handshake
that got no answer is remembered for two minutes, and leads its own retries and every later connection from that port to the
dead endpoint. TCP connections that were answered are left alone. As with kube-proxy, traffic policies do not matter here.
"""

from __future__ import annotations

import socket
import struct
from collections.abc import Collection, Iterator, Mapping
from contextlib import suppress
from typing import NamedTuple

from navarch.kernel import nfnetlink
from navarch.kernel.nfnetlink import ACK, DUMP, NESTED, attribute, attributes, message
from navarch.proxy.rules import PROTOCOL_NAMES, PROTOCOLS
from navarch.proxy.services import Endpoint, Family, Frontend, Port

GET, DELETE = 0x101, 0x102
TUPLE_ORIGINAL, TUPLE_REPLY, STATUS, ID, ZONE, FILTER, STATUS_MASK = 1, 2, 3, 12, 18, 25, 26
IP, PROTOCOL = 1, 2
NUMBER, SOURCE_PORT, DESTINATION_PORT = 1, 2, 3
FILTER_ORIGINAL, BY_PROTOCOL = 1, 1 << 3
SEEN_REPLY = 1 << 1


class Flow(NamedTuple):
    """A tracked flow: where its client sends to, where that leads, and the attributes that name it to the kernel."""

    front: Frontend
    endpoint: Endpoint
    answered: bool = False
    name: bytes = b""


def may_leave_stale_flows(old: Port | None, new: Port | None) -> bool:
    """Whether a frontend comes, goes, or loses an endpoint."""
    return not (old and new and set(old.serving) <= set(new.serving))


def is_stale(
    flow: Flow, changed: Collection[Frontend], ports: Mapping[Frontend, Port], node_ips: Collection[str]
) -> bool:
    """Whether a flow goes to one of the changed frontends, and from there to none of its endpoints.

    One that was not translated is a node port's only where it went to the node itself: others may serve that port too."""
    front = flow.front
    translated = flow.endpoint != (front.address, front.port)
    if front not in changed and front not in ports and (translated or front.address in node_ips):
        front = front._replace(address="")
    if front not in changed or (flow.answered and front.protocol != "udp"):
        return False
    port = ports.get(front)
    return flow.endpoint not in port.serving if port else translated


def forget(
    family: Family, changed: Collection[Frontend], ports: Mapping[Frontend, Port], node_ips: Collection[str]
) -> int:
    """Deletes the stale flows, and returns how many there were. Blocks, and raises OSError."""
    with nfnetlink.connect() as channel:
        stale = [
            flow.name
            for protocol in {front.protocol for front in changed} & PROTOCOLS.keys()
            for flow in _flows(channel, family, protocol)
            if is_stale(flow, changed, ports, node_ips)
        ]
        for name in stale:
            with suppress(FileNotFoundError):  # it has ended meanwhile
                nfnetlink.ask(channel, message(DELETE, ACK, family.number, name))
    return len(stale)


def _flows(channel: socket.socket, family: Family, protocol: str) -> Iterator[Flow]:
    """Lists the flows that can be stale. The kernel leaves out the others, which on a busy node are nearly all."""
    number = attribute(PROTOCOL | NESTED, attribute(NUMBER, bytes([PROTOCOLS[protocol]])))
    wanted = attribute(TUPLE_ORIGINAL | NESTED, number)
    wanted += attribute(FILTER | NESTED, attribute(FILTER_ORIGINAL, struct.pack("=I", BY_PROTOCOL)))
    if protocol != "udp":
        wanted += attribute(STATUS, bytes(4)) + attribute(STATUS_MASK, struct.pack("!I", SEEN_REPLY))
    channel.send(message(GET, DUMP, family.number, wanted))
    for reply in nfnetlink.replies(channel):
        found = dict(attributes(reply))
        _, front = _ends(family, found[TUPLE_ORIGINAL])
        source, _ = _ends(family, found[TUPLE_REPLY])
        name = attribute(TUPLE_ORIGINAL | NESTED, found[TUPLE_ORIGINAL])
        name += b"".join(attribute(kind, found[kind]) for kind in (ID, ZONE) if kind in found)
        yield Flow(front, (source.address, source.port), bool(int.from_bytes(found[STATUS]) & SEEN_REPLY), name)


def _ends(family: Family, direction: bytes) -> list[Frontend]:
    """Decodes the source and the destination of one direction of a flow."""
    parts = dict(attributes(direction))
    transport = dict(attributes(parts[PROTOCOL]))
    protocol = PROTOCOL_NAMES.get(transport[NUMBER][0], "")
    return [
        Frontend(socket.inet_ntop(family.number, address), protocol, int.from_bytes(transport.get(port, b"")))
        for (_, address), port in zip(sorted(attributes(parts[IP])), (SOURCE_PORT, DESTINATION_PORT), strict=True)
    ]
