"""`navarch up --store`: a cluster moves from the embedded store to an etcd of its own, and another rests on somebody else's."""

from __future__ import annotations

import asyncio
import shutil
import subprocess
from collections.abc import Generator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from uuid import uuid4

import pytest
from tests.support.etcd import Etcd
from tests.support.harness import Cluster, Network, new_cluster, run, wait_for
from tests.support.remains import remains

from navarch.cluster import store_choice


@pytest.fixture
def fresh(own_network: Network, archives: Path, tmp_path_factory: pytest.TempPathFactory) -> Generator[Cluster]:
    made = new_cluster("store", tmp_path_factory.mktemp("s"), archives)
    yield made
    made.navarch("down", check=False)


def move_under_writes(cluster: Cluster, store: str) -> None:
    """Every write that was acknowledged is there afterwards, and no revision runs backwards."""
    written: dict[str, int] = {}

    def write() -> None:
        name = f"m-{uuid4()}"
        done = cluster.kubectl("create", "configmap", name, "-o=jsonpath={.metadata.resourceVersion}", check=False)
        if done.returncode == 0:
            written[name] = int(done.stdout)

    write()
    with ThreadPoolExecutor() as threads:
        moving = threads.submit(cluster.up, "--store", store)
        while not moving.done():
            write()
        moving.result()
    write()
    assert written.keys() <= {each["metadata"]["name"] for each in cluster.get("configmaps")["items"]}
    assert len(written) > 1 and list(written.values()) == sorted(written.values())


def test_a_running_cluster_moves_to_its_own_etcd_and_back(fresh: Cluster) -> None:
    fresh.up()
    fresh.kubectl("create", "secret", "generic", "kept")
    move_under_writes(fresh, "etcd")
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
    move_under_writes(fresh, "embedded")
    fresh.get("secret", "later")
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


def test_an_etcd_that_has_lost_its_data_does_not_start_empty(fresh: Cluster) -> None:
    fresh.up("--store", "etcd")
    fresh.navarch("down", "--keep-data")
    shutil.rmtree(fresh.place.state / "etcd")
    assert "navarch backup restore" in fresh.navarch("up", check=False).stderr
