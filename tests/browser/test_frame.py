"""The frame around every view, and lists: on an API server without nodes."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest
from playwright.sync_api import Browser, Page, expect
from tests.support.browser import HOSTILE, barriers, gateway_of, go, viewing
from tests.support.custom import GROUP, definition, version, widget
from tests.support.objects import pod
from tests.support.restarts import Server
from tests.support.shop import namespace

from navarch.client.http import HttpClient
from navarch.client.resources import NAMESPACES
from navarch.machinery.types import Obj
from navarch.testing import Cluster

Visit = Callable[..., Page]
RBAC = "rbac.authorization.k8s.io/v1"


@pytest.fixture(scope="module")
def cluster() -> Iterator[Cluster]:
    with Cluster() as running:
        yield running


def config_map(name: str, **labels: str) -> Obj:
    return {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": name, "labels": labels}}


def test_a_long_list_is_live_sorted_filtered_and_has_few_rows_in_the_page(cluster: Cluster, visit: Visit) -> None:
    client = cluster.client
    client.create(namespace("many"))
    for number in range(300):
        client.create(config_map(f"map-{number}", ten=str(number // 10)), "many")
    page = visit(cluster, "/list/configmaps")
    page.get_by_label("Namespace", exact=True).select_option("many")
    names = page.get_by_role("rowheader")
    expect(page.get_by_role("table")).to_have_attribute("aria-rowcount", "301")
    page.get_by_role("button", name="Name", exact=True).click()
    expect(names.nth(2)).to_have_text("map-2")
    names.first.get_by_role("link").press("ArrowDown")
    expect(names.nth(1).get_by_role("link")).to_be_focused()
    page.locator(".rows").evaluate("box => { box.scrollTop = box.scrollHeight }")
    expect(page.get_by_role("link", name="map-299")).to_be_in_viewport()
    assert names.count() < 100

    page.get_by_label("Filter").fill("ten=7 map-73")
    expect(names).to_have_text(["map-73"])
    client.create(config_map("map-73b", ten="7"), "many")
    expect(names).to_have_text(["map-73", "map-73b"])
    page.get_by_role("button", name="Name", exact=True).click()
    expect(names).to_have_text(["map-73b", "map-73"])
    client.delete("configmap", "map-73", "many")
    expect(names).to_have_text(["map-73b"])


def test_a_new_kind_shows_with_its_columns_and_hostile_text_stays_text(cluster: Cluster, visit: Visit) -> None:
    client, page = cluster.client, visit(cluster, "/kinds")
    expect(page.get_by_role("link", name="PodTemplates")).to_be_visible()
    columns = [{"name": HOSTILE, "type": "string", "jsonPath": ".metadata.annotations.note"}]
    client.create(definition(version(additionalPrinterColumns=columns)))
    client.wait(lambda: client.raw("GET", f"/apis/{GROUP}/v1/widgets"))
    made = widget("constructor")
    made["metadata"] |= {"annotations": {"note": HOSTILE}, "labels": {"constructor": "toString"}}
    client.create(made)
    page.get_by_role("navigation").get_by_role("link", name="Widgets").click()
    expect(page.get_by_role("columnheader", name=HOSTILE)).to_be_visible()
    expect(page.get_by_role("cell", name=HOSTILE)).to_be_visible()

    client.create({"apiVersion": RBAC, "kind": "Role", "metadata": {"name": "<img src=x onerror=alert(1)>?#"}})
    go(page, "/list/roles.rbac.authorization.k8s.io?filter=onerror")
    page.get_by_role("link", name="<img src=x onerror=alert(1)>?#").click()
    expect(page).to_have_title("<img src=x onerror=alert(1)>?# · Navarch")
    assert not page.locator("main img").count()


def test_the_search_is_used_by_keys_alone(cluster: Cluster, visit: Visit) -> None:
    cluster.client.create(config_map("needle"))
    page = visit(cluster, "/list/nodes")
    expect(page.get_by_text("There are none.")).to_be_visible()
    page.keyboard.press("/")
    page.get_by_role("combobox", name="A kind or a name").press_sequentially("svc")
    expect(page.get_by_role("listbox")).to_contain_text("Services")
    page.keyboard.press("Enter")
    expect(page.get_by_role("heading", name="Services")).to_be_visible()
    expect(page.get_by_role("main")).to_be_focused()
    page.keyboard.press("Control+k")
    page.get_by_role("combobox", name="A kind or a name").press_sequentially("needl")
    expect(page.get_by_role("listbox")).to_contain_text("ConfigMap in default")
    assert not barriers(page)
    page.keyboard.press("Enter")
    expect(page).to_have_url(re.compile("#/object/configmaps/default/needle$"))


def test_a_token_with_rights_in_one_namespace_gets_a_map_from_the_api_server_itself(
    cluster: Cluster, browser: Browser
) -> None:
    client = cluster.client
    subjects = [{"kind": "ServiceAccount", "name": "default", "namespace": "team"}]
    binding = {"roleRef": {"apiGroup": RBAC[:-3], "kind": "Role", "name": "look"}, "subjects": subjects}
    rules = [{"apiGroups": [""], "resources": ["pods"], "verbs": ["get", "list", "watch"]}]
    client.create(namespace("team"))
    for obj in (
        {"apiVersion": "v1", "kind": "ServiceAccount", "metadata": {"name": "default"}},
        {"apiVersion": RBAC, "kind": "Role", "metadata": {"name": "look"}, "rules": rules},
        {"apiVersion": RBAC, "kind": "RoleBinding", "metadata": {"name": "look"}, **binding},
    ):
        client.create(obj, "team")
    token = client.raw("POST", "/api/v1/namespaces/team/serviceaccounts/default/token", {"spec": {}})["status"]["token"]
    with viewing(browser, f"{cluster.url}/navarch/dashboard/") as page:
        page.get_by_label("bearer token").fill("wrong")
        page.keyboard.press("Enter")
        expect(page.get_by_role("alert")).to_contain_text("refused")
        page.get_by_label("bearer token").fill(token)
        page.keyboard.press("Enter")
        expect(page.get_by_role("textbox", name="Namespace")).to_have_value("team")
        expect(page.get_by_text("Nothing of yours runs here yet")).to_be_visible()
        client.create(pod("mine", nodeName="unseen"), "team")
        expect(page.locator(".box", has_text="unseen").get_by_role("link", name="mine")).to_be_visible()
        page.get_by_role("link", name="Secrets").click()
        expect(page.get_by_role("alert")).to_contain_text('cannot list resource "secrets"')
        page.get_by_role("button", name="system:serviceaccount:team:default").click()
        page.get_by_role("button", name="Sign out").click()
        expect(page.get_by_label("bearer token")).to_be_visible()
        expect(page.get_by_role("alert")).to_have_count(0)
        assert not page.evaluate("sessionStorage.token")


def test_a_link_puts_no_keys_into_a_command_that_is_copied(cluster: Cluster, browser: Browser) -> None:
    with gateway_of(cluster) as gateway, viewing(browser, gateway.url, "/list/pods") as page:
        expect(page.locator(".heading .command")).to_be_visible()
        page.evaluate("location.hash = '#/list/pods?node=%03reboot%0D'")
        expect(page.locator(".heading .command")).to_contain_text("spec.nodeName=?reboot?")


def test_a_lost_connection_is_told_and_what_was_missed_is_caught_up(cluster: Cluster, browser: Browser) -> None:
    with gateway_of(cluster) as gateway, viewing(browser, gateway.url_for_once(), "/list/namespaces") as page:
        expect(page.get_by_role("link", name="kube-public")).to_be_visible()
        assert page.url.endswith("#/list/namespaces")
        port = gateway.port
        cluster.ask(gateway.close())
        expect(page.get_by_text("The cluster does not answer")).to_be_visible()
        expect(page.get_by_role("link", name="kube-public")).to_be_visible()
        cluster.client.create(namespace("meanwhile"))
        cluster.ask(gateway.listen(port))
        expect(page.get_by_role("link", name="meanwhile")).to_be_visible()
        expect(page.get_by_text("Live", exact=True)).to_be_visible()


def test_the_page_follows_an_api_server_that_is_killed_and_started_again(
    cluster: Cluster, browser: Browser, tmp_path: Path
) -> None:
    server = Server(tmp_path)

    async def make(name: str) -> None:
        client = HttpClient.from_kubeconfig(server.kubeconfig)
        try:
            await client.create(NAMESPACES, namespace(name))
        finally:
            await client.close()

    try:
        cluster.ask(server.start())  # the cluster only lends its event loop
        with (
            gateway_of(cluster, server.kubeconfig) as gateway,
            viewing(browser, gateway.url, "/list/namespaces") as page,
        ):
            expect(page.get_by_role("link", name="kube-public")).to_be_visible()
            server.kill()
            expect(page.get_by_text("The cluster does not answer")).to_be_visible()
            cluster.ask(server.start())
            for name in ("listed", "watched"):
                cluster.ask(make(name))
                expect(page.get_by_role("link", name=name)).to_be_visible()
            expect(page.get_by_text("Live", exact=True)).to_be_visible()
    finally:
        server.kill()


def test_a_tab_that_nobody_sees_watches_nothing(cluster: Cluster, visit: Visit) -> None:
    def watches() -> int:
        text = cluster.client.raw("GET", "/metrics")
        return sum(map(int, re.findall(r'^apiserver_longrunning_requests\{.*"limitranges".* (\d+)', text, re.M)))

    hide = "hidden => { Object.defineProperty(document, 'hidden', {value: hidden, configurable: true}); document.dispatchEvent(new Event('visibilitychange')) }"
    before = watches()
    page = visit(cluster, "/list/limitranges")
    cluster.client.wait(lambda: watches() == before + 1, 60)
    page.evaluate(hide, True)
    cluster.client.wait(lambda: watches() == before, 60)
    cluster.client.create({"apiVersion": "v1", "kind": "LimitRange", "metadata": {"name": "meanwhile"}})
    page.evaluate(hide, False)
    expect(page.get_by_role("link", name="meanwhile")).to_be_visible()


def test_many_pods_are_shapes_that_can_be_clicked(cluster: Cluster, visit: Visit) -> None:
    client = cluster.client
    client.create(namespace("crowd"))
    client.create({"apiVersion": "v1", "kind": "ServiceAccount", "metadata": {"name": "default"}}, "crowd")
    for number in range(160):
        client.create(pod(f"p-{number:03}", nodeName="big"), "crowd")
    page = visit(cluster)
    shapes = page.get_by_role("img", name="160 Pending")
    cell = shapes.evaluate("box => box.clientWidth") / 20
    shapes.click(position={"x": 3.5 * cell, "y": 2.5 * cell})
    expect(page).to_have_url(re.compile("/crowd/p-043$"))


def test_a_page_that_has_lost_a_file_on_the_way_is_loaded_again(browser: Browser, cluster: Cluster) -> None:
    with gateway_of(cluster) as gateway, browser.new_context() as context:
        page = context.new_page()
        for name in ("map.js", "object/index.js"):
            page.route(f"**/dashboard/{name}", lambda route: route.abort(), times=1)
        page.goto(f"{gateway.url}&route=/object/namespaces/-/default")
        page.get_by_role("button", name="Reload the page").click()
        expect(page.get_by_role("heading", level=1)).to_contain_text("default")
