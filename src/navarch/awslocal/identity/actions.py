"""Finds the rights that a call needs: actions on resources. Source: AWS's Service Authorization Reference."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import Any, NamedTuple
from urllib.parse import unquote, urlparse

from navarch.awslocal.identity.policy import Context
from navarch.awslocal.interface import ACCOUNT
from navarch.machinery.types import Obj

PREFIXES = {
    "elb": "elasticloadbalancing",
    "elbv2": "elasticloadbalancing",
    "efs": "elasticfilesystem",
    "stepfunctions": "states",
    "dynamodbstreams": "dynamodb",
}
"""Services whose actions do not begin with the name that boto3 has for them."""
S3_ACTIONS = {
    "ListBuckets": "ListAllMyBuckets",
    "ListObjectVersions": "ListBucketVersions",
    "ListMultipartUploads": "ListBucketMultipartUploads",
    "ListParts": "ListMultipartUploadParts",
    "DeleteObjects": "DeleteObject",
    "DeleteBucketCors": "PutBucketCORS",
    "DeleteBucketTagging": "PutBucketTagging",
    "GetBucketEncryption": "GetEncryptionConfiguration",
    "GetBucketLifecycleConfiguration": "GetLifecycleConfiguration",
    "GetPublicAccessBlock": "GetBucketPublicAccessBlock",
    **dict.fromkeys(("PutPublicAccessBlock", "DeletePublicAccessBlock"), "PutBucketPublicAccessBlock"),
    **dict.fromkeys(("PutBucketEncryption", "DeleteBucketEncryption"), "PutEncryptionConfiguration"),
    **dict.fromkeys(("PutBucketLifecycleConfiguration", "DeleteBucketLifecycle"), "PutLifecycleConfiguration"),
    **dict.fromkeys(("HeadBucket", "ListObjects", "ListObjectsV2"), "ListBucket"),
    **dict.fromkeys(("HeadObject", "SelectObjectContent", "GetObjectAttributes"), "GetObject"),
    **dict.fromkeys(
        ("CopyObject", "CreateMultipartUpload", "UploadPart", "UploadPartCopy", "CompleteMultipartUpload"), "PutObject"
    ),
}
IN_TRANSACTION = {
    "Get": "GetItem",
    "Put": "PutItem",
    "Update": "UpdateItem",
    "Delete": "DeleteItem",
    "ConditionCheck": "ConditionCheckItem",
}
PARTIQL = ("ExecuteStatement", "BatchExecuteStatement", "ExecuteTransaction")
SECRET_REFERENCE = "/aws/reference/secretsmanager/"
PASSED_ROLES = {
    "CreateCluster": ("roleArn", "eks.amazonaws.com"),
    "CreateNodegroup": ("nodeRole", "eks.amazonaws.com"),
    "CreatePodIdentityAssociation": ("roleArn", "pods.eks.amazonaws.com"),
    "UpdatePodIdentityAssociation": ("roleArn", "pods.eks.amazonaws.com"),
}


class Need(NamedTuple):
    action: str
    resource: str | None
    """None: not known."""
    context: Context = {}


class Asked(NamedTuple):
    service: str
    operation: str
    region: str
    params: Obj
    arn_of: Callable[[str, str], str | None]
    """Finds the ARN of a `secret`, `user`, `role` or `group` by its name, which does not tell all of it."""

    def arn(self, name: str) -> str:
        return name if name.startswith("arn:") else f"arn:aws:{self.service}:{self.region}:{ACCOUNT}:{name}"

    def on(self, resource: str | None) -> Need:
        return Need(f"{PREFIXES.get(self.service, self.service)}:{self.operation}", resource)

    def elsewhere(self, region: str, action: str, resource: str) -> Need:
        """Returns the need for a resource's copy in another region."""
        parts = resource.split(":", 4)
        return Need(action, ":".join([*parts[:3], region, parts[4]]), {"aws:requestedregion": (region,)})


def needs(asked: Asked) -> list[Need]:
    """Returns at least one. Parameters that are missing or malformed leave the resource unknown, and spare no other need."""
    found: list[Need] = []
    try:
        for need in RULES.get(asked.service, _other)(asked):
            found.append(need)  # noqa: PERF402
    except (LookupError, TypeError, ValueError, AttributeError):
        found.append(asked.on(None))
    return found or [asked.on(None)]


def _other(asked: Asked) -> Iterator[Need]:
    about_all = asked.service in ("ec2", "elb", "elbv2", "autoscaling") and asked.operation.startswith("Describe")
    yield asked.on("*" if about_all else None)


def _dynamodb(asked: Asked) -> Iterator[Need]:
    def table(name: str) -> str:
        return asked.arn(name if name.startswith("arn:") else f"table/{name}")

    params = asked.params
    if asked.operation in PARTIQL:  # the statements are not read, so any of them may be meant
        yield from (Need(f"dynamodb:PartiQL{verb}", None) for verb in ("Select", "Insert", "Update", "Delete"))
    elif asked.operation in ("TransactGetItems", "TransactWriteItems"):
        for item in params["TransactItems"]:
            for kind, step in item.items():
                yield Need(f"dynamodb:{IN_TRANSACTION[kind]}", table(step["TableName"]))
    elif asked.operation in ("BatchGetItem", "BatchWriteItem"):
        yield from (asked.on(table(name)) for name in params["RequestItems"])
    elif asked.operation == "ListTables":
        yield asked.on(table("*"))
    else:
        index = params.get("IndexName") if asked.operation in ("Query", "Scan") else None
        name = params["ResourceArn" if "Tag" in asked.operation else "TableName"]
        yield asked.on(table(name) + (f"/index/{index}" if index else ""))
        for update in params.get("ReplicaUpdates") or ():
            for verb, replica in update.items():
                action = "UpdateTable" if verb == "Update" else f"{verb}TableReplica"
                yield asked.elsewhere(replica["RegionName"], f"dynamodb:{action}", table(name))


def _s3(asked: Asked) -> Iterator[Need]:
    def on(action: str, key: str, version: Any) -> Need:
        versioned = action.replace("Object", "ObjectVersion") if version and action != "PutObject" else action
        return Need(f"s3:{versioned}", f"arn:aws:s3:::{key}")

    params, action = asked.params, S3_ACTIONS.get(asked.operation, asked.operation)
    if asked.operation == "ListBuckets":
        yield Need(f"s3:{action}", "arn:aws:s3:::*")
    elif asked.operation == "DeleteObjects":
        for each in params["Delete"]["Objects"]:
            yield on(action, f"{params['Bucket']}/{each['Key']}", each.get("VersionId"))
    elif "Key" in params:
        yield on(action, f"{params['Bucket']}/{params['Key']}", params.get("VersionId"))
    else:
        context = {f"s3:{name.lower()}": (params[name],) if name in params else () for name in ("Prefix", "Delimiter")}
        yield Need(f"s3:{action}", f"arn:aws:s3:::{params['Bucket']}", context)
    if source := params.get("CopySource"):
        url = urlparse(source)  # as moto reads it
        yield on("GetObject", unquote(url.path).lstrip("/"), url.query)


def _sqs(asked: Asked) -> Iterator[Need]:
    if asked.operation == "ListQueues":
        name = ""
    elif asked.operation in ("CreateQueue", "GetQueueUrl"):
        name = asked.params["QueueName"]
    else:
        name = asked.params["QueueUrl"].rpartition("/")[2]
    yield Need(f"sqs:{asked.operation.removesuffix('Batch')}", asked.arn(name))


def _secrets(asked: Asked) -> Iterator[Need]:
    def secret(name: str) -> str:
        return asked.arn_of("secret", name) or asked.arn(name if name.startswith("arn:") else f"secret:{name}-XXXXXX")

    if asked.operation == "BatchGetSecretValue":
        yield asked.on("*")
        resources = [secret(name) for name in asked.params.get("SecretIdList") or ()]
        yield from (Need("secretsmanager:GetSecretValue", resource) for resource in resources or [None])
    elif asked.operation in ("ListSecrets", "GetRandomPassword"):
        yield asked.on("*")
    else:
        arn = secret(asked.params["Name" if asked.operation == "CreateSecret" else "SecretId"])
        yield asked.on(arn)
        for replica in asked.params.get("AddReplicaRegions") or ():
            yield Need("secretsmanager:ReplicateSecretToRegions", arn)
            yield asked.elsewhere(replica["Region"], "secretsmanager:CreateSecret", arn)


def _ssm(asked: Asked) -> Iterator[Need]:
    """Some names of parameters stand for secrets."""
    yield asked.on(None)
    for name in (asked.params.get("Name"), *(asked.params.get("Names") or ())):
        if isinstance(name, str) and SECRET_REFERENCE in name:
            secret = name.partition(SECRET_REFERENCE)[2]  # with a colon, moto reads it in more than one way
            yield Need("secretsmanager:GetSecretValue", None if ":" in secret else asked.arn_of("secret", secret))


def _ecr(asked: Asked) -> Iterator[Need]:
    if asked.operation == "GetAuthorizationToken":
        yield asked.on("*")
    elif asked.operation == "DescribeRepositories":
        yield from (asked.on(asked.arn(f"repository/{name}")) for name in asked.params.get("repositoryNames") or "*")
    else:
        yield asked.on(asked.params.get("resourceArn") or asked.arn(f"repository/{asked.params['repositoryName']}"))


def _eks(asked: Asked) -> Iterator[Need]:
    params, operation = asked.params, asked.operation
    if operation in ("CreateCluster", "ListClusters", "ListAccessPolicies"):
        yield asked.on("*")
    elif "nodegroupName" in params and operation != "CreateNodegroup":
        yield asked.on(asked.arn(f"nodegroup/{params['clusterName']}/{params['nodegroupName']}/*"))
    elif "associationId" in params:
        yield asked.on(asked.arn(f"podidentityassociation/{params['clusterName']}/{params['associationId']}"))
    elif "principalArn" in params and operation != "CreateAccessEntry":
        yield asked.on(entry_arn(asked.region, params["clusterName"], params["principalArn"]))
    else:
        yield asked.on(params.get("resourceArn") or asked.arn(f"cluster/{params.get('clusterName') or params['name']}"))
    field, service = PASSED_ROLES.get(operation, ("", ""))
    if role := params.get(field):
        real = asked.arn_of("role", role.rpartition("/")[2])  # a role is found whatever path is written
        yield Need("iam:PassRole", real or role, {"iam:passedtoservice": (service,)})


def entry_arn(region: str, cluster: str, principal: str) -> str:
    path = principal.rpartition(":")[2].split("/")
    return f"arn:aws:eks:{region}:{ACCOUNT}:access-entry/{cluster}/{path[0]}/{ACCOUNT}/{path[-1]}/0"


def _iam(asked: Asked) -> Iterator[Need]:
    params = asked.params
    context = {"iam:policyarn": (params["PolicyArn"],) if "PolicyArn" in params else ()}
    for word, kind in (("Group", "group"), ("Role", "role"), ("User", "user"), ("Policy", "policy")):
        if (name := params.get(f"{word}Name")) and "InstanceProfileName" not in params:
            new = f"arn:aws:iam::{ACCOUNT}:{kind}{params.get('Path') or '/'}{name}"
            found = None if asked.operation == f"Create{word}" else asked.arn_of(kind, name)
            yield asked.on(found or new)._replace(context=context)
            if found and (params.get(f"New{word}Name") or params.get("NewPath")):
                path = params.get("NewPath") or found[found.index("/") :].removesuffix(name)
                yield asked.on(f"arn:aws:iam::{ACCOUNT}:{kind}{path}{params.get(f'New{word}Name') or name}")
            return
    yield asked.on(params.get("PolicyArn") or params.get("OpenIDConnectProviderArn"))


RULES: dict[str, Callable[[Asked], Iterator[Need]]] = {
    "dynamodb": _dynamodb,
    "s3": _s3,
    "sqs": _sqs,
    "secretsmanager": _secrets,
    "ssm": _ssm,
    "ecr": _ecr,
    "eks": _eks,
    "iam": _iam,
}
