"""Finds the role or binding that was meant to allow something, and misses it by one thing."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from typing import NamedTuple

from navarch.apiserver.auth.interface import Attributes
from navarch.apiserver.auth.rbac import SERVICE_ACCOUNT, Rule
from navarch.machinery.types import Key, Obj, key_of
from navarch.why.forbidden.grants import Grants
from navarch.why.words import some


class Miss(NamedTuple):
    reason: str
    remedy: str = ""
    """Empty where a new role is the way."""


def named(obj: Obj) -> str:
    return f"{obj['kind']} {key_of(obj).name}"


def of_bindings(grants: Grants) -> Iterator[Miss]:
    """Yields the likeliest first."""
    yield from _missing_roles(grants)
    fitting = [each for each in grants.bindings if grants.allows(grants.role_of(each))]
    for binding in fitting:
        if grants.holds_here(binding) and (other := _namesake(grants.asked, binding)):
            yield Miss(f"{named(binding)} is for {other}", grants.bind_if_tight(grants.role_key(binding)))
    for binding in fitting:
        if grants.names_user(binding) and not grants.holds_here(binding):
            role, there = grants.role_key(binding), key_of(binding).namespace
            if grants.asked.namespace:
                remedy = "" if role.namespace else grants.bind_if_tight(role)
                yield Miss(f"{named(binding)} allows it only in namespace {there}", remedy)
            else:
                yield Miss(f"{named(binding)} holds only in namespace {there}, and this takes a ClusterRoleBinding")


def _missing_roles(grants: Grants) -> Iterator[Miss]:
    for binding in grants.own():
        if not grants.is_missing(key := grants.role_key(binding)):
            continue
        lacks = f"{named(binding)} names {binding['roleRef']['kind']} {key.name}, which does not exist"
        other = Key("" if key.namespace else grants.asked.namespace, key.name)
        if grants.allows(role := grants.roles.get(other)) and role:
            yield Miss(f"{lacks}; there is {named(role)}", grants.bind(other))
        else:
            yield Miss(lacks, grants.make_role(key))


def _namesake(asked: Attributes, binding: Obj) -> str:
    """Names a subject of a binding that is easily taken for the user; empty where it has none."""
    name = asked.user.name
    is_account = name.startswith(SERVICE_ACCOUNT)
    short = name.rpartition(":")[2] if is_account else name
    for subject in binding.get("subjects") or ():
        kind, called = subject["kind"], subject["name"]
        if called.lower() == short.lower() and kind == "ServiceAccount":
            return f"the ServiceAccount {called} of namespace {subject.get('namespace') or key_of(binding).namespace}"
        if called.lower() == short.lower():
            return f"the {kind} {called}"
        if kind == "User" and called in asked.user.groups:
            return f"the User {called}, and not for the Group"
    return ""


def of_rules(asked: Attributes, held: Iterable[tuple[str, Rule]]) -> list[Miss]:
    """Judges the rules that the user has, each with the name of its role. The likeliest comes first."""
    found = [(*miss, whose) for whose, rule in held if (miss := _rule(asked, rule))]
    return [Miss(f"{whose} {reason}") for _, reason, whose in sorted(found, key=lambda each: each[0])]


def _rule(asked: Attributes, rule: Rule) -> tuple[int, str] | None:
    """Returns a rank, and what the rule allows instead."""
    if not asked.is_resource or not rule.resources or not rule.verbs:
        return None
    full = f"{asked.resource}/{asked.subresource}".rstrip("/")
    if rule.groups and rule.allows(asked._replace(group=rule.groups[0])) and full in rule.resources:
        return 0, f'has {full} in the API group "{rule.groups[0]}", and they are in "{asked.group}"'
    for written in rule.resources:
        alike = written != full and full in (written.lower(), *(f"{written.lower()}{end}" for end in ("s", "es")))
        if (alike or written == f"{full}s") and rule._replace(resources=(full,)).allows(asked):
            return 0, f'has "{written}", and the resource is called "{full}"'
    if rule.names and rule._replace(names=()).allows(asked):
        return 1, f"allows it only for the names {some(rule.names)}"
    if rule._replace(verbs=("*",)).allows(asked):
        return 2, f"allows only {', '.join(rule.verbs)}"
    if asked.subresource and rule._replace(verbs=("*",)).allows(asked._replace(subresource="")):
        return 3, f"has {asked.resource}, which does not include {full}"
    return None
