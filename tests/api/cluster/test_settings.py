"""Edits of the ConfigMaps kubeadm-config and kube-proxy reach the cluster's settings, or are refused."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncGenerator
from contextlib import asynccontextmanager
from dataclasses import replace
from pathlib import Path

import pytest
from tests.support.apiserver import api_server

from navarch.api.settings import kube_proxy, kubeadm
from navarch.apiserver.config import ApiServerConfig
from navarch.apiserver.request import User
from navarch.apiserver.server import ApiServer
from navarch.client.resources import CONFIG_MAPS, ROLE_BINDINGS
from navarch.cluster import state
from navarch.cluster.addons.kubeadm_config import KubeadmConfig, config_map, editable
from navarch.cluster.config import ClusterConfig
from navarch.machinery.errors import StatusError
from navarch.machinery.types import GroupResource, Key
from navarch.node.layout import MachineLayout
from navarch.testing.inprocess import until

SYSTEM = "kube-system"
ADMIN = User("root", groups=("system:masters",))
JUDGING = ApiServerConfig(has_settings=True)
GATE = "GenericWorkload=true"
ARGUMENTS = "extraArgs: []"
REFUSED = {
    kubeadm.KEY: (
        (ARGUMENTS, "extraArgs: [{name: authorization-mode, value: AlwaysAllow}]", "authorization-mode cannot be set"),
        (ARGUMENTS, "extraArgs: [{name: feature-gates, value: Nope=true}]", "unrecognized feature gate: Nope"),
        (ARGUMENTS, "extraArgs: {feature-gates: x}", "must be a list"),
        (ARGUMENTS, "extraArgs: [[]]", "cannot be set"),
        (ARGUMENTS, "extraVolumes: [{hostPath: /}]", "apiServer.extraVolumes cannot be changed"),
        ("certSANs: []", "certSANs: ['a b']", "neither an IP address nor a DNS name"),
        ("certSANs: []", "certSANs: ['fe80::1%x']", "neither an IP address nor a DNS name"),
        ("10.244.0.0", "10.1.0.0", "networking.podSubnet cannot be changed"),
        ("kind: ", "kind: [", "ClusterConfiguration"),
    ),
    kube_proxy.KEY: (
        ("0.0.0.0/0", "0.0.0.0/0 accept", "nodePortAddresses must be"),
        ("All: false", "All: 7", "masqueradeAll must be"),
        ("24h0m0s", "long", "tcpEstablishedTimeout must be"),
        ("Address: ''", "Address: 0.0.0.0:22", "metricsBindAddress must be"),
        ("kind: KubeProxy", "kind: Kubelet", "must be a KubeProxyConfiguration"),
    ),
}


def text_of(server: ApiServer, key: Key = kubeadm.KEY) -> str:
    return "".join((server.core.lookup(GroupResource("", "configmaps"), *key) or {"data": {}})["data"].values())


async def edit(server: ApiServer, old: str, new: str, key: Key = kubeadm.KEY, user: User = ADMIN) -> None:
    assert old in text_of(server, key)
    field = kubeadm.FIELD if key == kubeadm.KEY else kube_proxy.FIELD
    change = {"data": {field: text_of(server, key).replace(old, new)}}
    await server.client(user).patch(CONFIG_MAPS, key.name, change, SYSTEM)


@asynccontextmanager
async def followed(server: ApiServer, layout: MachineLayout) -> AsyncGenerator[None]:
    task = asyncio.create_task(KubeadmConfig(layout, server.system, server.world, lambda: None).run())
    yield
    task.cancel()
    await asyncio.wait([task])


async def test_an_edit_and_an_option_of_up_both_count(tmp_path: Path) -> None:
    layout = MachineLayout(state_root=tmp_path / "state", run_root=tmp_path / "run")
    state.save(ClusterConfig(layout=layout))

    def kept() -> ClusterConfig:
        return state.load(layout) or pytest.fail("the file is gone")

    async with api_server(config=JUDGING) as server:
        async with followed(server, layout):
            await until("it is there", lambda: text_of(server))
            await edit(server, "certSANs: []", "certSANs: [api.test]")
            await until("it is written in its usual form", lambda: "- api.test" in text_of(server))
            assert kept().api_names == ("api.test",)

        await edit(server, "- api.test", "- other.test")
        state.save(replace(kept(), feature_gates=GATE))
        async with followed(server, layout):
            await until("the option shows", lambda: GATE in text_of(server))
            assert editable(kept()) == kubeadm.Editable(("other.test",), GATE)

            await server.client(ADMIN).delete(CONFIG_MAPS, kubeadm.KEY.name, SYSTEM)
            await until("it is back", lambda: "other.test" in text_of(server))


async def test_what_cannot_be_followed_is_refused_and_so_is_who_is_no_administrator() -> None:
    async with api_server(config=JUDGING) as server:
        for each in (config_map(ClusterConfig()), kube_proxy.config_map(["10.244.0.0/16"])):
            await server.system.create(CONFIG_MAPS, each, SYSTEM)
        assert kube_proxy.read(await server.system.get(CONFIG_MAPS, "kube-proxy", SYSTEM)) == kube_proxy.read(None)
        for key, cases in REFUSED.items():
            for old, new, said in cases:
                with pytest.raises(StatusError, match=said) as refusal:
                    await edit(server, old, new, key)
                assert refusal.value.code == 422

        role = {"kind": "ClusterRole", "name": "cluster-admin"}
        binding = {"metadata": {"name": "ann"}, "roleRef": role, "subjects": [{"kind": "User", "name": "ann"}]}
        await server.system.create(ROLE_BINDINGS, binding, SYSTEM)
        with pytest.raises(StatusError, match="only the cluster's administrators"):
            await edit(server, "certSANs: []", "certSANs: [api.test]", user=User("ann"))
        with pytest.raises(StatusError, match="only the cluster's administrators"):
            await server.client(User("ann")).delete(CONFIG_MAPS, "kube-proxy", SYSTEM)
        lets_push = {"metadata": {"name": "navarch-registry"}, "data": {"RegistrySpec": "{}"}}
        with pytest.raises(StatusError, match="only the cluster's administrators"):
            await server.client(User("ann")).create(CONFIG_MAPS, lets_push, SYSTEM)
        await server.client(ADMIN).create(CONFIG_MAPS, lets_push, SYSTEM)
