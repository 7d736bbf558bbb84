"""The map and the list of pods, of a small shop on hollow nodes."""

from __future__ import annotations

import re
import sys
from collections.abc import Callable, Iterator
from functools import partial

import pytest
from playwright.sync_api import Browser, Page, expect
from tests.support.browser import barriers, gateway_of, go, viewing
from tests.support.objects import deployment
from tests.support.shop import WELL, open_shop, service
from tests.support.situations import workload

from navarch.api.gateway.bundle import definitions
from navarch.machinery.types import Obj
from navarch.testing import Cluster

Visit = Callable[..., Page]


@pytest.fixture(scope="module")
def cluster() -> Iterator[Cluster]:
    with Cluster(nodes=3) as running:
        open_shop(running.client)
        yield running


def test_the_map_has_pods_in_their_nodes_and_marks_those_behind_a_way_in(cluster: Cluster, visit: Visit) -> None:
    page = visit(cluster)
    for name in ("hollow-0", "hollow-1", "hollow-2"):
        count = len(cluster.client.list("pods", fields=f"spec.nodeName={name}"))
        expect(page.locator(".box", has_text=name).get_by_role("listitem")).to_have_count(count)
    expect(page.locator(".box", has_text="On no node")).to_contain_text("reports")
    page.get_by_role("button", name="5/5 pods of Ingress www").press("Enter")
    expect(page.locator(".pod.lit")).to_contain_text(["storefront"] * WELL["storefront"])
    expect(page.locator(".way.lit")).to_contain_text(["www", "storefront"])
    page.locator(".way", has_text="cart").hover()
    expect(page.locator(".pod.lit")).to_contain_text(["cart"] * WELL["cart"])
    assert not barriers(page)

    page.locator(".box", has_text="hollow-2").get_by_role("link", name=f"{count} pods").click()
    expect(page.get_by_role("rowheader")).to_have_count(count)


def test_the_pods_are_asked_for_once_and_before_all_other_lists(cluster: Cluster, visit: Visit) -> None:
    page = visit(cluster)
    expect(page.locator(".pod").first).to_be_visible()
    asked: list[str] = page.evaluate("performance.getEntriesByType('resource').map(entry => entry.name)")
    kinds = re.findall(r"/(\w+)\?includeObject", " ".join(asked))
    assert (kinds[0], kinds.count("pods")) == ("pods", 1)


def test_the_clusters_own_parts_stand_apart_from_applications(cluster: Cluster, visit: Visit) -> None:
    spec = {"nodeName": "hollow-0", "containers": [{"name": "part", "image": "part"}]}
    cluster.client.apply({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "part"}, "spec": spec}, "kube-system")
    page = visit(cluster)
    expect(page.locator(".box .parts + ul").get_by_role("listitem")).to_have_text(["part"])
    expect(page.locator(".way", has_text="cart")).to_be_visible()
    expect(page.locator(".way", has_text="kubernetes")).to_have_count(0)
    cluster.client.delete("pods", "part", "kube-system")
    expect(page.locator(".box .parts")).to_have_count(0)


def test_no_pods_are_suggested_for_a_namespace_that_is_gone(cluster: Cluster, visit: Visit) -> None:
    cluster.client.create({"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": "learn-abcde"}})
    page = visit(cluster)
    page.get_by_role("combobox", name="Namespace").select_option("learn-abcde")
    expect(page.locator(".map .notice")).to_contain_text("--replicas=2 -n learn-abcde")
    cluster.client.delete("namespaces", "learn-abcde")
    expect(page.locator(".map .notice")).to_contain_text("Choose another at the top of the page. Learn leads to")


def test_each_trouble_is_told_once_with_its_why_and_goes_when_it_is_mended(cluster: Cluster, visit: Visit) -> None:
    page = visit(cluster, color_scheme="dark")
    troubles = page.get_by_role("region", name="Not well").locator(".troubles > li")
    page.get_by_role("button", name="Show more").click()
    expect(troubles).to_contain_text(["search", "checkout", "reports", "www"])
    expect(troubles).to_have_count(4)
    expect(troubles.nth(1)).to_contain_text("and 1 like it")
    expect(troubles.nth(2).locator(".cause")).to_contain_text("cpu", ignore_case=True)
    assert not barriers(page)
    cluster.client.patch("service", "search", {"spec": {"selector": {"app": "catalog"}}}, "shop")
    expect(troubles).to_have_count(3)


def test_it_is_said_when_why_fails(cluster: Cluster, visit: Visit, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setitem(sys.modules, "navarch.why.explain", None)
    page = visit(cluster)
    expect(page.locator(".troubles .cause").first).to_contain_text("No explanation: Internal error")
    go(page, "/list/pods")
    expect(page.get_by_role("rowheader", name="reports")).to_contain_text("No explanation: Internal error")


def test_on_a_telephone_a_list_says_why_beside_the_rows_that_are_not_well(cluster: Cluster, visit: Visit) -> None:
    page = visit(cluster, "/kinds", width=390)
    asked: list[str] = []
    page.on("request", lambda request: asked.append(request.url))
    page.get_by_role("button", name="Menu").click()
    page.get_by_role("navigation").get_by_role("link", name="Pods", exact=True).click()
    expect(page.get_by_role("navigation")).to_be_hidden()
    expect(page.locator(".why-brief")).to_have_count(3)
    expect(page.get_by_role("rowheader", name="reports")).to_contain_text("cpu", ignore_case=True)
    assert len({url for url in asked if "/explain" in url}) == 3
    assert page.evaluate("[document.documentElement, document.querySelector('main')].every(e => e.scrollWidth <= 390)")
    assert not barriers(page)
    page.get_by_role("button", name="Not well").click()
    expect(page.get_by_role("rowheader")).to_have_count(3)


def test_an_event_leads_to_its_object(cluster: Cluster, visit: Visit) -> None:
    page = visit(cluster, "/list/events?unwell=yes")
    page.get_by_role("rowheader", name="Insufficient cpu").first.get_by_role("link").click()
    expect(page).to_have_url(re.compile("#/object/pods/shop/reports-"))


TWO_AT_ONCE = {"parallelism": 2}
"""Such a Job is complete once a pod has succeeded and all have ended."""
DOORS = """
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {name: public}
spec: {gatewayClassName: none, listeners: [{name: http, port: 80, protocol: HTTP}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: site}
spec: {parentRefs: [{name: public}], hostnames: [site.example.com], rules: [{backendRefs: [{name: web, port: 80}]}]}
"""


def test_an_ingress_leads_to_its_services(cluster: Cluster, visit: Visit) -> None:
    page = visit(cluster, "/object/ingresses.networking.k8s.io/shop/www")
    expect(page.locator(".member")).to_contain_text(["Ingress www", "Service storefront"])


def test_a_gateway_leads_to_its_pods_and_what_rests_or_is_over_is_no_trouble(browser: Browser) -> None:
    with Cluster(nodes=1) as cluster:
        client = cluster.client
        client.apply([each for each in definitions() if each["spec"]["names"]["kind"] in ("Gateway", "HTTPRoute")])
        client.wait(lambda: client.apply(DOORS), 60)
        client.apply([deployment("web", 2), service("web"), deployment("parked", 0), service("night", "parked")])
        client.create(workload("job", "retried", {"pod": {"schedulerName": "none"}, "spec": TWO_AT_ONCE}))
        attempts = partial(client.list, "pods", labels="job-name=retried")
        client.wait(lambda: len(attempts()) == 2, 60)
        for attempt, phase in zip(attempts(), ("Succeeded", "Failed"), strict=True):
            client.patch("pods", attempt["metadata"]["name"], {"status": {"phase": phase}}, subresource="status")
        client.wait(lambda: cluster.why("job/retried").well, 60)
        with gateway_of(cluster) as gateway, viewing(browser, gateway.url) as page:
            page.get_by_role("button", name="2/2 pods of Gateway public").click()
            expect(page.locator(".way.lit")).to_contain_text(["site.example.com", "web"])
            expect(page.locator(".pod.failing")).to_have_count(1)
            expect(page.locator(".troubles > li")).to_have_text([re.compile("public")])
            go(page, "/object/httproutes.gateway.networking.k8s.io/default/site")
            expect(page.locator(".member")).to_contain_text(["HTTPRoute site", "Service web"])


def test_a_remedy_that_can_do_harm_says_so(browser: Browser) -> None:
    with Cluster(nodes=1) as cluster:
        client = cluster.client
        client.apply(workload("pod", "bare", {}))
        client.wait(lambda: cluster.why("pod/bare").well, 60)
        spec = {"minAvailable": 1, "selector": {}}
        client.apply(
            {"apiVersion": "policy/v1", "kind": "PodDisruptionBudget", "metadata": {"name": "all"}, "spec": spec}
        )
        client.wait(lambda: cluster.why("pdb/all").caution, 60)
        with gateway_of(cluster) as gateway, viewing(browser, gateway.url) as page:
            go(page, "/object/poddisruptionbudgets.policy/default/all")
            expect(page.locator(".why > .remedy")).to_contain_text("Careful: a pod without a controller does not")


SHIPS = """
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: ships.example.com}
spec:
  group: example.com
  scope: Namespaced
  names: {kind: Ship, plural: ships}
  versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}]
"""


def test_custom_resources_that_are_not_well_are_on_the_map_though_no_column_tells(browser: Browser) -> None:
    def ship(name: str, ready: str, **metadata: object) -> Obj:
        status = {"conditions": [{"type": "Ready", "status": ready, "message": "water comes in"}]}
        return {
            "apiVersion": "example.com/v1",
            "kind": "Ship",
            "metadata": {"name": name, **metadata},
            "status": status,
        }

    with Cluster() as cluster:
        client = cluster.client
        client.apply(SHIPS)
        argo, _ = client.wait(lambda: client.apply([ship("argo", "False"), ship("sound", "True")]), 60)
        owner = {"apiVersion": "example.com/v1", "kind": "Ship", "name": "argo", "uid": argo["metadata"]["uid"]}
        client.apply(ship("boat", "False", ownerReferences=[owner | {"controller": True}]))
        with gateway_of(cluster) as gateway, viewing(browser, gateway.url) as page:
            troubles = page.locator(".troubles > li")
            expect(troubles).to_have_text([re.compile("argo.*This Ship is not Ready: water comes in", re.DOTALL)])
            page.route(re.compile("unwell=true"), lambda route: route.abort())
            with page.expect_event("requestfailed", lambda request: "unwell=true" in request.url):
                page.evaluate("setInterval(() => document.dispatchEvent(new Event('visibilitychange')), 500)")
            page.wait_for_event("requestfailed", lambda request: "unwell=true" in request.url)
            assert "argo" in "".join(troubles.all_inner_texts())
            page.unroute_all()
            client.apply(ship("argo", "True"))
            expect(troubles).to_contain_text(["boat"])
