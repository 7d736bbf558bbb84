"""Pod networks on hosts of a test, around one API server. Pods are hosts too, connected by the real CNI plugins.

a and b share a link; far is beyond a router, on a link with a smaller MTU; inner is behind a.
"""

from __future__ import annotations

import asyncio
import json
import threading
from collections.abc import AsyncIterator, Callable, Coroutine, Generator
from contextlib import ExitStack, closing, contextmanager
from ipaddress import ip_network
from pathlib import Path
from typing import Any

from tests.support.apiserver import api_server
from tests.support.harness import wait_for
from tests.support.hosts import Host

from navarch.client.informer import InformerFactory
from navarch.client.resources import EVENTS, NODES
from navarch.host.platform import cni_directory
from navarch.kernel import iproute, nft, sysctl
from navarch.machinery.clock import RealWorld
from navarch.network import cni, datapath
from navarch.network.config import NetworkConfig
from navarch.network.pod_network import PodNetwork

PORT = 8080
PODS = {4: "10.244.0.0/16", 6: "fd00:244::/56"}
SERVICES = {4: "10.96.0.0/16", 6: "fd00:96::/112"}
LINKS = {
    "lan": {4: "192.0.2.0/24", 6: "2001:db8:1::/64"},
    "wan": {4: "198.51.100.0/24", 6: "2001:db8:2::/64"},
    "inside": {4: "10.200.0.0/24", 6: "fd00:200::/64"},
}
PLACES = {"a": "lan", "b": "lan", "far": "wan", "inner": "inside"}
NO_PODS = f"ip saddr {PODS[4]} drop; ip daddr {PODS[4]} drop; ip6 saddr {PODS[6]} drop; ip6 daddr {PODS[6]} drop"


def on_link(link: str, version: int, number: int) -> str:
    return str(ip_network(LINKS[link][version])[number])


def add_rules(host: Host, hook: str, rules: str, kind: str = "filter", priority: int = -400) -> None:
    """Adds rules to the table `inet test`."""
    with host.entered():
        chain = f"chain {kind}-{hook} {{ type {kind} hook {hook} priority {priority}; {rules}; }}"
        nft.apply(f"table inet test {{\n{chain}\n}}")


@contextmanager
def _loop_on(host: Host) -> Generator[asyncio.AbstractEventLoop]:
    with closing(asyncio.new_event_loop()) as loop:
        thread = threading.Thread(target=loop.run_forever, daemon=True)
        with host.entered():
            thread.start()
        try:
            yield loop
        finally:
            loop.call_soon_threadsafe(loop.stop)
            thread.join()


def _call(loop: asyncio.AbstractEventLoop, work: Coroutine[Any, Any, Any]) -> Any:
    return asyncio.run_coroutine_threadsafe(work, loop).result(120)


class _Across:
    """Passes a client's calls to the loop that its server runs on."""

    def __init__(self, client: Any, loop: asyncio.AbstractEventLoop) -> None:
        self._client, self._loop = client, loop

    def _there(self, work: Coroutine[Any, Any, Any]) -> asyncio.Future[Any]:
        return asyncio.wrap_future(asyncio.run_coroutine_threadsafe(work, self._loop))

    def __getattr__(self, name: str) -> Callable[..., Any]:
        return lambda *args, **options: self._there(getattr(self._client, name)(*args, **options))

    async def watch(self, *args: Any, **options: Any) -> AsyncIterator[Any]:
        batches = self._client.watch(*args, **options)

        async def step() -> Any:
            return await anext(batches, None)

        while (batch := await self._there(step())) is not None:
            yield batch


class Node:
    def __init__(self, site: Site, host: Host, config: NetworkConfig, client: Any) -> None:
        self.host, self.config, self.ips = host, config, config.node_ips
        self.silent: list[frozenset[str]] = []
        """All that it has said of silent nodes."""
        self._site, self._client = site, client
        self._loop = site.enter_context(_loop_on(host))
        self._running = ExitStack()

    def start(self) -> None:
        informers = InformerFactory(self._client, world := RealWorld())
        self.network = PodNetwork(self.config, self._client, informers, world)
        self.network.on_silent_nodes(self.silent.append)
        for part in (informers, self.network):
            self._running.callback(lambda part=part: _call(self._loop, part.stop()))
        _call(self._loop, self.network.guard())
        _call(self._loop, self.network.start())

    def stop(self) -> None:
        self._running.close()

    def remove(self) -> None:
        self.stop()
        with self.host.entered():
            datapath.remove(self.config)

    def show(self, command: str) -> list[dict[str, Any]]:
        with self.host.entered():
            return iproute.show(*command.split())

    def link_to(self, address: str) -> str:
        return self.show(f"route get {address}")[0]["dev"]

    def add_pod(self, name: str = "pod") -> tuple[Host, list[str]]:
        """Returns a new pod that serves PORT, and its addresses."""
        network = json.loads(wait_for("the CNI file", (self.config.cni_dir / cni.FILE).read_text))
        pod = self._site.host(f"{name}-on-{self.host.name}")
        env = {"CNI_COMMAND": "ADD", "CNI_IFNAME": "eth0", "CNI_PATH": str(cni_directory())}
        env |= {"CNI_CONTAINERID": pod.name, "CNI_NETNS": pod.path}
        with pod.entered():
            sysctl.write("net/ipv6/conf/default/accept_dad", "1")
        for plugin in network.pop("plugins"):
            done = self.host.run(str(cni_directory() / plugin["type"]), input=json.dumps(network | plugin), env=env)
            network["prevResult"] = json.loads(done.stdout)
        return pod, [each["address"].partition("/")[0] for each in network["prevResult"]["ips"]]


class Site(ExitStack):
    """The API server and the router, which passes no packet with a pod's address."""

    def __init__(self, folder: Path, versions: tuple[int, ...] = (4, 6), encrypted: bool = False) -> None:
        super().__init__()
        self._folder, self.versions, self._encrypted = folder, versions, encrypted
        self.nodes: dict[str, Node] = {}
        self.router = self.host("router")
        self._loop = self.enter_context(_loop_on(self.router))
        serving = api_server()
        self.api = self.call(serving.__aenter__()).system
        self.callback(lambda: self.call(serving.__aexit__(None, None, None)))
        with self.router.entered():
            sysctl.write("net/ipv4/ip_forward", "1")
            sysctl.write("net/ipv6/conf/all/forwarding", "1")
        for link in ("lan", "wan"):
            self._bridge(self.router, link)
        add_rules(self.router, "forward", f'iifname "lan" oifname "lan" accept; {NO_PODS}')

    def call(self, work: Coroutine[Any, Any, Any]) -> Any:
        return _call(self._loop, work)

    def events(self, reason: str) -> list[str]:
        return [each["message"] for each in self.call(self.api.list(EVENTS)).items if each["reason"] == reason]

    def host(self, name: str) -> Host:
        host = self.enter_context(closing(Host(name)))
        host.serve(PORT)
        host.serve(PORT, "udp")
        return host

    def add_node(self, name: str, start: bool = True, forbidden: tuple[str, ...] = ()) -> Node:
        """Connects and registers one of PLACES. Each has another index, strict reverse path filters, and Docker's range."""
        number, link, host = list(PLACES).index(name), PLACES[name], self.host(name)
        behind = "a" if link == "inside" else ""
        switch = self.nodes[behind].host if behind else self.router
        if behind:
            self._bridge(switch, link)
            outward = (
                f"ip saddr {LINKS[link][4]} ip daddr != {PODS[4]}",
                f"ip6 saddr {LINKS[link][6]} ip6 daddr != {PODS[6]}",
            )
            add_rules(switch, "postrouting", "; ".join(f'{m} oifname "eth0" masquerade' for m in outward), "nat", 101)
        mtu = 1400 if link == "wan" else 1500
        host.connect("eth0", switch, f"to-{name}")
        switch.ip(f"link set to-{name} mtu {mtu} master {link}")
        host.ip(f"link set eth0 mtu {mtu}", "link add docker0 type bridge", "address add 172.17.0.1/16 dev docker0")
        self._address(host, "eth0", link, 10 + number)
        host.ip(*(f"route add default via {on_link(link, version, 1)}" for version in self.versions))
        with host.entered():
            sysctl.write("net/ipv4/conf/all/rp_filter", "1")
        config = NetworkConfig(
            node_name=name,
            node_ips=tuple(on_link(link, version, 10 + number) for version in self.versions),
            pod_cidrs=tuple(PODS[version] for version in self.versions),
            service_cidrs=tuple(SERVICES[version] for version in self.versions),
            bridge=f"nv{number}",
            table="navarch-test",
            index=number,
            cni_dir=self._folder / name / "cni",
            run_dir=self._folder / name,
            state_dir=self._folder / name,
            behind=behind,
            encrypted=self._encrypted,
            forbidden=forbidden,
        )
        cidrs = [f"10.244.{number}.0/24" if v == 4 else f"fd00:244:0:{number + 1}::/64" for v in self.versions]
        status = {"addresses": [{"type": "InternalIP", "address": each} for each in config.node_ips]}
        self.call(self.api.create(NODES, {"metadata": {"name": name}, "spec": {"podCIDRs": cidrs}, "status": status}))
        node = self.nodes[name] = Node(self, host, config, _Across(self.api, self._loop))
        self.callback(node.remove)
        if start:
            node.start()
        return node

    def _bridge(self, host: Host, link: str) -> None:
        host.ip(f"link add {link} address 02:00:00:00:00:01 up type bridge mcast_snooping 0")
        self._address(host, link, link, 1)

    def _address(self, host: Host, device: str, link: str, number: int) -> None:
        for version in self.versions:
            prefix = "24" if version == 4 else "64 nodad"
            host.ip(f"address add {on_link(link, version, number)}/{prefix} dev {device}")
