"""Users and roles with their policies. The functions here read them from moto, on its thread."""

from __future__ import annotations

import json
from dataclasses import dataclass, field, replace
from typing import Any, NamedTuple

from navarch.awslocal.identity.policy import Question, Verdict, doubt, evaluate
from navarch.awslocal.identity.sessions import Session
from navarch.awslocal.interface import ACCOUNT
from navarch.cluster.aws.identity.access import canonical
from navarch.machinery.types import Obj

AWS_MANAGED = "arn:aws:iam::aws:policy/"
THE_ACCOUNT = frozenset((("AWS", ACCOUNT), ("AWS", f"arn:aws:iam::{ACCOUNT}:root")))
CONTROL_PLANE = f"arn:aws:iam::{ACCOUNT}:role/aws-service-role/eks.amazonaws.com/AWSServiceRoleForAmazonEKS"
"""The role of the box's control planes. IAM does not list it, so that nobody can delete it under them."""
CONTROL_PLANE_ID = "AROANAVARCHCONTROLPLANE"
CONTROL_PLANE_ACTIONS = (
    *("ec2:*", "elasticloadbalancing:*", "autoscaling:*", "route53:*", "eks:Describe*", "eks:List*"),
    *("acm:Describe*", "acm:List*", "ecr:Get*", "ecr:BatchGet*", "ecr:BatchCheck*"),
)


@dataclass(frozen=True, slots=True, kw_only=True)
class Principal:
    arn: str
    """Of the user or the role."""
    id: str
    policies: tuple[str, ...] = ()
    boundary: str | None = None
    tags: dict[str, str] = field(default_factory=dict[str, str])
    session: Session | None = None

    @property
    def is_role(self) -> bool:
        return ":role/" in self.arn

    @property
    def name(self) -> str:
        return self.arn.rpartition("/")[2]

    @property
    def caller(self) -> str:
        """The ARN that GetCallerIdentity tells."""
        if self.is_role and self.session:
            return f"arn:aws:sts::{ACCOUNT}:assumed-role/{self.name}/{self.session.name}"
        return self.arn

    @property
    def user_id(self) -> str:
        return f"{self.id}:{self.session.name}" if self.is_role and self.session else self.id

    def context(self) -> dict[str, tuple[str, ...]]:
        tags = self.tags | (self.session.tags if self.session else {})
        return {
            "aws:principalarn": (self.arn,),
            "aws:principalaccount": (ACCOUNT,),
            "aws:principalisawsservice": ("false",),
            "aws:principaltype": ("AssumedRole" if self.is_role else "User",),
            "aws:userid": (self.user_id,),
            "aws:username": () if self.is_role else (self.name,),
            "aws:principaltag/": (),
            **{f"aws:principaltag/{key.lower()}": (value,) for key, value in tags.items()},
        }

    def refusal(self, question: Question, trusted: bool = False, unbounded: bool = False) -> str:
        """Returns why it may not, in AWS's words; "" where it may. `trusted`: the resource's own policy lets it.

        `unbounded`: that policy names the very user or session, so that only a denial stands in the way."""
        layers = {"identity-based policy": self.policies}
        if self.boundary is not None:
            layers["permissions boundary"] = (self.boundary,)
        if self.session and self.session.policies:
            layers["session policy"] = self.session.policies
        question = question._replace(context={**question.context, **self.context()})
        verdicts = {kind: evaluate(documents, question) for kind, documents in layers.items()}
        for kind, verdict in verdicts.items():
            if verdict is Verdict.DENIED:
                return (
                    f"with an explicit deny in {'an' if kind[0] == 'i' else 'a'} {kind}{doubt(layers[kind], question)}"
                )
        for kind, verdict in verdicts.items():
            if verdict is not Verdict.ALLOWED and not (unbounded or (trusted and kind == "identity-based policy")):
                return f"because no {kind} allows the {question.action} action{doubt(layers[kind], question)}"
        return ""


class Role(NamedTuple):
    principal: Principal
    trust: str
    longest: int
    """Seconds of a session."""


def allowing(*actions: str) -> str:
    return json.dumps({"Statement": {"Effect": "Allow", "Action": actions, "Resource": "*"}})


def of_session(session: Session) -> Principal | None:
    if (session.principal, session.principal_id) == (CONTROL_PLANE, CONTROL_PLANE_ID):
        found = Principal(arn=CONTROL_PLANE, id=CONTROL_PLANE_ID, policies=(allowing(*CONTROL_PLANE_ACTIONS),))
    else:
        found = by_arn(session.principal)
    return replace(found, session=session) if found and found.id == session.principal_id else None


def _iam() -> Any:
    from moto.iam.models import iam_backends

    return iam_backends[ACCOUNT]["aws"]


def by_key(key_id: str) -> tuple[Principal, str] | None:
    """Returns the user who has this active key, and its secret."""
    for user in _iam().users.values():
        for key in user.access_keys:
            if key.access_key_id == key_id and key.status == "Active":
                return _user(user), key.secret_access_key
    return None


def by_arn(arn: str) -> Principal | None:
    if found := role(arn):
        return found.principal
    return next((_user(user) for user in _iam().users.values() if user.arn == arn), None)


def role(arn: str) -> Role | None:
    found = next((each for each in _iam().roles.values() if canonical(each.arn) == canonical(arn)), None)
    if found is None:
        return None
    boundary = found.permissions_boundary_arn or None
    if boundary:
        policy = _iam().managed_policies.get(boundary)
        boundary = _document(policy) if policy else ""
    tags = {tag["Key"]: tag["Value"] for tag in found.tags or ()}
    principal = Principal(arn=found.arn, id=found.id, policies=_policies(found), boundary=boundary, tags=tags)
    return Role(principal, found.assume_role_policy_document, int(found.max_session_duration or 3600))


def _user(user: Any) -> Principal:
    iam = _iam()
    groups = [group for group in iam.groups.values() if any(each.name == user.name for each in group.users)]
    tags = dict(iam.tagger.get_tag_dict_for_resource(user.arn))
    return Principal(arn=user.arn, id=user.id, policies=_policies(user, *groups), tags=tags)


def _policies(*holders: Any) -> tuple[str, ...]:
    inline = (document for holder in holders for document in holder.policies.values())
    return *inline, *(_document(policy) for holder in holders for policy in holder.managed_policies.values())


def _document(policy: Any) -> str:
    return next((each.document for each in policy.versions if each.version_id == policy.default_version_id), "")


def document_of(arn: str) -> str | None:
    policy = _iam().managed_policies.get(arn)
    return _document(policy) if policy else None


def audiences_of(provider: str) -> list[str] | None:
    """Returns the client IDs of an OpenID Connect provider; None where IAM has none of this ARN."""
    found = _iam().open_id_providers.get(provider)
    return None if found is None else list(found.client_id_list or ())


def _bucket(name: str) -> Any:
    from moto.s3.models import s3_backends

    return s3_backends[ACCOUNT]["aws"].buckets.get(name)


def _upload(bucket: str, upload: str) -> Any:
    uploads: Any = getattr(_bucket(bucket), "multiparts", {})
    return uploads.get(upload)


def begun_with(params: Obj) -> Obj:
    """Returns the encryption of the upload that a call of S3 names: its parts do not say it again."""
    found = _upload(params.get("Bucket", ""), params["UploadId"]) if "UploadId" in params else None
    return {"ServerSideEncryption": found.sse_encryption, "SSEKMSKeyId": found.kms_key_id} if found else {}


def arn_of(region: str, kind: str, name: str) -> str | None:
    """Finds a secret, user, role or group by its name, an upload's object by `BUCKET/ID`, and the bucket of a missing object."""
    bucket, _, rest = name.partition("/")
    if kind == "upload":
        upload = _upload(bucket, rest)
        return f"arn:aws:s3:::{bucket}/{upload.key_name}" if upload else None
    if kind == "missing":
        holder = _bucket(bucket)
        return f"arn:aws:s3:::{bucket}" if holder and rest not in holder.keys else None
    if kind == "secret":
        from moto.secretsmanager.models import secretsmanager_backends

        secrets: Any = secretsmanager_backends[ACCOUNT][region].secrets
        return getattr(secrets.get(name), "arn", None)
    found = {"user": _iam().users, "role": _iam().roles, "group": _iam().groups}.get(kind, {})
    return next((each.arn for each in found.values() if each.name == name), None)


def load_managed(arn: str) -> None:
    """Gives IAM one of AWS's own policies. moto has them all in one text, which is too large to be parsed whole."""
    from moto.iam.aws_managed_policies import aws_managed_policies_data as text
    from moto.iam.models import AWSManagedPolicy

    iam, name = _iam(), arn.rpartition("/")[2]
    start = f"\n {json.dumps(name)}:"
    if arn in iam.managed_policies or (at := text.find(start)) < 0:
        return
    data, _ = json.JSONDecoder().raw_decode(text, at + len(start))
    policy = AWSManagedPolicy.from_data(name, ACCOUNT, iam.region_name, data)
    if policy.arn not in iam.managed_policies:
        iam.managed_policies[policy.arn] = policy
        iam.aws_managed_policies.append(policy)
