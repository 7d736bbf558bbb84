"""The Corefile, CoreDNS's configuration, as far as it applies to a server inside the node's process. Pure functions."""

from __future__ import annotations

import ipaddress
import re
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass, field
from typing import NamedTuple

from navarch.dns import wire
from navarch.machinery import patterns
from navarch.machinery.types import Obj

NAMESPACE, NAME, KEY = "kube-system", "coredns", "Corefile"
RESOLV_CONF = "/etc/resolv.conf"
"""Stands for the name servers of the node, wherever it has them listed."""
ALWAYS_ON = frozenset({"errors", "health", "ready", "prometheus", "loop", "reload"})
"""Plugins whose work is done whether they are named or not."""
MAX_DEPTH = 4
MAX_TTL = 3600
MAX_CONCURRENT = 1000
_TOKEN = re.compile(r'"[^"]*"|#.*|\S+')

Zones = tuple[str, ...]
"""In lower case and without the last dot: the root is the empty string."""
NameServer = tuple[str, int]


def default_text(domain: str) -> str:
    """Returns the Corefile that holds where there is no other. CoreDNS itself can run with it."""
    return f"""\
.:53 {{
    kubernetes {domain} in-addr.arpa ip6.arpa {{
        pods insecure
        ttl 30
        fallthrough in-addr.arpa ip6.arpa
    }}
    forward . {RESOLV_CONF} {{
        policy sequential
    }}
    cache 30
    loadbalance
    errors
    health
    ready
    prometheus :9153
    loop
    reload
}}
"""


def default_config_map(domain: str) -> Obj:
    metadata = {"name": NAME, "namespace": NAMESPACE}
    return {"apiVersion": "v1", "kind": "ConfigMap", "metadata": metadata, "data": {KEY: default_text(domain)}}


def text_of(config_map: Obj | None, domain: str) -> str:
    """Returns the Corefile of the ConfigMap, or the default where there is no ConfigMap."""
    return (config_map.get("data") or {}).get(KEY, "") if config_map else default_text(domain)


def zone_of(name: str, zones: Iterable[str]) -> str | None:
    """Returns the longest of the zones that holds a name."""
    return max((zone for zone in zones if zone in ("", name) or name.endswith(f".{zone}")), key=len, default=None)


def within(name: str, zones: Iterable[str]) -> bool:
    return zone_of(name, zones) is not None


class Rewrite(NamedTuple):
    """A rule of `rewrite name`. It sees names with their last dot."""

    match: str
    old: str
    new: str
    stop: bool


@dataclass(slots=True)
class Hosts:
    zones: Zones
    addresses: dict[str, list[str]] = field(default_factory=dict[str, list[str]])
    names: dict[str, list[str]] = field(default_factory=dict[str, list[str]])
    ttl: int = MAX_TTL
    fallthrough: Zones = ()


@dataclass(slots=True)
class Kubernetes:
    zones: Zones
    domain: str
    """The zone that reverse names lead to."""
    pods: str = "disabled"
    endpoint_pod_names: bool = False
    ttl: int = 5
    fallthrough: Zones = ()


@dataclass(slots=True)
class Forward:
    zones: Zones
    servers: Sequence[NameServer | None]
    """None stands for those of the node."""
    excepted: Zones = ()
    policy: str = "random"
    force_tcp: bool = False
    max_concurrent: int = MAX_CONCURRENT


@dataclass(slots=True)
class Cache:
    """The rule for caching answers of one type, `success` or `denial`."""

    zones: Zones
    max_ttl: int
    min_ttl: int = 5
    disabled: Zones = ()


@dataclass(slots=True)
class Block:
    """A server block: the plugins that answer for some zones. Nothing changes it once it is read."""

    zones: Zones
    rewrites: list[Rewrite] = field(default_factory=list[Rewrite])
    hosts: Hosts | None = None
    kubernetes: Kubernetes | None = None
    forwards: list[Forward] = field(default_factory=list[Forward])
    cache: dict[str, Cache] = field(default_factory=dict[str, Cache])
    loadbalance: bool = False


class Directive(NamedTuple):
    """A line's words, and the lines in the braces after them."""

    line: int
    words: list[str]
    body: list[Directive]

    def __str__(self) -> str:
        return f"line {self.line}: {' '.join(self.words)[:80]}"


class Corefile(NamedTuple):
    blocks: dict[str, Block]
    """By zone."""
    ignored: list[Directive]
    """What has no effect here."""


class CorefileError(Exception):
    """A Corefile cannot be followed. The message names the line."""


def parse(text: str) -> Corefile:
    """Reads a Corefile. Raises CorefileError."""
    corefile = Corefile({}, [])
    served: dict[int, list[tuple[Directive, Zones]]] = {}
    for server in _directives(text):
        if server.words[0] == "import" or server.words[0].startswith("("):
            corefile.ignored.append(server)
            continue
        for port, zones in _server_keys(server).items():
            served.setdefault(port, []).append((server, zones))
    # A CoreDNS without privileges listens on another port, to which its Service leads.
    port = 53 if 53 in served else next(filter(None, served), None)
    if port is None:
        raise CorefileError("there is no server block, such as `.:53 { ... }`")
    for server, zones in served.pop(port):
        if corefile.blocks.keys() & zones:
            raise CorefileError(f"{server}: an earlier server block has this zone")
        block = Block(zones)
        for plugin in server.body:
            if read := _PLUGINS.get(plugin.words[0]):
                corefile.ignored.extend(read(block, plugin))
            elif plugin.words[0] not in ALWAYS_ON:
                corefile.ignored.append(plugin)
        corefile.blocks.update(dict.fromkeys(zones, block))
    corefile.ignored.extend(server for others in served.values() for server, _ in others)
    return corefile


def _directives(text: str) -> list[Directive]:
    stack = [Directive(0, [], [])]
    for number, line in enumerate(text.splitlines(), 1):
        words: list[str] = []
        for token in _TOKEN.findall(line):
            body = stack[-1].body
            if token == "{" and body and len(stack) <= MAX_DEPTH:
                stack.append(body[-1])
                words = []
            elif token == "}" and len(stack) > 1:
                stack.pop()
                words = []
            elif token in ("{", "}"):
                raise CorefileError(f"line {number}: unexpected {token}")
            elif not token.startswith("#"):
                if not words:
                    body.append(Directive(number, words, []))
                words.append(token.strip('"'))
    if len(stack) > 1:
        raise CorefileError(f"{stack[-1]}: its {{ is never closed")
    return stack[0].body


def _server_keys(server: Directive) -> dict[int, Zones]:
    """Returns a server block's zones by port. Port 0 has those of other transports than plain DNS."""
    if not server.body:
        raise CorefileError(f"{server}: a server block needs plugins in braces")
    found: dict[int, Zones] = {}
    for word in server.words:
        scheme, _, key = word.rstrip(",").rpartition("://")
        zone, colon, digits = key.rpartition(":")
        if not colon or "/" in digits:
            zone, digits = key, "53"
        port = _number(server, digits, 1, 65535) if scheme in ("", "dns") else 0
        found[port] = (*found.get(port, ()), *_zones(server, [zone]))
    return found


def _number(where: Directive, word: str, least: int, most: int = wire.MAX_TTL) -> int:
    if not (word.isdecimal() and len(word) < 12 and least <= int(word) <= most):
        raise CorefileError(f"{where}: expected a number from {least} to {most}")
    return int(word)


def _choice(option: Directive, *choices: str) -> str:
    if (word := " ".join(option.words[1:])) not in choices:
        raise CorefileError(f"{option}: expected one of {', '.join(choices)}")
    return word


def _name(where: Directive, word: str) -> str:
    name = word.lower().removesuffix(".")
    if name and not (name.isascii() and wire.is_name(name)):
        raise CorefileError(f"{where}: {word[:80]} is not a domain name")
    return name


def _zones(where: Directive, words: Iterable[str]) -> Zones:
    """Reads zones. A range of addresses stands for its reverse zones."""
    zones: list[str] = []
    for word in words:
        if "/" not in word:
            zones.append(_name(where, word))
            continue
        try:
            network = ipaddress.ip_network(word, strict=False)
            bits = 8 if network.version == 4 else 4
            for part in network.subnets(-network.prefixlen % bits):
                host_labels = (part.max_prefixlen - part.prefixlen) // bits
                zones.append(part.network_address.reverse_pointer.split(".", host_labels)[-1])
        except ValueError:
            raise CorefileError(f"{where}: {word[:80]} is not a range of addresses") from None
    return tuple(zones)


# -- plugins: each adds itself to its block, and yields the lines that have no effect


def _kubernetes(block: Block, plugin: Directive) -> Iterator[Directive]:
    zones = _zones(plugin, plugin.words[1:]) or block.zones
    domains = [zone for zone in zones if not within(zone, wire.REVERSE_ZONES)]
    if block.kubernetes or not domains or not all(domains):
        raise CorefileError(f"{plugin}: expected once in a server block, and with the cluster's domain")
    block.kubernetes = made = Kubernetes(zones, domains[0])
    for option in plugin.body:
        match option.words:
            case ["pods", *_]:
                made.pods = _choice(option, "disabled", "insecure", "verified")
            case ["ttl", seconds]:
                made.ttl = _number(option, seconds, 0, MAX_TTL)
            case ["fallthrough", *words]:
                made.fallthrough = _zones(option, words or ["."])
            case ["endpoint_pod_names"]:
                made.endpoint_pod_names = True
            case _:
                yield option


def _hosts(block: Block, plugin: Directive) -> Iterator[Directive]:
    if block.hosts:
        raise CorefileError(f"{plugin}: expected once in a server block")
    if len(plugin.words) > 1:  # a file: who may edit the ConfigMap has no right to those of the node
        yield plugin._replace(words=["the file", plugin.words[1]])
    block.hosts = made = Hosts(_zones(plugin, plugin.words[2:]) or block.zones)
    for option in plugin.body:
        match option.words:
            case ["ttl", seconds]:
                made.ttl = _number(option, seconds, 1, 65535)
            case ["fallthrough", *words]:
                made.fallthrough = _zones(option, words or ["."])
            case ["no_reverse"] | ["reload", _]:
                pass
            case [first, *names] if names and (address := wire.canonical_address(first)):
                for name in (_name(option, word) for word in names):
                    made.addresses.setdefault(name, []).append(address)
                    made.names.setdefault(address, []).append(name)
            case _:
                yield option
    if any(option.words == ["no_reverse"] for option in plugin.body):
        made.names.clear()


def _forward(block: Block, plugin: Directive) -> Iterator[Directive]:
    if not 3 <= len(plugin.words) <= 17:
        raise CorefileError(f"{plugin}: expected a zone and 1 to 15 name servers, as in `forward . 192.0.2.53`")
    made = Forward(_zones(plugin, plugin.words[1:2]), [_name_server(plugin, word) for word in plugin.words[2:]])
    block.forwards.append(made)
    for option in plugin.body:
        match option.words:
            case ["except", *words]:
                made.excepted += _zones(option, words)
            case ["policy", *_]:
                made.policy = _choice(option, "random", "round_robin", "sequential")
            case ["max_concurrent", count]:
                made.max_concurrent = min(_number(option, count, 0) or MAX_CONCURRENT, MAX_CONCURRENT)
            case ["force_tcp"]:
                made.force_tcp = True
            case ["prefer_udp"]:
                pass
            case _:
                yield option


def _name_server(where: Directive, word: str) -> NameServer | None:
    if word == RESOLV_CONF:
        return None
    word = word.removeprefix("dns://")
    if address := wire.canonical_address(word):
        return address, 53
    host, _, port = word.rpartition(":")
    if address := wire.canonical_address(host.strip("[]")):
        return address, _number(where, port, 1, 65535)
    raise CorefileError(f"{where}: a name server is ADDRESS, ADDRESS:PORT or {RESOLV_CONF}; TLS is not supported")


def _cache(block: Block, plugin: Directive) -> Iterator[Directive]:
    words = plugin.words[1:]
    ttl = _number(plugin, words.pop(0), 1) if words and words[0].lstrip("-").isdecimal() else 0
    zones = _zones(plugin, words) or block.zones
    block.cache = {"success": Cache(zones, ttl or MAX_TTL), "denial": Cache(zones, ttl or MAX_TTL // 2)}
    for option in plugin.body:
        match option.words:
            case ["success" | "denial" as kind, _, most, *least]:
                block.cache[kind].max_ttl = _number(option, most, 1)
                if least:
                    block.cache[kind].min_ttl = _number(option, least[0], 0)
            case ["disable", "success" | "denial" as kind, *words]:
                block.cache[kind].disabled += _zones(option, words or ["."])
            case _:
                yield option


def _rewrite(block: Block, plugin: Directive) -> Iterator[Directive]:
    words = [*plugin.words[1:], *(word for option in plugin.body for word in option.words)]
    mode = words.pop(0) if words and words[0] in ("stop", "continue") else "stop"
    match words:
        case ["name", "regex" as how, old, new, *_]:
            if why := patterns.compiled(old).why:
                raise CorefileError(f"{plugin}: {why[:200]}")
        case ["name", "prefix" | "substring" as how, old, new, *_]:
            old = old.lower()
        case ["name", "exact" | "suffix", old, new, *_] | ["name", old, new]:
            how = words[1] if len(words) > 3 else "exact"
            old = f"{old.lower().removesuffix('.')}."
        case ["name", *_]:
            raise CorefileError(f"{plugin}: expected `name [exact|prefix|suffix|substring|regex] FROM TO`")
        case _:
            yield plugin
            return
    if not new.isascii():
        raise CorefileError(f"{plugin}: names are written in ASCII")
    block.rewrites.append(Rewrite(how, old, new.lower(), mode == "stop"))


def _loadbalance(block: Block, plugin: Directive) -> Iterator[Directive]:
    if plugin.words[1:] in ([], ["round_robin"]):
        block.loadbalance = True
        yield from plugin.body
    else:
        yield plugin


_PLUGINS: dict[str, Callable[[Block, Directive], Iterator[Directive]]] = {
    "cache": _cache,
    "forward": _forward,
    "hosts": _hosts,
    "kubernetes": _kubernetes,
    "loadbalance": _loadbalance,
    "rewrite": _rewrite,
}
