"""A cluster outgrows its machine: control planes join, and the machine that it began on is lost."""

from __future__ import annotations

from collections.abc import Generator
from contextlib import closing

import pytest
from tests.support.harness import build_archives, new_cluster, wait_for
from tests.support.machines import Machine, Site
from tests.support.planes import reaches_api, run_pod, says

from navarch.cluster import processes
from navarch.cluster.adminapi import AdminApi


@pytest.fixture
def site(tmp_path_factory: pytest.TempPathFactory) -> Generator[Site]:
    with closing(Site(tmp_path_factory.mktemp("m"), build_archives())) as made:
        yield made


def test_a_cluster_grows_on_its_machine_beside_another(site: Site, tmp_path_factory: pytest.TempPathFactory) -> None:
    first = site.add("one")
    first.up("--store", "etcd", "--nodes", "2", "--encrypted")
    run_pod(first, "before", first.config.nodes[1].name)
    first.up("--control-planes", "3")
    first.navarch("token", "create", "--control-plane")
    reaches_api(first, "before")
    beside = Machine(first.host, first.address, new_cluster("beside", tmp_path_factory.mktemp("b"), build_archives()))
    try:
        beside.up("--control-planes", "2")
    finally:
        beside.navarch("down")
    assert wait_for("all is well", lambda: first.navarch("status")).stdout.count("control plane ") == 3


def test_the_cluster_outlives_its_first_machine(site: Site) -> None:
    first, second, third, worker = (
        site.add("one"),
        site.add("two"),
        site.add("far", "far"),
        site.add("worker", "far"),
    )
    first.up("--store", "etcd")
    plain = first.navarch("token", "create").stdout
    worker.join(plain)
    run_pod(first, "before", "worker")
    line = first.navarch("token", "create", "--control-plane").stdout
    assert "it is not this token's" in second.join(line, "--certificate-key", "0" * 64, check=False).stderr
    assert "forbidden" in second.join(plain, *line.split()[-2:], check=False).stderr
    assert "has a node worker" in second.join(line, "--node-name", "worker", check=False).stderr
    print(second.join(line).stdout, third.join(line).stdout)
    wait_for("the worker knows", lambda: third.address in (worker.place.state / "control-planes.json").read_text())

    site.router.ip("link set to-one nomaster")
    run_pod(second, "after", "worker")
    processes.restart(worker.place, processes.BALANCER)
    reaches_api(third, "before")
    assert says(third, "get", "pod", "before", "-o", "jsonpath={..restartCount}") == "0"
    with first.host.entered():
        wait_for("the one that is cut off says so", lambda: not AdminApi.of(first.config).ready())

    name = first.config.node_name
    lost = '{"status": {"conditions": [{"type": "Ready", "status": "Unknown"}]}}'  # as it would be a minute later
    says(second, "patch", "node", name, "--subresource=status", "-p", lost)
    second.navarch("node", "remove", name, "--force")
    assert "no answer" not in third.navarch("down").stdout
    says(second, "delete", "node", "far", "--ignore-not-found")  # a write, which the last one decides alone
    assert wait_for("all is well", lambda: second.navarch("status")).stdout.count("control plane ") == 1
