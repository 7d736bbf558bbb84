"""DNS and `navarch why connection` with real pods on three nodes. What `why` says is compared with what a connection does."""

from __future__ import annotations

import json

import pytest
from tests.support.harness import Cluster, run, wait_for
from tests.support.pods import container, pod

SERVERS = "echo hello > /tmp/index.html; for at in 80 127.0.0.1:81 0.0.0.0:82; do httpd -h /tmp -p $at; done; sleep 1d"


@pytest.fixture(scope="module")
def shop(three_nodes: Cluster) -> Cluster:
    """The pods p0, p1 and p2, one on each node; the last is behind the Service web."""
    for number, node in enumerate(three_nodes.config.nodes):
        made = pod(f"p{number}", container(SERVERS), nodeName=node.name)
        made["metadata"]["labels"] = {"app": f"p{number}"}
        three_nodes.apply(made)
    ports = [{"name": f"p{port}", "port": port} for port in range(80, 84)]
    ports[0]["nodePort"] = 30080
    spec = {"type": "NodePort", "selector": {"app": "p2"}, "ipFamilyPolicy": "RequireDualStack", "ports": ports}
    three_nodes.apply({"apiVersion": "v1", "kind": "Service", "metadata": {"name": "web"}, "spec": spec})
    three_nodes.kubectl("wait", "--for=condition=Ready", "pods", "--all", "--timeout=90s")
    wait_for("the Service answers", lambda: connects(three_nodes, "web:80"))
    return three_nodes


def connects(cluster: Cluster, target: str) -> bool:
    words = "timeout", "2", "wget", "-qO-", f"http://{target}"
    return cluster.kubectl("exec", "p1", "--", *words, check=False).stdout == "hello\n"


def why(cluster: Cluster, target: str) -> str:
    return cluster.navarch("why", "connection", "p1", target, check=False).stdout


def test_why_judges_a_service_by_real_sockets_and_finds_the_clusters_own_well(shop: Cluster) -> None:
    said = shop.navarch("why", "service/web").stdout
    assert said.startswith("Service web sends port 81 to 81/TCP, but pod p2 listens there only at 127.0.0.1.")
    assert "sends port 80 to 80/TCP, where pod p2 listens" in said

    def troubles() -> list[str]:
        found = json.loads(shop.navarch("why", "-A", "-o", "json").stdout)["troubles"]
        names = [name for each in found for name in each["objects"]]
        return [name for name in names if name.startswith(("service/", "apiservice/", "secret/"))]

    wait_for("only that Service is not well", lambda: troubles() == ["service/web in default"])


def test_every_node_answers_its_own_pods_and_follows_the_corefile(shop: Cluster) -> None:
    text = shop.get("configmap", "coredns", "-n", "kube-system")["data"]["Corefile"]
    text += "test {\n hosts {\n 192.0.2.7 nas.test\n }\n}\n"
    shop.kubectl("patch", "configmap", "coredns", "-n", "kube-system", "-p", json.dumps({"data": {"Corefile": text}}))
    addresses = shop.get("service", "web")["spec"]["clusterIPs"]
    for number, node in enumerate(shop.config.nodes):
        look_up = "exec", f"p{number}", "--", "nslookup"
        metrics = "curl", "-s", "--noproxy", "*", f"http://{node.addresses()[0]}:{node.layout.dns_metrics_port}/metrics"
        wait_for("the node has it", lambda node=node: (node.layout.state / "Corefile").read_text() == text)
        assert 'zone="test."' not in run(*metrics).stdout
        assert "192.0.2.7" in shop.kubectl(*look_up, "nas.test.").stdout
        assert 'zone="test."' in run(*metrics).stdout
        assert set(addresses) <= set(shop.kubectl(*look_up, "web.default.svc.cluster.local.").stdout.split())


@pytest.mark.parametrize(
    ("target", "works", "said"),
    [
        ("web:80", True, "pod default/p2 listens on 80/TCP"),
        ("{node}:30080", True, "pod default/p2 listens on 80/TCP"),
        ("web:81", False, "listens on 81/TCP only at 127.0.0.1"),
        ("[{ipv6}]:82", False, "listens on 82/TCP only at 0.0.0.0"),
        ("web:83", False, "nothing in pod default/p2 listens on 83/TCP"),
    ],
)
def test_ports_are_looked_at(shop: Cluster, target: str, works: bool, said: str) -> None:
    ipv6 = shop.get("service", "web")["spec"]["clusterIPs"][1]
    target = target.format(ipv6=ipv6, node=shop.config.nodes[1].addresses()[0])
    told = why(shop, target)
    assert said in told and "unknown" not in told and ("FAILED" not in told) == works, told
    wait_for("the connection agrees", lambda: connects(shop, target) == works)


def test_a_policy_that_forgets_dns_is_named_and_the_remedy_helps(shop: Cluster) -> None:
    egress: list[object] = [{"to": [{"podSelector": {}}]}]
    policy = {"apiVersion": "networking.k8s.io/v1", "kind": "NetworkPolicy", "metadata": {"name": "inside"}}
    policy["spec"] = {"podSelector": {"matchLabels": {"app": "p1"}}, "egress": egress}
    shop.apply(policy)
    assert "no rule of NetworkPolicy default/inside allows 53/UDP to cluster DNS" in why(shop, "web:80")
    wait_for("it is dropped", lambda: not connects(shop, "web:80"))
    egress.append({"to": [{"namespaceSelector": {}, "podSelector": {"matchLabels": {"k8s-app": "kube-dns"}}}]})
    shop.apply(policy)
    assert "FAILED" not in why(shop, "web:80")
    wait_for("it passes", lambda: connects(shop, "web:80"))
    shop.kubectl("delete", "networkpolicy", "inside")


def test_a_partition_is_named_while_it_lasts(shop: Cluster) -> None:
    _, near, far = shop.config.nodes
    nft = "ip", "netns", "exec", far.layout.label, "nft"
    ipv4, ipv6 = zip(near.addresses(), shop.get("node", near.name)["spec"]["podCIDRs"], strict=True)
    drops = f"ip saddr {{ {', '.join(ipv4)} }} drop; ip6 saddr {{ {', '.join(ipv6)} }} drop;"
    run(*nft, f"table inet cut {{ chain in {{ type filter hook prerouting priority -400; {drops} }}; }}")
    try:
        wait_for("it is named", lambda: f"node {far.name} does not answer node {near.name}" in why(shop, "web:80"))
    finally:
        run(*nft, "delete table inet cut")
    wait_for("it is over", lambda: "FAILED" not in why(shop, "web:80"))
