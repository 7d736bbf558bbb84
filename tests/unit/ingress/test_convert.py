"""Ingresses and what `navarch ingress convert` makes of them give the same answers."""

from dataclasses import replace
from itertools import product

import yaml
from click.testing import CliRunner
from tests.support import gateways
from tests.support.ingresses import OTHER, answer, ingress, secured, translated

from navarch.cli.ingress import command
from navarch.ingress.gateway.translate import Translation, translate
from navarch.ingress.model import PathRewrite
from navarch.machinery.types import Obj


def converted(*ingresses: Obj) -> tuple[Translation, str]:
    result = CliRunner().invoke(
        command, ["convert", "-f", "-"], yaml.safe_dump_all([*ingresses, gateways.SERVICE, OTHER])
    )
    assert result.exit_code == 0, result.output
    objects = list(yaml.safe_load_all(result.stdout))
    return translate(objects[0], gateways.caches(OTHER, *objects)), result.stderr


def test_both_forms_do_the_same() -> None:
    ingresses = [
        secured(ingress(enable_cors="true", app_root="/home")),
        ingress("b", to="other", canary="true", canary_weight="10", canary_by_header="x", canary_by_cookie="c"),
        ingress("c", "app.test/api", "other", rewrite_target="/", ssl_redirect="false", x_forwarded_prefix="/api"),
        ingress("d", "app.test/old", kind="Exact", permanent_redirect="https://new.test/a"),
        *(ingress(f"e{number}", f"app.test/{number}", "other") for number in range(20)),
    ]
    old, (new, lost) = translated(*ingresses), converted(*ingresses)
    assert not lost
    paths = ("/", "/x", "/API/a", "/old", "/old/", "/9", "/19/a")
    for count, path, headers in product((1, 2), paths, ({}, {"x": "always"}, {"x": "never", "cookie": "c=always"})):
        before, after = (
            gateways.rule_for(replace(each, listeners=each.listeners[:count]), path=path, headers=headers)
            for each in (old, new)
        )
        assert replace(after, source=before.source) == before


def test_what_was_guarded_is_not_opened() -> None:
    guarded = (
        ingress("b", "app.test/b", whitelist_source_range="10.0.0.0/8"),
        ingress("c", "app.test/c", auth_type="basic", auth_secret="s"),
    )
    new, lost = converted(ingress(limit_rps="1"), *guarded)
    assert [answer(new, f"app.test/{path}") for path in "abc"] == ["web", 500, 500]
    assert "limit-rps" in lost
    assert lost.count("guarded") == 2


def test_a_retired_form_is_converted() -> None:
    old = ingress() | {"apiVersion": "extensions/v1beta1"}
    old["spec"]["rules"][0]["http"]["paths"] = [{"path": "/a", "backend": {"serviceName": "web", "servicePort": 80}}]
    new, _ = converted(old)
    assert (answer(new, "app.test/a"), answer(new)) == ("web", 404)


def test_the_usual_way_to_cut_off_a_prefix_is_converted() -> None:
    new, _ = converted(
        ingress("a", "app.test/()(.*)", rewrite_target="/$2"),
        ingress("b", "app.test/api(/|$)(.*)", "other", rewrite_target="/$2"),
        ingress("c", "app.test/admin(/|$)(.*)", rewrite_target="/$2", whitelist_source_range="10.0.0.1"),
        ingress("d", "app.test/odd(/|$)(.*)", rewrite_target="/$2/x"),
    )
    answers = [answer(new, f"app.test/{path}") for path in ("api", "api/x", "apix", "ADMIN/x", "odd")]
    assert answers == ["other", "other", "web", 500, 500]
    assert gateways.rule_for(new, path="/api/x").action.path == PathRewrite("prefix", "/")
