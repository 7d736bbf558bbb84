"""Components as processes of their own: an API server without containers or root, controllers and scheduler beside it."""

from __future__ import annotations

import json
import signal
import socket
import ssl
import subprocess
import sys
import urllib.error
import urllib.request

import pytest
from tests.support.harness import wait_for
from tests.support.ports import free_port
from tests.support.processes import Processes

from navarch.dns import wire


def test_parts_by_themselves_and_one_of_two_leads(processes: Processes) -> None:
    server = processes.api_server()
    config = ("--kubeconfig", str(processes.identity("system:kube-controller-manager")))
    first = processes.start("controller-manager", *config)
    processes.start("scheduler", "--kubeconfig", str(processes.identity("system:kube-scheduler")))
    lease = ("lease", "kube-controller-manager", "-n", "kube-system")
    holder = wait_for("one leads", lambda: processes.get(*lease)["spec"]["holderIdentity"], 20)
    assert holder.endswith(f"_{first.pid}")

    processes.kubectl("create", "deployment", "web", "--image=nginx", "--replicas=3")
    node = {
        "apiVersion": "v1", "kind": "Node", "metadata": {"name": "n1"},
        "status": {
            "allocatable": {"cpu": "4", "memory": "8Gi", "pods": "110"},
            "conditions": [{"type": "Ready", "status": "True", "reason": "x", "message": "x"}],
        },
    }  # fmt: skip
    processes.kubectl("apply", "-f", "-", input=json.dumps(node))
    wait_for(
        "three pods are bound",
        lambda: [p["spec"].get("nodeName") for p in processes.get("pods")["items"]] == ["n1"] * 3,
        30,
    )

    second = processes.start("controller-manager", *config)
    first.send_signal(signal.SIGTERM)
    assert first.wait(15) == 0
    wait_for("the other leads", lambda: processes.get(*lease)["spec"]["holderIdentity"].endswith(f"_{second.pid}"), 30)
    processes.kubectl("scale", "deployment", "web", "--replicas=1")
    wait_for("it scales", lambda: processes.get("deployment", "web")["status"].get("replicas") == 1, 30)

    server.terminate()
    assert server.wait(15) == 0
    processes.api_server()
    assert processes.get("deployment", "web")["spec"]["replicas"] == 1


@pytest.mark.parametrize(
    ("part", "metric"),
    [("controller-manager", "workqueue_depth{name="), ("scheduler", "scheduler_pending_pods{")],
)
def test_a_part_tells_its_metrics_to_whom_the_server_lets(processes: Processes, part: str, metric: str) -> None:
    processes.api_server()
    processes.kubectl("create", "clusterrole", "metrics", "--verb=get", "--non-resource-url=/metrics")
    processes.kubectl("create", "clusterrolebinding", "metrics", "--clusterrole=metrics", "--serviceaccount=default:a")
    processes.kubectl("create", "serviceaccount", "a")
    token = processes.kubectl("create", "token", "a").strip()
    unjudged = ssl.create_default_context()
    unjudged.check_hostname, unjudged.verify_mode = False, ssl.CERT_NONE
    port = free_port()
    processes.start(part, "--kubeconfig", str(processes.identity(f"system:kube-{part}")), "--secure-port", str(port))

    def told(path: str, **headers: str) -> str:
        asked = urllib.request.Request(f"https://127.0.0.1:{port}{path}", headers=headers)
        with urllib.request.urlopen(asked, timeout=20, context=unjudged) as answer:
            return answer.read().decode()

    assert wait_for("its health", lambda: told("/healthz"), 30) == "ok"
    wait_for("it leads and tells", lambda: metric in told("/metrics", Authorization=f"Bearer {token}"), 30)
    with pytest.raises(urllib.error.HTTPError, match="403"):
        told("/metrics")


def test_the_cloud_controller_manager_leads_and_tells_that_aws_is_away(
    processes: Processes, monkeypatch: pytest.MonkeyPatch
) -> None:
    for name in ("AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY"):
        monkeypatch.setenv(name, "none")
    processes.api_server()
    node = {"apiVersion": "v1", "kind": "Node", "metadata": {"name": "i-0123456789abcdef0"}}
    processes.kubectl("apply", "-f", "-", input=json.dumps(node))
    cloud = ("--cloud-provider", "aws", "--region", "us-east-1", "--endpoint-url", f"http://127.0.0.1:{free_port()}")
    own = ("--kubeconfig", str(processes.kubeconfig), "--secure-port", "0")
    manager = processes.start("cloud-controller-manager", *cloud, *own)
    wait_for("it tells", lambda: "EndpointConnectionError" in processes.kubectl("get", "events"), 60)
    lease = processes.get("lease", "cloud-controller-manager", "-n", "kube-system")
    assert lease["spec"]["holderIdentity"].endswith(f"_{manager.pid}")
    manager.terminate()
    assert manager.wait(15) == 0


COREDNS = """
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: system:coredns}
rules:
- {apiGroups: [""], resources: [endpoints, services, pods, namespaces], verbs: [list, watch]}
- {apiGroups: [discovery.k8s.io], resources: [endpointslices], verbs: [list, watch]}
"""


def test_cluster_dns_with_the_rights_of_coredns(processes: Processes) -> None:
    processes.api_server()
    processes.kubectl("apply", "-f", "-", input=COREDNS)
    processes.kubectl("create", "clusterrolebinding", "dns", "--clusterrole=system:coredns", "--user=coredns")
    processes.kubectl("create", "service", "clusterip", "web", "--tcp=80", "--clusterip=10.96.0.80")
    port = free_port()
    options = ("--node-ip", "127.0.0.1", "--port", str(port), "--clients", "127.0.0.0/8", "--metrics-port", "0")
    processes.start("dns", "--kubeconfig", str(processes.identity("coredns")), *options)

    def resolved() -> bool:
        with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as client:
            client.settimeout(1)
            client.connect(("127.0.0.1", port))
            client.send(wire.pack_question(1, "web.default.svc.cluster.local", wire.A))
            return socket.inet_aton("10.96.0.80") in client.recv(512)

    wait_for("the service's address", resolved, 30)


def test_bad_options_are_explained() -> None:
    command = [sys.executable, "-m", "navarch.cli.main", "apiserver", "--service-cluster-ip-range", "10.0.0.0/99"]
    done = subprocess.run(command, capture_output=True, text=True, timeout=20, check=False)
    assert done.returncode == 2
    assert "--service-cluster-ip-range" in done.stderr
