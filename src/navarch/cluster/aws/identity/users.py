"""Maps an identity of IAM to a user, by its access entry or the ConfigMap aws-auth, and access policies to rights."""

from __future__ import annotations

import logging
from collections.abc import Mapping
from typing import Any, NamedTuple

from navarch.apiserver.auth.frontproxy import authenticated
from navarch.apiserver.auth.interface import Attributes
from navarch.apiserver.auth.rbac import RbacAuthorizer, Rule
from navarch.apiserver.auth.union import NO_OPINION
from navarch.apiserver.request import Decision, User
from navarch.cluster.aws.identity.access import ADMIN_VIEW, API, CONFIG_MAP, POLICIES, Access, canonical
from navarch.cluster.aws.identity.entries import CurrentAccess
from navarch.machinery.decode import parse_yaml
from navarch.machinery.errors import StatusError

log = logging.getLogger(__name__)

READ_ALL = Rule(("get", "list", "watch"), ("*",), ("*",), (), ())
CANONICAL_ARN = "canonicalArn"


class Caller(NamedTuple):
    """The identity that STS finds behind a token."""

    arn: str
    user_id: str
    account: str
    key_id: str


class Mapped(NamedTuple):
    """A user's name and groups, as templates."""

    username: str
    groups: tuple[str, ...] = ()


class AwsAuth(NamedTuple):
    """The ConfigMap."""

    by_arn: Mapping[str, Mapped]
    """In lower case."""
    accounts: frozenset[str]


def parse_aws_auth(data: Mapping[str, str]) -> AwsAuth:
    """Leaves out what is malformed."""
    by_arn: dict[str, Mapped] = {}
    for key, field in (("mapRoles", "rolearn"), ("mapUsers", "userarn")):
        for item in _listed(data, key):
            given = {str(name).lower(): value for name, value in item.items()} if isinstance(item, dict) else {}
            arn, username, groups = given.get(field), given.get("username") or "", given.get("groups") or []
            if isinstance(groups, list) and all(isinstance(text, str) for text in (arn, username, *groups)):
                by_arn[canonical(str(arn)).lower()] = Mapped(username, tuple(groups))
            else:
                log.warning("aws-auth: an item of %s is malformed, and is left out", key)
    return AwsAuth(by_arn, frozenset(str(account).zfill(12) for account in _listed(data, "mapAccounts")))


def _listed(data: Mapping[str, str], key: str) -> list[Any]:
    try:
        found = parse_yaml(data[key].encode()) if data.get(key, "").strip() else []
    except StatusError:
        found = None
    if not isinstance(found, list):
        log.warning("aws-auth: %s is no list in YAML, and is left out", key)
        return []
    return found


def user_of(caller: Caller, access: Access, aws_auth: AwsAuth) -> User | None:
    """Returns None for somebody whom the cluster does not know."""
    mapped = _mapped(caller, access, aws_auth)
    if mapped is None:
        return None
    session = caller.arn.rpartition("/")[2] if ":assumed-role/" in caller.arn else ""
    values = {
        "AccountID": caller.account,
        "SessionName": session.replace("@", "-"),
        "SessionNameRaw": session,
        "AccessKeyID": caller.key_id,
    }
    texts = [mapped.username or canonical(caller.arn), *mapped.groups]
    for name, value in values.items():
        texts = [text.replace("{{" + name + "}}", value) for text in texts]
    if any("{{" in text for text in texts):  # such as EC2PrivateDNSName: our nodes have certificates
        return None
    principal = caller.user_id.partition(":")[0]
    extra = {
        "accessKeyId": caller.key_id,
        "arn": caller.arn,
        CANONICAL_ARN: canonical(caller.arn),
        "principalId": principal,
        "sessionName": session,
    }
    uid = f"aws-iam-authenticator:{caller.account}:{principal}"
    return authenticated(User(texts[0], uid, tuple(texts[1:]), tuple((key, (value,)) for key, value in extra.items())))


def _mapped(caller: Caller, access: Access, aws_auth: AwsAuth) -> Mapped | None:
    arn = canonical(caller.arn)
    if entry := access.entry(arn):
        return Mapped(entry.username, entry.groups)
    if access.mode == API:
        return None
    if access.mode == CONFIG_MAP and arn == access.creator:
        return Mapped("kubernetes-admin", ("system:masters",))
    return aws_auth.by_arn.get(arn.lower()) or (Mapped(arn) if caller.account in aws_auth.accounts else None)


class AccessPolicies:
    """The authorizer of what is associated with access entries. As on EKS, RBAC knows nothing of it."""

    def __init__(self, access: CurrentAccess, rbac: RbacAuthorizer) -> None:
        self._access, self._rbac = access, rbac

    def authorize(self, attributes: Attributes) -> Decision:
        # Extension servers get the key in a header, and give it back in lower case.
        arns = next((values for key, values in attributes.user.extra if key.lower() == CANONICAL_ARN.lower()), ())
        entry = self._access.now().entry(arns[0]) if arns else None
        for grant in entry.grants if entry else ():
            if grant.namespaces and not any(_covers(each, attributes.namespace) for each in grant.namespaces):
                continue
            role = POLICIES.get(grant.policy, "")
            rules = (READ_ALL,) if grant.policy == ADMIN_VIEW else self._rbac.role("clusterroles", "", role)
            if any(rule.allows(attributes) for rule in rules or ()):
                return Decision(True, reason=f"EKS Access Policy: allowed by {grant.policy.rpartition('/')[2]}")
        return NO_OPINION


def _covers(pattern: str, namespace: str) -> bool:
    return bool(namespace) and (namespace.startswith(pattern[:-1]) if pattern.endswith("*") else namespace == pattern)
