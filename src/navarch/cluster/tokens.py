"""Bootstrap tokens, with which machines join, and opening the API server to them. The Secrets are as kubeadm makes them."""

from __future__ import annotations

import base64
import os
import secrets
import signal
import string
import time
from dataclasses import replace

from navarch.api.well_known import JOINING_NODES
from navarch.cluster import pki, processes, state
from navarch.cluster.adminapi import AdminApi
from navarch.cluster.config import LOOPBACK, ClusterConfig, url
from navarch.cluster.errors import ClusterError
from navarch.host.ports import ANY
from navarch.machinery.clock import rfc3339

SECRETS, PREFIX, TYPE = "/api/v1/namespaces/kube-system/secrets", "bootstrap-token-", "bootstrap.kubernetes.io/token"
OPEN_SECONDS = 60.0


def create(api: AdminApi, expires: float | None, description: str) -> str:
    """Makes a token, and returns it as ID.SECRET. Raises OSError."""
    id, secret = ("".join(secrets.choice(string.ascii_lowercase + string.digits) for _ in range(n)) for n in (6, 16))
    data = {"token-id": id, "token-secret": secret, "description": description}
    data |= {"usage-bootstrap-authentication": "true", "auth-extra-groups": JOINING_NODES}
    data |= {"expiration": rfc3339(expires)} if expires else {}
    api.request("POST", SECRETS, {"metadata": {"name": PREFIX + id}, "type": TYPE, "stringData": data})
    return f"{id}.{secret}"


def existing(api: AdminApi) -> list[tuple[str, ...]]:
    """Returns the id, expiration and description of each token. Raises OSError."""
    found = [secret.get("data") or {} for secret in api.get(f"{SECRETS}?fieldSelector=type={TYPE}")["items"]]
    shown = "token-id", "expiration", "description"
    return [tuple(base64.b64decode(data.get(key, "")).decode(errors="replace") for key in shown) for data in found]


def delete(api: AdminApi, token: str) -> None:
    """Deletes a token, given whole or by its id. Raises ClusterError and OSError."""
    id = token.partition(".")[0]
    if all(each[0] != id for each in existing(api)):
        raise ClusterError(f"there is no token {id}; `navarch token list` shows those that there are")
    api.request("DELETE", f"{SECRETS}/{PREFIX}{id}")


def reachable_address(config: ClusterConfig) -> str:
    """Raises ClusterError."""
    if (own := config.outer_address()) in (LOOPBACK, "::1"):
        raise ClusterError("this machine is on no network, so no other can reach it")
    return own


def open_server(config: ClusterConfig, host: str) -> str:
    """Has the running API server listen on the machine's network, with a certificate that fits `host` too, where one is given.

    Returns its URL for other machines. Raises ClusterError."""
    own = reachable_address(config)
    wanted = replace(
        config,
        bind_address=ANY if config.bind_address == LOOPBACK else config.bind_address,
        api_names=tuple(dict.fromkeys([*config.api_names, *filter(None, [host])])),
    )
    running = [found for part in processes.PLANES if (found := processes.process(config.layout, part))]
    if not (running and AdminApi.of(config).ready()):
        raise ClusterError("the API server does not answer; try: navarch status")
    state.save(wanted)
    pki.ensure(wanted)
    for process in running:
        os.kill(process.pid, signal.SIGHUP)
    if wanted.bind_address != config.bind_address:
        processes.restart(config.layout, processes.BALANCER)
    api, deadline = AdminApi.of(wanted, url(own, config.api_port)), time.monotonic() + OPEN_SECONDS
    while not api.ready():
        if time.monotonic() > deadline:
            state.save(config)
            tail = processes.log_tail(config.layout, processes.CONTROL_PLANE, 3)
            raise ClusterError(f"the API server does not answer at {api.server}; its log ends:\n{tail}")
        time.sleep(0.02)
    return url(host or own, config.api_port)
