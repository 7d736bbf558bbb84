"""Brings the kernel to what the pod network should be, from whatever state it is in. Calls block."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Sequence
from contextlib import suppress
from ipaddress import ip_network
from typing import NamedTuple

from navarch.host.files import write_if_changed
from navarch.kernel import iproute, nft
from navarch.kernel.canary import Canary
from navarch.network import cni, links, routes, rules
from navarch.network.config import TO_NODE_MARK, Network, NetworkConfig
from navarch.network.peers import Peer, Published, read_peer, read_peers
from navarch.network.routes import Route
from navarch.network.topology import Path, find_paths


class Applied(NamedTuple):
    me: Peer
    paths: Sequence[Path]
    problems: dict[str, str]
    """Why there is no path to a node, by its name."""
    refused: str
    """What the kernel said of routes that it did not take; it has all others."""


class Datapath:
    def __init__(self, config: NetworkConfig, canary: Canary) -> None:
        self._config, self._canary = config, canary
        self._table = ""
        self.links: links.Links = {}
        """As they were before the latest change."""

    def guard(self) -> None:
        """Does what needs no word of the API, and removes nothing. Raises OSError."""
        self._prepare()
        _replace(routes.guard(self._config, (), links.sources(self._config, self.links)))

    def apply(
        self, own: Published, nodes: Iterable[Published], service_cidrs: Iterable[str], filtered: bool
    ) -> Applied:
        """Raises OSError, NftError or ValueError where the node's pods cannot have their network."""
        config = self._config
        self._prepare()
        me = read_peer(config, own._replace(addresses=config.node_ips), links.attachment(config, self.links, filtered))
        peers, unread = read_peers(config, me, nodes)
        paths, unreached = find_paths(config, me, peers)
        if (table := rules.table(config, me, paths)) != self._table or not self._canary.is_alive():
            nft.apply(table + self._canary.commands)
            self._table = table
        links.address_bridge(config, me, self.links)
        links.ensure_tunnel(config, me, paths, self.links)
        _set_rules(config, routes.rule_sources(config, me, paths))
        sources, refused = links.sources(config, self.links), ""
        wanted = [*routes.guard(config, service_cidrs, sources), *routes.to_own_pods(config, me, sources)]
        wanted += [route for path in paths for route in routes.to_peer(config, me, path, sources)]
        try:
            _set_routes(config, wanted)
        except iproute.IpError as error:
            refused = str(error)
        # The file comes last: with it the runtime reports a network, and the node becomes Ready.
        write_if_changed(config.cni_dir / cni.FILE, cni.conflist(config, me), 0o644)
        return Applied(me, paths, unread | unreached, refused)

    def _prepare(self) -> None:
        self.links = links.read()
        if self._config.bridge not in self.links:  # as after a boot: the file would tell of a network that is not there
            (self._config.cni_dir / cni.FILE).unlink(missing_ok=True)
        former = (name for name in links.tunnels(self._config, self.links) if name != self._config.tunnel)
        iproute.batch(f"link delete {name}" for name in former)  # encryption was turned on or off
        links.enable_forwarding(self._config)
        links.ensure_bridge(self._config, self.links)


def remove(config: NetworkConfig) -> None:
    """Removes all that the pod network has made in the kernel, as far as it can. Forwarding stays on: others may need it."""
    with suppress(OSError):
        iproute.batch(f"link delete {name}" for name in (config.bridge, *links.tunnels(config, links.read())))
    with suppress(OSError):
        _set_routes(config, ())
    with suppress(OSError):
        _set_rules(config, ())
    with suppress(OSError, nft.NftError):
        nft.apply(f"delete table {config.nft_table}")


def _replace(wanted: Iterable[Route], stale: Iterable[str] = ()) -> None:
    iproute.batch([*(f"route replace {route}" for route in wanted), *(f"route delete {key}" for key in stale)])


def _set_routes(config: NetworkConfig, wanted: Collection[Route]) -> None:
    present = {
        Route(ip_network(each["dst"]), each["metric"], int(each.get("table", routes.MAIN))).key
        for each in iproute.show("-Numeric", "route", "show", "table", "all", "proto", str(routes.PROTOCOL))
        if each.get("metric", 0) - config.index in (routes.METRIC, routes.GUARD_METRIC)
    }
    _replace(wanted, present - {route.key for route in wanted})


def _set_rules(config: NetworkConfig, sources: Collection[Network]) -> None:
    where = ("priority", str(config.route_table), "table", str(config.route_table))
    for version in config.versions:
        shown = iproute.show(f"-{version}", "rule", "show", *where)
        present = {ip_network(f"{each['src']}/{each['srclen']}" if "srclen" in each else each["src"]) for each in shown}
        for source in present ^ {each for each in sources if each.version == version}:
            match = ("from", str(source), "fwmark", f"{TO_NODE_MARK}/{TO_NODE_MARK}")
            iproute.run(f"-{version}", "rule", "delete" if source in present else "add", *match, *where)
