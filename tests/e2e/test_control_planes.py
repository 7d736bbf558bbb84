"""`navarch up --control-planes 3`: any of them may die or freeze."""

from __future__ import annotations

import json
import os
import signal
import ssl
import urllib.request
from collections.abc import Generator
from pathlib import Path

import pytest
from tests.support.harness import Cluster, Network, new_cluster, run, wait_for
from tests.support.planes import leader, pids, reaches_api, run_pod, says
from tests.support.pods import container, pod
from tests.support.remains import remains

from navarch.cluster import plane_machines, planes
from navarch.cluster.adminapi import AdminApi
from navarch.why.pod import path


@pytest.fixture(scope="module")
def three(own_network: Network, archives: Path, tmp_path_factory: pytest.TempPathFactory) -> Generator[Cluster]:
    made = new_cluster("planes", tmp_path_factory.mktemp("p"), archives)
    try:
        print(made.up("--control-planes", "3"))
        node = made.config.nodes[0]
        yield made
    finally:
        made.navarch("down", check=False)
    assert not remains(node)


def test_every_control_plane_knows_why_a_pod_waits(three: Cluster) -> None:
    says(three, "apply", "-f", "-", input=json.dumps(pod("waits", container("true"), nodeSelector={"no": "where"})))
    for plane in planes.here(three.config):
        api = plane_machines.api_of(three.config, plane)
        wait_for(f"{plane.name} knows", lambda api=api: api.get(path("default", "waits"))["scheduling"])


def test_control_planes_and_etcd_come_before_the_start_of_containers(three: Cluster) -> None:
    if run("nice", "-n", "-1", "nice", check=False).stdout == run("nice").stdout:
        pytest.skip("no process can be given a higher priority here")
    runtime = os.getpriority(os.PRIO_PROCESS, three.process("containerd"))
    for number in three.config.planes:
        for pid in pids(three, number):
            assert os.getpriority(os.PRIO_PGRP, pid) < runtime


def test_audit_logs_name_the_client_and_not_the_balancer(three: Cluster) -> None:
    config = three.config
    api = AdminApi.of(config, config.nodes[0].api_url)
    wait_for("an answer", lambda: api.get("/api/v1/namespaces/audited/secrets"))

    def events() -> list[str]:
        logs = [config.plane_folder(number) / "logs" / "audit.log" for number in config.planes]
        return [line for log in logs if log.exists() for line in log.read_text().splitlines() if "audited" in line]

    assert json.loads(wait_for("it is logged", events)[0])["sourceIPs"] == [config.api_address]


def test_the_cluster_goes_on_without_its_leader(three: Cluster) -> None:
    """Freezing is the harder case: no connection breaks by itself, and the supervisor starts nothing anew."""
    config = three.config
    run_pod(three, "before", config.node_name)
    before = says(three, "get", "pod", "before", "-o", "jsonpath={.status.containerStatuses[0].containerID}")
    frozen = pids(three, leader(three)[1])
    try:
        for pid in frozen:
            os.kill(pid, signal.SIGSTOP)
        spec = {"gatewayClassName": "navarch", "listeners": [{"name": "http", "port": 80, "protocol": "HTTP"}]}
        gateway = {"apiVersion": "gateway.networking.k8s.io/v1", "kind": "Gateway", "metadata": {"name": "g"}}
        says(three, "apply", "-f", "-", input=json.dumps(gateway | {"spec": spec}))
        run_pod(three, "after", config.node_name)
        reaches_api(three, "before")
        says(three, "wait", "--for=condition=Programmed", "gateway/g")
        says(three, "rollout", "status", "daemonset/g-gateway")
        health = f"https://127.0.0.1:{config.layout.scheduler_port}/healthz"
        tls = ssl.create_default_context(cafile=config.pki / "ca.crt")
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}), urllib.request.HTTPSHandler(context=tls))
        wait_for("the new scheduler answers", lambda: opener.open(health, timeout=10).read() == b"ok")
    finally:
        for pid in frozen:
            os.kill(pid, signal.SIGKILL)
    wait_for("all is well again", lambda: three.navarch("status"))
    assert before in says(three, "get", "pod", "before", "-o", "jsonpath={.status.containerStatuses[0].containerID}")


def test_it_comes_back_with_its_data_although_a_member_has_lost_its_own(three: Cluster) -> None:
    says(three, "apply", "-f", "-", input='{"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "kept"}}')
    three.navarch("down", "--keep-data")
    assert "not well: etcd at" in three.navarch("status", check=False).stdout, "also without an API server"
    (three.place.state / "etcd").rename(three.place.state / "lost")
    second = three.config.plane_folder(2) / "etcd"
    aside = second.rename(three.place.state / "aside")
    refusal = three.navarch("up", check=False).stderr
    aside.rename(second)
    assert str(second) in refusal and "navarch backup restore" in refusal, "two are too many"
    print(three.up())
    assert "refused" not in three.navarch("status", check=False).stdout, "no alarm is left of the member's absence"
    says(three, "get", "secret", "kept")
    etcd = three.config.own_etcd()
    members = ",".join(f"https://{each}" for each in etcd.members)
    ask = "etcdctl", f"--endpoints={members}", f"--cacert={etcd.ca}", f"--cert={etcd.cert}", f"--key={etcd.key}"
    wait_for("all members work", lambda: run(*ask, "endpoint", "health"))
    assert run(*ask, "member", "list").stdout.count(", false") == 3, "all vote"


@pytest.mark.parametrize("words", ["--control-planes 1", "--api-port 7000", "--store embedded"])
def test_what_they_rest_on_cannot_change(three: Cluster, words: str) -> None:
    assert f"Error: {words.split()[0]}: " in three.navarch("up", *words.split(), check=False).stderr
