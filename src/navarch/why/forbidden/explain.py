"""Has the server decide whether somebody may do something, and says what is missing where they may not."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from contextlib import suppress
from typing import Any

from navarch.api.authorization.reviews import GROUP
from navarch.api.well_known import MASTERS
from navarch.apiserver.auth.interface import Attributes
from navarch.apiserver.auth.rbac import SERVICE_ACCOUNT, Rule
from navarch.apiserver.request import User
from navarch.machinery.trees import get
from navarch.machinery.types import Obj, key_of
from navarch.why import engine
from navarch.why.engine import Facts, Fetch, Finding, Unknown
from navarch.why.explanation import Explanation
from navarch.why.forbidden import misses
from navarch.why.forbidden.grants import Grants, resource_of, rules_of
from navarch.why.forbidden.misses import Miss, named
from navarch.why.forbidden.question import ME
from navarch.why.subject import brief

Post = Callable[[str, Obj], Any]
"""Sends an object to a path as the asking user. Raises Unknown where that is refused."""
MOST_MISSES = 4


def _review(post: Post, group: str, kind: str, spec: Obj, namespace: str = "") -> Obj:
    where = f"namespaces/{namespace}/" if namespace else ""
    body: Obj = {"apiVersion": f"{group}/v1", "kind": kind, **({"spec": spec} if spec else {})}
    if (status := get(post(f"/apis/{group}/v1/{where}{kind.lower()}s", body), "status")) is None:
        raise Unknown(f"the server does not answer a {kind}")
    return status


def _asker(post: Post) -> User:
    info = _review(post, "authentication.k8s.io", "SelfSubjectReview", {})["userInfo"]
    return User(info["username"], groups=tuple(info.get("groups") or ()))


def _decision(post: Post, asked: Attributes, *, own: bool) -> Obj:
    spec: Obj = {"nonResourceAttributes": {"verb": asked.verb, "path": asked.path}}
    if asked.is_resource:
        fields = ("verb", "group", "resource", "subresource", "namespace", "name")
        spec = {"resourceAttributes": {field: getattr(asked, field) for field in fields}}
    if own:
        return _review(post, GROUP, "SelfSubjectAccessReview", spec)
    spec |= {"user": asked.user.name, "groups": list(asked.user.groups)}
    if asked.namespace:
        with suppress(Unknown):  # who administers a namespace may ask only there
            return _review(post, GROUP, "LocalSubjectAccessReview", spec, asked.namespace)
    return _review(post, GROUP, "SubjectAccessReview", spec)


def _own_rules(post: Post, asked: Attributes) -> list[tuple[str, Rule]]:
    """Returns the asker's rules, which everybody may ask for."""
    with suppress(Unknown):
        status = _review(post, GROUP, "SelfSubjectRulesReview", {"namespace": asked.namespace})
        return [("a role of yours", Rule.of(each)) for each in status.get("resourceRules") or ()]
    return []


def _deed(asked: Attributes) -> str:
    if not asked.is_resource:
        return f"{asked.verb} {asked.path}"
    where = f"in namespace {asked.namespace}" if asked.namespace else "in the whole cluster"
    return " ".join(filter(None, (asked.verb, resource_of(asked), asked.name, where)))


def _who(user: User) -> str:
    if user.name.startswith(SERVICE_ACCOUNT):
        return f"ServiceAccount {user.name.removeprefix(SERVICE_ACCOUNT).replace(':', '/')}"
    return f"User {user.name}"


def explain(asked: Attributes, fetch: Fetch, post: Post) -> Explanation:
    """Raises Unknown where the asker may not learn what somebody else may do."""
    asker = _asker(post)
    own = asked.user == ME or (asked.user.name == asker.name and set(asked.user.groups) <= set(asker.groups))
    asked = asked._replace(user=asker) if own else asked
    who, deed, decision = _who(asked.user), _deed(asked), _decision(post, asked, own=own)
    said = brief(decision.get("reason")).removeprefix("RBAC: ")
    if decision.get("allowed"):
        by = said or (
            f"the group {MASTERS} may do everything" if MASTERS in asked.user.groups else "no role decides it"
        )
        findings = [Finding("ok", f"{who} may {deed}: {by}", check="allowed")]
    elif decision.get("denied"):
        findings = [Finding("failed", f"{who} may not {deed}, whatever roles say: {said}", check="allowed")]
    else:
        grants, rules = Grants(Facts(), asked), _own_rules(post, asked) if own and asked.namespace else []
        findings = engine.settle(lambda: _refused(grants, f"{who} may not {deed}", said, rules), grants.facts, fetch)
    findings = [each.harmless() for each in findings]
    groups = ", ".join(asked.user.groups)
    more = [] if own or asked.user.name.startswith("system:") else ["name its other groups with --as-group"]
    return Explanation(f"{who}: {deed}", [*findings, Finding("ok", f"{who} is in {groups}", "", more, "groups")])


def _refused(grants: Grants, may_not: str, said: str, own_rules: Sequence[tuple[str, Rule]]) -> list[Finding]:
    held = [(named(role), rule) for each in grants.own() if (role := grants.role_of(each)) for rule in rules_of(role)]
    near = [*misses.of_bindings(grants), *misses.of_rules(grants.asked, [*held, *(own_rules if grants.hidden else ())])]
    if said and (grants.hidden or "not found" not in said):
        near.append(Miss(said))
    first, *others = list(dict.fromkeys(near))[:MOST_MISSES] or [Miss("no role that is bound to them allows it")]
    least = grants.least()
    remedy = first.remedy or (grants.bind_if_tight(key_of(least)) if least else "") or grants.exact()
    details = [f"also: {each.reason}" for each in others]
    findings = [Finding("failed", f"{may_not}: {first.reason}", remedy, details, "allowed")]
    if least:
        reason = f"the smallest role there is that allows it is {named(least)}"
        findings.append(Finding("ok", reason, "", [grants.bind(key_of(least))], "roles"))
    if grants.hidden:
        reason = "you may not read all roles and bindings; give the command to an administrator"
        findings.append(Finding("unknown", reason, check="roles"))
    return findings
