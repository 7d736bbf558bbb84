"""What Ingresses become for an Application Load Balancer, and how its rules are numbered."""

from __future__ import annotations

import random
from typing import Any, cast

import orjson
import pytest

from navarch.cloud.aws.alb.annotations import PREFIX
from navarch.cloud.aws.alb.ingresses import NO_SERVICE, balancer_for, not_taken
from navarch.cloud.aws.alb.model import Balancer, Condition, Forward, Redirect, Respond
from navarch.cloud.aws.balancers import rules
from navarch.cloud.aws.balancers.shape import ListenerRule
from navarch.machinery.types import Obj


class Services:
    def get(self, namespace: str, name: str) -> Obj | None:
        service = {"metadata": {"name": name, "namespace": namespace}, "spec": {"ports": [{"port": 80}]}}
        return service if name in ("blue", "green") else None


def ingress(annotations: dict[str, Any], service: str = "blue", port: Any = None, path: str = "/a/") -> Obj:
    texts = {PREFIX + k: v if isinstance(v, str) else orjson.dumps(v).decode() for k, v in annotations.items()}
    backend = {"service": {"name": service, "port": port or {"number": 80}}}
    rule = {"host": "a.test", "http": {"paths": [{"path": path, "pathType": "Prefix", "backend": backend}]}}
    return {"metadata": {"name": "i", "namespace": "n", "annotations": texts}, "spec": {"rules": [rule]}}


def made(*ingresses: Obj) -> Balancer:
    services: Any = Services()
    return balancer_for(ingresses, services)


def acting(action: Obj, **more: Any) -> Obj:
    return ingress({"actions.x": action, **more}, "x", {"name": "use-annotation"})


def test_annotations_give_actions_and_conditions() -> None:
    groups = [{"serviceName": name, "servicePort": "80", "weight": w} for name, w in (("blue", 20), ("green", 80))]
    header = {"field": "http-header", "httpHeaderConfig": {"httpHeaderName": "X", "values": ["1"]}}
    weighted, moved, fixed, missing = (
        made(
            acting({"type": "forward", "forwardConfig": {"targetGroups": groups}}, **{"conditions.x": [header]}),
            acting(
                {"Type": "redirect", "RedirectConfig": {"Protocol": "HTTPS", "Port": "443", "StatusCode": "HTTP_301"}}
            ),
            acting({"type": "fixed-response", "fixedResponseConfig": {"statusCode": "503", "messageBody": "later"}}),
            ingress({}, "gone"),
        )
        .listeners[0]
        .rules
    )
    assert isinstance(weighted.action, Forward)
    assert [(each.service.name, weight) for each, weight in weighted.action.backends] == [("blue", 20), ("green", 80)]
    assert weighted.conditions == (
        Condition("host-header", ("a.test",)),
        Condition("path-pattern", ("/a", "/a/*")),
        Condition("http-header", ("1",), ("X",)),
    )
    assert [moved.action, fixed.action, missing.action] == [
        Redirect(301, "HTTPS", port="443"),
        Respond(503, "later"),
        NO_SERVICE,
    ]


@pytest.mark.parametrize(
    ("ingresses", "why"),
    [
        ([ingress({"listen-ports": "[80]"})], "listen-ports: a field is missing or of the wrong type"),
        ([ingress({"listen-ports": [{"HTTPS": 443}]})], "HTTPS on port 443 needs"),
        ([ingress({"ssl-redirect": "443"})], "no listener of HTTPS on port 443"),
        ([ingress({"inbound-cidrs": "10.0.0.0/33"})], "inbound-cidrs"),
        ([ingress({"inbound-cidrs": ""})], "names no range"),
        ([ingress({"auth-type": "oidc"})], "auth-type is not supported"),
        ([ingress({"target-type": "instance"})], "has no node port"),
        ([ingress({"healthcheck-timeout-seconds": "20"})], "less than the interval"),
        ([ingress({"tags": "navarch.io/alb=x"})], "is reserved"),
        ([ingress({}, port={"number": 81})], "has no TCP port 81"),
        ([ingress({}, path="/*")], "has a wildcard"),
        ([acting({"type": "forward", "targetGroupARN": "arn:1"})], "no target groups of your own"),
        ([acting({"type": "forward"})], "actions.x: a field is missing"),
        ([ingress({"scheme": "internal"}), ingress({"scheme": "internet-facing"})], "disagree on scheme"),
    ],
)
def test_what_is_wrong_is_named(ingresses: list[Obj], why: str) -> None:
    with pytest.raises(ValueError, match=why):
        made(*ingresses)


def test_what_has_no_effect_is_named() -> None:
    fixed = {"type": "fixed-response", "fixedResponseConfig": {"statusCode": "503"}}
    taken = {"security-groups": "sg-1", "healthcheck-path": "/up", "auth-type": "none", "conditions.x": []}
    idle = {"actions.y": fixed, "inbound-cidrs": "10.0.0.0/8", "shield-advanced-protection": "true", "ssl-policy": "p"}
    given, services = acting(fixed, **taken, **idle), cast(Any, Services())
    assert not_taken(given, made(given), services) == tuple(PREFIX + name for name in idle)


def test_rules_keep_their_order_and_never_take_a_priority_that_is_in_use() -> None:
    dice, found, order = random.Random(0), {}, ["first", "last"]
    for step in range(300):
        order.insert(1, str(step))  # always into the same gap, until it is full
        if step % 7 == 0:
            order.insert(dice.randrange(len(order)), order.pop(dice.randrange(len(order))))
        new = rules.numbered(found, {name: ListenerRule([], []) for name in order})
        priorities = [new[name].priority for name in order]
        assert priorities == sorted(set(priorities))
        changed = {rule.priority for name, rule in new.items() if found.get(name) != rule}
        assert not changed & {each.priority for each in found.values()}
        found = new
