"""What books do to look into a cluster and to set it up, on a real one."""

from __future__ import annotations

import json

from tests.support.harness import Cluster, wait_for

from navarch.cluster import pki


def edit(cluster: Cluster, name: str, old: str, new: str) -> str:
    """Replaces a text in a ConfigMap of kube-system, and returns kubectl's warnings."""
    data = {key: text.replace(old, new) for key, text in cluster.get("cm", name, "-n", "kube-system")["data"].items()}
    return cluster.kubectl("patch", "cm", name, "-n", "kube-system", "-p", json.dumps({"data": data})).stderr


def test_a_name_in_kubeadm_config_gets_into_the_certificate(cluster: Cluster) -> None:
    edit(cluster, "kubeadm-config", "certSANs: []", "certSANs: [api.test]")
    wait_for("the certificate has it", lambda: "api.test" in pki.names_in(pki.paths(cluster.config).apiserver.cert))
    wait_for(
        "it is served", lambda: not cluster.kubectl("get", "cs", "--tls-server-name=api.test", check=False).returncode
    )
    assert "api.test" in cluster.navarch("logs", "control-plane", "--since", "10m").stdout


def test_kubectl_is_told_what_the_proxy_does_not_follow(cluster: Cluster) -> None:
    assert "does not follow mode" in edit(cluster, "kube-proxy", "mode: nftables", "mode: ipvs")
    edit(cluster, "kube-proxy", "mode: ipvs", "mode: nftables")


def test_kubectl_says_what_books_show(cluster: Cluster) -> None:
    assert cluster.kubectl("get", "componentstatuses").stdout.split().count("Healthy") == 3
    assert "control-plane" in cluster.kubectl("get", "nodes").stdout.split()
    said = cluster.kubectl("cluster-info").stdout
    assert "Kubernetes control plane" in said
    assert "CoreDNS" in said
    logs = "START logs for container kube-apiserver"
    wait_for("the dump has the parts' logs", lambda: logs in cluster.kubectl("cluster-info", "dump").stdout)


def test_a_trace_goes_through_the_kubelet(cluster: Cluster, namespace: str) -> None:
    command = "kubectl", "run", "p", "-n", namespace, "--image=busybox", "--", "sleep", "1d"
    wait_for("pods can be made", lambda: cluster.get("serviceaccounts", "-n", namespace)["items"])
    steps = map(json.loads, cluster.navarch("trace", "--timeout=90", "-o", "json", *command).stdout.splitlines())
    told = " ".join(step["text"] for step in steps if step["component"] == "kubelet")
    for words in ("sandbox is made", "Container image", "Container created", "Container p runs.", "The Pod is ready."):
        assert words in told
