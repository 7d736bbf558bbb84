"""exec and port-forward as clients other than kubectl ask for them, and what ends badly in a pod."""

from __future__ import annotations

import asyncio
import socket
import subprocess
import urllib.request
from collections.abc import Generator
from contextlib import contextmanager, suppress
from pathlib import Path

import pytest
from tests.support import javascript
from tests.support.harness import BIN, Cluster

MODULES = BIN.parent / "javascript" / "node_modules"
LARGE = "x" * 300_000
"""More input than pipes hold."""


@pytest.fixture(scope="module")
def pod(cluster: Cluster) -> str:
    """A web server, and one on port 9000 that hangs up on whoever says something: the connection is reset."""
    page = "mkdir -p /www && echo hello >/www/index.html && httpd -p 8080 -h /www"
    rude = "while true; do nc -l -p 9000 -e true; done"
    container = {"name": "c", "image": "busybox", "command": ["sh", "-c", f"{page} && {rude}"]}
    spec = {"containers": [container], "terminationGracePeriodSeconds": 0}
    cluster.apply({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "clients"}, "spec": spec})
    cluster.kubectl("wait", "--for=condition=Ready", "pod/clients", "--timeout=60s")
    return "clients"


@pytest.fixture(params=["true", "false"])
def websockets(request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch, cluster: Cluster) -> str:
    """kubectl speaks WebSocket, or SPDY."""
    for name in ("KUBECTL_REMOTE_COMMAND_WEBSOCKETS", "KUBECTL_PORT_FORWARD_WEBSOCKETS"):
        monkeypatch.setitem(cluster.environment, name, request.param)
    return request.param


@contextmanager
def forwarded(cluster: Cluster, pod: str, *ports: int) -> Generator[list[tuple[str, int]]]:
    """The local addresses of a pod's ports."""
    words = [str(BIN / "kubectl"), "port-forward", "--address=127.0.0.1", pod, *(f":{port}" for port in ports)]
    with subprocess.Popen(words, stdout=subprocess.PIPE, text=True, env=cluster.environment) as forwarding:
        try:
            assert forwarding.stdout
            told = [forwarding.stdout.readline().split()[2].rpartition(":") for _ in ports]
            yield [(host, int(port)) for host, _, port in told]
        finally:
            forwarding.kill()


def page(address: tuple[str, int]) -> bytes:
    with urllib.request.urlopen(f"http://{address[0]}:{address[1]}/", timeout=10) as answer:
        return answer.read()


def test_a_reset_connection_ends_no_other(cluster: Cluster, pod: str, websockets: str) -> None:
    with forwarded(cluster, pod, 8080, 9000) as (web, rude):
        for _ in range(3):
            with socket.create_connection(rude, timeout=10) as connection, suppress(ConnectionResetError):
                connection.sendall(b"hello" * 1000)
                assert connection.recv(1) == b""
            assert page(web) == b"hello\n"


@pytest.mark.parametrize("command", ["true", "head -c 1", "exit 3"])
def test_input_may_be_left_unread(cluster: Cluster, pod: str, websockets: str, command: str) -> None:
    done = cluster.kubectl("exec", "-i", pod, "--", "sh", "-c", command, input=LARGE, check=False, timeout=30)
    assert (done.returncode, done.stdout) == (3 if "exit" in command else 0, "x" if "head" in command else "")


def test_nobody_has_to_fall_back(cluster: Cluster, pod: str) -> None:
    """What WebSockets were refused for would be asked again over SPDY, and stand in the audit log."""
    cluster.kubectl("exec", pod, "--", "true")
    with forwarded(cluster, pod, 8080) as (web,):
        assert page(web) == b"hello\n"
    lines = (cluster.config.layout.logs / "audit.log").read_text().splitlines()
    asked = [line for line in lines if f"/pods/{pod}/exec" in line or f"/pods/{pod}/portforward" in line]
    assert asked and not [line for line in asked if '"code":403' in line]


def test_python(cluster: Cluster, pod: str) -> None:
    from kubernetes import client, config
    from kubernetes.stream import portforward, stream

    core = client.CoreV1Api(config.new_client_from_config(str(cluster.kubeconfig)))
    command = ["sh", "-c", "cat; exit 4"]
    said = stream(
        core.connect_get_namespaced_pod_exec, pod, "default", command=command,
        stdin=True, stdout=True, stderr=True, tty=False, _preload_content=False,
    )  # fmt: skip
    said.write_stdin("one two")
    said.close_channel(0)
    said.run_forever(timeout=20)
    assert (said.read_stdout(), said.returncode) == ("one two", 4)
    ports = portforward(core.connect_get_namespaced_pod_portforward, pod, "default", ports="8080,81")
    web = ports.socket(8080)
    web.setblocking(True)
    web.sendall(b"GET / HTTP/1.0\r\n\r\n")
    answer = b""
    while more := web.recv(1000):
        answer += more
    assert answer.endswith(b"hello\n") and ports.error(8080) is None
    assert "connection refused" in ports.error(81)


def test_lightkube(cluster: Cluster, pod: str) -> None:
    from lightkube import Client, KubeConfig

    client = Client(config=KubeConfig.from_file(cluster.kubeconfig))
    done = client.exec(pod, namespace="default", command=["sort"], stdin="b\na\n", stdout=True, timeout=20)
    assert (done.stdout, done.exit_code) == ("a\nb\n", 0)


@pytest.mark.filterwarnings("ignore::UserWarning")
async def test_kr8s(cluster: Cluster, pod: str) -> None:
    """In this thread: the one that kr8s keeps for synchronous calls may have been started outside the cluster's network."""
    import kr8s.asyncio
    from kr8s.asyncio.objects import Pod

    found = await Pod.get(pod, api=await kr8s.asyncio.api(kubeconfig=str(cluster.kubeconfig)))
    done = await found.exec(["sh", "-c", "echo out; echo err >&2"])
    assert (done.stdout, done.stderr, done.returncode) == (b"out\n", b"err\n", 0)
    async with found.portforward(remote_port=8080) as port:
        assert [await asyncio.to_thread(page, ("127.0.0.1", port)) for _ in range(3)] == [b"hello\n"] * 3


@pytest.mark.skipif(not MODULES.exists(), reason="script/setup dev has not been run")
def test_javascript(cluster: Cluster, pod: str) -> None:
    node = javascript.program("node")
    assert node
    environment = {**cluster.environment, "NODE_PATH": str(MODULES)}
    done = subprocess.run(
        [node, str(Path(__file__).with_name("streams.cjs")), pod],
        capture_output=True, text=True, timeout=60, env=environment, check=False,
    )  # fmt: skip
    assert (done.returncode, done.stdout) == (0, "done\n"), done.stdout + done.stderr
