"""Metrics of the DNS server, with names and labels as CoreDNS has them (plugin/metrics, cache, forward)."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import NamedTuple

from navarch import __version__
from navarch.dns import wire
from navarch.machinery.go_text import host_port
from navarch.machinery.metrics import Counter, Gauge, Histogram, Metrics, add_process

TYPES = {
    wire.A: "A",
    wire.AAAA: "AAAA",
    wire.CNAME: "CNAME",
    wire.NS: "NS",
    wire.PTR: "PTR",
    wire.SOA: "SOA",
    wire.SRV: "SRV",
    wire.TXT: "TXT",
    wire.MX: "MX",
    wire.HTTPS: "HTTPS",
    wire.ANY: "ANY",
}
CODES = {
    wire.NOERROR: "NOERROR",
    wire.FORMERR: "FORMERR",
    wire.SERVFAIL: "SERVFAIL",
    wire.NXDOMAIN: "NXDOMAIN",
    wire.NOTIMP: "NOTIMP",
    wire.REFUSED: "REFUSED",
    wire.BADVERS: "BADVERS",
}
SECONDS = [0.00025 * 2**i for i in range(16)]
SIZES = [0, 100, 200, 300, 400, 511, 1023, 2047, 4095, 8291, 16e3, 32e3, 48e3, 64e3]
SERVER, VIEW, DROPPED = "dns://:53", "", "dropped"
TALLY_LIMIT = 256


class Labels(NamedTuple):
    """The labels under which an answer is counted."""

    zone: str
    """Of the server block, with its last dot; DROPPED where none took the question."""
    type: int
    code: int
    cached: str = ""
    """`success` or `denial` where it came from the cache, `miss` where the cache did not have it."""
    dnssec: bool = False


class Measures:
    """Counts questions and answers, and what the servers upstream did. `cached` counts the cache's entries of a type."""

    def __init__(self, cached: Callable[[str], int]) -> None:
        self._tally: dict[tuple[str, bool, Labels, int, int], int] = {}
        """Answers that are not in the metrics yet: to put each there would cost more than to answer."""
        self._metrics = metrics = Metrics()
        add_process(metrics)

        def counter(name: str, help: str, *labels: str) -> Counter:
            return metrics.add(Counter(f"coredns_{name}_total", help, labels))

        def histogram(name: str, help: str, buckets: Sequence[float], *labels: str) -> Histogram:
            return metrics.add(Histogram(f"coredns_{name}", help, buckets, labels))

        block, cache = ("server", "zone", "view"), ("server", "zones", "view")
        self._requests = counter("dns_requests", "Questions.", *block, "proto", "family", "type")
        self._dnssec = counter("dns_do_requests", "Questions that want the records of DNSSEC.", *block)
        self._responses = counter("dns_responses", "Answers.", *block, "rcode", "plugin")
        self._seconds = histogram("dns_request_duration_seconds", "Time from question to answer.", SECONDS, *block)
        self._asked = histogram("dns_request_size_bytes", "Sizes of questions.", SIZES, *block, "proto")
        self._said = histogram("dns_response_size_bytes", "Sizes of answers.", SIZES, *block, "proto")
        self._wanted = counter("cache_requests", "Answers looked for in the cache.", *cache)
        self._hits = counter("cache_hits", "Answers found in the cache.", *cache, "type")
        self._misses = counter("cache_misses", "Answers not found in the cache.", *cache)
        self._upstream = histogram(
            "proxy_request_duration_seconds", "Time that other servers took.", SECONDS, "proxy_name", "to", "rcode"
        )
        self._rejected = counter("forward_max_concurrent_rejects", "Questions refused because too many were waiting.")
        self._rejected.add(value=0)
        self._reloads_failed = counter("reload_failed", "Corefiles that could not be followed.")
        self._reloads_failed.add(value=0)
        entries = metrics.add(Gauge("coredns_cache_entries", "Answers in the cache.", (*cache, "type")))
        entries.function((SERVER, ".", VIEW, "success"), lambda: cached("success"))
        entries.function((SERVER, ".", VIEW, "denial"), lambda: cached("denial"))
        info = Gauge("coredns_build_info", "The server's version.", ("version", "revision", "goversion"))
        metrics.add(info).set(1, (__version__, "", ""))

    def answered(self, proto: str, client: str, labels: Labels, asked: int, said: int, seconds: float) -> None:
        """Counts a question of `asked` bytes, and its answer of `said` bytes."""
        self._seconds.observe(seconds, (SERVER, labels.zone, VIEW))
        key = proto, ":" in client, labels, asked, said
        self._tally[key] = self._tally.get(key, 0) + 1
        if len(self._tally) > TALLY_LIMIT:
            self._settle()

    def _settle(self) -> None:
        for (proto, ipv6, labels, asked, said), count in self._tally.items():
            block = SERVER, labels.zone, VIEW
            self._requests.add((*block, proto, "2" if ipv6 else "1", TYPES.get(labels.type, "other")), count)
            self._responses.add((*block, CODES.get(labels.code, "other"), ""), count)
            self._asked.observe(asked, (*block, proto), count)
            self._said.observe(said, (*block, proto), count)
            if labels.dnssec:
                self._dnssec.add(block, count)
            if labels.cached:
                self._wanted.add(block, count)
                if labels.cached == "miss":
                    self._misses.add(block, count)
                else:
                    self._hits.add((*block, labels.cached), count)
        self._tally.clear()

    def text(self) -> str:
        self._settle()
        return self._metrics.text()

    def forwarded(self, server: tuple[str, int], code: int, seconds: float) -> None:
        self._upstream.observe(seconds, ("forward", host_port(*server), CODES.get(code, "other")))

    def rejected(self) -> None:
        self._rejected.add()

    def reload_failed(self) -> None:
        self._reloads_failed.add()
