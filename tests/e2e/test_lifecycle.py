"""A cluster's life on its machine: two side by side, parts that are killed, and nothing left in the end."""

from __future__ import annotations

import os
import shutil
import signal
import time
from collections.abc import Generator
from contextlib import suppress
from pathlib import Path
from typing import Any

import pytest
from tests.support.harness import BIN, Cluster, Network, new_cluster, run, wait_for
from tests.support.pods import container, pod
from tests.support.remains import remains

from navarch import testing
from navarch.cluster import state
from navarch.kubelet.configuration import KIND, VERSION
from navarch.kubelet.cpu_manager import parse
from navarch.node import shims
from navarch.node.layout import MachineLayout
from navarch.node.node_paths import KUBELET

UNFRIENDLY = {
    "HTTPS_PROXY": "http://127.0.0.1:9",
    "http_proxy": "http://127.0.0.1:9",
    "LC_ALL": "C",
    "TZ": "Asia/Tokyo",
}
PARTS = ("supervisor", "containerd", "control-plane", "node")


@pytest.fixture(scope="module")
def beside(network: Network, archives: Path, tmp_path_factory: pytest.TempPathFactory) -> Generator[Cluster]:
    """A second cluster next to the session's, brought up from an unfriendly environment."""
    made = new_cluster("beside", tmp_path_factory.mktemp("beside"), archives)
    friendly = made.environment
    made.environment = friendly | UNFRIENDLY
    made.up(umask=0)
    made.environment = friendly
    yield made
    made.navarch("down", check=False)


def start(cluster: Cluster, name: str) -> dict[str, Any]:
    """A pod that runs; its container's status."""
    script = "trap 'exit 0' TERM; while true; do sleep 0.2; done"
    cluster.kubectl("run", name, "--image=busybox", "--", "sh", "-c", script)
    cluster.kubectl("wait", "--for=condition=Ready", f"pod/{name}", "--timeout=60s")
    return cluster.get("pod", name)["status"]["containerStatuses"][0]


def ready(cluster: Cluster) -> bool:
    listed = cluster.kubectl("get", "nodes", check=False).stdout
    return " Ready " in listed


def kill(cluster: Cluster, part: str) -> int:
    """SIGKILLs a part of the cluster; returns once another process has its place."""
    before = cluster.process(part)
    os.kill(before, signal.SIGKILL)

    def replaced() -> int:
        after = cluster.process(part)
        os.kill(after, 0)
        return after if after != before else 0

    return wait_for(f"a new {part}", replaced)


def test_two_clusters_do_not_meet(cluster: Cluster, beside: Cluster) -> None:
    one, other = cluster.config, beside.config
    assert {one.spec.pod_cidrs[0], one.spec.service_cidrs[0], one.layout.bridge, one.layout.table}.isdisjoint(
        {other.spec.pod_cidrs[0], other.spec.service_cidrs[0], other.layout.bridge, other.layout.table}
    )
    start(beside, "here")
    address = beside.get("pod", "here")["status"]["podIP"]
    assert address.startswith(other.spec.pod_cidrs[0].rpartition(".0.0")[0])
    assert "NotFound" in cluster.kubectl("get", "pod", "here", check=False).stderr


def test_two_clusters_want_one_node_port(cluster: Cluster, beside: Cluster, network: Network) -> None:
    """Who came first keeps it, and the other's Service says why it is not reached there."""
    port = {"port": 80, "targetPort": 80, "nodePort": 30123}
    service = {"apiVersion": "v1", "kind": "Service", "metadata": {"name": "wanted"}}

    def holders() -> list[str]:
        tables = [c.config.layout.table for c in (cluster, beside)]
        return [t for t in tables if "30123" in run("nft", "list", "map", "ip", t, "node-ports").stdout]

    for each in (cluster, beside):
        each.apply({**service, "spec": {"type": "NodePort", "ports": [port]}})
        wait_for("the first has the port", lambda: holders() == [cluster.config.layout.table])
    told = wait_for(
        "the second says so", lambda: beside.get("events", "--field-selector=reason=NodePortInUse")["items"]
    )
    assert "30123/TCP" in told[0]["message"] and cluster.config.layout.table in told[0]["message"]
    cluster.kubectl("delete", "service/wanted")
    wait_for("the second has it then", lambda: holders() == [beside.config.layout.table])
    beside.kubectl("delete", "service/wanted")


def test_agents_in_the_machines_own_namespace_find_the_kubelets_folder(cluster: Cluster, beside: Cluster) -> None:
    """It is the first cluster's. What they mount there is mounted for pods."""
    start(beside, "second")
    if not KUBELET.samefile(cluster.config.layout.state / "kubelet"):
        pytest.skip("somebody else's kubelet is here")
    folder = KUBELET / "plugins" / "agent"
    folder.mkdir(parents=True)
    run("mount", "-t", "tmpfs", "agent", str(folder))
    try:
        (folder / "from-agent").touch()
        volume = {"name": "k", "hostPath": {"path": str(KUBELET)}}
        mount = {"name": "k", "mountPath": "/k", "mountPropagation": "HostToContainer"}
        made = pod("agent", container(volumeMounts=[mount]), volumes=[volume])
        for each in (cluster, beside):
            each.apply(made)
            each.kubectl("wait", "--for=condition=Ready", "pod/agent", "--timeout=60s")
        look = ("exec", "agent", "--", "ls", "/k/plugins/agent")
        assert "from-agent" in cluster.kubectl(*look).stdout
        assert "No such file" in beside.kubectl(*look, check=False).stderr
    finally:
        run("umount", str(folder))
        folder.rmdir()
    for each in (cluster, beside):
        each.kubectl("delete", "pod", "agent", "--grace-period=1")


def test_other_users_of_the_machine_reach_nothing(beside: Cluster) -> None:
    """Volumes are open to all, and may hold set-uid files. It was brought up by a shell without a umask."""
    start(beside, "open")
    config = beside.config
    assert [oct(folder.stat().st_mode & 0o7777) for folder in (config.layout.state, config.layout.run)] == [
        "0o750",
        "0o750",
    ]
    for folder in (
        config.layout.state_root,
        config.pki,
        config.layout.logs,
        config.layout.state / "kubelet",
        config.layout.state / "manifests",
    ):
        assert folder.stat().st_mode & 0o022 == 0, folder
    written = [path for path in config.layout.state.glob("*") if path.is_file() and path.stat().st_mode & 0o022]
    assert written == []


def test_a_second_up_changes_nothing(beside: Cluster) -> None:
    processes = {part: beside.process(part) for part in PARTS}
    node = beside.get("nodes")["items"][0]["metadata"]["uid"]
    started = start(beside, "stays")
    beside.up()
    assert {part: beside.process(part) for part in PARTS} == processes
    assert beside.get("nodes")["items"][0]["metadata"]["uid"] == node
    assert beside.get("pod", "stays")["status"]["containerStatuses"][0]["containerID"] == started["containerID"]


@pytest.mark.parametrize("part", ["node", "control-plane", "containerd", "supervisor", "all"])
def test_pods_outlive_what_is_killed(beside: Cluster, part: str) -> None:
    name = f"outlives-{part}"
    started = start(beside, name)
    if part in ("supervisor", "all"):
        for each in PARTS if part == "all" else [part]:
            os.kill(beside.process(each), signal.SIGKILL)
        beside.up()
    else:
        kill(beside, part)
    wait_for("the API answers and the node is ready", lambda: ready(beside))
    start(beside, f"after-{part}")
    status = beside.get("pod", name)["status"]
    assert status["phase"] == "Running"
    assert status["containerStatuses"][0]["containerID"] == started["containerID"]
    assert status["containerStatuses"][0]["restartCount"] == 0
    beside.kubectl("delete", "pod", name, f"after-{part}", "--grace-period=1")


def test_a_ready_pod_stays_ready_while_the_node_restarts(beside: Cluster) -> None:
    """Its probe is slow, and its ConfigMap has gone meanwhile: neither makes it unready."""
    beside.kubectl("create", "configmap", "gone", "--from-literal=a=b")
    probe = {"exec": {"command": ["true"]}, "periodSeconds": 30}
    made = {
        "apiVersion": "v1",
        "kind": "Pod",
        "metadata": {"name": "ready"},
        "spec": {
            "terminationGracePeriodSeconds": 1,
            "volumes": [{"name": "v", "configMap": {"name": "gone"}}],
            "containers": [
                {
                    "name": "c",
                    "image": "nginx",
                    "readinessProbe": probe,
                    "volumeMounts": [{"name": "v", "mountPath": "/v"}],
                }
            ],
        },
    }
    beside.apply(made)
    beside.kubectl("wait", "--for=condition=Ready", "pod/ready", "--timeout=60s")
    before = beside.get("pod", "ready")["status"]["conditions"]
    beside.kubectl("delete", "configmap", "gone")
    kill(beside, "node")
    start(beside, "another")
    assert beside.get("pod", "ready")["status"]["conditions"] == before
    beside.kubectl("delete", "pod", "ready", "another", "--grace-period=1")


def test_pods_that_were_starting_start_after_all(beside: Cluster) -> None:
    """The runtime, and then the node, are killed in the midst of it, again and again."""
    beside.kubectl("create", "deployment", "many", "--image=nginx", "--replicas=1")
    for replicas, part in ((10, "containerd"), (15, "containerd"), (20, "node")):
        beside.kubectl("scale", "deployment", "many", f"--replicas={replicas}")
        time.sleep(0.3)  # some have been created by then, some not
        kill(beside, part)
    beside.kubectl("rollout", "status", "deployment/many", "--timeout=60s")
    beside.kubectl("delete", "deployment", "many")
    wait_for("all are gone", lambda: "many-" not in beside.kubectl("get", "pods").stdout)


def test_what_ended_while_the_node_was_away_is_noticed(beside: Cluster) -> None:
    """A pod deleted, and a container that died, while nobody looked."""
    start(beside, "deleted")
    died = start(beside, "died")
    shim = containers_of(beside, died["containerID"].partition("//")[2])
    os.kill(beside.process("supervisor"), signal.SIGKILL)
    os.kill(beside.process("node"), signal.SIGKILL)
    beside.kubectl("delete", "pod", "deleted", "--force", "--grace-period=0")
    for pid in shim:
        with suppress(ProcessLookupError):  # it went with its parent
            os.kill(pid, signal.SIGKILL)
    beside.up()
    wait_for(
        "the dead container was restarted",
        lambda: beside.get("pod", "died")["status"]["containerStatuses"][0]["restartCount"] == 1,
    )
    beside.kubectl("wait", "--for=condition=Ready", "pod/died", "--timeout=60s")
    wait_for(
        "nothing of the deleted pod is left", lambda: not list((beside.config.layout.logs / "pods").glob("*_deleted_*"))
    )


def test_a_node_that_comes_back_knows_what_it_has_given_out(beside: Cluster) -> None:
    """A pod that was bound meanwhile, past the scheduler, finds no room beside those that run."""
    node = beside.get("nodes")["items"][0]
    half = {"requests": {"cpu": f"{int(node['status']['allocatable']['cpu']) * 600}m"}}
    first, late = (
        pod(name, container(resources=half)) for name in ("runs", "late")
    )  # in this order they are not listed
    beside.apply(first)
    beside.kubectl("wait", "--for=condition=Ready", "pod/runs", "--timeout=60s")
    os.kill(beside.process("supervisor"), signal.SIGKILL)
    os.kill(beside.process("node"), signal.SIGKILL)
    late["spec"]["nodeName"] = node["metadata"]["name"]
    beside.apply(late)
    beside.up()
    refused = wait_for("it is refused", lambda: (p := beside.get("pod", "late"))["status"].get("reason") and p)
    assert refused["status"]["reason"] == "OutOfcpu"
    assert beside.get("pod", "runs")["status"]["phase"] == "Running"
    beside.kubectl("delete", "pod", "runs", "late", "--grace-period=1")


def configure(cluster: Cluster, text: str) -> None:
    """Starts the node anew with these fields of a KubeletConfiguration."""
    cluster.config.layout.kubelet_configuration.write_text(f"apiVersion: {VERSION}\nkind: {KIND}\n{text}")
    kill(cluster, "node")


def test_a_node_follows_its_configuration(beside: Cluster) -> None:
    """Here: a container that asks for a whole CPU has one for itself, until the file is gone."""

    def cpus(name: str) -> str:
        return beside.kubectl("exec", name, "--", "grep", "Cpus_allowed_list", "/proc/self/status").stdout.split()[1]

    start(beside, "shares")
    whole = cpus("shares")
    configure(beside, "maxPods: 50\ncpuManagerPolicy: static\nreservedSystemCPUs: '0'\n")
    wait_for("the node's capacity", lambda: beside.get("nodes")["items"][0]["status"]["capacity"]["pods"] == "50")
    made = pod("alone", container())
    made["spec"]["containers"][0]["resources"] = {"limits": {"cpu": "1", "memory": "32Mi"}}
    beside.apply(made)
    beside.kubectl("wait", "--for=condition=Ready", "pod/alone", "--timeout=60s")
    wait_for("the others make room", lambda: not parse(cpus("shares")) & parse(cpus("alone")))
    assert len(parse(cpus("alone"))) == 1 and 0 in parse(cpus("shares"))
    configure(beside, "")
    wait_for("all share all", lambda: cpus("shares") == cpus("alone") == whole)
    beside.kubectl("delete", "pod", "alone", "shares", "--grace-period=1")


BUSCTL = """#!/bin/sh
case "$*" in
*get-property*) echo '{"type":"t","data":900000000}' ;;
*monitor*)
    until [ -e "$0.down" ]; do sleep 0.1; done
    echo '{"type":"signal","member":"PrepareForShutdown","payload":{"type":"b","data":[true]}}'
    exec sleep 600 ;;
esac
"""
INHIBIT = """#!/bin/sh
touch "$0.held"
while [ "$1" != sh ]; do shift; done
"$@"
rm "$0.held"
"""


def test_pods_end_before_their_machine_goes_down(beside: Cluster, tmp_path: Path) -> None:
    """For the cluster alone, programs that answer as systemd's do have the place of those."""
    programs = {name: shutil.which(name) for name in ("busctl", "systemd-inhibit")}
    if not all(programs.values()):
        pytest.skip("systemd is not installed")
    inside = ("nsenter", f"--mount=/proc/{beside.process('supervisor')}/ns/mnt", "--")
    for (name, path), text in zip(programs.items(), (BUSCTL, INHIBIT), strict=True):
        (tmp_path / name).write_text(text.replace("$0", str(tmp_path / name)))
        (tmp_path / name).chmod(0o755)
        run(*inside, "mount", "--bind", str(tmp_path / name), str(path))
    held = tmp_path / "systemd-inhibit.held"
    configure(beside, "shutdownGracePeriod: 10m\nshutdownGracePeriodCriticalPods: 5m\n")
    wait_for("the node holds shutdowns up", held.exists)
    slowly = container("trap 'sleep 3; exit 7' TERM; while true; do sleep 0.1; done")
    beside.apply(pod("ends", slowly, terminationGracePeriodSeconds=60))
    beside.kubectl("wait", "--for=condition=Ready", "pod/ends", "--timeout=60s")
    (tmp_path / "busctl.down").touch()
    wait_for("the machine may go down", lambda: not held.exists())
    ended = beside.get("pod", "ends")["status"]
    assert (ended["phase"], ended["reason"]) == ("Failed", "Terminated")
    assert ended["containerStatuses"][0]["state"]["terminated"]["exitCode"] == 7
    said = next(c for c in beside.get("nodes")["items"][0]["status"]["conditions"] if c["type"] == "Ready")
    assert (said["status"], said["message"]) == ("False", "node is shutting down")
    for path in programs.values():
        run(*inside, "umount", str(path))
    configure(beside, "")
    wait_for("the node is ready again", lambda: ready(beside))
    beside.kubectl("delete", "pod", "ends")


def test_shims_that_the_runtime_has_forgotten_end(beside: Cluster) -> None:
    """containerd was killed while it started one."""
    config = beside.config
    bundle = config.layout.run / "containerd/io.containerd.runtime.v2.task/k8s.io/forgotten"
    start = f"""
        mkdir -p {bundle} && cd {bundle} && echo '{{}}' >config.json && mkfifo log && (cat log >/dev/null 2>&1 &)
        TTRPC_ADDRESS={config.layout.containerd_socket}.ttrpc containerd-shim-runc-v2 \\
            -namespace k8s.io -id forgotten -address {config.layout.containerd_socket} -publish-binary /usr/bin/containerd start
    """
    run("nsenter", f"--mount=/proc/{beside.process('containerd')}/ns/mnt", "sh", "-c", start)
    socket = Path((bundle / "address").read_text().removeprefix("unix://"))
    wait_for("a shim", lambda: "forgotten" in shims.running(config.layout) and socket.exists(), 10)
    wait_for("its end", lambda: "forgotten" not in shims.running(config.layout) and not bundle.exists())
    assert not socket.exists()


def containers_of(cluster: Cluster, container: str) -> list[int]:
    """The processes of a container, by its cgroup."""
    root = Path("/sys/fs/cgroup")
    files = [f for f in root.rglob("cgroup.procs") if f.parent.name == container]
    assert files
    return [int(pid) for pid in files[0].read_text().split()]


def test_down_leaves_nothing(beside: Cluster) -> None:
    config = beside.config
    assert remains(config.nodes[0])
    start(beside, "last")
    beside.navarch("down")
    assert remains(config.nodes[0]) == []
    assert "navarch-beside" not in beside.kubeconfig.read_text()


def test_a_cluster_whose_files_were_removed_by_hand_can_be_taken_down_and_made_anew(
    network: Network, archives: Path, tmp_path: Path
) -> None:
    bereft = new_cluster("bereft", tmp_path, archives)
    for again in (bereft.up, lambda: bereft.navarch("down")):
        bereft.up()
        config = bereft.config
        start(bereft, "orphan")
        shutil.rmtree(config.layout.state, ignore_errors=True)
        again()
    assert remains(config.nodes[0]) == []


def test_a_tests_cluster_can_have_real_containers(network: Network, archives: Path) -> None:
    before = state.all_clusters(MachineLayout())
    with testing.Cluster(containers=True) as cluster:
        shell = ["sh", "-c", "echo ran; exec sleep 600"]
        pod = {"name": "c", "image": "busybox", "command": shell}
        cluster.client.create(
            {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "a"}, "spec": {"containers": [pod]}}
        )
        cluster.client.wait(lambda: cluster.client.get("pod", "a").get("status", {}).get("phase") == "Running")
        logs = (str(BIN / "kubectl"), "--kubeconfig", str(cluster.kubeconfig), "logs", "a")
        wait_for("it speaks", lambda: run(*logs).stdout == "ran\n")
    assert state.all_clusters(MachineLayout()) == before
