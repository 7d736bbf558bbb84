"""The access entries of a cluster that is not EKS's are a ConfigMap, so all its control planes have the same.

Each key holds one entry in YAML, with the field names of EKS's calls.
"""

from __future__ import annotations

import json
import logging
import re
from collections.abc import Mapping

import msgspec

from navarch.apiserver.admission.chain import BasePlugin
from navarch.apiserver.admission.interface import AdmissionRequest
from navarch.apiserver.auth.tokens import Lookup
from navarch.cluster.aws.identity.access import (
    CLUSTER_ADMIN,
    POLICIES,
    POLICY_PREFIX,
    Access,
    AccessEntry,
    AccessFile,
    Grant,
    canonical,
    check_names,
    default_username,
)
from navarch.machinery.decode import parse_yaml
from navarch.machinery.errors import FieldErrors, StatusError, invalid
from navarch.machinery.types import GroupKind, GroupResource, Obj

log = logging.getLogger(__name__)

CONFIG_MAPS, NAMESPACE, NAME = GroupResource("", "configmaps"), "kube-system", "aws-access-entries"
PRINCIPAL = re.compile(r"arn:[a-z-]+:(iam|sts)::[0-9]{12}:(root|(user|federated-user|role)/\S*[^\s/])")


class _Scope(msgspec.Struct, forbid_unknown_fields=True):
    type: str
    namespaces: tuple[str, ...] = ()


class _Policy(msgspec.Struct, forbid_unknown_fields=True, rename="camel"):
    policy_arn: str
    access_scope: _Scope


class _Entry(msgspec.Struct, forbid_unknown_fields=True, rename="camel"):
    principal_arn: str
    username: str = ""
    kubernetes_groups: tuple[str, ...] = ()
    access_policies: tuple[_Policy, ...] = ()


def of_creator(arn: str) -> Obj:
    """Returns the ConfigMap of a new cluster, whose creator is its administrator."""
    text = (
        f"principalArn: {json.dumps(canonical(arn))}\n"
        f"accessPolicies:\n- policyArn: {CLUSTER_ADMIN}\n  accessScope: {{type: cluster}}\n"
    )
    return {"metadata": {"name": NAME, "namespace": NAMESPACE}, "data": {"creator": text}}


def parse(data: Mapping[str, str]) -> tuple[Access, dict[str, str]]:
    """Returns the good entries, and by their keys what is wrong with the others."""
    entries, problems = dict[str, AccessEntry](), dict[str, str]()
    for key, text in sorted(data.items()):
        try:
            entry = _entry(msgspec.convert(parse_yaml(text.encode()), _Entry))
        except (ValueError, msgspec.ValidationError, StatusError) as error:
            problems[key] = str(error)
        else:
            if entries.setdefault(canonical(entry.principal), entry) is not entry:
                problems[key] = f"{entry.principal} has another entry"
    return Access(entries=tuple(entries.values())), problems


def _entry(given: _Entry) -> AccessEntry:
    """Raises ValueError."""
    if not PRINCIPAL.fullmatch(arn := given.principal_arn):
        raise ValueError("principalArn must be the ARN of a user or a role of IAM")
    check_names(given.username, given.kubernetes_groups)
    return AccessEntry(
        principal=arn,
        username=given.username or default_username(arn),
        groups=given.kubernetes_groups,
        grants=tuple(map(_grant, given.access_policies)),
    )


def _grant(given: _Policy) -> Grant:
    """Raises ValueError."""
    scope = given.access_scope
    if given.policy_arn not in POLICIES:
        names = ", ".join(each.removeprefix(POLICY_PREFIX) for each in POLICIES)
        raise ValueError(f"policyArn must be {POLICY_PREFIX} and one of {names}")
    if scope.type != ("namespace" if scope.namespaces else "cluster"):
        raise ValueError("an accessScope of type namespace has namespaces, and one of type cluster has none")
    return Grant(policy=given.policy_arn, namespaces=scope.namespaces)


class CurrentAccess:
    """The access to the cluster as it is now. Where EKS keeps it in the file, the ConfigMap does not count."""

    def __init__(self, file: AccessFile, lookup: Lookup) -> None:
        self._file, self._lookup = file, lookup
        self._config_map: Obj | None = None
        self._access = Access()

    def now(self) -> Access:
        if of_eks := self._file.now():
            return of_eks
        if (config_map := self._lookup(CONFIG_MAPS, NAMESPACE, NAME)) is not self._config_map:
            self._config_map, (self._access, problems) = config_map, parse((config_map or {}).get("data") or {})
            for key, why in problems.items():
                log.warning("%s: %s is left out: %s", NAME, key, why)
        return self._access


class EntryCheck(BasePlugin):
    """Refuses a malformed entry while its author is still there to hear why."""

    name = "AwsAccessEntries"

    def __init__(self, file: AccessFile) -> None:
        self._file = file

    def matches(self, request: AdmissionRequest) -> bool:
        return request.resource == CONFIG_MAPS and request.operation in ("CREATE", "UPDATE")

    def handles(self, request: AdmissionRequest) -> bool:
        return (request.namespace, request.name) == (NAMESPACE, NAME)

    async def validate(self, request: AdmissionRequest) -> None:
        data, errors = (request.object or {}).get("data") or {}, FieldErrors()
        for key, why in parse(data)[1].items():
            errors.invalid(f"data[{key}]", data[key], why)
        if errors:
            raise invalid(GroupKind("", "ConfigMap"), NAME, errors)
        if self._file.now():
            request.warnings.append(f"{NAME} has no effect on a cluster of EKS; use `aws eks create-access-entry`")
