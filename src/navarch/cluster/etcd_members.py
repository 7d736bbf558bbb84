"""The members of a cluster's own etcd on this machine: one for each control plane. Source: kubeadm's stacked etcd.

The first member begins alone. Each other one, here or on another machine, comes as a learner and gets its vote when it has caught
up, so one that never starts costs nobody the quorum. The supervisor runs the members that have a configuration file.
"""

from __future__ import annotations

import asyncio
import json
import secrets
import time
from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path

from navarch.cluster import processes
from navarch.cluster.config import LOOPBACK, ClusterConfig, url
from navarch.cluster.data_format import ETCD_VOTERS
from navarch.cluster.errors import ClusterError
from navarch.host import config_file
from navarch.host.files import write_atomically
from navarch.machinery.go_text import host_port
from navarch.machinery.types import Obj
from navarch.store.etcd.address import EtcdAddress
from navarch.store.interface import UnavailableError

PATIENCE_SECONDS, CALL_SECONDS, RETRY_SECONDS = 120.0, 10.0, 0.1
DONE = {"MemberRemove": "member not found", "MemberPromote": "can only promote a learner member"}
"""What etcd says where an attempt has worked whose answer was lost."""
SETTINGS = {
    "max-request-bytes": 8 << 20,
    "max-txn-ops": 4096,
    "quota-backend-bytes": 8 << 30,
    "snapshot-count": 10_000,
    "pre-vote": True,
    "enable-grpc-gateway": False,
    "logger": "zap",
    "log-level": "warn",
}


def configure(config: ClusterConfig, number: int, members: Sequence[Obj] = ()) -> None:
    """Writes a member's configuration. `members` are those that it joins; they count only until it has data."""
    ports, own, peer = config.layout.plane(number), config.own_etcd(number), _peer_url(config, number)
    hosts = [LOOPBACK, *filter(None, [config.peer_address])]
    name = config.plane_name(number)
    others = [f"{each['id']}={each['peer_urls'][0]}" for each in members if peer not in each["peer_urls"]]
    tls = {"trusted-ca-file": own.ca, "cert-file": own.cert, "key-file": own.key, "client-cert-auth": True}
    settings = SETTINGS | {
        "name": name,
        "data-dir": _folder(config, number),
        "listen-client-urls": ",".join(url(host, ports.etcd) for host in hosts),
        "listen-peer-urls": ",".join(url(host, ports.etcd_peer) for host in hosts),
        "advertise-client-urls": url(hosts[-1], ports.etcd),
        "initial-advertise-peer-urls": peer,
        "initial-cluster": ",".join([f"{name}={peer}", *others]),
        "initial-cluster-state": "existing" if others or _has_data(config, number) else "new",
        "initial-cluster-token": secrets.token_hex(8),
        "client-transport-security": tls,
        "peer-transport-security": tls,
    }
    write_atomically(_file(config, number), json.dumps(settings, indent=2, default=str))


def resume(config: ClusterConfig) -> None:
    """Configures the members that have data, or the first of a new etcd. A cluster with another store has none.

    Raises ClusterError where too few have data to elect a leader."""
    kept = [number for number in config.planes if _has_data(config, number)]
    if not config.has_own_etcd:
        (config.layout.state / ETCD_VOTERS).unlink(missing_ok=True)
    voters = config_file.read(config.layout.state / ETCD_VOTERS, int)
    if voters and not config.peer_address and len(kept) <= voters // 2:
        lost = ", ".join(str(_folder(config, number)) for number in range(1, voters + 1) if number not in kept)
        raise ClusterError(
            f"etcd needs more than half of its members, and these have lost their data: {lost}\n"
            "Put it back, or run `navarch backup restore WHERE --replace --old-cluster-is-gone`. "
            "docs/state/control-planes.md says how to make a backup from a member that is left"
        )
    wanted = kept or ([] if config.peer_address else [1])
    for number in config.planes:
        if config.has_own_etcd and number in wanted:
            configure(config, number)
        else:
            _file(config, number).unlink(missing_ok=True)


def complete(config: ClusterConfig, through: Sequence[str] = ()) -> None:
    """Gives each control plane here a member that votes; one that has lost its data is replaced. `through` are members on
    another machine, for a machine that joins. Raises ClusterError."""
    running = [number for number in config.planes if _file(config, number).exists()]
    if not (through or running):
        raise ClusterError(
            f"this machine has none of etcd's data. Run `navarch node remove {config.node_name} --force` on another "
            "control plane's machine, `navarch down` here, and join again"
        )
    etcd = replace(config.own_etcd(), members=tuple(through)) if through else config.own_etcd(running[0])
    for number in config.planes:
        member = _find(config, number, etcd)
        if number not in running:
            if member:
                _call(config, etcd, "MemberRemove", {"id": member["id"]})
            if through:
                _remove_learners(config, etcd)
            added = _call(config, etcd, "MemberAdd", {"peer_urls": [_peer_url(config, number)], "is_learner": True})
            configure(config, number, added["members"])
            processes.wake_supervisor(config.layout)
            member = added["member"]
        if member and member.get("is_learner"):
            _call(config, etcd, "MemberPromote", {"id": member["id"]})
    config_file.write(config.layout.state / ETCD_VOTERS, config.control_planes)
    resume(config)  # from now on a member that loses its data does not begin an etcd of its own


def open_to_peers(config: ClusterConfig) -> None:
    """Moves the members that are still on loopback to the machine's peer address, one at a time. Raises ClusterError."""
    for number in config.planes:
        if member := _find(replace(config, peer_address=""), number, config.own_etcd()):
            configure(config, number)
            processes.restart(config.layout, processes.numbered(processes.ETCD, number))
            alone = replace(config.own_etcd(), members=config.own_etcd(number).members[:1])
            _call(config, alone, "MemberUpdate", {"id": member["id"], "peer_urls": [_peer_url(config, number)]})


def addresses(config: ClusterConfig) -> tuple[str, ...]:
    """Returns where other machines reach the members of this one."""
    return tuple(host_port(config.peer_address, config.layout.plane(number).etcd) for number in config.planes)


def status(config: ClusterConfig) -> dict[str, str]:
    """Asks the members themselves what is wrong, for when no API server can tell."""
    from navarch.store.etcd.maintenance import EtcdMaintenance  # lazily: gRPC is large

    alarms = asyncio.run(EtcdMaintenance(config.own_etcd()).health()).alarms
    return {"store": "not well: " + "; ".join(alarm.message for alarm in alarms)} if alarms else {}


def remove(config: ClusterConfig, node_name: str) -> None:
    """Takes a machine's members out, unless they are the last. Raises ClusterError."""
    etcd = config.own_etcd()
    members = _call(config, etcd, "MemberList", {}, CALL_SECONDS)["members"]
    leaving = [each for each in members if each.get("name", "").partition("_")[0] == node_name]
    staying = [at.removeprefix("https://") for m in members if m not in leaving for at in m.get("client_urls", ())]
    for member in leaving if staying else ():
        _call(config, replace(etcd, members=tuple(staying)), "MemberRemove", {"id": member["id"]}, 2 * CALL_SECONDS)


def _remove_learners(config: ClusterConfig, etcd: EtcdAddress) -> None:
    """etcd has room for one learner, and a join that failed may have left one. One that is under way gets time to end."""
    deadline = time.monotonic() + 2 * CALL_SECONDS
    while learners := [each for each in _call(config, etcd, "MemberList", {})["members"] if each.get("is_learner")]:
        if time.monotonic() > deadline:
            _call(config, etcd, "MemberRemove", {"id": learners[0]["id"]})
        time.sleep(RETRY_SECONDS)


def _find(config: ClusterConfig, number: int, etcd: EtcdAddress) -> Obj | None:
    members = _call(config, etcd, "MemberList", {})["members"]
    return next((each for each in members if _peer_url(config, number) in each["peer_urls"]), None)


def _call(
    config: ClusterConfig, etcd: EtcdAddress, method: str, request: Obj, seconds: float = PATIENCE_SECONDS
) -> Obj:
    """Calls until etcd agrees: it refuses changes while it elects, and for five seconds after a member has come."""
    from navarch.store.etcd.client import EtcdClient  # lazily: gRPC is large

    async def insist() -> Obj:
        client, deadline = EtcdClient(etcd), time.monotonic() + seconds
        try:
            while True:
                try:
                    return await client.call(method, request, CALL_SECONDS)
                except UnavailableError as error:
                    if method in DONE and str(error).endswith(DONE[method]):
                        return {}
                    if time.monotonic() > deadline:
                        tail = processes.log_tail(config.layout, processes.ETCD, 3)
                        raise ClusterError(
                            f"{error}\nMore than half of its members must run. Its log ends:\n{tail}"
                        ) from None
                await asyncio.sleep(RETRY_SECONDS)
        finally:
            await client.close()

    return asyncio.run(insist())


def _peer_url(config: ClusterConfig, number: int) -> str:
    return url(config.peer_address or LOOPBACK, config.layout.plane(number).etcd_peer)


def _folder(config: ClusterConfig, number: int) -> Path:
    return config.plane_folder(number) / "etcd"


def _has_data(config: ClusterConfig, number: int) -> bool:
    return (_folder(config, number) / "member" / "wal").exists()


def _file(config: ClusterConfig, number: int) -> Path:
    return processes.etcd_file(config.layout, processes.numbered(processes.ETCD, number))
