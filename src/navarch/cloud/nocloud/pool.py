"""A pool of addresses for load balancers: ranges written as CIDR, FIRST-LAST, or one address."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from ipaddress import IPv4Address, IPv6Address, ip_address, ip_network

from navarch.machinery.names import ip_family


@dataclass(frozen=True, slots=True, order=True)
class Range:
    family: str
    first: int
    last: int

    def address(self, number: int) -> str:
        return str(IPv4Address(number) if self.family == "IPv4" else IPv6Address(number))

    def __str__(self) -> str:
        return "-".join(map(self.address, sorted({self.first, self.last})))


@dataclass(frozen=True, slots=True)
class Pool:
    ranges: tuple[Range, ...] = ()

    @staticmethod
    def parse(texts: Iterable[str]) -> Pool:
        """Reads ranges. Raises ValueError."""
        return Pool(tuple(_range(text.strip()) for text in texts))

    def __str__(self) -> str:
        return ",".join(map(str, self.ranges))

    def __bool__(self) -> bool:
        return bool(self.ranges)

    def __contains__(self, address: str) -> bool:
        """Whether the text is an address of the pool, written in the canonical way."""
        try:
            number, family = int(ip_address(address)), ip_family(address)
        except ValueError:
            return False
        holding = (each for each in self.ranges if each.family == family and each.first <= number <= each.last)
        return any(each.address(number) == address for each in holding)

    def __and__(self, other: Pool) -> Pool:
        pairs = ((a, b) for a in self.ranges for b in other.ranges if a.family == b.family)
        common = {Range(a.family, max(a.first, b.first), min(a.last, b.last)) for a, b in pairs}
        return Pool(tuple(sorted(each for each in common if each.first <= each.last)))

    def addresses(self, family: str) -> Iterator[str]:
        """Yields addresses in order. It skips what looks like a subnet's own or broadcast address, unless that stands alone."""
        for each in self.ranges:
            if each.family == family:
                for address in map(each.address, range(each.first, each.last + 1)):
                    if each.first == each.last or not address.endswith((".0", ".255", "::")):
                        yield address


def _range(text: str) -> Range:
    try:
        if "-" in text:
            first, last = (ip_address(end.strip()) for end in text.split("-", 1))
        else:
            first, last = ip_network(text)[0], ip_network(text)[-1]
    except ValueError as error:
        raise ValueError(f"{error}; write a range as 192.168.1.240/28 or as 192.168.1.240-192.168.1.250") from None
    if first.version != last.version or int(first) > int(last):
        raise ValueError(f"{text}: give two addresses of one family, the lower one first")
    return Range(ip_family(text), int(first), int(last))
