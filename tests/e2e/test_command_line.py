"""The command line follows the person: their context and namespace, their rights, and what they ask of a running cluster."""

from __future__ import annotations

import os
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
from collections.abc import Generator
from pathlib import Path

import pytest
from tests.support.harness import BIN, Cluster, new_cluster, run, wait_for
from tests.support.ports import free_port

ORDINARY = """
import encodings.idna, importlib, os, sys
from navarch.cli import main
from navarch.cluster import adminapi, kubeconfig, lifecycle, pki, preflight, state
from navarch.why import asking, explain, pod, remote
for name in main.COMMANDS:
    importlib.import_module("navarch.cli." + name.replace("-", "_"))
os.setgid(65534)
os.setuid(65534)
for command in sys.argv[1:]:
    print("==", command, flush=True)
    if not os.fork():
        os.dup2(1, 2)
        sys.argv = ["navarch", *command.split()]
        main.main()
        sys.exit()
    print("exit code", os.waitstatus_to_exitcode(os.wait()[1]), flush=True)
"""
"""Runs commands as `nobody`, who may not be able to read this checkout: everything is imported before."""


@pytest.fixture(scope="module")
def two(cluster: Cluster, archives: Path) -> Generator[Cluster]:
    """A second cluster. Everybody may look into its folder (not so pytest's own), and commands need no option to find it."""
    with tempfile.TemporaryDirectory(prefix="navarch-two-") as directory:
        Path(directory).chmod(0o755)
        made = new_cluster("two", Path(directory), archives)
        made.up()
        made.environment |= {"NAVARCH_STATE_ROOT": f"{directory}/state", "NAVARCH_RUN_ROOT": f"{directory}/run"}
        yield made
        made.navarch("down", check=False)


def navarch(cluster: Cluster, *words: str, check: bool = True, **more: str) -> str:
    """What a command without --name prints, errors included."""
    done = run(str(BIN / "navarch"), *words, check=check, env={**cluster.environment, **more})
    return done.stdout + done.stderr


def test_commands_follow_the_current_context_and_its_namespace(cluster: Cluster, two: Cluster) -> None:
    both = {"KUBECONFIG": f"{cluster.kubeconfig}:{two.kubeconfig}"}
    config = ("kubectl", "config")
    first, second = (f"navarch-{c.name}" for c in (cluster, two))
    assert navarch(two, *config, "current-context", **both).strip() == first
    navarch(two, *config, "use-context", second, **both)
    try:
        assert f"https://127.0.0.1:{two.config.api_port}" in navarch(two, "status", **both)
        navarch(two, *config, "set-context", "--current", "--namespace=kube-system", **both)
        assert "kube-dns" in navarch(two, "kubectl", "get", "services", **both)
        two.kubectl("run", "there", "--image=busybox", "-n", "kube-system", "--", "sleep", "60")
        assert "Pod kube-system/there" in navarch(two, "why", "pod", "there", **both)
    finally:
        navarch(two, *config, "use-context", first, **both)
        navarch(two, *config, "set-context", second, "--namespace=", **both)
    two.kubectl("delete", "pod", "there", "-n", "kube-system", "--wait=false")


def test_a_changed_port_is_applied_and_one_that_is_taken_refused(two: Cluster) -> None:
    before = two.process("control-plane")
    port = str(free_port())
    with socket.create_server(("127.0.0.1", int(port))):
        refused = two.navarch("up", "--api-port", port, check=False)
        assert refused.returncode == 1 and f"listens at port {port} already" in refused.stderr
        assert two.process("control-plane") == before
    two.navarch("up", "--api-port", port)
    assert f"https://127.0.0.1:{port}" in two.kubeconfig.read_text()
    assert "kube-dns" in two.kubectl("get", "services", "-A").stdout


def test_a_new_cluster_that_does_not_come_up_leaves_nothing(cluster: Cluster, tmp_path: Path, archives: Path) -> None:
    """Its options are good, but its audit policy is not."""
    made = new_cluster("fails", tmp_path, archives)
    state = tmp_path / "state" / made.name
    state.mkdir()
    (state / "audit-policy.yaml").write_text("kind: Nonsense")
    failed = made.navarch("up", check=False)
    assert failed.returncode == 1
    assert "control-plane died 5 times" in failed.stderr and "audit-policy.yaml" in failed.stderr
    assert "Traceback" not in failed.stderr
    assert not state.exists()
    assert "There is no cluster" in made.navarch("down").stdout


def test_an_interrupted_first_up_leaves_nothing(cluster: Cluster, tmp_path: Path, archives: Path) -> None:
    made = new_cluster("interrupted", tmp_path, archives)
    heard = ["env", "--default-signal=INT"]  # where the tests run in the background it is ignored
    command = [
        *heard,
        str(BIN / "navarch"),
        "up",
        "--name",
        made.name,
        *made.places,
        "--resolv-conf",
        str(made.resolv_conf),
    ]
    with subprocess.Popen(
        command, env=made.environment, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True
    ) as up:
        assert up.stdout and up.stderr
        for line in up.stdout:
            if "certificates" in line:  # the next step starts processes
                break
        up.send_signal(signal.SIGINT)
        assert "Nothing of it was kept" in up.stderr.read()
    assert up.returncode == 1
    assert not (tmp_path / "state" / made.name).exists()


def test_pods_reach_the_server_which_others_do_not(two: Cluster) -> None:
    def listening(address: str) -> bool:
        with socket.socket() as probe:
            probe.settimeout(5)
            return probe.connect_ex((address, two.config.api_port)) == 0

    assert listening("127.0.0.1")
    assert not listening("192.0.2.10")
    two.kubectl(
        "run",
        "asks",
        "--image=busybox",
        "--restart=Never",
        "--",
        "nc",
        "-w",
        "5",
        "kubernetes.default",
        "443",
        "-e",
        "true",
    )
    two.kubectl("wait", "--for=jsonpath={.status.phase}=Succeeded", "pod/asks", "--timeout=60s")


def as_nobody(cluster: Cluster, *commands: str, kubeconfig: Path = Path("/nonexistent")) -> dict[str, str]:
    """Command -> what it prints, and its exit code."""
    environment = {**cluster.environment, "HOME": "/nonexistent", "KUBECONFIG": str(kubeconfig)}
    printed = run(sys.executable, "-c", ORDINARY, *commands, env=environment, cwd="/").stdout
    return dict(zip(commands, printed.split("== ")[1:], strict=True))


def test_an_ordinary_user_is_told_the_remedy(two: Cluster) -> None:
    commands = ("status", "why pod x", "kubeconfig", "kubectl get pods", "up", "down", "image load /etc/hosts")
    for command, said in as_nobody(two, *commands).items():
        assert "sudo" in said and "exit code 1" in said and "Traceback" not in said, command


def test_an_ordinary_user_with_a_context_needs_no_root(two: Cluster) -> None:
    own = two.directory / "nobody.kubeconfig"
    own.write_text(navarch(two, "kubeconfig"))
    own.chmod(0o600)
    os.chown(own, 65534, 65534)
    said = as_nobody(two, "status", "why pod nowhere", "logs", kubeconfig=own)
    assert "kubectl logs -n kube-system POD" in said["logs"]
    assert "Ready" in said["status"] and "exit code 0" in said["status"]
    assert "not found" in said["why pod nowhere"]


def test_a_stopped_cluster_says_how_it_comes_back_with_its_objects(two: Cluster) -> None:
    two.kubectl("create", "configmap", "kept")
    remedy = f"navarch up --name {two.name}"
    assert remedy in two.navarch("down", "--keep-data").stdout
    assert remedy in two.navarch("status", check=False).stdout
    two.up()
    assert remedy not in two.navarch("status").stdout
    two.kubectl("get", "configmap", "kept")


@pytest.mark.skipif(not shutil.which("iptables"), reason="needs iptables")
def test_pods_get_through_a_firewall_that_drops(two: Cluster) -> None:
    """As ufw and Docker leave it: everything is dropped but loopback and what answers."""
    rules = [("-P", "INPUT", "DROP"), ("-P", "FORWARD", "DROP"), ("-A", "INPUT", "-i", "lo", "-j", "ACCEPT")]
    rules.append(("-A", "INPUT", "-m", "conntrack", "--ctstate", "ESTABLISHED,RELATED", "-j", "ACCEPT"))
    for rule in rules:
        run("iptables", *rule)
    try:
        os.kill(two.process("node"), signal.SIGKILL)  # what a node does at its start it does at every start
        wait_for("the opening", lambda: two.config.layout.table in run("iptables", "-S").stdout)
        two.kubectl("run", "asks-dns", "--image=busybox", "--", "sleep", "600")
        two.kubectl("wait", "--for=condition=Ready", "pod/asks-dns", "--timeout=60s")
        found = two.kubectl("exec", "asks-dns", "--", "nslookup", "kubernetes.default.svc.cluster.local").stdout
        assert two.config.spec.api_service_ip in found
        two.kubectl("exec", "asks-dns", "--", "nc", "-z", "-w", "5", "kubernetes.default", "443")
        address = two.get("nodes")["items"][0]["status"]["addresses"][0]["address"]
        for port in (two.config.layout.kubelet_port, two.config.layout.scheduler_port):  # monitoring runs in pods
            two.kubectl("exec", "asks-dns", "--", "nc", "-z", "-w", "5", address, str(port))
    finally:
        for chain in ("INPUT", "FORWARD"):
            run("iptables", "-P", chain, "ACCEPT")
        for rule in rules[2:]:
            run("iptables", "-D", *rule[1:])
    two.navarch("down")
    assert two.name not in run("iptables", "-S").stdout
