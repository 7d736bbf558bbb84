"""What a kernel holds containers to. Most of it differs between the two kinds of cgroups, and some kernels lack some of it."""

from __future__ import annotations

import json
import socket
import subprocess
import sys
from pathlib import Path
from typing import Any

import pytest
from tests.support.harness import NODE_ADDRESS, Cluster, run, wait_for

Pod = dict[str, Any]
UNIFIED = Path("/sys/fs/cgroup/cgroup.controllers").exists()
APPARMOR = Path("/sys/kernel/security/apparmor").exists()
SYSTEMD = Path("/run/systemd/system")
SLEEPS = "trap 'exit 0' TERM; while true; do sleep 1; done"
OF_A_CGROUP = {
    "cpu": ("cpu/cpu.cfs_quota_us", "cpu.max"),
    "memory": ("memory/memory.limit_in_bytes", "memory.max"),
    "swap": ("memory/memory.memsw.limit_in_bytes", "memory.swap.max"),
}
PROFILE = """
profile navarch-test flags=(attach_disconnected) {
  file, capability, signal, network, umount, ptrace,
  deny /etc/passwd r,
}
"""


def container(script: str = SLEEPS, limits: dict[str, str] | None = None, **more: Any) -> dict[str, Any]:
    return {
        "name": "c",
        "image": "busybox",
        "command": ["sh", "-c", script],
        "resources": {"limits": limits or {}},
        **more,
    }


def pod(name: str, *containers: dict[str, Any], **spec: Any) -> Pod:
    shape = {"terminationGracePeriodSeconds": 1, "restartPolicy": "Never", "containers": list(containers), **spec}
    return {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": name}, "spec": shape}


class Pods:
    """A namespace's pods, made together and looked at one after another: starting takes the longest."""

    def __init__(self, cluster: Cluster, namespace: str, *pods: Pod) -> None:
        self.cluster, self.namespace = cluster, namespace
        for each in pods:
            each["metadata"]["namespace"] = namespace
        cluster.apply(*pods)

    def get(self, name: str) -> Pod:
        return self.cluster.get("pod", name, "-n", self.namespace)

    def wait(self, name: str, *phases: str) -> Pod:
        return wait_for(f"{name} is {phases}", lambda: (p := self.get(name))["status"].get("phase") in phases and p)

    def logs(self, name: str) -> str:
        self.wait(name, "Succeeded", "Failed")
        return self.cluster.kubectl("logs", name, "-n", self.namespace).stdout


def limit(pods: Pods, what: str, pod: Pod, of_container: bool = True) -> str:
    """A limit as the kernel has it: of the pod's container, or of the whole pod."""
    tree = pods.cluster.config.layout.cgroups
    folder = tree.of_pod(pod)
    if of_container:
        folder = tree.of_container(folder, pod["status"]["containerStatuses"][0]["containerID"].partition("//")[2])
    old, new = OF_A_CGROUP[what]
    file = Path("/sys/fs/cgroup", folder.lstrip("/"), new)
    if file.parent.suffix == ".scope" and file.parent.joinpath("container").exists():  # where crun has the container
        file = file.parent / "container" / new
    if not UNIFIED:
        file = Path("/sys/fs/cgroup", Path(old).parent, folder.lstrip("/"), Path(old).name)
    return file.read_text().split()[0]


def both(pods: Pods, pod: Pod, of_container: bool = True) -> tuple[str, str]:
    return limit(pods, "cpu", pod, of_container), limit(pods, "memory", pod, of_container)


def test_pods_are_held_to_their_limits(cluster: Cluster, namespace: str) -> None:
    own = {"cpu": "500m", "memory": "64Mi"}
    whole = {"limits": {"cpu": "200m", "memory": "32Mi"}}
    child_runs_out = f"(tail /dev/zero; {SLEEPS}) & {SLEEPS}"
    pods = Pods(
        cluster,
        namespace,
        pod("own", container(limits=own)),
        pod("whole", container(), resources=whole),
        pod("greedy", container(child_runs_out, {"memory": "32Mi"})),
    )
    held, shared = pods.wait("own", "Running"), pods.wait("whole", "Running")
    if SYSTEMD.exists():  # as every other installed package does it
        run("systemctl", "daemon-reload")
    assert both(pods, held) == both(pods, held, of_container=False) == ("50000", str(64 << 20))
    assert both(pods, shared) == both(pods, shared, of_container=False) == ("20000", str(32 << 20))
    if UNIFIED:  # one process of several ran out of memory: none goes on
        assert limit(pods, "swap", held) == "0"
        ended = pods.wait("greedy", "Failed")["status"]["containerStatuses"][0]["state"]["terminated"]
        assert (ended["reason"], ended["exitCode"]) == ("OOMKilled", 137)

    sizes = {"cpu": "300m", "memory": "48Mi"}
    resize = {"spec": {"containers": [{"name": "c", "resources": {"limits": sizes, "requests": sizes}}]}}
    cluster.kubectl("patch", "pod", "own", "-n", namespace, "--subresource=resize", "-p", json.dumps(resize))
    smaller = ("30000", str(48 << 20))
    wait_for("it is smaller", lambda: both(pods, held) == both(pods, held, of_container=False) == smaller)
    shown = wait_for("use is told", lambda: cluster.kubectl("top", "pod", "own", "-n", namespace).stdout.split()[3:])
    assert shown[0] == "own" and shown[1].endswith("m") and shown[2].endswith("Mi")
    assert int(cluster.kubectl("top", "node").stdout.split()[-2].removesuffix("Mi")) > 100


@pytest.mark.skipif(not APPARMOR, reason="this kernel has no AppArmor")
def test_apparmor_confines_as_the_pod_says(cluster: Cluster, namespace: str, tmp_path: Path) -> None:
    (tmp_path / "profile").write_text(PROFILE)
    run("apparmor_parser", "-r", str(tmp_path / "profile"))
    says = "cat /proc/self/attr/current; cat /etc/passwd >/dev/null && echo read"

    def confined(name: str, **profile: str) -> Pod:
        return pod(name, container(says, securityContext={"appArmorProfile": profile} if profile else {}))

    pods = Pods(
        cluster,
        namespace,
        confined("nothing-said"),
        confined("default", type="RuntimeDefault"),
        confined("unconfined", type="Unconfined"),
        confined("own", type="Localhost", localhostProfile="navarch-test"),
    )
    assert pods.logs("nothing-said") == pods.logs("default") == "cri-containerd.apparmor.d (enforce)\nread\n"
    assert pods.logs("unconfined") == "unconfined\nread\n"
    assert pods.logs("own").startswith("navarch-test (enforce)\n") and "\nread" not in pods.logs("own")


@pytest.mark.skipif(APPARMOR, reason="this kernel has AppArmor")
def test_a_pod_that_cannot_be_confined_is_refused(cluster: Cluster, namespace: str) -> None:
    wants = {"appArmorProfile": {"type": "RuntimeDefault"}}
    pods = Pods(cluster, namespace, pod("wants", container(securityContext=wants)))
    status = pods.wait("wants", "Failed")["status"]
    assert status["reason"] == "AppArmor"
    assert status["message"] == "Pod was rejected: Cannot enforce AppArmor: AppArmor is not enabled on the host"


def sctp() -> socket.socket:
    subprocess.run(["modprobe", "sctp"], capture_output=True, check=False)
    return socket.socket(socket.AF_INET, socket.SOCK_STREAM, socket.IPPROTO_SCTP)


def test_services_speak_sctp(cluster: Cluster, namespace: str) -> None:
    try:
        server = sctp()
    except OSError:
        pytest.skip("this kernel has no SCTP")
    ports = [{"name": "", "port": 7100, "protocol": "SCTP"}]
    meta = {"name": "sctp", "namespace": namespace}
    service = {"apiVersion": "v1", "kind": "Service", "metadata": meta, "spec": {"ports": ports}}
    places = {
        "apiVersion": "discovery.k8s.io/v1",
        "kind": "EndpointSlice",
        "metadata": {**meta, "labels": {"kubernetes.io/service-name": "sctp"}},
        "addressType": "IPv4",
        "endpoints": [{"addresses": [NODE_ADDRESS]}],
        "ports": [{**ports[0], "port": 7101}],
    }
    with server:
        server.bind((NODE_ADDRESS, 7101))
        server.listen()
        cluster.apply(service, places)
        address = cluster.get("service", "sctp", "-n", namespace)["spec"]["clusterIP"]

        def heard() -> bool:
            with sctp() as client:
                client.settimeout(5)
                client.connect((address, 7100))
                client.send(b"hello")
                with server.accept()[0] as accepted:
                    return accepted.recv(16) == b"hello"

        wait_for("the Service leads to its endpoint", heard)


@pytest.mark.skipif(not UNIFIED, reason="cgroup v1 hands everything down")
def test_a_container_can_be_the_machine() -> None:
    """`docker run --privileged` makes a cgroup namespace whose root has processes."""
    prepares = "import asyncio, sys; from navarch.kubelet.cgroups import *; "
    prepares += "asyncio.run(Cgroups(CgroupTree(sys.argv[1])).prepare())"
    script = f"""
        mkdir /sys/fs/cgroup/docker && echo $$ >/sys/fs/cgroup/docker/cgroup.procs
        exec unshare --cgroup --mount sh -ec 'umount /sys/fs/cgroup; mount -t cgroup2 cgroup /sys/fs/cgroup
            "{sys.executable}" -c "{prepares}" /nv; cat /sys/fs/cgroup/nv/kubepods/besteffort/cgroup.controllers'"""
    try:
        handed_down = run("sh", "-ec", script).stdout.split()
    finally:
        run("sh", "-c", "find /sys/fs/cgroup/docker -depth -type d -exec rmdir {} +")
    assert {"cpu", "memory", "pids"} <= set(handed_down)
