"""Machines join a cluster, live in it, and leave: one on the same link, one behind a router, and a local node of the first."""

from __future__ import annotations

import base64
import json
import shlex
import ssl
import time
from collections.abc import Generator
from contextlib import closing
from dataclasses import replace
from pathlib import Path

import pytest
from tests.support.harness import Network, wait_for
from tests.support.machines import Machine, Site
from tests.support.pods import container, pod
from tests.support.registries import push
from tests.support.remains import remains

from navarch.cluster import discovery, lifecycle, pki, processes, state
from navarch.cluster.errors import ClusterError
from navarch.controllers.certificates.authority import CertificateAuthority
from navarch.kubelet.certificate_manager import new_request
from navarch.node import runtime, shims
from navarch.node.config import STARTED
from navarch.node.identity import IdentityFiles
from navarch.node.preload import archive

WHO_ASKS = """mkdir -p /tmp/cgi-bin; printf '#!/bin/sh\\necho; echo $REMOTE_ADDR' >/tmp/cgi-bin/who; chmod +x /tmp/cgi-bin/who
head -c 100000 /dev/zero >/tmp/large; exec httpd -f -p 80 -h /tmp"""


@pytest.fixture(scope="module")
def site(network: Network, archives: Path, tmp_path_factory: pytest.TempPathFactory) -> Generator[Site]:
    with closing(Site(tmp_path_factory.mktemp("j"), archives)) as made:
        yield made


@pytest.fixture(scope="module")
def first(site: Site) -> Machine:
    made = site.add("first")
    made.up()
    return made


@pytest.fixture(scope="module")
def line(site: Site, first: Machine) -> str:
    """The line to join with. The API server is closed before it, and open after it, in the same process."""
    before = first.process("control-plane")
    with pytest.raises(ConnectionRefusedError):
        site.router.ask(first.address, first.config.api_port)
    done = first.navarch("token", "create")
    assert f"open to this machine's network, at https://{first.address}:" in done.stderr
    first.up("--nodes", "2")
    assert first.process("control-plane") == before
    return done.stdout


@pytest.fixture(scope="module")
def near(site: Site, line: str) -> Machine:
    made = site.add("near")
    made.join(line)
    return made


@pytest.fixture(scope="module")
def far(site: Site, first: Machine, line: str) -> Machine:
    """It begins with what a join leaves that is killed while it waits for its certificates."""
    made = site.add("far", "far")
    lifecycle.configure(replace(first.config.nodes[0], name="far", layout=made.place))
    made.join(line)
    return made


def test_pods_of_all_machines_reach_each_other_and_the_cluster(
    site: Site, first: Machine, near: Machine, far: Machine
) -> None:
    nodes = [node["metadata"]["name"] for node in first.get("nodes")["items"]]
    assert len(nodes) == 4
    first.apply(*(pod(node, container(WHO_ASKS), nodeName=node, terminationGracePeriodSeconds=0) for node in nodes))
    first.kubectl("wait", "--for=condition=Ready", "pods", "--all", "--timeout=90s")
    addresses = {
        p["metadata"]["name"]: [each["ip"] for each in p["status"]["podIPs"]] for p in first.get("pods")["items"]
    }
    site.router.serve(7)

    def says(node: str, script: str) -> str:
        return first.kubectl("exec", node, "--", "timeout", "20", "sh", "-ec", script).stdout

    for node, (four, six) in addresses.items():
        others = " ".join(f"{a} [{b}]" for name, (a, b) in addresses.items() if name != node)
        script = f"for to in {others}; do wget -qO- http://$to/cgi-bin/who; wget -qO- http://$to/large | wc -c; done"
        seen = wait_for(f"{node} reaches all", lambda node=node, script=script: says(node, script))
        assert seen.split() == [f"[::ffff:{four}]", "100000", f"[{six}]", "100000"] * 3
        says(node, "nc kubernetes.default 443 </dev/null")
        assert says(node, "echo | nc 192.0.2.1 7") == f"router {site.machines.get(node, first).address}"
    first.kubectl("delete", "pods", "--all")


def test_a_later_local_node_has_the_loaded_images_before_it_takes_pods(first: Machine, line: str) -> None:
    machine, later = (node.layout for node in first.config.nodes)
    assert later.loaded_images.read_text() == machine.loaded_images.read_text()
    assert later.loaded_images.stat().st_mtime <= (later.run / STARTED).stat().st_mtime


def test_all_nodes_pull_from_the_registry_of_the_first_machine(first: Machine, far: Machine) -> None:
    first.navarch("image", "registry")
    with first.host.entered():
        push(archive(first.config.layout, "busybox", "busybox:latest"), "localhost:5000/own:1")
    wait_for("the other machine knows the registry", (far.place.registries / "localhost:5000/hosts.toml").exists)
    for node in (first.config.nodes[1].name, "far"):
        first.apply(
            pod(f"own-{node}", container("true", image="localhost:5000/own:1"), nodeName=node, restartPolicy="Never")
        )
    first.kubectl("wait", "--for=jsonpath={.status.phase}=Succeeded", "pods", "--all", "--timeout=60s")
    first.kubectl("delete", "pods", "--all")
    first.navarch("image", "registry", "--off")


def test_a_node_has_its_own_identity_and_nothing_else(first: Machine, near: Machine, line: str) -> None:
    own = "--kubeconfig", str(IdentityFiles(near.place).kubeconfig)
    assert "system:node:near" in near.kubectl(*own, "auth", "whoami").stdout
    assert "Forbidden" in near.kubectl(*own, "get", "secrets", "-A", check=False).stderr
    files = [path for pattern in ("*", "*/*") for path in near.place.state.glob(pattern) if path.is_file()]
    assert {path.name for path in files if b"PRIVATE KEY" in path.read_bytes()} == {"client.pem", "serving.pem"}
    assert not any(shlex.split(line)[4].encode() in path.read_bytes() for path in files)
    assert "run this there" in near.navarch("kubeconfig", check=False).stderr
    assert "Ready" in near.navarch("status").stdout
    assert "This machine is node near" in near.join(line).stdout


def test_the_administrator_is_a_bound_group_with_a_way_back(first: Machine) -> None:
    binding = first.get("clusterrolebinding", pki.ADMINISTRATORS)
    first.kubectl("delete", "clusterrolebinding", pki.ADMINISTRATORS, "--wait=false")
    assert "Forbidden" in first.kubectl("get", "pods", check=False).stderr
    role = f"--clusterrole={binding['roleRef']['name']}", f"--group={pki.ADMINISTRATORS}"
    first.kubectl(
        "--kubeconfig",
        str(pki.paths(first.config).break_glass),
        "create",
        "clusterrolebinding",
        pki.ADMINISTRATORS,
        *role,
    )
    first.kubectl("get", "pods")


def test_a_join_that_cannot_be_says_why_and_leaves_nothing(
    site: Site, first: Machine, near: Machine, line: str
) -> None:
    other = site.add("other")

    def refusal(typed: str, *more: str) -> str:
        done = other.join(typed, *more, check=False)
        assert done.returncode and not other.place.state.exists()
        return done.stderr

    short, stolen = (first.navarch("token", "create", "--ttl", ttl).stdout for ttl in ("1ms", "0"))
    token = shlex.split(stolen)[4]
    listed = first.navarch("token", "list").stdout
    assert token[:6] in listed and token[7:] not in listed
    first.navarch("token", "delete", token[:6])
    for stale in (short, stolen):
        assert "--token: the cluster does not know it" in refusal(stale)
    assert 'a node "near" exists already' in refusal(line, "--node-name", "near")
    assert "has another authority" in refusal(line, "--ca-cert-hash", "sha256:" + "0" * 64)
    assert "no API server answers" in refusal(line.replace(first.address, near.address))
    other.host.ip(f"route add {first.config.spec.service_cidrs[0]} dev eth0")
    assert "overlaps with" in refusal(line)
    words = shlex.split(line)
    with other.host.entered(), pytest.raises(ClusterError, match="clock is 60 minutes behind"):
        discovery.authority(words[2], words[6], time.time() - 3600)


def test_certificates_are_renewed_without_a_restart(first: Machine, near: Machine) -> None:
    files, ca = IdentityFiles(near.place), CertificateAuthority(*pki.paths(first.config).authority())
    (node,) = state.nodes(near.place)
    aged: dict[Path, bytes] = {}
    for file, addresses, usage in ((files.client, (), "client auth"), (files.serving, node.addresses(), "server auth")):
        key, request = new_request("near", addresses)
        aged[file] = ca.sign(request, ["digital signature", usage], 10_000, time.time() - 8_000) + key
        file.write_bytes(aged[file])
    processes.restart(near.place, processes.NODE)  # it would look at the files within a minute
    wait_for("both are new", lambda: all(file.read_bytes() != old for file, old in aged.items()))
    running = near.process("node")
    with first.host.entered():
        shown = wait_for("the kubelet", lambda: ssl.get_server_certificate((near.address, node.layout.kubelet_port)))
    assert shown in files.serving.read_text()
    issued = [base64.b64decode(each["status"].get("certificate", "")) for each in first.get("csr")["items"]]
    assert any(pem and pem in files.client.read_bytes() for pem in issued)
    assert first.kubectl("get", "--raw", "/api/v1/nodes/near/proxy/healthz").stdout == "ok"
    assert near.process("node") == running


def test_the_api_server_takes_a_new_name_while_it_runs(first: Machine, line: str) -> None:
    named = "get", "nodes", "--tls-server-name", "k8s.example"
    assert "not k8s.example" in first.kubectl(*named, check=False).stderr
    assert "https://k8s.example:" in first.navarch("token", "create", "--address", "k8s.example").stdout
    first.kubectl(*named)


def test_a_drain_keeps_to_budgets_and_spares_what_nobody_would_replace(first: Machine, near: Machine) -> None:
    template = {
        "metadata": {"labels": {"app": "one"}},
        "spec": pod("", nodeSelector={"kubernetes.io/hostname": "near"})["spec"],
    }
    spec = {"selector": {"matchLabels": {"app": "one"}}, "template": template}
    first.apply(
        {"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": "one"}, "spec": spec},
        pod("bare", nodeName="near"),
    )
    first.kubectl("create", "pdb", "one", "--selector=app=one", "--min-available=1")
    first.kubectl("rollout", "status", "deployment/one", "--timeout=60s")
    assert "default/bare; --force" in first.navarch("node", "drain", "near", check=False).stderr
    assert (
        "disruption budget" in first.navarch("node", "drain", "near", "--force", "--timeout", "1s", check=False).stderr
    )
    first.kubectl("delete", "pdb", "one")
    first.navarch("node", "drain", "near", "--force")
    assert not first.get("pods", "--field-selector", "spec.nodeName=near")["items"]
    first.kubectl("delete", "deployment", "one")
    first.kubectl("uncordon", "near")


def test_a_partition_heals_without_a_doubled_pod(site: Site, first: Machine, near: Machine, far: Machine) -> None:
    def placed() -> tuple[str, str]:
        found = first.get("pod", "only-0")
        return found["spec"]["nodeName"], found["status"]["phase"]

    impatient = {"operator": "Exists", "effect": "NoExecute", "tolerationSeconds": 1}
    template = {
        "metadata": {"labels": {"app": "only"}},
        "spec": pod("", nodeSelector={"only": "here"}, tolerations=[impatient])["spec"],
    }
    spec = {"selector": {"matchLabels": {"app": "only"}}, "template": template}
    first.kubectl("label", "node", "far", "only=here")
    first.apply({"apiVersion": "apps/v1", "kind": "StatefulSet", "metadata": {"name": "only"}, "spec": spec})
    wait_for("it runs", lambda: placed() == ("far", "Running"))
    first.kubectl("label", "node", "far", "only-")
    first.kubectl("label", "node", "near", "only=here")
    site.router.ip("link set to-far nomaster")
    try:
        first.kubectl("wait", "--for=jsonpath={.metadata.deletionTimestamp}", "pod/only-0", "--timeout=110s")
        assert "would run twice" in first.navarch("node", "remove", "far", check=False).stderr
        assert placed() == ("far", "Running") and shims.running(far.place)
    finally:
        site.router.ip("link set to-far master far")
    wait_for("it runs elsewhere", lambda: placed() == ("near", "Running"), 120)
    assert "RUNNING" not in runtime.ctr(far.place, "tasks", "list")
    wait_for("the node has cleaned up", lambda: not shims.running(far.place))
    first.kubectl("delete", "statefulset", "only", "--cascade=foreground")


def test_the_api_server_is_not_closed_to_its_own_nodes(first: Machine, near: Machine) -> None:
    before = first.config
    refusal = first.navarch("up", "--bind-address", "127.0.0.1", check=False).stderr
    assert "would lose the API server" in refusal and "near" in refusal
    assert first.config == before


def test_the_cluster_follows_its_first_machine_to_another_address(first: Machine, near: Machine, far: Machine) -> None:
    old, first.address = first.address, "192.0.2.99"
    first.host.ip(f"address delete {old}/24 dev eth0", f"address add {first.address}/24 dev eth0")
    first.host.ip("route replace default via 192.0.2.1")
    wait_for("the node has it", lambda: first.address in str(first.get("node", first.config.node_name)))
    line = first.navarch("token", "create").stdout
    for machine in (near, far):
        assert f"of https://{first.address}:" in machine.join(line).stdout
    (endpoint,) = first.get("endpointslice", "kubernetes")["endpoints"]
    assert endpoint["addresses"] == [first.config.api_address], "network policies name it, so it must not move"


def test_pods_follow_their_node_into_another_range(first: Machine, near: Machine) -> None:
    first.apply(pod("moves", nodeName="near"))
    first.kubectl("wait", "--for=condition=Ready", "pod/moves", "--timeout=60s")
    node = first.get("node", "near")
    node["spec"] = {"podCIDR": "10.244.99.0/24", "podCIDRs": ["10.244.99.0/24", "fd00:10:244:99::/64"]}
    first.kubectl("replace", "--force", "-f", "-", input=json.dumps(node))
    processes.restart(near.place, processes.NODE)
    wait_for("its address", lambda: first.get("pod", "moves")["status"]["podIP"].startswith("10.244.99."), 150)
    first.kubectl("delete", "pod", "moves")


def test_nodes_come_back_as_after_a_restart_of_their_machines(first: Machine, near: Machine) -> None:
    for machine in (near, first):
        machine.navarch("down", "--keep-data")
    with first.host.entered():
        for node in reversed(first.config.nodes):  # as systemd does it: nothing but the supervisors
            processes.start_supervisor(node.layout)
    near.navarch("up")
    for name in ("near", first.config.nodes[1].name):
        first.apply(
            pod(name, container("nc kubernetes.default 443 </dev/null"), nodeName=name, restartPolicy="OnFailure")
        )
        first.kubectl("wait", "--for=jsonpath={.status.phase}=Succeeded", f"pod/{name}", "--timeout=90s")


def test_a_joined_node_follows_when_its_cluster_is_hardened(first: Machine, near: Machine) -> None:
    def confines_pods() -> bool:
        shown = json.loads(first.kubectl("get", "--raw", "/api/v1/nodes/near/proxy/configz").stdout)["kubeletconfig"]
        return shown["seccompDefault"] and shown["podPidsLimit"] > 0

    wait_for("it does not yet", lambda: not confines_pods())
    first.up("--hardened")
    wait_for("the node follows", confines_pods)
    assert near.place.state.stat().st_mode & 0o777 == 0o700


def test_removed_nodes_leave_nothing(first: Machine, far: Machine) -> None:
    own, local = first.config.nodes
    (remote,) = state.nodes(far.place)
    assert "runs the control plane" in first.navarch("node", "remove", own.name, check=False).stderr
    first.kubectl("wait", "--for=condition=Ready", "nodes", "--all", "--timeout=90s")
    for node in (local, remote):
        first.navarch("node", "remove", node.name)
    assert {local.name, remote.name}.isdisjoint(node["metadata"]["name"] for node in first.get("nodes")["items"])
    assert "no longer part of" in far.navarch("up", check=False).stderr
    far.navarch("down")
    with far.host.entered():
        assert remains(remote) == remains(local) == []
    assert local.layout.label not in first.host.run("ip", "netns").stdout
    first.navarch("down")
    for machine in (first, far):
        assert not machine.host.run("nft", "list", "tables").stdout
        assert len(machine.host.run("ip", "-o", "link").stdout.splitlines()) == 2
