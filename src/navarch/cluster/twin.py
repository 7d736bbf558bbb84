"""The duties of a control plane among others: it says where it is, serves the balancer, and asks the leader why."""

from __future__ import annotations

import asyncio
import logging
import ssl
from contextlib import closing, suppress
from functools import partial

from navarch.apiserver.request import Request, Response
from navarch.apiserver.server import ApiServer
from navarch.client.resources import CONFIG_MAPS
from navarch.cluster import pki, planes
from navarch.cluster.config import ClusterConfig
from navarch.cluster.controlplane import ApiProcess
from navarch.cluster.leadership import LEASE
from navarch.http.client import Pool
from navarch.http.connection import HttpConnection
from navarch.http.relay import Relayed
from navarch.machinery.errors import StatusError
from navarch.machinery.trees import get
from navarch.machinery.types import GroupResource
from navarch.why.pod import PREFIX

log = logging.getLogger(__name__)
ASK_SECONDS = 4.0


async def run(api: ApiProcess, config: ClusterConfig, number: int) -> None:
    """Runs until it is cancelled."""
    api.server.routes.below.setdefault(PREFIX, partial(_ask_leader, api.server, config))  # a leader has its own
    loop, path = asyncio.get_running_loop(), config.plane_socket(number)
    path.unlink(missing_ok=True)
    with closing(await loop.create_unix_server(lambda: Relayed(HttpConnection(api.listener)), str(path), backlog=1024)):
        await asyncio.Event().wait()


async def publish(server: ApiServer, config: ClusterConfig, names: frozenset[str]) -> None:
    """Writes this machine's entry among the control planes."""
    (namespace, name), entry = planes.CONFIG_MAP, await asyncio.to_thread(planes.entry, config, names)
    with suppress(StatusError):  # mostly it is there
        await server.system.create(CONFIG_MAPS, {"metadata": {"name": name}}, namespace)
    try:
        await server.system.patch(CONFIG_MAPS, name, {"data": entry}, namespace)
    except StatusError as error:
        log.warning("other machines are not told of this control plane: %s", error)


def entries(server: ApiServer) -> dict[str, str]:
    return get(server.core.lookup(GroupResource("", "configmaps"), *planes.CONFIG_MAP) or {}, "data") or {}


async def _ask_leader(server: ApiServer, config: ClusterConfig, request: Request) -> Response:
    """Passes on a question that this server has allowed."""
    lease = server.core.lookup(GroupResource("coordination.k8s.io", "leases"), "kube-system", LEASE) or {}
    known = {each.name: each for each in (*planes.elsewhere(entries(server), config.node_name), *planes.here(config))}
    if (leader := known.get(get(lease, "spec", "holderIdentity"))) and not request.param("forwarded"):
        paths = pki.paths(config)
        tls = ssl.create_default_context(cafile=paths.ca_cert)
        tls.load_cert_chain(paths.admin.cert, paths.admin.key)
        with (
            suppress(ConnectionError),
            closing(Pool(leader.address, leader.ports.api, tls, planes.SERVER_NAME)) as pool,
        ):
            answer = await pool.request("GET", f"{request.path}?forwarded=true", {}, timeout=ASK_SECONDS)
            return Response(answer.status, answer.body)
    raise StatusError(503, "ServiceUnavailable", "the control planes are electing a leader; ask again in a few seconds")
