"""`navarch up --store`: a cluster moves from the embedded store to an etcd of its own, and another rests on somebody else's."""

from __future__ import annotations

import asyncio
import shlex
import subprocess
from collections.abc import Generator
from pathlib import Path

import pytest
from tests.support.etcd import Etcd
from tests.support.harness import Cluster, Network, new_cluster, run, wait_for
from tests.support.remains import remains

from navarch.cluster import store_choice
from navarch.machinery.clock import RealWorld
from navarch.store import engines
from navarch.store.interface import OWN, Write


@pytest.fixture
def fresh(own_network: Network, archives: Path, tmp_path_factory: pytest.TempPathFactory) -> Generator[Cluster]:
    made = new_cluster("store", tmp_path_factory.mktemp("s"), archives)
    yield made
    made.navarch("down", check=False)


async def copy(source: str, target: str) -> None:
    store = await engines.open_store(engines.parse(target), RealWorld())
    async for page in engines.snapshot(engines.parse(source)):
        await store.commit([Write(kv.key, kv.value, 0) for kv in page.kvs if not kv.key.startswith(OWN)])
    await store.close()


def test_a_cluster_moves_to_its_own_etcd_only_with_its_objects(fresh: Cluster) -> None:
    fresh.up()
    fresh.kubectl("create", "secret", "generic", "kept")
    refusal = fresh.navarch("up", "--store", "etcd", check=False).stderr
    assert "that store is empty" in refusal and "navarch store copy" in refusal
    asyncio.run(copy(*shlex.split(refusal.splitlines()[-1])[-2:]))
    fresh.up("--store", "etcd")
    fresh.get("secret", "kept")
    config = fresh.config
    etcd, pki = config.own_etcd(), config.pki
    ask = (
        "etcdctl",
        f"--endpoints=https://{etcd.members[0]}",
        f"--cacert={etcd.ca}",
        "get",
        "/",
        "--prefix",
        "--keys-only",
    )
    fresh.kubectl("create", "secret", "generic", "later")
    assert "default/later" in run(*ask, f"--cert={etcd.cert}", f"--key={etcd.key}").stdout
    assert run(
        *ask, f"--cert={pki}/admin.crt", f"--key={pki}/admin.key", "--command-timeout=1s", check=False
    ).returncode
    fresh.navarch("down")
    assert not remains(config.nodes[0])


def test_a_cluster_rests_on_somebody_elses_etcd(fresh: Cluster, tmp_path: Path) -> None:
    etcd = Etcd(tmp_path, 1, True, ())
    refusal = fresh.navarch("up", "--store", "etcd://localhost?ca=/nowhere", check=False).stderr
    assert "/nowhere cannot be read" in refusal and not fresh.place.state.exists()
    etcd.start(0)
    try:
        asyncio.run(etcd.leader())
        fresh.up("--store", str(etcd.address))
        assert not fresh.config.database.exists()
        fresh.navarch("down")
        assert not store_choice.is_empty(etcd.address)
    finally:
        etcd.kill(0)


def test_two_api_processes_and_etcdctl_share_the_embedded_store(fresh: Cluster) -> None:
    fresh.up("--api-processes=2", "--etcd-socket")
    wait_for("the second process", lambda: 'process="1"' in fresh.kubectl("get", "--raw", "/metrics").stdout, 60)
    endpoint = f"--endpoints=unix://{fresh.config.etcd_socket_path}"
    found = subprocess.check_output(["etcdctl", endpoint, "get", "--prefix", "--keys-only", "/registry/core/nodes/"])
    assert len(found.split()) == 1
