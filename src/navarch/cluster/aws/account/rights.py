"""The policies of a cluster's two roles, and of its bucket. Pure."""

from __future__ import annotations

from navarch.cloud.aws import policy
from navarch.cluster.aws.account.settings import KEYS_KEY, NODE, OIDC, SECRETS, WHEELS, Place
from navarch.machinery.types import Obj

PULL = [
    "ecr:BatchCheckLayerAvailability",
    "ecr:BatchGetImage",
    "ecr:GetAuthorizationToken",
    "ecr:GetDownloadUrlForLayer",
]
COMMANDS = [
    "ssm:UpdateInstanceInformation",
    "ssmmessages:CreateControlChannel",
    "ssmmessages:CreateDataChannel",
    "ssmmessages:OpenControlChannel",
    "ssmmessages:OpenDataChannel",
    "ec2messages:AcknowledgeMessage",
    "ec2messages:FailMessage",
    "ec2messages:GetMessages",
    "ec2messages:SendReply",
]
"""Lets Systems Manager run an upgrade, or a shell. AWS's own policy for that would also read every parameter."""


def trust() -> Obj:
    return _document({"Effect": "Allow", "Principal": {"Service": "ec2.amazonaws.com"}, "Action": "sts:AssumeRole"})


def of_role(place: Place, role: str) -> Obj:
    common = _allow([*PULL, *COMMANDS], "*"), _allow(["s3:GetObject"], place.object_arn(f"{WHEELS}/*"))
    if role == NODE:
        return _document(*common, _allow(["secretsmanager:GetSecretValue"], _secret(place, NODE)))
    secrets = (_secret(place, each) for each in SECRETS)
    return _document(
        *common,
        _allow(["secretsmanager:GetSecretValue", "secretsmanager:PutSecretValue"], *secrets),
        _allow(["s3:PutObject"], place.object_arn(KEYS_KEY)),
        *policy.document()["Statement"],
    )


def of_bucket(place: Place) -> Obj:
    """Everybody may read the OIDC documents, as STS has to, and nothing else."""
    return _document(_allow(["s3:GetObject"], place.object_arn(f"{OIDC}/*")) | {"Principal": "*"})


def _secret(place: Place, secret: str) -> str:
    """Secrets Manager adds six characters of its own to a name."""
    return f"arn:{place.partition}:secretsmanager:{place.region}:{place.account}:secret:{place.secret(secret)}-??????"


def _allow(actions: list[str], *resources: str) -> Obj:
    return {"Effect": "Allow", "Action": actions, "Resource": list(resources)}


def _document(*statements: Obj) -> Obj:
    return {"Version": "2012-10-17", "Statement": list(statements)}
