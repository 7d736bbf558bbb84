"""`navarch why connection` on a cluster without containers: each thing that stops a connection is named."""

from __future__ import annotations

import json
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
from click.testing import CliRunner
from tests.support.objects import pod

from navarch.api.settings import kube_proxy
from navarch.cli.why import command
from navarch.netpol.definition import definition
from navarch.testing import Cluster

PODS: dict[str, dict[str, Any]] = {
    "client": {"hostAliases": [{"ip": "10.96.0.80", "hostnames": ["alias"]}]},
    "caged": {},
    "nameless": {},
    "banned": {},
    "host": {"hostNetwork": True},
    "own-dns": {"dnsPolicy": "None", "dnsConfig": {"nameservers": ["192.0.2.53"]}},
    "web": {"nodeName": "hollow-1"},
    "db": {"containers": [{"name": "db", "image": "app:1", "ports": [{"containerPort": 5432, "hostPort": 15432}]}]},
    "sick": {"hollow": {"ready": "false"}},
}
SERVICES: dict[str, dict[str, Any]] = {
    "web": {"clusterIP": "10.96.0.80"},
    "db": {
        "selector": {"app": "db"},
        "type": "NodePort",
        "ports": [{"port": 80, "targetPort": 8080, "nodePort": 30080}],
    },
    "typo": {"selector": {"app": "wbe"}},
    "manual": {"selector": None},
    "sick": {"selector": {"app": "sick"}},
    "named": {"ports": [{"port": 80, "targetPort": "http"}]},
    "local": {"internalTrafficPolicy": "Local"},
    "headless": {"clusterIP": "None"},
    "empty": {"clusterIP": "None", "selector": {"app": "sick"}},
    "inside": {"type": "ExternalName", "externalName": "db.default.svc.cluster.local"},
    "outside": {"type": "ExternalName", "externalName": "www.example.org"},
}
OTHERS = """
apiVersion: v1
kind: Service
metadata: {name: kube-dns, namespace: kube-system}
spec: {clusterIP: 10.96.0.10, ports: [{port: 53, protocol: UDP}]}
---
apiVersion: v1
kind: Service
metadata: {name: vault, namespace: kube-public}
spec: {clusterIP: 10.96.0.99, ports: [{port: 80}]}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: no-egress}
spec: {podSelector: {matchLabels: {app: nameless}}, policyTypes: [Egress]}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: dns-only}
spec:
  podSelector: {matchLabels: {app: caged}}
  egress: [{to: [{namespaceSelector: {}, podSelector: {matchLabels: {k8s-app: kube-dns}}}]}]
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: web-only}
spec:
  podSelector: {matchLabels: {app: db}}
  ingress: [{from: [{podSelector: {matchLabels: {app: web}}}], ports: [{port: 8080}]}]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: guest}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: "system:aggregate-to-view"}
subjects: [{kind: User, name: guest}]
"""
BAN = """
apiVersion: policy.networking.k8s.io/v1alpha2
kind: ClusterNetworkPolicy
metadata: {name: quarantine}
spec:
  tier: Admin
  priority: 1
  subject: {namespaces: {}}
  ingress: [{action: Deny, from: [{pods: {namespaceSelector: {}, podSelector: {matchLabels: {app: banned}}}}]}]
"""


@pytest.fixture(scope="module")
def shop() -> Iterator[Cluster]:
    with Cluster(nodes=2) as cluster:
        client = cluster.client
        client.apply(OTHERS)
        client.apply(definition())
        client.wait(lambda: "policy.networking.k8s.io" in str(client.raw("GET", "/apis")), 60)
        client.wait(lambda: client.apply(BAN))
        client.create(pod("pending", nodeSelector={"disk": "none"}))
        for name, spec in PODS.items():
            placed: dict[str, Any] = {"nodeName": "hollow-0", **spec}
            made = pod(name, **placed)
            made["metadata"]["labels"] = {"app": name}
            client.create(made)
        for name, spec in SERVICES.items():
            whole = {"selector": {"app": "web"}, "ports": [{"port": 80, "targetPort": 8080}], **spec}
            client.create({"apiVersion": "v1", "kind": "Service", "metadata": {"name": name}, "spec": whole})

        def ready(name: str) -> bool:
            slices = client.list("endpointslices", labels=f"kubernetes.io/service-name={name}")
            return any(end["conditions"]["ready"] for each in slices for end in each.get("endpoints") or ())

        client.wait(lambda: all(map(ready, ("web", "db", "local", "headless"))), 60)
        client.wait(lambda: all(client.get("pods", name)["status"].get("podIP") for name in PODS), 60)
        yield cluster


def why(kubeconfig: Path, asked: str) -> list[str]:
    """Returns the findings, each as `result check: reason; remedy`."""
    words = ["connection", *asked.split(), "-o", "json"]
    done = CliRunner().invoke(command, words, env={"KUBECONFIG": str(kubeconfig)}, catch_exceptions=False)
    findings = json.loads(done.output)["findings"]
    assert done.exit_code == (findings[-1]["result"] == "failed")
    assert all(finding["remedy"] for finding in findings if finding["result"] == "failed")
    return ["{result} {check}: {reason}; {remedy}".format(**finding) for finding in findings]


THROUGH = "unknown port: node hollow-1 runs no real containers"


@pytest.mark.parametrize(
    ("asked", "first"),
    [
        ("client web:80", THROUGH),
        ("pod/client svc/web.default.svc.cluster.local.:80", THROUGH),
        ("client alias:80", THROUGH),
        ("client http://web/cart?id=1", THROUGH),
        ("client redis://user@10.96.0.80:6379/0", "Service default/web has no port 6379/TCP"),
        ("nameless localhost:80", "unknown port: node hollow-0"),
        ("nameless http://[::1]", "unknown port: node hollow-0"),
        ("nameless nameless:80", "unknown port: node hollow-0"),
        ("client caged:80", "a pod's name is not in DNS"),
        ("client headless:8080", THROUGH),
        ("web local:80", THROUGH),
        ("web db:80", "unknown port: node hollow-0"),
        ("pending web:80", "failed source: pod default/pending has no address: it is Pending"),
        ("client pod/kube-public/web:80", "failed target: there is no pod kube-public/web"),
        ("nameless web:80", "failed dns-policy: no rule of NetworkPolicy default/no-egress allows 53/UDP"),
        ("host web:80", "set spec.dnsPolicy to ClusterFirstWithHostNet"),
        ("own-dns web:80", "unknown dns: by its spec.dnsConfig the pod asks 192.0.2.53"),
        ("client wbe.default:80", "failed dns: wbe.default has no address"),
        ("client vault:80", "Service kube-public/vault is called vault.kube-public"),
        ("client outside:80", "unknown dns: www.example.org is asked of servers outside"),
        ("client example.org:80", "unknown dns: example.org is asked of servers outside"),
        ("client web:8080", "failed service: Service default/web has no port 8080/TCP; use 80/TCP"),
        ("client 10.96.0.80:80 --protocol udp", "failed service: Service default/web has no port 80/UDP"),
        ("client typo:80", "failed endpoints: no pod has the labels app=wbe"),
        ("client manual:80", "failed endpoints: the Service has no selector"),
        ("client sick:80", "failed endpoints: none of its pods is ready: sick"),
        ("client empty:80", "failed endpoints: none of its pods is ready: sick"),
        ("client named:80", "failed endpoints: no container of its pods has a TCP port named http"),
        ("client local:80", "failed endpoints: spec.internalTrafficPolicy is Local"),
        ("caged web:80", "failed egress: no rule of NetworkPolicy default/dns-only allows 8080/TCP to pod default/web"),
        ("nameless 192.0.2.7:443", "spec.egress: 443/TCP to an ipBlock with 192.0.2.7"),
        ("client inside:80", "spec.ingress: 8080/TCP from pods with app=client in namespace default"),
        ("web pod/db:80", "failed ingress: no rule of NetworkPolicy default/web-only allows 80/TCP"),
        ("banned web:80", "failed ingress: spec.ingress[0] of ClusterNetworkPolicy quarantine denies"),
        ("client 10.96.0.81:80", "failed route: 10.96.0.81 is in a range of the cluster"),
        ("client 10.244.0.200:80", "failed route: 10.244.0.200 is in a range of the cluster"),
        ("client [2001:db8::1]:80", "failed route: the source has no address in the family"),
        ("client 192.0.2.7:443", "unknown port: 192.0.2.7 is no pod"),
    ],
)
def test_the_first_finding_that_is_not_ok(shop: Cluster, asked: str, first: str) -> None:
    assert first in next(line for line in why(shop.kubeconfig, asked) if not line.startswith("ok"))


@pytest.mark.parametrize(
    ("kind", "status", "said"),
    [("Ready", "False", "is not ready"), ("NetworkUnavailable", "True", "has no pod network")],
)
def test_a_node_in_trouble_is_named(shop: Cluster, kind: str, status: str, said: str) -> None:
    name, address = kind.lower(), f"10.244.99.{len(kind)}"
    node = {"apiVersion": "v1", "kind": "Node", "metadata": {"name": name}}
    shop.client.create(node | {"status": {"conditions": [{"type": kind, "status": status}]}})
    shop.client.create(pod(name, nodeName=name))
    shop.client.patch("pods", name, {"status": {"podIP": address}}, subresource="status")
    assert f"failed route: node {name} {said}" in why(shop.kubeconfig, f"client {address}:80")[-1]


def test_a_host_port_leads_to_its_pod(shop: Cluster) -> None:
    node = shop.client.get("pods", "db")["status"]["hostIP"]
    assert "web-only allows 5432/TCP to pod default/db" in why(shop.kubeconfig, f"client {node}:15432")[-1]


def test_by_the_node_port_of_another_node_policies_see_that_node(shop: Cluster) -> None:
    its, other = (shop.client.get("nodes", f"hollow-{n}")["status"]["addresses"][0]["address"] for n in (0, 1))
    assert "unknown port" in why(shop.kubeconfig, f"web {its}:30080")[-1]
    assert f"comes from the node {other}" in why(shop.kubeconfig, f"web {other}:30080")[-1]


def test_a_node_port_is_only_at_the_addresses_that_the_proxy_is_given(shop: Cluster) -> None:
    address = shop.client.get("nodes", "hollow-0")["status"]["addresses"][0]["address"]
    settings = kube_proxy.config_map(["10.244.0.0/16"])
    try:
        for ranges, last in (("203.0.113.0/24", "only at 203.0.113.0/24"), ("primary", "unknown port")):
            text = settings["data"][kube_proxy.FIELD].replace("0.0.0.0/0", ranges)
            shop.client.apply({**settings, "data": {kube_proxy.FIELD: text}}, "kube-system")
            assert last in why(shop.kubeconfig, f"web {address}:30080")[-1]
    finally:
        shop.client.delete("configmaps", "kube-proxy", "kube-system")


def test_a_user_learns_only_what_they_may_read(shop: Cluster) -> None:
    guest = shop.kubeconfig_for("guest")
    assert "failed ingress: no rule of NetworkPolicy default/web-only" in why(guest, "client db:80")[-1]
    for asked, secret in (
        ("client vault:80", "kube-public"),
        ("client vault.kube-public:80", "10.96.0.99"),
        ("client 10.96.0.99:80", "vault"),
        ("banned web:80", "quarantine"),
    ):
        assert secret in str(why(shop.kubeconfig, asked))
        told = str(why(guest, asked))
        assert secret not in told and "ok ingress" not in told
