"""Runs on an instance once Navarch is installed: begins the cluster, joins it, upgrades the instance's part, or makes
room for new control planes.

Tokens travel through Secrets Manager under the instance's role, and reach `navarch join` in its environment.
"""

from __future__ import annotations

import asyncio
import json
import os
import subprocess
import time
import urllib.error
from collections.abc import Collection
from dataclasses import replace

from navarch.cloud.aws.api import AwsApi
from navarch.cluster import discovery, invitation, pki, plane_machines, planes, processes, state, tokens
from navarch.cluster.adminapi import AdminApi
from navarch.cluster.aws.account import procedure
from navarch.cluster.aws.account.settings import ADMIN, API_PORT, CONTROL_PLANE, KEYS_KEY, NODE, POD_CIDR, SERVICE_CIDR
from navarch.cluster.aws.account.user_data import Orders
from navarch.cluster.aws.identity import entries
from navarch.cluster.config import OWN_ETCD, ClusterConfig, url
from navarch.cluster.errors import ClusterError
from navarch.cluster.forks.lifecycle import rehearse
from navarch.cluster.progress import Progress
from navarch.cluster.upgrade import procedure as upgrades
from navarch.cluster.upgrade.machine import Machine
from navarch.cluster.upgrade.nodes import Draining
from navarch.cluster.upgrade.plan import Observed
from navarch.host import hostname
from navarch.machinery.types import Obj
from navarch.node.layout import MachineLayout

PAUSE_SECONDS = 10.0
INVITATION_SECONDS = 86400.0


def boot(api: AwsApi, orders: Orders, layout: MachineLayout, progress: Progress) -> None:
    """Raises ClusterError and OSError."""
    if orders.vacant:
        _make_room(orders, layout, progress)
    elif state.nodes(layout):
        _upgrade(orders, layout, progress)
    elif begins(api, orders, hostname.addresses()):
        _begin(orders, layout)
    else:
        _join(api, orders, layout, progress)
    if config := state.load(layout):
        with state.locked(layout.state_root), progress.step("secrets and the OIDC keys published"):
            _publish(api, orders, config, progress)


def _admit_creator(orders: Orders, admin: AdminApi) -> None:
    try:
        admin.request("POST", f"/api/v1/namespaces/{entries.NAMESPACE}/configmaps", entries.of_creator(orders.creator))
    except urllib.error.HTTPError as error:
        with error:
            if error.code != 409:
                raise


def _navarch(layout: MachineLayout, *words: str, **environment: str) -> bool:
    return not subprocess.run(
        processes.navarch_command(layout, *words), env=os.environ | environment, check=False
    ).returncode


def begins(api: AwsApi, orders: Orders, addresses: Collection[str]) -> bool:
    """Whether a new instance begins the cluster. One in place of the first joins the others. Raises ClusterError."""
    if orders.role != CONTROL_PLANE or orders.planes[0] not in addresses:
        return False
    begun = _read(api, orders, NODE)
    if begun and len(orders.planes) == 1:
        raise ClusterError(
            f"{orders.place.name} was begun by another instance, and this one would begin another cluster"
        )
    return not begun


def _make_room(orders: Orders, layout: MachineLayout, progress: Progress) -> None:
    """Takes lost control planes out of etcd and deletes their Nodes, since a new instance has the same address and name."""
    with state.locked(layout.state_root):
        config = state.load(layout)
        if config is None or not (admin := AdminApi.of(config)).ready():
            raise ClusterError("the API server here does not answer; more than half of the control planes must run")
        for name, entry in plane_machines.entries(config).items():
            lost = [each for each in planes.elsewhere({name: entry}, config.node_name) if each.address in orders.vacant]
            if any(plane_machines.api_of(config, each).ready() for each in lost):
                raise ClusterError(f"control plane {name} still answers, so it stays in the cluster")
            if lost:
                with progress.step(f"control plane {name} taken out of the cluster"):
                    if name in admin.nodes():  # first: the entry is how the next attempt would find it
                        admin.request("DELETE", f"/api/v1/nodes/{name}")
                    plane_machines.remove(config, name)


def _begin(orders: Orders, layout: MachineLayout) -> None:
    options = {
        "--cloud": "aws",
        "--aws-issuer": orders.place.issuer,
        "--store": OWN_ETCD,
        "--api-port": str(API_PORT),
        "--pod-cidr": POD_CIDR,
        "--service-cidr": SERVICE_CIDR,
        "--kubernetes-version": orders.kubernetes_version,
    }
    if not _navarch(layout, "up", *(f"{option}={value}" for option, value in options.items())):
        raise ClusterError("`navarch up` has failed")


def _join(api: AwsApi, orders: Orders, layout: MachineLayout, progress: Progress) -> None:
    """Tries one control plane after the other: any may be down, and all start at the same time as this instance."""
    servers, deadline = (
        [each for each in orders.planes if each not in hostname.addresses()],
        time.monotonic() + procedure.BOOT_SECONDS,
    )
    while time.monotonic() < deadline:
        if found := _read(api, orders, orders.role):
            secrets = {"NAVARCH_TOKEN": found["token"], "NAVARCH_CERTIFICATE_KEY": found.get("certificateKey", "")}
            if _navarch(layout, "join", url(servers[0], API_PORT), "--ca-cert-hash", found["caCertHash"], **secrets):
                return
            servers = [*servers[1:], servers[0]]
        else:
            progress.say("Waiting for the first control plane to publish a token.")
        time.sleep(PAUSE_SECONDS)
    raise ClusterError(f"no control plane has taken this instance in {procedure.BOOT_SECONDS / 60:.0f} minutes")


def _publish(api: AwsApi, orders: Orders, config: ClusterConfig, progress: Progress) -> None:
    """Fills the secrets that are empty, and renews the administrator's. Whoever waits for that finds the others filled.

    The nodes' token does not run out, since an Auto Scaling group may add a node at any time. That of control planes
    does, so they get a new one whenever room is made."""
    place = orders.place
    invites = len(orders.planes) > 1 and (bool(orders.vacant) or not _read(api, orders, CONTROL_PLANE))
    if invites:
        config = invitation.open_to_peers(config, progress)
    server, admin = tokens.open_server(config, orders.api_name), AdminApi.of(config)
    config = state.load(config.layout) or config
    keys = {"Key": KEYS_KEY, "Body": json.dumps(admin.get("/openid/v1/jwks")), "ContentType": "application/json"}
    asyncio.run(api.call("s3", "put_object", Bucket=place.bucket, **keys))
    paths = pki.paths(config)
    proof = {"caCertHash": discovery.ca_cert_hash(paths.ca_cert.read_bytes())}
    if not _read(api, orders, NODE):
        if orders.creator:  # only now, so that an entry that was taken back does not return
            _admit_creator(orders, admin)
        _write(api, orders, NODE, proof | {"token": tokens.create(admin, None, f"in the secret {place.secret(NODE)}")})
    if invites:
        token = tokens.create(admin, time.time() + INVITATION_SECONDS, f"in the secret {place.secret(CONTROL_PLANE)}")
        _write(api, orders, CONTROL_PLANE, proof | {"token": token, "certificateKey": invitation.upload(config, token)})
    _write(api, orders, ADMIN, pki.kubeconfig(config, paths.admin, server))


def _read(api: AwsApi, orders: Orders, secret: str) -> Obj | None:
    return asyncio.run(procedure.secret(api, orders.place, secret))


def _write(api: AwsApi, orders: Orders, secret: str, value: Obj) -> None:
    id = orders.place.secret(secret)
    asyncio.run(api.call("secretsmanager", "put_secret_value", SecretId=id, SecretString=json.dumps(value)))


class _Instance(Machine):
    """A machine that waits for no joined node: `navarch aws upgrade` comes to those later."""

    def observe(self) -> Observed:
        found = super().observe()
        return replace(found, nodes=[replace(node, is_old=node.is_old and node.is_here) for node in found.nodes])


def _upgrade(orders: Orders, layout: MachineLayout, progress: Progress) -> None:
    """Pods keep running where they are."""
    with state.locked(layout.state_root):
        machine = _Instance(layout, progress, Draining(enabled=False))
        release = orders.kubernetes_version if machine.config else upgrades.release_of(machine)
        if machine.config and release != machine.config.kubernetes_version:
            upgrades.judged(machine, release)
            if any(finding.breaks for finding in rehearse(machine.config, release)):
                raise ClusterError(
                    f"{release} would break something; on this instance, `navarch upgrade plan --kubernetes-version {release}` says what"
                )
        upgrades.apply(machine, release)
