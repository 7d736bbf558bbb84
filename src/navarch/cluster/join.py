"""Makes this machine a node of a cluster elsewhere. Source: upstream's TLS bootstrapping.

The token is good for reading the cluster's spec, and for one certificate request. All else is asked with that certificate, and
the token is not kept.
"""

from __future__ import annotations

import asyncio
import contextlib
import ssl
import time
from collections.abc import AsyncGenerator, Coroutine
from dataclasses import dataclass, replace
from typing import Any, TypeVar

from navarch.client.http import HttpClient
from navarch.client.resources import CONFIG_MAPS, NODES, SECRETS
from navarch.cluster import (
    data_format,
    discovery,
    etcd_members,
    invitation,
    lifecycle,
    pki,
    processes,
    ranges,
    state,
    store_choice,
)
from navarch.cluster.adminapi import AdminApi
from navarch.cluster.certificates import Authority
from navarch.cluster.errors import ClusterError
from navarch.cluster.progress import Progress
from navarch.host import hostname, ports
from navarch.host.files import write_atomically
from navarch.host.platform import program
from navarch.kubelet.certificate_manager import CertificateManager
from navarch.machinery.clock import RealWorld
from navarch.machinery.errors import StatusError
from navarch.machinery.types import Obj
from navarch.node.config import NodeConfig
from navarch.node.identity import IdentityFiles
from navarch.node.layout import MachineLayout
from navarch.node.membership import published_spec
from navarch.node.spec import CONFIG_MAP, ClusterSpec

APPROVAL_SECONDS = 300.0
T = TypeVar("T")


@dataclass(frozen=True, slots=True, kw_only=True)
class JoinConfiguration:
    server: str
    token: str
    ca_cert_hash: str
    node_name: str
    node_ips: tuple[str, ...] = ()
    certificate_key: str | None = None
    """Given for a machine that is to run a control plane."""


def join(place: MachineLayout, asked: JoinConfiguration, progress: Progress, retain: bool = False) -> NodeConfig:
    """Returns once the node is ready. A machine that has joined this cluster already is completed, and takes the addresses
    that are given now. Raises ClusterError."""
    if state.joined(place) and not any(path.exists() for path in (IdentityFiles(place).ca, place.logs)):
        lifecycle.down(place, Progress())  # a join was killed before anything ran
    if found := _joined_before(place, asked):
        layout = replace(found.layout, envoy=place.envoy or found.layout.envoy)
        found = _readdressed(replace(found, layout=layout), asked)
        start(found, progress)
        return found
    with progress.step("cluster verified", f"an answer from {asked.server}"):
        ca = discovery.authority(asked.server, asked.ca_cert_hash, time.time())
        spec = _run(_read_spec(asked, ca))
        node = NodeConfig(
            name=asked.node_name,
            server=asked.server,
            spec=spec,
            layout=state.new_layout(place),
            node_ips=asked.node_ips,
        )
        _judge_network(node)
    if asked.certificate_key:
        invited = invitation.unseal(_run(_read_invitation(asked, ca)), asked.certificate_key)
        return _join_control_plane(node, invited, progress, retain)
    with lifecycle.removed_on_failure(place, retain):
        with progress.step("certificates", "the cluster to approve them (kubectl get csr)"):
            lifecycle.configure(node)
            data_format.prepare(place.state)
            _run(_bootstrap(node, asked, ca))
        start(node, progress)
    return node


def _join_control_plane(
    node: NodeConfig, invited: invitation.Invitation, progress: Progress, retain: bool
) -> NodeConfig:
    """With the cluster's keys this machine is like the first, and comes up as that does."""
    first, addresses = invited.config, node.addresses()
    config = replace(
        first,
        layout=node.layout,
        node_name=node.name,
        node_ips=addresses,
        local_nodes=(),
        bind_address=ports.ANY,
        control_planes=1,
        peer_address=addresses[0],
        first_node=first.first_node or first.node_name,
    )
    if config.has_own_etcd:
        program("etcd")
    else:
        store_choice.is_empty(config.store_address)  # fails where it does not answer
    authority = Authority(invited.files["pki/ca.crt"], invited.files["pki/ca.key"])
    identity = authority.client("kubernetes-admin", pki.ADMINISTRATORS)
    if node.name in AdminApi(pki.kubeconfig_with(authority.pem, identity, node.server)).nodes():
        raise ClusterError(f"--node-name: the cluster has a node {node.name}; choose another, or remove that there")
    with lifecycle.removed_on_failure(node.layout, retain):
        state.save(config)
        for name in invited.files.keys() & invitation.SHARED:
            write_atomically(node.layout.state / name, invited.files[name])
        lifecycle.up(config, progress, etcd_members.addresses(first))
    return config.nodes[0]


def start(node: NodeConfig, progress: Progress) -> None:
    """Starts what does not run of a node that has joined. Raises ClusterError."""
    if not IdentityFiles(node.layout).kubeconfig.exists():
        raise ClusterError(
            f"node {node.name} is no longer part of {node.server}; `navarch down` clears this machine for a new start"
        )
    data_format.prepare(node.layout.state)
    lifecycle.prepare_machine(node.layout, progress)
    lifecycle.configure(node)
    processes.start_supervisor(node.layout)
    lifecycle.wait_for_nodes([node], AdminApi.of_node(node), progress)
    lifecycle.load_images([node], progress)


def _joined_before(place: MachineLayout, asked: JoinConfiguration) -> NodeConfig | None:
    found, ca = state.joined(place), IdentityFiles(place).ca
    if (
        found
        and not asked.certificate_key
        and ca.exists()
        and (found.name, discovery.ca_cert_hash(ca.read_bytes())) == (asked.node_name, asked.ca_cert_hash)
    ):
        return found
    if nodes := state.nodes(place):
        raise ClusterError(
            f"this machine is node {nodes[0].name} of a cluster called {place.name} already; "
            f"`navarch down --name {place.name}` takes that away, or choose another --name"
        )
    return None


def _readdressed(node: NodeConfig, asked: JoinConfiguration) -> NodeConfig:
    """Points the node's kubeconfig at where the API server is now, and returns the configuration that goes with that."""
    if (files := IdentityFiles(node.layout)).kubeconfig.exists() and asked.server != node.server:
        ca = discovery.authority(asked.server, asked.ca_cert_hash, time.time())
        _run(_read_spec(asked, ca))  # fails where the server's certificate is not for that address
        files.write_kubeconfig(asked.server, ca)
    return replace(node, server=asked.server, node_ips=asked.node_ips or node.node_ips)


def _judge_network(node: NodeConfig) -> None:
    taken = state.taken_ranges(node.layout)
    for cidr in node.spec.cidrs:
        if met := ranges.overlapped(cidr, taken):
            raise ClusterError(
                f"the cluster's range {cidr} overlaps with {met}, which this machine uses already; remove that network, or "
                "make the cluster with other ranges (--pod-cidr, --service-cidr). On the cluster's own machine: navarch up --nodes N"
            )
    if (first := node.addresses()[0]) in hostname.LOOPBACK.values():
        raise ClusterError(
            f"the cluster's nodes speak IPv{hostname.family(first)}, and this machine has no such address"
        )


def _run(work: Coroutine[Any, Any, T]) -> T:
    """Runs requests to the cluster, and words what went wrong as a ClusterError."""
    try:
        return asyncio.run(asyncio.wait_for(work, APPROVAL_SECONDS))
    except StatusError as error:
        stale = "--token: the cluster does not know it: it has run out, or was deleted. `navarch token create` makes a new one"
        raise ClusterError(stale if error.code == 401 else error.message) from None
    except (OSError, ValueError) as error:
        remedy = (
            "; `navarch token create --address HOST` puts a name into its certificate"
            if "mismatch" in str(error)
            else ""
        )
        raise ClusterError(f"the cluster did not take the node: {str(error) or 'no answer in time'}{remedy}") from None


@contextlib.asynccontextmanager
async def _client(server: str, ca: bytes, token: str = "") -> AsyncGenerator[HttpClient]:
    client = HttpClient(server, token=token, tls=ssl.create_default_context(cadata=ca.decode()))
    try:
        yield client
    finally:
        await client.close()


async def _read_spec(asked: JoinConfiguration, ca: bytes) -> ClusterSpec:
    async with _client(asked.server, ca, asked.token) as client:
        return published_spec(await client.get(CONFIG_MAPS, CONFIG_MAP.name, CONFIG_MAP.namespace))


async def _read_invitation(asked: JoinConfiguration, ca: bytes) -> Obj:
    async with _client(asked.server, ca, asked.token) as client:
        return await client.get(SECRETS, invitation.secret_name(asked.token), CONFIG_MAP.namespace)


async def _bootstrap(node: NodeConfig, asked: JoinConfiguration, ca: bytes) -> None:
    """Gets both certificates, and takes the name: of two machines that join under one name at once, the second fails here."""
    files, world = IdentityFiles(node.layout), RealWorld()
    async with _client(asked.server, ca, asked.token) as with_token, _client(asked.server, ca) as as_node:
        await CertificateManager(files.client, node.name, with_token, world, use=as_node.identify).renew()
        await CertificateManager(files.serving, node.name, as_node, world, addresses=node.addresses()).renew()
        await as_node.create(NODES, {"metadata": {"name": node.name}})
    files.write_kubeconfig(asked.server, ca)
