"""Answers a question, or says who must be asked: CoreDNS's plugins in their order. Pure functions."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from typing import NamedTuple

from navarch.dns import box_names, wire
from navarch.dns.corefile import Block, Corefile, Forward, Hosts, Kubernetes, Rewrite, within, zone_of
from navarch.dns.records import Alias, Objects, Target, Zone
from navarch.dns.wire import Record, Reply
from navarch.machinery import patterns

VERSION_TTL = 28800
VERSION = "1.1.0"
CHAIN_LIMIT = 10
"""Aliases that are followed for one question."""


class Forwarded(NamedTuple):
    """A question for other servers."""

    name: str
    zone: str
    """Of the server block."""
    block: Block
    forward: Forward
    asked: str
    """The name before it was rewritten."""
    aliases: Sequence[Record]
    """What led from the client's question to that."""

    def reply(self, theirs: Reply) -> Reply:
        """Returns what the client is told, once they have answered."""
        return _behind(self.aliases, _renamed(theirs, self.name, self.asked))


def resolve(
    corefile: Corefile, objects: Objects, asked: str, kind: int, box_records: Mapping[str, str] | None = None
) -> Reply | Forwarded:
    """Answers a question. Aliases are followed, since programs ask once and take what is in the answer."""
    aliases: list[Record] = []
    for _ in range(CHAIN_LIMIT):
        zone = zone_of(asked, corefile.blocks)
        if zone is None:
            return Reply(wire.NOERROR, aliases) if aliases else Reply(wire.REFUSED, flags=0)
        block = corefile.blocks[zone]
        name = _rewritten(block.rewrites, asked)
        if name != asked and not wire.is_name(name):
            break
        reply = _hosts(block.hosts, name, kind) or _kubernetes(block.kubernetes, objects, name, kind)
        reply = reply or _load_balancer(name, kind, box_records)
        if reply is None:
            for forward in block.forwards:
                if within(name, forward.zones) and not within(name, forward.excepted):
                    return Forwarded(name, zone, block, forward, asked, aliases)
            break
        reply = _renamed(reply, name, asked)
        if not reply.answers or reply.answers[0].type == kind:
            return _behind(aliases, reply)
        aliases += reply.answers
        asked = wire.unpack_name(aliases[-1].data)
    return wire.FAILED


def _renamed(reply: Reply, name: str, asked: str) -> Reply:
    """Returns a reply about `name` as one about `asked`: resolvers drop records that they did not ask for."""
    if name == asked:
        return reply
    answers = [record._replace(name=asked) if record.name == name else record for record in reply.answers]
    return reply._replace(answers=answers, flags=reply.flags & ~wire.AD)


def _behind(aliases: Sequence[Record], reply: Reply) -> Reply:
    """Returns a reply with the aliases that led to it. They exist, whether their target does or not."""
    if not aliases:
        return reply
    if reply.code not in (wire.NOERROR, wire.NXDOMAIN):
        return wire.FAILED
    return reply._replace(code=wire.NOERROR, answers=[*aliases, *reply.answers], flags=wire.AA)


def _rewritten(rules: Iterable[Rewrite], name: str) -> str:
    for rule in rules:
        if (new := _apply(rule, f"{name}.")) is not None:
            name = new.removesuffix(".")
            if rule.stop or not wire.is_name(name):
                break
    return name


def _apply(rule: Rewrite, name: str) -> str | None:
    match rule.match:
        case "exact" if name == rule.old:
            return rule.new
        case "prefix" if name.startswith(rule.old):
            return rule.new + name.removeprefix(rule.old)
        case "suffix" if name.endswith(rule.old):
            return name.removesuffix(rule.old) + rule.new
        case "substring" if rule.old in name:
            return name.replace(rule.old, rule.new)
        case "regex" if found := patterns.compiled(rule.old).search(name):
            new = rule.new
            for number, group in enumerate((found.group(), *found.groups())):
                new = new.replace(f"{{{number}}}", group or "")[:512]
            return new
        case _:
            return None


def _hosts(hosts: Hosts | None, name: str, kind: int) -> Reply | None:
    if hosts is None:
        return None
    if kind == wire.PTR:
        names = hosts.names.get(wire.reversed_address(name))
        return _pointers(name, names, hosts.ttl) if names else None
    if not within(name, hosts.zones):
        return None
    if addresses := hosts.addresses.get(name):
        return Reply(wire.NOERROR, _addresses(((name, address) for address in addresses), hosts.ttl, (kind,)))
    return None if within(name, hosts.fallthrough) else wire.FAILED


def _load_balancer(name: str, kind: int, records: Mapping[str, str] | None) -> Reply | None:
    address = box_names.address_of(name) or (box_names.recorded(records, name) if records else "")
    return Reply(wire.NOERROR, _addresses([(name, address)], box_names.TTL, (kind,))) if address else None


def _kubernetes(plugin: Kubernetes | None, objects: Objects, name: str, kind: int) -> Reply | None:
    if plugin is None or (apex := zone_of(name, plugin.zones)) is None:
        return None
    if not objects.synced:  # clients would believe "no such name", and remember it
        return wire.FAILED
    reverse = within(apex, wire.REVERSE_ZONES)
    zone = Zone(plugin.domain if reverse else apex, objects, plugin)
    if name == apex:
        reply = _apex(zone, apex, kind)
    elif not reverse:
        reply = _in_domain(zone, name, kind)
    elif names := zone.names_of(wire.reversed_address(name)):
        reply = _pointers(name, names if kind == wire.PTR else (), zone.ttl)
    else:
        reply = Reply(wire.NXDOMAIN)
    if reply.code == wire.NXDOMAIN and within(name, plugin.fallthrough):
        return None
    return reply if reply.answers else Reply(reply.code, authority=[_soa(zone, apex)])


def _soa(zone: Zone, apex: str) -> Record:
    return Record(apex, wire.SOA, zone.ttl, wire.pack_soa(zone.domain, zone.serial, zone.ttl))


def _apex(zone: Zone, apex: str, kind: int) -> Reply:
    if kind == wire.SOA:
        return Reply(wire.NOERROR, [_soa(zone, apex)])
    servers = zone.name_servers() if kind == wire.NS else ()
    answers = [Record(apex, wire.NS, zone.ttl, wire.pack_name(server.host)) for server in servers[:1]]
    return Reply(wire.NOERROR, answers, (), _addresses((server[:2] for server in servers), zone.ttl))


def _in_domain(zone: Zone, name: str, kind: int) -> Reply:
    if name == f"dns-version.{zone.domain}":
        version = Record(name, wire.TXT, VERSION_TTL, wire.pack_txt(VERSION))
        return Reply(wire.NOERROR, [version] if kind == wire.TXT else ())
    found = zone.look_up(name)
    if found is None:
        return Reply(wire.NXDOMAIN)
    if isinstance(found, Alias):
        return Reply(wire.NOERROR, [Record(name, wire.CNAME, zone.ttl, wire.pack_name(found.name))])
    if kind == wire.SRV:
        return _services(name, [target for target in found if target.port], zone.ttl)
    return Reply(wire.NOERROR, _addresses(((name, target.address) for target in found), zone.ttl, (kind,)))


def _services(name: str, targets: Sequence[Target], ttl: int) -> Reply:
    """Returns SRV records, and the addresses of their targets, which saves the client a question each."""
    ports = dict.fromkeys((target.port, target.host) for target in targets)
    weight = max(1, 100 // max(1, len(ports)))
    records = [Record(name, wire.SRV, ttl, wire.pack_srv(port, host, weight=weight)) for port, host in ports]
    return Reply(wire.NOERROR, records, (), _addresses((target[:2] for target in targets), ttl))


def _pointers(name: str, hosts: Iterable[str], ttl: int) -> Reply:
    return Reply(wire.NOERROR, [Record(name, wire.PTR, ttl, wire.pack_name(host)) for host in hosts])


def _addresses(named: Iterable[Sequence[str]], ttl: int, kinds: Sequence[int] = (wire.A, wire.AAAA)) -> list[Record]:
    """Returns address records of (name, address), each once."""
    records: dict[Record, None] = {}
    for name, address in named:
        kind = wire.AAAA if ":" in address else wire.A
        if kind in kinds:
            records[Record(name, kind, ttl, wire.pack_address(address))] = None
    return list(records)


def rotations(reply: Reply, first: int, most: int) -> list[Reply]:
    """Returns a reply several times, with its addresses begun at another one each, so that clients which take the first
    spread over all. Aliases stay in front."""
    addresses = [record for record in reply.answers if record.type in (wire.A, wire.AAAA)]
    if len(addresses) < 2:
        return [reply]
    others = [record for record in reply.answers if record.type not in (wire.A, wire.AAAA)]
    starts = ((first + turn) % len(addresses) for turn in range(min(most, len(addresses))))
    return [reply._replace(answers=[*others, *addresses[at:], *addresses[:at]]) for at in starts]
