"""EKS's access entries, access policies and pod identity associations. They are kept in their cluster's folder, and go with it."""

from __future__ import annotations

import asyncio
import re
import secrets
from collections.abc import Callable, Mapping
from dataclasses import replace
from datetime import UTC, datetime
from functools import partial
from typing import NamedTuple, TypeAlias

from navarch.awslocal.identity import clusters, principals
from navarch.awslocal.identity.actions import entry_arn
from navarch.awslocal.interface import ACCOUNT, Box, Call, Operation, Part
from navarch.cloud.aws.api import AwsError
from navarch.cluster.aws.box import ADMINISTRATOR
from navarch.cluster.aws.identity import access
from navarch.cluster.aws.identity.access import POLICIES, Access, AccessEntry, Association, Grant, canonical
from navarch.machinery.types import Obj

INVALID = "InvalidParameterException"
NODE_TYPES = ("EC2", "EC2_LINUX", "EC2_WINDOWS", "FARGATE_LINUX", "HYBRID_LINUX")
MOST = 3000
NAME = re.compile(r"[a-z0-9]([-.a-z0-9]{0,251}[a-z0-9])?")


class Asked(NamedTuple):
    params: Obj
    region: str
    access: Access
    now: float

    @property
    def cluster(self) -> str:
        return self.params["clusterName"]


Step: TypeAlias = Callable[[Asked], tuple[Access, Obj]]
"""Returns the cluster's access as it is afterwards, and the answer. Raises AwsError."""


class EksAccess(Part):
    def __init__(self, box: Box) -> None:
        super().__init__(box)
        self._lock = asyncio.Lock()

    def operations(self) -> Mapping[tuple[str, str], Operation]:
        found: dict[tuple[str, str], Operation] = {("eks", name): partial(self._do, s) for name, s in STEPS.items()}
        return found | {("eks", "ListAccessPolicies"): _list_policies}

    async def run(self) -> None:
        """The box's administrator has made the cluster that the box came with."""
        place = self.box.place
        async with self._lock:
            if place and place.state.is_dir() and not access.file_in(place.state).exists():
                first = access.of_creator(f"arn:aws:iam::{ACCOUNT}:user/{ADMINISTRATOR}", self.box.world.now())
                await asyncio.to_thread(access.save, place.state, first)

    async def _do(self, step: Step, call: Call) -> Obj:
        if call.operation in ("CreateAccessEntry", "CreatePodIdentityAssociation", "UpdatePodIdentityAssociation"):
            await self._must_exist(call.params.get("principalArn") or call.params.get("roleArn"))
        async with self._lock:
            return await asyncio.to_thread(self._on_file, step, call)

    async def _must_exist(self, arn: str | None) -> None:
        if arn and (":sts:" in arn or not await self.box.in_moto(lambda: principals.by_arn(arn))):
            raise AwsError(INVALID, f"The specified principalArn is invalid: invalid principal {arn}.")

    def _on_file(self, step: Step, call: Call) -> Obj:
        name = call.params.get("clusterName")
        for cluster, aws in clusters.in_box(self.box.place, self.box.endpoint):
            if (aws.cluster, aws.region) == (name, call.region):
                before = access.load(cluster.layout.state)
                try:
                    after, answer = step(Asked(call.params, call.region, before, self.box.world.now()))
                except KeyError as error:
                    raise AwsError(INVALID, f"{error} is required") from None
                if len(after.entries) > MOST or len(after.associations) > MOST:
                    raise AwsError("ResourceLimitExceededException", f"A cluster has at most {MOST} of these")
                if after != before:
                    access.save(cluster.layout.state, after)
                return answer
        raise _not_found(f"No cluster found for name: {name}.")


def _not_found(message: str) -> AwsError:
    return AwsError("ResourceNotFoundException", message, 404)


def _times(created: float, modified: float, first: str = "createdAt") -> Obj:
    return {first: datetime.fromtimestamp(created, UTC), "modifiedAt": datetime.fromtimestamp(modified, UTC)}


async def _list_policies(call: Call) -> Obj:
    return {"accessPolicies": [{"name": arn.rpartition("/")[2], "arn": arn} for arn in sorted(POLICIES)]}


# -- access entries


def _entries(asked: Asked) -> tuple[AccessEntry, ...]:
    if asked.access.mode == access.CONFIG_MAP:
        said = "The cluster's authentication mode must be set to one of [API, API_AND_CONFIG_MAP] to perform this operation."
        raise AwsError("InvalidRequestException", said)
    return asked.access.entries


def _entry(asked: Asked) -> AccessEntry:
    _entries(asked)
    if entry := asked.access.entry(asked.params["principalArn"]):
        return entry
    raise _not_found("The specified principalArn could not be found. You can view your access entries with a list.")


def _keep(asked: Asked, entry: AccessEntry) -> tuple[Access, Obj]:
    others = (each for each in _entries(asked) if canonical(each.principal) != canonical(entry.principal))
    return replace(asked.access, entries=(*others, replace(entry, modified=asked.now))), _show(asked, entry)


def _show(asked: Asked, entry: AccessEntry) -> Obj:
    shown = {
        "clusterName": asked.cluster,
        "principalArn": entry.principal,
        "kubernetesGroups": list(entry.groups),
        "accessEntryArn": entry_arn(asked.region, asked.cluster, entry.principal),
        "username": entry.username,
        "type": entry.type,
        "tags": entry.tags,
    }
    return {"accessEntry": shown | _times(entry.created, entry.modified)}


def _named(entry: AccessEntry, params: Obj) -> AccessEntry:
    username, groups = params.get("username"), params.get("kubernetesGroups")
    if entry.type != "STANDARD" and (username or groups):
        raise AwsError(INVALID, "Only an access entry of type STANDARD has a username or groups of its own")
    try:
        access.check_names(username or "", groups or ())
    except ValueError as error:
        raise AwsError(INVALID, str(error)) from None
    return replace(entry, username=username or entry.username, groups=entry.groups if groups is None else tuple(groups))


def create_entry(asked: Asked) -> tuple[Access, Obj]:
    arn, kind, tags = asked.params["principalArn"], asked.params.get("type", "STANDARD"), asked.params.get("tags", {})
    if asked.access.entry(arn):
        said = "The specified access entry resource is already in use on this cluster."
        raise AwsError("ResourceInUseException", said, 409)
    if kind not in ("STANDARD", *NODE_TYPES):
        raise AwsError(INVALID, f"The type {kind} is not supported")
    username = access.default_username(arn) if kind == "STANDARD" else "system:node:{{EC2PrivateDNSName}}"
    entry = AccessEntry(principal=arn, username=username, type=kind, tags=tags, created=asked.now, modified=asked.now)
    return _keep(asked, _named(entry, asked.params))


def delete_entry(asked: Asked) -> tuple[Access, Obj]:
    entry = _entry(asked)
    return replace(asked.access, entries=tuple(each for each in asked.access.entries if each is not entry)), {}


def list_entries(asked: Asked) -> tuple[Access, Obj]:
    policy = asked.params.get("associatedPolicyArn")
    found = (each for each in _entries(asked) if not policy or any(grant.policy == policy for grant in each.grants))
    return asked.access, {"accessEntries": sorted(each.principal for each in found)}


# -- access policies


def _grant(grant: Grant) -> Obj:
    scope = {"type": "namespace" if grant.namespaces else "cluster", "namespaces": list(grant.namespaces)}
    return {"policyArn": grant.policy, "accessScope": scope} | _times(grant.created, grant.created, "associatedAt")


def associate_policy(asked: Asked) -> tuple[Access, Obj]:
    entry, policy, scope = _entry(asked), asked.params["policyArn"], asked.params["accessScope"]
    namespaces = tuple(scope.get("namespaces") or ())
    if policy not in POLICIES:
        raise _not_found("The specified policyArn could not be found.")
    if scope.get("type") != ("namespace" if namespaces else "cluster"):
        raise AwsError(INVALID, "An accessScope of type namespace has namespaces, and one of type cluster has none")
    if entry.type != "STANDARD":
        raise AwsError(INVALID, "This operation can only be performed on Access Entries with a type of STANDARD.")
    grant = Grant(policy=policy, namespaces=namespaces, created=asked.now)
    after, _ = _keep(asked, replace(entry, grants=(*(each for each in entry.grants if each.policy != policy), grant)))
    about = {"clusterName": asked.cluster, "principalArn": entry.principal}
    return after, about | {"associatedAccessPolicy": _grant(grant)}


def disassociate_policy(asked: Asked) -> tuple[Access, Obj]:
    entry = _entry(asked)
    grants = tuple(each for each in entry.grants if each.policy != asked.params["policyArn"])
    if grants == entry.grants:
        raise _not_found("The specified policyArn is not associated with the access entry.")
    return _keep(asked, replace(entry, grants=grants))[0], {}


def list_associated(asked: Asked) -> tuple[Access, Obj]:
    entry = _entry(asked)
    about = {"clusterName": asked.cluster, "principalArn": entry.principal}
    return asked.access, about | {"associatedAccessPolicies": [_grant(grant) for grant in entry.grants]}


# -- pod identity associations


def _association(asked: Asked) -> Association:
    for each in asked.access.associations:
        if each.id == asked.params["associationId"]:
            return each
    raise _not_found(f"The pod identity association {asked.params['associationId']} was not found.")


def _told(asked: Asked, found: Association) -> Obj:
    return {
        "clusterName": asked.cluster,
        "namespace": found.namespace,
        "serviceAccount": found.service_account,
        "roleArn": found.role,
        "associationArn": f"arn:aws:eks:{asked.region}:{ACCOUNT}:podidentityassociation/{asked.cluster}/{found.id}",
        "associationId": found.id,
        "tags": found.tags,
    } | _times(found.created, found.modified)


def _put(asked: Asked, association: Association, gone: bool = False) -> tuple[Access, Obj]:
    if any(asked.params.get(name) for name in ("targetRoleArn", "disableSessionTags", "policy")):
        raise AwsError(INVALID, "The box has no targetRoleArn, disableSessionTags or policy")
    others = tuple(each for each in asked.access.associations if each.id != association.id)
    after = replace(asked.access, associations=others if gone else (*others, association))
    return after, {"association": _told(asked, association)}


def create_association(asked: Asked) -> tuple[Access, Obj]:
    params = asked.params
    namespace, account = params["namespace"], params["serviceAccount"]
    if not (NAME.fullmatch(namespace) and NAME.fullmatch(account)):
        raise AwsError(INVALID, "The namespace or the service account has no valid name")
    if found := asked.access.association(namespace, account):
        raise AwsError("ResourceInUseException", f"Association already exists: {found.id}", 409)
    association = Association(
        id=f"a-{secrets.token_hex(9)[:17]}",
        namespace=namespace,
        service_account=account,
        role=params["roleArn"],
        tags=params.get("tags", {}),
        created=asked.now,
        modified=asked.now,
    )
    return _put(asked, association)


def update_association(asked: Asked) -> tuple[Access, Obj]:
    found = _association(asked)
    return _put(asked, replace(found, role=asked.params.get("roleArn") or found.role, modified=asked.now))


def list_associations(asked: Asked) -> tuple[Access, Obj]:
    wanted = {name: asked.params[name] for name in ("namespace", "serviceAccount") if name in asked.params}
    told = (_told(asked, each) for each in asked.access.associations)
    return asked.access, {"associations": [each for each in told if all(each[n] == wanted[n] for n in wanted)]}


STEPS: dict[str, Step] = {
    "CreateAccessEntry": create_entry,
    "DescribeAccessEntry": lambda asked: (asked.access, _show(asked, _entry(asked))),
    "UpdateAccessEntry": lambda asked: _keep(asked, _named(_entry(asked), asked.params)),
    "DeleteAccessEntry": delete_entry,
    "ListAccessEntries": list_entries,
    "AssociateAccessPolicy": associate_policy,
    "DisassociateAccessPolicy": disassociate_policy,
    "ListAssociatedAccessPolicies": list_associated,
    "CreatePodIdentityAssociation": create_association,
    "DescribePodIdentityAssociation": lambda asked: (asked.access, {"association": _told(asked, _association(asked))}),
    "UpdatePodIdentityAssociation": update_association,
    "DeletePodIdentityAssociation": lambda asked: _put(asked, _association(asked), gone=True),
    "ListPodIdentityAssociations": list_associations,
}
