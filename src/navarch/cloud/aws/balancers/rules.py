"""The rules of an Application Load Balancer's listener: their priorities, their calls, and how AWS describes them."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from difflib import SequenceMatcher

import orjson

from navarch.cloud.aws.balancers.shape import Call, Given, ListenerRule, Shape, digest
from navarch.machinery.types import Obj

STEP, LAST_PRIORITY = 20, 50_000
"""Priorities leave gaps, so that a new rule between two others moves none."""
CONFIGS = {
    "host-header": "HostHeaderConfig",
    "path-pattern": "PathPatternConfig",
    "http-header": "HttpHeaderConfig",
    "http-request-method": "HttpRequestMethodConfig",
    "query-string": "QueryStringConfig",
    "source-ip": "SourceIpConfig",
}
Rules = Mapping[str, ListenerRule]


def name_of(port: int, conditions: Sequence[Obj]) -> str:
    """A rule is known by the requests that it takes, however its conditions are ordered."""
    found: list[object] = []
    for each in conditions:
        config = each.get(CONFIGS.get(each["Field"], "")) or each
        values = sorted(orjson.dumps(value, option=orjson.OPT_SORT_KEYS) for value in config.get("Values") or ())
        found.append((each["Field"], config.get("HttpHeaderName"), values))
    return f"{port}/{digest(*sorted(map(repr, found)))[:20]}"


def forward(weights: Mapping[str, int], sticky_seconds: int) -> Obj:
    """Returns the action that leads to target groups, which are given by name."""
    config: Obj = {
        "TargetGroups": [{"TargetGroupArn": Given(name), "Weight": weights[name]} for name in sorted(weights)]
    }
    if sticky_seconds:
        config["TargetGroupStickinessConfig"] = {"Enabled": True, "DurationSeconds": sticky_seconds}
    return {"Type": "forward", "ForwardConfig": config}


def described(actions: Sequence[Obj], ids: Mapping[str, str]) -> list[Obj]:
    """Returns actions as we write them, without what AWS adds."""
    names, found = {arn: name for name, arn in ids.items()}, list[Obj]()
    for each in actions:
        if config := each.get("ForwardConfig"):
            sticky = config.get("TargetGroupStickinessConfig") or {}
            weights = {names.get(one["TargetGroupArn"], ""): one.get("Weight", 1) for one in config["TargetGroups"]}
            found.append(forward(weights, sticky.get("DurationSeconds", 0) if sticky.get("Enabled") else 0))
        else:
            parts = (name for name in ("RedirectConfig", "FixedResponseConfig") if each.get(name))
            found.append({"Type": each["Type"]} | {name: {k: v for k, v in each[name].items() if v} for name in parts})
    return found


def with_priorities(found: Shape, wanted: Shape) -> Shape:
    """Numbers the wanted rules. As many as can keep the priorities that they have."""
    if not wanted.balancer:
        return wanted
    old = found.balancer.listeners if found.balancer else {}
    listeners = {
        port: replace(each, rules=numbered(old[port].rules if port in old else {}, each.rules))
        for port, each in wanted.balancer.listeners.items()
    }
    return replace(wanted, balancer=replace(wanted.balancer, listeners=listeners))


def numbered(found: Rules, wanted: Rules) -> Rules:
    before, taken = sorted(found, key=lambda name: found[name].priority), {each.priority for each in found.values()}
    blocks = SequenceMatcher(None, before, list(wanted), autojunk=False).get_matching_blocks()
    fixed = {each.b + step: found[before[each.a + step]].priority for each in blocks for step in range(each.size)}
    free = (each for each in range(STEP, LAST_PRIORITY, STEP) if each not in taken)
    priorities = _between(fixed, len(wanted), taken) or free
    return {name: rule._replace(priority=n) for (name, rule), n in zip(wanted.items(), priorities, strict=False)}


def _between(fixed: Mapping[int, int], count: int, taken: set[int]) -> list[int] | None:
    """Returns rising priorities around those that are fixed; None where a gap is too narrow."""
    made, ahead = list[int](), sorted([*fixed, count], reverse=True)
    for index in range(count):
        if index == ahead[-1]:
            made.append(fixed[ahead.pop()])
            continue
        low, high = made[-1] if made else 0, fixed.get(ahead[-1], LAST_PRIORITY)
        priority = low + max(min(STEP, (high - low) // (ahead[-1] - index + 1)), 1)
        while priority in taken:
            priority += 1
        if priority >= high:
            return None
        made.append(priority)
    return made


def changes(port: int, old: Rules, new: Rules) -> Iterator[Call]:
    """Old rules go last, so that a request which has a rule before and after has one meanwhile."""
    moved = [name for name in new if name in old and old[name].priority != new[name].priority]
    if moved:
        priorities = [{"RuleArn": Given(name), "Priority": new[name].priority} for name in moved]
        yield Call("elbv2", "set_rule_priorities", {"RulePriorities": priorities})
    for name, (conditions, actions, priority) in new.items():
        if name not in old:
            params = {
                "ListenerArn": Given(str(port)),
                "Priority": priority,
                "Conditions": conditions,
                "Actions": actions,
            }
            yield Call("elbv2", "create_rule", params, ((name, ("Rules", 0, "RuleArn")),))
        elif old[name].actions != actions:
            yield Call("elbv2", "modify_rule", {"RuleArn": Given(name), "Conditions": conditions, "Actions": actions})
    yield from (Call("elbv2", "delete_rule", {"RuleArn": Given(name)}) for name in old if name not in new)
