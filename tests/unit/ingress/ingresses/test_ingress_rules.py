"""Which Ingress takes a request, and what the others are told."""

import pytest
from tests.support.gateways import SECRET, SERVICE, rule_for
from tests.support.ingresses import answer, ingress, secured, translated

from navarch.ingress.ingresses.annotations import PARSERS
from navarch.ingress.ingresses.translate import Translation
from navarch.ingress.issuer import ISSUE
from navarch.machinery.types import Obj


def told(made: Translation) -> list[str]:
    return [f"{key.name} {each.reason}" for key, problems in made.problems().items() for each in problems]


@pytest.mark.parametrize(
    ("rule", "kind", "taken", "left"),
    [
        ("a.test/x/", "Prefix", "a.test/x", "a.test/xy"),
        ("a.test/x", "Exact", "a.test/x", "a.test/x/"),
        ("a.test/x.", "ImplementationSpecific", "a.test/x.y", "a.test/xy"),
        ("*.test/", "Prefix", "a.test/", "b.a.test/"),
    ],
)
def test_what_no_rule_takes_goes_to_the_default_backend(rule: str, kind: str, taken: str, left: str) -> None:
    default = ingress("b") | {"spec": {"defaultBackend": {"service": {"name": "other", "port": {"number": 80}}}}}
    made = translated(ingress("a", rule, kind=kind), default)
    assert (answer(made, taken), answer(made, left)) == ("web", "other")


def test_the_oldest_wins() -> None:
    young, old = ingress("a"), ingress("b", to="other")
    young["metadata"]["creationTimestamp"], old["metadata"]["creationTimestamp"] = "2026", "2025"
    made = translated(young, old)
    assert (answer(made), told(made)) == ("other", ["a Conflict"])


def test_another_namespace_gets_neither_a_canary_nor_the_certificate() -> None:
    theirs = [each | {"metadata": each["metadata"] | {"namespace": "z"}} for each in (SERVICE, SECRET)]
    canary = ingress("z/b", canary="true", canary_weight="50")
    made = translated(ingress(), canary, secured(ingress("z/c", "app.test/c")), *theirs)
    assert (answer(made), len(made.listeners), told(made)) == ("web", 1, ["b InvalidCanary", "c Conflict"])


def test_a_canary_is_guarded_as_its_main_ingress() -> None:
    canary = ingress("b", to="other", canary="true", canary_weight="10", canary_by_header="X", canary_by_cookie="c")
    made = translated(ingress(whitelist_source_range="10.0.0.1"), canary)
    assert answer(made) == "web other"
    assert answer(made, cookie="a=b; c=always") == "other"
    assert answer(made, cookie="c=always", x="never") == "web"
    assert rule_for(made, headers={"x": "always"}).access.allowed_cidrs == ("10.0.0.1/32",)


@pytest.mark.parametrize(
    "guard",
    [
        {"auth_url": "http://a/#;\nssl_engine x;"},
        {"auth_tls_match_cn": "CN=a #(\n){}}"},
        {"auth_type": "basic", "auth_secret": "kube-system/tls"},
        {"auth_type": "basic", "auth_secret": "../../tls"},
        {"auth_type": "basic", "auth_secret": "tls"},
        {"whitelist_source_range": "10.0.0.0/33"},
        {"permanent_redirect": "https://login.test/?from=admin"},
        {"server_snippet": "deny all;"},
    ],
)
def test_a_guard_that_cannot_work_closes_its_paths(guard: dict[str, str]) -> None:
    made = translated(ingress("a", "app.test/admin", **guard), ingress("b"))
    assert (answer(made, "app.test/admin"), answer(made), told(made)[0]) == (503, "web", "a Closed")


@pytest.mark.parametrize(
    "name", [*PARSERS, "configuration-snippet", "mirror-target", "mirror-host", "auth-method", "auth-proxy-set-headers"]
)
def test_injected_text_is_refused(name: str) -> None:
    made = translated(ingress(**{name: '/a";\r\nevil /etc;#'}))
    assert told(made)
    assert "evil" not in repr(made.listeners)


@pytest.mark.parametrize("path", ["a\nalias /;", "a)|(", "(?!a)", r"\Q", "(a{99}){99}", r"\x{100}", r"[\pL\PL]"])
def test_a_hostile_path_is_left_out(path: str) -> None:
    made = translated(ingress("a", f"app.test/{path}", "other", use_regex="true"), ingress("b"))
    assert (answer(made), told(made)) == ("web", ["a InvalidPath"])


def test_a_challenge_is_answered_before_there_is_a_certificate() -> None:
    url = "app.test/.well-known/acme-challenge/token"
    made = translated(secured(ingress(auth_url="http://a"), "missing"), ingress("solver", url, "other", "Exact"))
    assert (answer(made, url), answer(made)) == ("other", 308)


def test_a_guarded_path_that_cannot_be_read_does_not_fall_to_an_open_one() -> None:
    guarded = ingress("a", "app.test/admin(?!/public)", use_regex="true", whitelist_source_range="10.0.0.1")
    made = translated(guarded, ingress("b"))
    assert (answer(made, "app.test/admin/x"), answer(made)) == (503, "web")


def many(name: str, url: str, count: int, **spec: object) -> Obj:
    rules = [ingress(url=url.format(number))["spec"]["rules"][0] for number in range(count)]
    return ingress(name) | {"spec": {"rules": rules, **spec}}


def test_what_is_cut_from_a_large_ingress_is_told() -> None:
    assert told(translated(many("a", "app.test/{}", 1001))) == ["a Closed", "a TooLarge"]
    assert told(translated(many("a", "app.test/{}" + "a" * 4000, 30))) == ["a Closed", "a TooLarge"]
    assert told(translated(many("a", "h{}.test/", 300, tls=[{"secretName": "tls"}] * 300))) == ["a TooLarge"]


def test_rules_without_a_host_are_not_copied_without_end() -> None:
    hosts = many("b", "*.h{}.test/b", 101)
    default = ingress(denylist_source_range=",".join(f"fd00::{number}" for number in range(1000)))
    default["spec"] = {"defaultBackend": {"service": {"name": "web", "port": {"number": 80}}}}
    for large in (many("a", "/{}", 100), default):
        made = translated(large, hosts)
        assert (answer(made, "app.test/1"), answer(made, "a.h1.test/1"), told(made)) == ("web", 404, ["a TooLarge"])


def test_rare_values_that_nginx_takes() -> None:
    rule = rule_for(translated(ingress(proxy_body_size="100B", enable_cors="true", cors_allow_origin="null")))
    assert (rule.access.max_body_bytes, rule.cors.origins) == (100, ("null",))


def test_the_regular_expressions_of_an_ingress_share_a_budget() -> None:
    made = translated(ingress(use_regex="true") | {"spec": many("a", "h{}.test/a{{900}}|/b", 60)["spec"]})
    assert (answer(made, "h0.test/b"), answer(made, "h59.test/b"), told(made)[0]) == ("web", 404, "a InvalidPath")


@pytest.mark.parametrize(
    ("secret", "issue", "said"), [("new", "true", "Issuing"), ("new", "", "not found"), ("", "true", "no secretName")]
)
def test_an_ingress_is_told_why_it_has_no_certificate(secret: str, issue: str, said: str) -> None:
    asking = secured(ingress(), secret)
    asking["metadata"]["annotations"][ISSUE] = issue
    assert said in str(translated(asking).problems())


def test_a_namespace_over_its_budget_loses_its_youngest_ingresses_and_nobody_else_does() -> None:
    ranges = ",".join(f"192.0.2.{i}/32" for i in range(200))
    large = [ingress(f"a{i:02}", f"h{i}.test/", whitelist_source_range=ranges) for i in reversed(range(11))]
    for each in large:
        each["spec"]["rules"] *= 100
    far = SERVICE | {"metadata": {"name": "web", "namespace": "far"}}
    made = translated(*large, ingress("far/z"), far)
    assert told(made) == ["a10 OverBudget"]
    assert [answer(made, url) for url in ("h9.test/", "h10.test/", "app.test/")] == ["web", 404, "web"]


@pytest.mark.parametrize(("path", "left_out"), [("/a", 0), ("/a" * 45, 2)])
def test_deep_guarded_paths_spend_more_budget(path: str, left_out: int, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("navarch.ingress.ingresses.translate.MAX_RULES", 40)
    made = translated(*(ingress(name, f"{name}.test{path}", whitelist_source_range="10.0.0.1") for name in "abcd"))
    assert len(made.left_out) == left_out


@pytest.mark.parametrize(("path", "expected"), [("/b|/c", "web"), ("/b|/c{900}", 404)])
def test_a_large_expression_is_not_copied_to_many_wildcards(path: str, expected: str | int) -> None:
    wildcards = [ingress(f"w{n}", f"*.w{n}.test/a") for n in range(300)]
    made = translated(ingress("a", path, use_regex="true"), *wildcards)
    assert [answer(made, url) for url in ("app.test/b", "a.w0.test/b")] == ["web", expected]
