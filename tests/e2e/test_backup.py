"""The machine of the control plane loses everything. After a restore, a node that had joined comes back by itself."""

from __future__ import annotations

from collections.abc import Generator
from contextlib import closing
from pathlib import Path

import pytest
from tests.support.harness import Network, wait_for
from tests.support.machines import Machine, Site
from tests.support.pods import container, pod

from navarch.cluster import processes


@pytest.fixture
def site(network: Network, archives: Path, tmp_path_factory: pytest.TempPathFactory) -> Generator[Site]:
    with closing(Site(tmp_path_factory.mktemp("b"), archives)) as made:
        yield made


def start(first: Machine, *names: str) -> None:
    waits = container("cat /proc/sys/kernel/random/uuid; exec sleep 3600")
    first.apply(*(pod(name, waits, nodeName="worker", terminationGracePeriodSeconds=1) for name in names))


def life_of(first: Machine, name: str) -> str:
    """Returns what tells one run of a container from another."""
    return wait_for(f"{name} runs", lambda: first.kubectl("logs", name, check=False).stdout, 120)


@pytest.mark.timeout(600)
def test_a_lost_control_plane_is_restored_and_its_node_comes_back(site: Site, tmp_path: Path) -> None:
    first, worker = site.add("lost"), site.add("worker")
    where = str(tmp_path / "backups"), "--key-file", str(tmp_path / "key")
    first.up()
    worker.join(first.navarch("token", "create").stdout)
    start(first, "stays", "deleted")
    stays, deleted = life_of(first, "stays"), life_of(first, "deleted")
    first.navarch("backup", "create", *where)
    first.kubectl("delete", "pod", "deleted")
    authority = (first.config.pki / "ca.crt").read_text()
    first.navarch("down")

    assert "isolated" in first.navarch("backup", "restore", *where, "--store", "etcd").stdout
    assert first.get("pod", "deleted") and first.kubectl("logs", "stays", check=False).returncode
    assert (first.config.pki / "ca.crt").read_text() != authority
    assert not processes.process(first.place, processes.NODE)

    first.navarch("backup", "activate")
    wait_for("it runs anew", lambda: not first.kubectl("exec", "deleted", "--", "true", check=False).returncode, 120)
    assert life_of(first, "stays") == stays and life_of(first, "deleted") != deleted

    first.navarch("backup", "create", *where)
    assert "--replace" in first.navarch("backup", "restore", *where, check=False).stderr
    first.navarch("backup", "restore", *where, "--replace", "--old-cluster-is-gone")
    start(first, "later")
    assert life_of(first, "later") and life_of(first, "stays") == stays
