"""A node's enforcer of network policies between a real API server and a real kernel."""

from __future__ import annotations

import asyncio
import select
import socket
from collections.abc import AsyncGenerator, Callable
from pathlib import Path

import pytest
from tests.support import network_policies as made
from tests.support.hosts import Host
from tests.support.network_policies import answered, app, dropped, pod_ips, policy

from navarch.client.informer import InformerFactory
from navarch.client.interface import Client
from navarch.client.resources import EVENTS, NETWORK_POLICIES, PODS, SERVICE_ACCOUNTS
from navarch.kernel import iproute, nft, sysctl
from navarch.machinery.clock import RealWorld
from navarch.machinery.types import Obj
from navarch.netpol import enforcer, rules
from navarch.netpol.enforcer import Enforcer, EnforcerConfig
from navarch.testing.inprocess import api_server, until

SERVER, FRIEND = pod_ips(1, 2), pod_ips(1, 3)
ONLY_FRIENDS = policy("only-friends", app("server"), ingress=[{"from": [app("friend")]}])


class Node:
    """A node whose pods never get a status: it knows their addresses from their sandboxes alone."""

    def __init__(self, client: Client, host: Host, new_host: Callable[[str], Host], folder: Path) -> None:
        self.client, self.host, self._new_host = client, host, new_host
        self._config = EnforcerConfig(made.settings(1), "test", folder / "sandboxes.json")

    async def start(self) -> None:
        self.informers = InformerFactory(self.client, RealWorld())
        self.enforcer = Enforcer(self._config, self.client, self.informers, RealWorld())
        await self.enforcer.start()

    async def stop(self) -> None:
        await self.enforcer.stop()
        await self.informers.stop()

    async def run(self, name: str, number: int) -> Host:
        pod = await self.client.create(PODS, made.pod(name, 1, number), "default")
        host = made.plug(self._new_host(name), self.host, 1, number)
        await self.enforcer.admit(pod, pod_ips(1, number), host.path)
        host.serve(80)
        return host

    async def run_three(self) -> list[Host]:
        await self.client.create(NETWORK_POLICIES, ONLY_FRIENDS, "default")
        return [await self.run(name, number) for number, name in enumerate(("server", "friend", "stranger"), 2)]

    async def event(self, words: str) -> Obj:
        async def found() -> Obj | None:
            return next((each for each in (await self.client.list(EVENTS)).items if words in each["message"]), None)

        return await until(f"an event says {words}", found)


@pytest.fixture
async def node(
    new_host: Callable[[str], Host], tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> AsyncGenerator[Node]:
    monkeypatch.setattr(enforcer, "DROPS_SECONDS", 0.1)
    host = made.make_node(new_host("node"), 1)
    with host.entered():
        async with api_server() as server:
            await server.system.create(SERVICE_ACCOUNTS, {"metadata": {"name": "default"}}, "default")
            node = Node(server.system, host, new_host, tmp_path)
            await node.start()
            yield node
            await node.stop()


def families() -> set[str]:
    return {each["table"]["family"] for each in nft.ask("list tables") if "table" in each}


def watches_pods() -> bool:
    return any(task.get_name() == "informer pods" for task in asyncio.all_tasks())


async def test_rules_and_the_watch_of_pods_last_only_as_long_as_a_policy(node: Node) -> None:
    await node.run("early", 9)
    assert not families() and not watches_pods()
    *_, stranger = await node.run_three()
    assert families() and watches_pods()
    await node.client.delete(NETWORK_POLICIES, "only-friends", "default")
    await until("nothing is left", lambda: not families() and not watches_pods())
    assert answered(stranger, SERVER[0])


async def test_drops_are_counted_and_a_new_label_ends_them(node: Node) -> None:
    _, friend, stranger = await node.run_three()
    assert all(answered(friend, ip) and dropped(stranger, ip, 80, "udp") for ip in SERVER)
    assert (await node.event("ingress packets were dropped"))["involvedObject"]["name"] == "only-friends"
    await until("both count", lambda: 'name="only-friends",direction="ingress"} 2' in node.enforcer.metrics.text())
    await node.client.patch(PODS, "stranger", {"metadata": {"labels": {"app": "friend"}}}, "default")
    await until("it is let in", lambda: not dropped(stranger, SERVER[0]))


async def test_a_pod_waits_for_a_policy_that_the_watch_has_not_brought_yet(node: Node) -> None:
    stranger = await node.run("stranger", 4)
    await node.informers[NETWORK_POLICIES].stop()
    await node.client.create(NETWORK_POLICIES, ONLY_FRIENDS, "default")
    asyncio.get_running_loop().call_later(0.5, node.informers[NETWORK_POLICIES].start)
    await node.run("server", 2)
    assert dropped(stranger, SERVER[0])


async def test_a_restart_leaves_no_gap_and_a_flush_is_repaired(node: Node, monkeypatch: pytest.MonkeyPatch) -> None:
    _, friend, stranger = await node.run_three()
    apply, held = nft.apply, list[bool]()

    def apply_and_look(commands: str) -> None:
        apply(commands)
        held.append(answered(friend, SERVER[0]) and dropped(stranger, SERVER[0]))

    monkeypatch.setattr(nft, "apply", apply_and_look)
    await node.stop()
    assert dropped(stranger, SERVER[0])
    await node.start()
    await node.run("late", 9)
    assert held and all(held)
    monkeypatch.setattr(nft, "apply", apply)
    before = families()
    nft.apply("flush ruleset")
    await until("the tables are back", lambda: families() == before)
    assert answered(friend, SERVER[0]) and dropped(stranger, SERVER[0])


async def test_a_pod_over_the_budget_is_cut_off_until_the_policy_goes(
    node: Node, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(rules, "MAX_STEPS", 500)
    _, friend, _ = await node.run_three()
    large = policy("large", app("server"), ingress=[{"ports": [{"port": port} for port in range(1, 600)]}])
    await node.client.create(NETWORK_POLICIES, large, "default")
    assert (await node.event("too large together"))["reason"] == "NotEnforced"
    assert dropped(friend, SERVER[0])
    await node.client.delete(NETWORK_POLICIES, "large", "default")
    await until("it is let in", lambda: not dropped(friend, SERVER[0]))


async def test_a_reused_address_inherits_no_rights(node: Node) -> None:
    await node.run_three()
    status = {"status": made.pod("friend", 1, 3)["status"]}
    await node.client.patch(PODS, "friend", status, "default", subresource="status")
    node.host.ip("link delete veth-friend")
    heir = await node.run("heir", 3)
    assert answered(heir, pod_ips(1, 4)[0]) and dropped(heir, SERVER[0])


async def test_a_pod_cannot_send_as_another_or_the_policy_says_that_it_can(node: Node) -> None:
    server, friend, stranger = await node.run_three()
    try:
        nft.apply("add table bridge probe")
    except nft.NftError:
        await node.event("NET_RAW")
        return
    with server.entered():
        mac = iproute.show("link", "show", "eth0")[0]["address"]
    made.add_addresses(stranger, "eth0", FRIEND)
    stranger.ip(*(f"neighbour replace {ip} lladdr {mac} dev eth0" for ip in SERVER))
    for source, destination in zip(FRIEND, SERVER, strict=True):
        with server.socket(destination, "udp") as receiver:
            receiver.bind((destination, 99))
            for sender in (stranger, friend):
                with sender.socket(source, "udp") as sending:
                    sending.bind((source, 0))
                    sending.sendto(sender.name.encode(), (destination, 99))
            assert select.select([receiver], [], [], 20)[0] and receiver.recv(20) == b"friend"
        assert server.ask(source, 80, timeout=20).server == "friend"
    with stranger.entered():
        wire = socket.socket(socket.AF_PACKET, socket.SOCK_RAW)
    with server.entered():
        receiver = socket.socket(socket.AF_INET, socket.SOCK_RAW, 253)
    with wire, receiver:
        wire.bind(("eth0", 0))
        packet = "4500 0014 0000 0000 40fd 6200 0af4 0104 0af4 0102"
        frame = bytes.fromhex(f"{mac.replace(':', '')} {wire.getsockname()[4].hex()} 8100 0000 0800 {packet}")
        wire.send(frame)
        assert not select.select([receiver], [], [], 0.1)[0], "a VLAN tag hides a packet from br_netfilter"
        nft.apply("delete table bridge test.policy")
        wire.send(frame)
        assert select.select([receiver], [], [], 20)[0]


async def test_without_br_netfilter_no_pod_under_a_policy_starts(
    node: Node, monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    (tmp_path / "net").mkdir()
    (tmp_path / "net/ipv6").symlink_to(sysctl.ROOT / "net/ipv6")
    monkeypatch.setattr(sysctl, "ROOT", tmp_path)
    with pytest.raises(OSError, match="modprobe br_netfilter"):
        await node.run_three()
    await node.run("free", 9)
    assert (await node.event("modprobe br_netfilter"))["reason"] == "NotEnforced"
