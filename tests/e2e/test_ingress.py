"""Gateways and Ingresses on three nodes, with real proxies."""

from __future__ import annotations

import json
import os
import signal
import socket
import ssl
import threading
from collections import Counter
from collections.abc import Callable, Generator
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, contextmanager
from http.client import HTTPConnection
from pathlib import Path

import pytest
from tests.support.harness import ROOT, Cluster, wait_for
from tests.support.lessons import Learner, commands, play_every_fault

PROXY = "gateway.networking.k8s.io/gateway-name=shop"


def ask(address: str, **headers: str) -> str:
    with closing(HTTPConnection(address, 80, timeout=30)) as connection:
        connection.request("GET", "/", headers=headers)
        response = connection.getresponse()
        assert response.status == 200
        return response.read().decode().strip()


@contextmanager
def never_failing(request: Callable[[], object]) -> Generator[None]:
    done = threading.Event()

    def repeat() -> None:
        while not done.wait(0.02):
            request()

    with ThreadPoolExecutor(1) as threads:
        requests = threads.submit(repeat)
        try:
            yield
        finally:
            done.set()
        requests.result()


def addresses(cluster: Cluster) -> list[str]:
    return [each["value"] for each in cluster.get("gateway", "shop")["status"]["addresses"]]


def wait_for_proxies(cluster: Cluster, version: str, /, **headers: str) -> None:
    """Waits until the proxy of each node, and each address, answers with that version."""
    pods = [pod["status"]["podIP"] for pod in cluster.get("pods", "-l", PROXY)["items"]]
    assert len(pods) == 3
    places = [*pods, *addresses(cluster)]
    wait_for(f"all answer {version}", lambda: all(ask(each, **headers) == version for each in places))


def wait_until_well(cluster: Cluster, what: str) -> None:
    def well() -> bool:
        said = cluster.navarch("why", what).stdout
        assert "all is well" in said, said
        return True

    wait_for(f"why finds {what} well", well)


def route(cluster: Cluster, host: str, version: str) -> None:
    rules = [{"backendRefs": [{"name": f"shop-{version}", "port": 80}]}]
    spec = {"parentRefs": [{"name": "shop"}], "hostnames": [host], "rules": rules}
    made = {"apiVersion": "gateway.networking.k8s.io/v1", "kind": "HTTPRoute", "metadata": {"name": host}, "spec": spec}
    cluster.apply(made)


@pytest.fixture(scope="module")
def shop(three_nodes: Cluster) -> Cluster:
    """The cluster with examples/ab-testing."""
    three_nodes.kubectl("apply", "-f", str(ROOT / "examples" / "ab-testing"))
    three_nodes.kubectl("wait", "--for=condition=Programmed", "gateway/shop", "--timeout=100s")
    three_nodes.kubectl("rollout", "status", "daemonset/shop-gateway", "--timeout=100s")
    wait_for_proxies(three_nodes, "a")
    wait_for_proxies(three_nodes, "b", version="b")
    return three_nodes


def test_the_example_splits_by_weight_and_by_header_in_both_families(shop: Cluster) -> None:
    assert {":" in address for address in addresses(shop)} == {False, True}
    for address in addresses(shop):
        answers = Counter(ask(address) for _ in range(250))
        assert 0 < answers["b"] < 70
        assert {ask(address, version="b") for _ in range(10)} == {"b"}
    wait_for("the access log", lambda: "shop-b" in shop.kubectl("logs", "-l", PROXY).stdout)
    for each in shop.get("gateways,httproutes")["items"]:
        wait_until_well(shop, f"{each['kind']}/{each['metadata']['name']}")


def test_no_request_fails_while_endpoints_and_routes_change_and_the_control_plane_dies(shop: Cluster) -> None:
    address = addresses(shop)[0]
    with never_failing(lambda: ask(address, host="moving.test")):
        shop.kubectl("rollout", "restart", "deployment/shop-a")
        shop.kubectl("rollout", "status", "deployment/shop-a", "--timeout=100s")
        wait_for("the old pod is gone", lambda: len(shop.get("pods", "-l", "version=a")["items"]) == 1)
        killed = shop.process("control-plane")
        os.kill(killed, signal.SIGKILL)
        wait_for("it is back", lambda: shop.process("control-plane") != killed and shop.get("httproutes"))
        route(shop, "moving.test", "a")
        wait_for_proxies(shop, "a", host="moving.test", version="b")


def test_what_is_changed_by_hand_is_put_right(shop: Cluster) -> None:
    patch = {"metadata": {"labels": {"team": "x"}}, "spec": {"ports": [{"name": "more", "port": 8081}]}}
    shop.kubectl("patch", "service/shop-gateway", "-p", json.dumps(patch))
    wait_for("one port", lambda: len(shop.get("service/shop-gateway")["spec"]["ports"]) == 1)
    assert shop.get("service/shop-gateway")["metadata"]["labels"]["team"] == "x"


@pytest.mark.parametrize(
    ("obstacle", "said"),
    [("serviceaccount web-gateway", "is somebody else's"), ("quota none --hard=pods=0", "quota: none")],
)
def test_a_gateway_says_why_it_has_no_proxy(three_nodes: Cluster, obstacle: str, said: str) -> None:
    """Pod Security is asked before the quota, so that it has let the pod pass."""
    cluster, namespace = three_nodes, obstacle.split(maxsplit=1)[0]
    cluster.kubectl("create", "namespace", namespace)
    cluster.kubectl("label", "namespace", namespace, "pod-security.kubernetes.io/enforce=restricted")
    cluster.kubectl("create", *obstacle.split(), "-n", namespace)
    wait_for("quotas count", lambda: all(q["status"]["used"] for q in cluster.get("quota", "-n", namespace)["items"]))
    spec = {"gatewayClassName": "navarch", "listeners": [{"name": "http", "protocol": "HTTP", "port": 8000}]}
    metadata = {"name": "web", "namespace": namespace}
    cluster.apply({"apiVersion": "gateway.networking.k8s.io/v1", "kind": "Gateway", "metadata": metadata, "spec": spec})
    wait_for(said, lambda: said in json.dumps(cluster.get("gateway/web", "-n", namespace)["status"]))


def test_an_ingress_fans_out_and_gets_a_new_certificate_without_a_failed_request(shop: Cluster) -> None:
    rules = "--rule=a.test/*=shop-a:80,tls=issued", "--rule=b.test/*=shop-b:80"
    shop.kubectl("create", "ingress", "shop", *rules, "--annotation=navarch.io/issue-certificate=true")
    address = wait_for("an address", lambda: shop.get("ingress/shop")["status"]["loadBalancer"]["ingress"][0]["ip"])
    wait_for("its proxy", lambda: shop.get("daemonset/navarch-ingress", "-nkube-system")["status"]["numberReady"] == 3)
    wait_for("an answer", lambda: ask(address, host="b.test") == "b")
    authority = wait_for("an authority", lambda: shop.get("configmap/navarch-ingress-ca", "-nkube-public")["data"])
    context = ssl.create_default_context(cadata=authority["ca.crt"])

    def certificate() -> bytes | None:
        with context.wrap_socket(socket.create_connection((address, 443), 30), server_hostname="a.test") as tls:
            shown = tls.getpeercert(binary_form=True)
            tls.sendall(b"GET / HTTP/1.1\r\nHost: a.test\r\n\r\n")
            assert tls.recv(4096).startswith(b"HTTP/1.1 200")
            return shown

    wait_for("all proxies have it", lambda: all(certificate() for _ in range(30)))
    wait_until_well(shop, "ingress/shop")
    first = certificate()
    with never_failing(certificate):
        shop.kubectl("patch", "secret/issued", "-p", '{"data": {"ca.crt": null}}')  # so it is issued anew
        wait_for("another certificate", lambda: certificate() != first)
    shop.kubectl("delete", "ingress/shop")
    wait_for("no proxy", lambda: not shop.get("daemonsets,services", "-nkube-system", "-lnavarch.io/proxy")["items"])


@pytest.mark.parametrize("lesson", ["ingress", "https"])
def test_a_lesson_ends_with_a_shop_that_answers(three_nodes: Cluster, lesson: str, tmp_path: Path) -> None:
    def answers(learner: Learner) -> None:
        curl = next(line for line in commands(learner.exercise().text) if line.startswith("curl"))
        wait_for("the shop answers", lambda: "The shop is open" in learner.shell(curl))

    play_every_fault(three_nodes, lesson, tmp_path, answers)
