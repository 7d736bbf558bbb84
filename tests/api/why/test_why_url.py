"""`navarch why url` on a cluster without containers: each thing that stops a request is named."""

from __future__ import annotations

import shlex
from collections.abc import Iterator

import pytest
from click.testing import CliRunner
from tests.support.objects import pod

from navarch.api.gateway.bundle import definitions
from navarch.api.well_known import ALB_CONTROLLER
from navarch.cli.why import command
from navarch.ingress.model import CONTROLLER
from navarch.machinery.types import Obj
from navarch.testing import Cluster


def made(kind: str, name: str, version: str = "gateway.networking.k8s.io/v1", /, **spec: object) -> Obj:
    return {"apiVersion": version, "kind": kind, "metadata": {"name": name}, "spec": spec}


def gateway(name: str, port: int, class_name: str = "navarch", **more: object) -> Obj:
    return made(
        "Gateway",
        name,
        gatewayClassName=class_name,
        listeners=[{"name": "main", "port": port, "protocol": "HTTP", **more}],
    )


def route(name: str, parent: Obj | None = None, **rule: object) -> Obj:
    rules = [{"backendRefs": [{"name": name, "port": 80}], **rule}]
    return made("HTTPRoute", name, parentRefs=[parent or {"name": "door"}], hostnames=[f"{name}.local"], rules=rules)


def service(name: str, **spec: object) -> Obj:
    return made("Service", name, "v1", selector={"app": name}, ports=[{"port": 80, "targetPort": 8080}], **spec)


def ingress(name: str, class_name: str) -> Obj:
    path = {"path": "/", "pathType": "Prefix", "backend": {"service": {"name": "web", "port": {"number": 80}}}}
    rules = [{"host": f"{name}.local", "http": {"paths": [path]}}]
    tls = [{"hosts": [f"{name}.local"], "secretName": "lost"}]
    return made("Ingress", name, "networking.k8s.io/v1", ingressClassName=class_name, rules=rules, tls=tls)


OBJECTS = [
    made("IngressClass", "navarch", "networking.k8s.io/v1", controller=CONTROLLER),
    ingress("old", "navarch"),
    ingress("foreign", "nginx"),
    made("IngressClass", "alb", "networking.k8s.io/v1", controller=ALB_CONTROLLER),
    ingress("cloud", "alb"),
    made("GatewayClass", "alb", controllerName=ALB_CONTROLLER),
    gateway("cloud", 80, "alb", hostname="*.cloud.local"),
    made("GatewayClass", "navarch", controllerName=CONTROLLER),
    gateway("door", 80),
    gateway("classless", 81, "nginx"),
    gateway("unmanned", 82),
    gateway("secure", 8443, protocol="HTTPS", tls={"certificateRefs": [{"name": "lost"}]}),
    route("web", matches=[{"path": {"value": "/cart"}}, {"method": "PUT", "headers": [{"name": "a", "value": "b"}]}]),
    route("orphan", {"name": "gone"}),
    route("astray", {"name": "door", "sectionName": "side"}),
    route("moved", {"name": "unmanned"}, backendRefs=[], filters=[{"type": "RequestRedirect", "requestRedirect": {}}]),
    *map(route, ("missing", "empty", "db")),
    service("web", clusterIP="None"),
    service("empty"),
    service("db"),
    made("NetworkPolicy", "closed", "networking.k8s.io/v1", podSelector={"matchLabels": {"app": "db"}}),
]


@pytest.fixture(scope="module")
def shop() -> Iterator[Cluster]:
    with Cluster(nodes=2) as cluster:
        client = cluster.client
        for definition in definitions():
            client.create(definition)
        plurals = [each["spec"]["names"]["plural"] for each in definitions()]
        client.wait(
            lambda: all(each in str(client.raw("GET", "/apis/gateway.networking.k8s.io/v1")) for each in plurals), 60
        )
        for each in OBJECTS:
            client.create(each)
        door, proxy = client.get("gateways", "door"), service("proxy", type="LoadBalancer")
        owner = {"apiVersion": door["apiVersion"], "kind": "Gateway", "name": "door", "uid": door["metadata"]["uid"]}
        proxy["metadata"]["ownerReferences"] = [owner]
        client.create(proxy)
        client.patch(
            "services", "proxy", {"status": {"loadBalancer": {"ingress": [{"ip": "192.0.2.1"}]}}}, subresource="status"
        )
        for name, app in (("plain", "web"), ("void", "none")):
            client.create(made("Service", name, "v1", type="LoadBalancer", selector={"app": app}, ports=[{"port": 80}]))
            status = {"loadBalancer": {"ingress": [{"hostname": f"{name}.elb.test"}]}}
            client.patch("services", name, {"status": status}, subresource="status")
        for name, node in (("proxy", "hollow-0"), ("web", "hollow-1"), ("db", "hollow-1")):
            client.create(pod(name, nodeName=node) | {"metadata": {"name": name, "labels": {"app": name}}})
        stuck = {"name": "stuck", "labels": {"app": "proxy"}, "annotations": {"navarch.hollow/ready": "false"}}
        client.create(pod("stuck", nodeName="hollow-1") | {"metadata": stuck})
        client.wait(lambda: client.get("pods", "stuck")["status"]["phase"] == "Running", 60)

        def ready(name: str) -> bool:
            slices = client.list("endpointslices", labels=f"kubernetes.io/service-name={name}")
            return any(end["conditions"]["ready"] for each in slices for end in each.get("endpoints") or ())

        client.wait(lambda: all(map(ready, ("proxy", "web", "db", "plain"))), 60)
        yield cluster


@pytest.mark.parametrize(
    ("asked", "status", "told"),
    [
        ("http://web.local/cart/1", 0, "pod default/web port 8080"),
        ("192.0.2.1 -X put -H 'A: b' -H 'Host: WEB.local:80'", 0, "100% go to port 80 of Service default/web"),
        ("web.local/cart", 0, "pod default/stuck on node hollow-1 runs and is not ready: does a firewall"),
        ("web.local/carts", 1, "no rule for web.local matches GET /carts"),
        ("other.local", 1, "no route has the host other.local"),
        ("wbe.local", 1, "no route has the host wbe.local, but one has web.local"),
        ("web.local:81", 1, "its class nginx does not exist"),
        ("https://web.local:8443", 1, "Secret default/lost does not exist"),
        ("orphan.local", 1, "it has no parent that exists"),
        ("astray.local", 1, "NoMatchingParent"),
        ("moved.local:82", 1, "no proxy runs for Gateway default/unmanned"),
        ("missing.local", 1, "Service default/missing does not exist"),
        ("empty.local", 1, "no pod has the labels app=empty"),
        ("db.local", 1, "NetworkPolicy default/closed"),
        ("old.local", 1, "no proxy runs for IngressClass navarch"),
        ("https://old.local", 1, '"lost" not found'),
        ("foreign.local", 1, "set spec.ingressClassName to navarch"),
        ("cloud.local", 0, "Ingress default/cloud: see kubectl describe"),
        ("a.cloud.local", 0, "Gateway default/cloud: see kubectl describe"),
        ("plain.elb.test", 0, "pod default/web port 80"),
        ("plain.elb.test:81", 1, "Service default/plain has no port 81/TCP"),
        ("void.elb.test", 1, "no pod has the labels app=none"),
        ("ftp://web.local", 2, "write the URL as"),
    ],
)
def test_the_way_of_a_request_is_told(shop: Cluster, asked: str, status: int, told: str) -> None:
    words = ["url", *shlex.split(asked)]
    done = CliRunner().invoke(command, words, env={"KUBECONFIG": str(shop.kubeconfig)}, catch_exceptions=False)
    assert told in done.output
    assert done.exit_code == status
    assert ("remedy: " in done.output) == (status == 1)


def test_a_cluster_without_proxies_says_so() -> None:
    with Cluster() as cluster:
        cluster.client.create(ingress("web", "navarch"))
        done = CliRunner().invoke(command, ["url", "web.local"], env={"KUBECONFIG": str(cluster.kubeconfig)})
    assert "in a cluster of `navarch up`" in done.output
