"""The machine's side of load balancers: their addresses, their names in /etc/hosts, and whom they may dial."""

from __future__ import annotations

import fcntl
import operator
import os
from collections.abc import Mapping
from contextlib import suppress
from ipaddress import IPv4Address, IPv4Network, ip_network
from itertools import takewhile
from pathlib import Path

import orjson

from navarch.awslocal.elb.model import Target
from navarch.awslocal.interface import Box
from navarch.cluster import state
from navarch.cluster.config import LOOPBACK, ClusterConfig
from navarch.dns import box_names
from navarch.host.files import write_if_changed
from navarch.kernel import addresses, iproute

HOSTS, OWN_HOSTS = Path("/etc/hosts"), ".hosts"
"""Where the state root has a file of the second name, it takes the place of the first."""


def with_names(text: bytes, owner: str, names: Mapping[str, str]) -> bytes:
    """Returns a hosts file in which these are the owner's names. Each line is marked, so that no other is ever taken for ours.
    A name that the file has already stays as it is."""
    mark = f"  # load balancer of {owner}".encode()
    kept = b"".join(line for line in text.splitlines(keepends=True) if not line.rstrip().endswith(mark))
    taken = {word.lower() for line in kept.splitlines() for word in line.partition(b"#")[0].split()}
    names = {name: address for name, address in names.items() if name.encode() not in taken}
    if names and kept and not kept.endswith(b"\n"):
        kept += b"\n"
    return kept + b"".join(f"{address} {name}".encode() + mark + b"\n" for name, address in sorted(names.items()))


def is_here(target: Target, link: str, clusters: list[ClusterConfig]) -> bool:
    """Whether a target is a node or a pod of this machine. `link` is where the kernel would send its packets, `lo` for the
    machine's own addresses. moto invents the addresses of instances, so no instance is taken for a pod."""
    address = IPv4Address(target.address)

    def within(cidrs: tuple[str, ...]) -> bool:
        return any(address in ip_network(cidr) for cidr in cidrs)

    if link == "lo":
        special = address.is_loopback or address.is_unspecified
        return not special and not any(within(each.spec.cidrs) for each in clusters)
    return any(
        link in (each.layout.bridge, each.layout.link_bridge)
        and (within(each.link_cidrs) or (within(each.spec.pod_cidrs) and not target.is_instance))
        for each in clusters
    )


class Machine:
    """A box without a cluster has only loopback: a range of it by chance, and a hosts file in its own folder."""

    def __init__(self, box: Box) -> None:
        self._box = box
        self._clusters: list[ClusterConfig] = []
        self._routed = False

    @property
    def hosts(self) -> Path:
        if self._box.place is None:
            return self._box.folder / "hosts"
        own = self._box.place.state_root / OWN_HOSTS
        return own if own.exists() else HOSTS

    @property
    def records(self) -> Path:
        place = self._box.place
        return box_names.records_file(place.state_root if place else self._box.folder, self._box.endpoint)

    def range(self) -> IPv4Network | None:
        """Returns the addresses for load balancers; None where the cluster has none of IPv4."""
        if (place := self._box.place) is None:
            random = self._box.world.random()
            return IPv4Network(f"127.{random.randrange(2, 255)}.{random.randrange(256)}.0/24")
        cluster = state.load(place) or state.bereft(place)
        ranges = map(ip_network, cluster.spec.load_balancer_cidrs if cluster else ())
        return next((each for each in ranges if each.version == 4), None)

    def prepare(self) -> None:
        """Makes the range the machine's own, and looks which clusters there are. Blocks; raises OSError."""
        if place := self._box.place:
            self._clusters = state.all_clusters(place)
            if not self._routed and (cidr := self.range()):
                iproute.run("route", "replace", "local", str(cidr), "dev", "lo", "src", LOOPBACK)
                self._routed = True

    def is_here(self, target: Target) -> bool:
        if self._box.place is None:
            return IPv4Address(target.address).is_loopback
        try:
            return is_here(target, addresses.link_towards(target.address), self._clusters)
        except OSError:
            return False

    def publish(self, names: Mapping[str, str]) -> None:
        """Changes the file in place, from the first byte that differs: in a container it is a mount, and cannot be replaced."""
        owner = self._box.place.state if self._box.place else self._box.folder
        with open(os.open(self.hosts, os.O_RDWR | os.O_CREAT, 0o644), "r+b") as file:
            fcntl.flock(file, fcntl.LOCK_EX)
            old = file.read()
            if (new := with_names(old, str(owner), names)) != old:
                same = file.seek(sum(1 for _ in takewhile(bool, map(operator.eq, old, new))))
                file.write(new[same:])
                file.truncate()

    def publish_records(self, records: Mapping[str, str]) -> None:
        """Tells cluster DNS of the records of Route 53."""
        write_if_changed(self.records, orjson.dumps(records))

    def remove(self) -> None:
        with suppress(OSError):
            self.records.unlink(missing_ok=True)
            if self.hosts.exists():
                self.publish({})
        if self._box.place and (cidr := self.range()):
            with suppress(iproute.IpError):
                iproute.run("route", "delete", "local", str(cidr), "dev", "lo")
