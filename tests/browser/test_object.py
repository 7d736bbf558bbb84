"""An object's page, on hollow nodes. `tests/e2e/test_dashboard.py` has what takes real containers."""

from __future__ import annotations

import base64
import json
import re
from collections.abc import Callable, Iterator
from functools import partial

import pytest
from playwright.sync_api import Locator, Page, expect
from tests.support.browser import HOSTILE, barriers, go
from tests.support.objects import deployment

from navarch.apiserver.config import ApiServerConfig
from navarch.history.config import HistoryConfig
from navarch.machinery.types import Obj
from navarch.testing import Cluster, inprocess

Visit = Callable[..., Page]
RBAC = "rbac.authorization.k8s.io/v1"


@pytest.fixture(scope="module")
def cluster(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Cluster]:
    """A cluster that keeps a history, which those for tests otherwise do not."""
    history = HistoryConfig(tmp_path_factory.mktemp("history") / "history.db")
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(inprocess, "ApiServerConfig", partial(ApiServerConfig, history=history))
        with Cluster(nodes=2) as running:
            patch.undo()
            yield running


def made(kind: str, name: str, api_version: str = "v1", **fields: object) -> Obj:
    return {"apiVersion": api_version, "kind": kind, "metadata": {"name": name}, **fields}


def button(within: Page | Locator, name: str) -> Locator:
    return within.get_by_role("button", name=name, exact=True)


def tab(page: Page, name: str) -> Locator:
    page.get_by_label("Views of this object").get_by_role("link", name=name).click()
    return page.get_by_role("region", name=name, exact=True)


def retype(page: Page, old: str, new: str) -> None:
    editor = page.get_by_role("textbox", name="The object as YAML")
    assert old in editor.input_value()
    editor.fill(editor.input_value().replace(old, new, 1))


def test_a_deployment_is_followed_scaled_restarted_deleted_and_brought_back(cluster: Cluster, visit: Visit) -> None:
    client, web = cluster.client, deployment("web", 2)
    web["metadata"]["annotations"] = {"note": HOSTILE}
    client.create(web)
    client.create(made("Service", "web", spec={"selector": {"app": "web"}, "ports": [{"port": 80}]}))
    page = visit(cluster, "/object/services/default/web")
    pods = page.locator(".member").filter(has=page.get_by_text("Pod", exact=True))
    expect(pods).to_have_count(2)
    pods.first.get_by_role("link").click()
    expect(page.locator(".member span > small")).to_have_text(["Deployment", "ReplicaSet", "Pod"])
    page.locator(".member").get_by_role("link", name="web", exact=True).click()
    page.get_by_text("annotations").click()
    expect(page.get_by_text(HOSTILE)).to_be_visible()

    button(page, "Scale").click()
    expect(page.get_by_label("Replicas", exact=True)).to_be_focused()
    page.get_by_label("Replicas", exact=True).fill("3")
    assert not barriers(page)
    page.keyboard.press("Enter")
    expect(pods).to_have_count(3)
    expect(button(page, "Scale")).to_be_focused()
    button(page, "Restart").click()
    button(page.get_by_role("dialog"), "Restart").click()
    expect(page.locator(".member", has_text="ReplicaSet")).to_have_count(2)
    assert not barriers(page)
    expect(tab(page, "Events")).to_contain_text("SuccessfulCreate")  # which is said of its ReplicaSet
    assert not barriers(page)
    expect(tab(page, "Usage")).to_contain_text("No figures have come from 2 nodes")
    expect(tab(page, "Logs")).to_contain_text("is hollow")
    tab(page, "Ports").get_by_label("Port of the pod").fill("80")
    page.keyboard.press("Enter")
    expect(page.get_by_role("alert")).to_contain_text("is hollow")

    button(page, "Delete").click()
    page.keyboard.press("Enter")  # the focus is on Cancel
    expect(page.get_by_role("dialog")).to_have_count(0)
    assert client.get("deployments", "web")
    button(page, "Delete").click()
    button(page.get_by_role("dialog"), "Delete").click()
    page.locator(".changes > li", has_text="Deleted").get_by_role("button").click()
    button(page, "Bring back").click()
    expect(button(page, "Scale")).to_be_visible()
    assert client.get("deployments", "web")["spec"]["replicas"] == 3


def test_yaml_is_checked_saved_and_undone_and_overwrites_nobody(cluster: Cluster, visit: Visit) -> None:
    client = cluster.client
    client.create(deployment("shop", 1))
    client.wait(
        lambda: client.get("deployments", "shop")["metadata"].get("annotations")
    )  # its revision is a change, too
    page = visit(cluster, "/object/deployments.apps/default/shop?tab=yaml")
    button(page, "Edit").click()
    editor, alert = page.get_by_role("textbox", name="The object as YAML"), page.get_by_role("alert")
    assert "managedFields" not in editor.input_value()
    for wrong, right, field in (
        ("imagePullPolicy: Sometimes", "imagePullPolicy: IfNotPresent", "spec.template.spec.containers[0].imagePullPolicy"),
        ("replcas: 1", "replicas: 1", "spec.replcas"),
        ("replicas: many", "replicas: 1", "spec.replicas"),
    ):  # fmt: skip
        retype(page, right, wrong)
        button(page, "Save").click()
        expect(alert.locator("code")).to_have_text(field)
        alert.get_by_role("button").click()
        assert editor.evaluate("area => area.value.slice(area.selectionStart, area.selectionEnd)").strip() == wrong
        retype(page, wrong, right)
    assert not barriers(page)

    def spec() -> tuple[int, str]:
        found = client.get("deployments", "shop")["spec"]
        return found["replicas"], found["template"]["spec"]["containers"][0]["image"]

    retype(page, "app:1", "app:2")
    button(page, "Check").click()
    expect(page.locator(".differences li")).to_have_text([re.compile(r"containers\[c\].image.*app:1.*app:2")])
    assert spec() == (1, "app:1")
    tab(page, "Summary")
    tab(page, "YAML")
    client.patch("deployments", "shop", {"spec": {"replicas": 2}})
    button(page, "Save").click()
    expect(alert).to_contain_text("spec.replicas")
    assert spec() == (2, "app:1")
    button(page, "Start again from theirs").click()
    expect(alert).to_have_count(0)
    retype(page, "app:1", "app:2")
    client.patch("deployments", "shop", {"status": {"collisionCount": 1}}, subresource="status")  # is no conflict
    button(page, "Save").click()
    expect(page.get_by_text("Saved.")).to_be_visible()
    assert spec() == (2, "app:2")
    assert not barriers(page)

    client.patch("deployments", "shop", {"spec": {"replicas": 4}})
    tab(page, "History").locator(".changes > li", has_text="navarch-dashboard").get_by_role("button").click()
    expect(page.get_by_role("dialog").locator("ins")).to_contain_text("app:1")
    client.patch("deployments", "shop", {"spec": {"replicas": 3}})
    button(page.get_by_role("dialog"), "Undo").click()
    expect(page.locator(".changes > li", has_text="navarch-undo")).to_be_visible()
    assert spec() == (3, "app:1")
    assert not barriers(page)


def test_mine_is_saved_over_theirs_only_when_asked(cluster: Cluster, visit: Visit) -> None:
    cluster.client.create(made("ConfigMap", "motto", data={"text": "first"}))
    page = visit(cluster, "/object/configmaps/default/motto?tab=yaml")
    button(page, "Edit").click()
    retype(page, "text: first", "text: mine")
    cluster.client.patch("configmaps", "motto", {"data": {"text": "theirs"}})
    button(page, "Save").click()
    expect(page.get_by_role("alert")).to_contain_text("data.text")
    cluster.client.patch("configmaps", "motto", {"data": {"more": "unseen"}})
    button(page, "Save mine over theirs").click()
    expect(page.get_by_role("alert")).to_contain_text("data.more")  # what was not shown is not overwritten
    button(page, "Save mine over theirs").click()
    expect(page.get_by_text("Saved.")).to_be_visible()
    assert cluster.client.get("configmaps", "motto")["data"] == {"text": "mine"}

    button(page, "Edit").click()
    page.route("**/motto?fieldValidation=*", lambda route: route.abort())
    button(page, "Save").click()
    expect(page.get_by_role("alert")).to_contain_text("It is not known whether this was saved")


def test_a_namespace_is_deleted_only_after_its_name_is_typed(cluster: Cluster, visit: Visit) -> None:
    cluster.client.create(made("Namespace", "precious"))
    page = visit(cluster, "/object/namespaces/-/precious")
    button(page, "Delete").click()
    name = page.get_by_label("Type its name")
    name.fill("preciou")
    name.press("Enter")
    expect(button(page.get_by_role("dialog"), "Delete")).to_be_disabled()
    assert cluster.client.get("namespaces", "precious")["status"]["phase"] == "Active"
    name.fill("precious")
    name.press("Enter")
    expect(page.get_by_text("There is no such Namespace")).to_be_visible()


def test_a_node_shows_its_taints(cluster: Cluster, visit: Visit) -> None:
    taints = [{"key": "gpu", "value": "yes", "effect": "NoSchedule"}, {"key": "old", "effect": "NoExecute"}]
    cluster.client.create(made("Node", "special", spec={"taints": taints}))
    page = visit(cluster, "/object/nodes/-/special")
    expect(page.locator("dt:text-is('Taints') + dd .chip")).to_contain_text(["gpu=yes:NoSchedule", "old:NoExecute"])
    cluster.client.delete("nodes", "special")


def test_a_secrets_values_are_on_no_tab_until_they_are_asked_for(cluster: Cluster, visit: Visit) -> None:
    old, new = (base64.b64encode(text).decode() for text in (b"first-password", b"second-password"))
    secret = made("Secret", "login", data={"password": old, "k" * 200: old})
    secret["metadata"]["annotations"] = {"kubectl.kubernetes.io/last-applied-configuration": json.dumps(secret) + "\n"}
    cluster.client.create(secret)
    cluster.client.patch("secrets", "login", {"data": {"password": new}})
    page = visit(cluster, "/object/secrets/default/login")
    for name, sign in (("Summary", "password"), ("YAML", "password: (hidden)"), ("History", "data.password")):
        expect(tab(page, name)).to_contain_text(sign)
        assert not any(value in page.content() for value in (old, new, "-password"))
    button(tab(page, "Summary"), "Show password").click()
    expect(page.get_by_text("second-password")).to_be_visible()
    tab(page, "YAML").get_by_label("Show values").check()
    expect(page.get_by_text(new)).to_be_visible()


def test_a_chart_draws_no_line_where_readings_are_missing(cluster: Cluster, visit: Visit) -> None:
    gappy, steady = ({"points": [[time, 1] for time in times]} for times in ((0, 60, 300), (30, 130, 230)))
    script = "async series => (await import('./object/chart.js')).joined(series, 1)[1].map(String)"
    drawn = visit(cluster, "/kinds").evaluate(script, [gappy, steady])
    assert drawn == ["1", "undefined", "1", "null", "null", "null", "1"]


def test_who_may_only_get_an_object_sees_it_and_is_told_what_is_not_allowed(cluster: Cluster, visit: Visit) -> None:
    client = cluster.client
    client.create(deployment("seen", 0))
    rule = {"apiGroups": ["apps"], "resources": ["deployments"], "verbs": ["get"]}
    client.create(made("Role", "ann", RBAC, rules=[rule]))
    binding = {"roleRef": {"kind": "Role", "name": "ann"}, "subjects": [{"kind": "User", "name": "ann"}]}
    client.create(made("RoleBinding", "ann", RBAC, **binding))
    page = visit(cluster, "/object/deployments.apps/default/seen", cluster.kubeconfig_for("ann"), width=390)
    expect(page.get_by_text("app:1")).to_be_visible()
    expect(tab(page, "YAML")).to_contain_text("You may read this, but not change it.")
    expect(tab(page, "History")).to_contain_text("You have no right to undo.")
    expect(tab(page, "Usage")).to_contain_text("You have no right to these figures")
    expect(page.locator(".object-head button")).to_have_count(0)
    go(page, "/object/secrets/default/any")
    expect(page.get_by_role("alert")).to_contain_text("forbidden")
