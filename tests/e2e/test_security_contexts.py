"""Security contexts, field by field: what a pod asks for holds in its containers, or the pod is refused and says why."""

from __future__ import annotations

import json
from typing import Any

import pytest
from tests.support.harness import Cluster, wait_for
from tests.support.pods import FOREVER, SAYS, Run, container, phase, pod, said, status, waiting

from navarch.kubelet import apparmor

ARMOURED = apparmor.enabled()
NO_FOLDERS = {
    "defaultAction": "SCMP_ACT_ALLOW",
    "syscalls": [{"names": ["mkdir", "mkdirat"], "action": "SCMP_ACT_ERRNO"}],
}


def failed(run: Run, name: str, **security: Any) -> str:
    """Why a container with this security context does not start."""
    read = run(pod(name, container(securityContext=security)))
    found = wait_for("it is refused", lambda: "Error" in waiting(p := read()) and p, 30)
    return f"{waiting(found)}: {status(found)['state']['waiting']['message']}"


def test_a_group_without_a_user_is_the_image_users(run: Run) -> None:
    assert "uid=0(root) gid=3000" in said(
        run, pod("g", container(f"id > {SAYS}", securityContext={"runAsGroup": 3000}))
    )


def test_every_user_has_a_home(cluster: Cluster, run: Run) -> None:
    def home(name: str, user: int, **more: Any) -> list[str]:
        """As the container's own program sees it, and as one does that is run in it."""
        security = {"runAsUser": user}
        read = run(pod(name, container(f'echo "$HOME"; {FOREVER}', securityContext=security, **more)))
        where = ("-n", phase(read, "Running")["metadata"]["namespace"], name)
        own = wait_for("it says something", lambda: cluster.kubectl("logs", *where).stdout.split())
        return [*own, cluster.kubectl("exec", *where, "--", "sh", "-c", 'echo "$HOME"').stdout.strip()]

    assert home("stranger", 12345) == ["/", "/"]  # whom no line of /etc/passwd names
    assert home("known", 33) == ["/var/www", "/var/www"]
    assert home("own", 12345, env=[{"name": "HOME", "value": "/tmp"}]) == ["/tmp", "/tmp"]


def test_init_containers_may_be_privileged(run: Run) -> None:
    setup = container("mount -t tmpfs none /tmp", "setup", securityContext={"privileged": True})
    phase(run(pod("init", container("true"), initContainers=[setup], restartPolicy="Never")), "Succeeded")


def test_kernel_settings_are_the_pods_own(run: Run) -> None:
    sysctls = [{"name": "net/ipv4/tcp_keepalive_time", "value": "99"}, {"name": "kernel.shm_rmid_forced", "value": "1"}]
    script = f"cat /proc/sys/net/ipv4/tcp_keepalive_time /proc/sys/kernel/shm_rmid_forced > {SAYS}"
    assert said(run, pod("settings", container(script), securityContext={"sysctls": sysctls})).split() == ["99", "1"]


def test_what_tells_of_the_machine_is_hidden(run: Run) -> None:
    text = said(
        run, pod("hidden", container(f"(wc -c < /proc/interrupts; echo 1 > /proc/sys/vm/swappiness) > {SAYS} 2>&1"))
    )
    assert text.startswith("0\n") and "Read-only file system" in text


def test_seccomp_profiles_of_the_nodes_own(cluster: Cluster, run: Run) -> None:
    folder = cluster.config.layout.state / "kubelet" / "seccomp"
    folder.mkdir(exist_ok=True)
    (folder / "no-folders.json").write_text(json.dumps(NO_FOLDERS))
    own = {"seccompProfile": {"type": "Localhost", "localhostProfile": "no-folders.json"}}
    text = said(run, pod("local", container(f"mkdir /x 2> {SAYS}; true"), securityContext=own))
    assert "Operation not permitted" in text
    absent = {"type": "Localhost", "localhostProfile": "absent.json"}
    assert "absent.json" in failed(run, "absent", seccompProfile=absent)


@pytest.mark.skipif(ARMOURED, reason="the kernel has AppArmor")
def test_without_apparmor_a_pod_that_asks_for_it_is_refused(run: Run) -> None:
    asks = {"appArmorProfile": {"type": "RuntimeDefault"}}
    found = phase(run(pod("confined", securityContext=asks)), "Failed")
    why = "Pod was rejected: Cannot enforce AppArmor: AppArmor is not enabled on the host"
    assert (found["status"]["reason"], found["status"]["message"]) == ("AppArmor", why)
    phase(run(pod("free", securityContext={"appArmorProfile": {"type": "Unconfined"}})), "Running")


@pytest.mark.skipif(not ARMOURED, reason="the kernel has no AppArmor")
def test_apparmor_profiles_hold(run: Run) -> None:
    def confined(name: str, **security: Any) -> str:
        return said(run, pod(name, container(f"cat /proc/self/attr/current > {SAYS}"), securityContext=security))

    assert "(enforce)" in confined("by-default") and "(enforce)" in confined(
        "wanted", appArmorProfile={"type": "RuntimeDefault"}
    )
    assert confined("free", appArmorProfile={"type": "Unconfined"}).strip() == "unconfined"
    absent = {"type": "Localhost", "localhostProfile": "no-such-profile"}
    assert "no-such-profile" in failed(run, "absent", appArmorProfile=absent)
