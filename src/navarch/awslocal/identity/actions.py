"""Finds the rights that a call needs: actions on resources. Source: AWS's Service Authorization Reference."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator
from typing import Any, NamedTuple
from urllib.parse import unquote, urlparse

from navarch.awslocal.identity.naming import names_more
from navarch.awslocal.identity.policy import Context
from navarch.awslocal.interface import ACCOUNT
from navarch.cluster.aws.identity.access import canonical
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
    "DeleteBucketOwnershipControls": "PutBucketOwnershipControls",
    "DeleteBucketReplication": "PutReplicationConfiguration",
    "ListBucketInventoryConfigurations": "GetInventoryConfiguration",
    **{
        f"{verb}{operation}": f"{verb}{action}"
        for verb in ("Get", "Put")
        for operation, action in (
            ("BucketAccelerateConfiguration", "AccelerateConfiguration"),
            ("BucketInventoryConfiguration", "InventoryConfiguration"),
            ("BucketLifecycle", "LifecycleConfiguration"),
            ("BucketLifecycleConfiguration", "LifecycleConfiguration"),
            ("BucketNotificationConfiguration", "BucketNotification"),
            ("BucketReplication", "ReplicationConfiguration"),
            ("ObjectLockConfiguration", "BucketObjectLockConfiguration"),
        )
    },
    "GetPublicAccessBlock": "GetBucketPublicAccessBlock",
    **dict.fromkeys(("PutPublicAccessBlock", "DeletePublicAccessBlock"), "PutBucketPublicAccessBlock"),
    **dict.fromkeys(("PutBucketEncryption", "DeleteBucketEncryption"), "PutEncryptionConfiguration"),
    "DeleteBucketLifecycle": "PutLifecycleConfiguration",
    **dict.fromkeys(("HeadBucket", "ListObjects", "ListObjectsV2"), "ListBucket"),
    **dict.fromkeys(("HeadObject", "SelectObjectContent", "GetObjectAttributes"), "GetObject"),
    **dict.fromkeys(
        ("CopyObject", "CreateMultipartUpload", "UploadPart", "UploadPartCopy", "CompleteMultipartUpload"), "PutObject"
    ),
}
S3_BY_VERSION = re.compile("(Get|Delete)Object(Acl|Tagging)?|PutObject(Acl|Tagging)")
"""Actions that have another name where a version is asked for."""
S3_KEYS = {
    "ACL": "s3:x-amz-acl",
    "ServerSideEncryption": "s3:x-amz-server-side-encryption",
    "SSEKMSKeyId": "s3:x-amz-server-side-encryption-aws-kms-key-id",
}
IMPLIED = {
    "s3:PutObject": {
        "Tagging": "PutObjectTagging",
        "ObjectLockMode": "PutObjectRetention",
        "ObjectLockLegalHoldStatus": "PutObjectLegalHold",
        **dict.fromkeys(("ACL", "GrantFullControl", "GrantRead", "GrantReadACP", "GrantWriteACP"), "PutObjectAcl"),
    },
    **{
        f"s3:{action}": {"BypassGovernanceRetention": "BypassGovernanceRetention"}
        for action in ("DeleteObject", "DeleteObjectVersion", "PutObjectRetention")
    },
    "dynamodb:CreateTable": {"Tags": "TagResource", "ResourcePolicy": "PutResourcePolicy"},
    "sqs:CreateQueue": {"tags": "TagQueue"},
    "ssm:PutParameter": {"Tags": "AddTagsToResource"},
    "secretsmanager:CreateSecret": {"Tags": "TagResource"},
    "ecr:CreateRepository": {"tags": "TagResource"},
    **{f"iam:Create{kind}": {"Tags": f"Tag{kind}"} for kind in ("User", "Role", "Policy")},
}
"""Parameters that do what another action does, and need that one too."""
ECR_REGISTRY = re.compile("GetAuthorizationToken|.*Registry.*|PutReplicationConfiguration")
IN_TRANSACTION = {
    "Get": "GetItem",
    "Put": "PutItem",
    "Update": "UpdateItem",
    "Delete": "DeleteItem",
    "ConditionCheck": "ConditionCheckItem",
}
PARTIQL = ("ExecuteStatement", "BatchExecuteStatement", "ExecuteTransaction")
SECRET_REFERENCE = "/aws/reference/secretsmanager/"
OF_PARAMETERS = {
    **dict.fromkeys(("GetParameter", "GetParameterHistory", "PutParameter", "DeleteParameter"), "Name"),
    **dict.fromkeys(("GetParameters", "DeleteParameters"), "Names"),
    "GetParametersByPath": "Path",
}
"""Operations of SSM on parameters, and where each names them."""
PARAMETER = re.compile(r"/?([\w./-]*)(:[\w.-]+)?", re.ASCII)
"""A parameter's name, and its version or label."""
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
    """Finds the ARN of a `secret`, `user`, `role` or `group` by its name, which does not tell all of it; or of an `upload`.

    For `missing` and `BUCKET/KEY`, it finds the bucket if that has no such object."""
    own_arn: str | None = None
    """The ARN of what the call is about, where a part keeps it."""
    begun_with: Obj = {}
    """The encryption of the upload that the call goes on with, as parameters."""

    def arn(self, name: str) -> str:
        return f"arn:aws:{self.service}:{self.region}:{ACCOUNT}:{name}"

    def written(self, arn: str) -> str | None:
        """Returns an ARN that the caller wrote, if it is of this region and account. moto may take another for one that is."""
        return arn if arn.startswith(self.arn("")) and arn.isprintable() else None

    def on(self, resource: str | None) -> Need:
        return Need(f"{PREFIXES.get(self.service, self.service)}:{self.operation}", resource)

    def elsewhere(self, region: str, action: str, resource: str | None) -> Need:
        """Returns the need for a resource's copy in another region."""
        copy = resource and resource.replace(f":{self.region}:", f":{region}:", 1)
        return Need(action, copy, {"aws:requestedregion": (region,)})


def needs(asked: Asked) -> list[Need]:
    """Returns at least one. Parameters that are missing or malformed leave the resource unknown, and spare no other need."""
    found: list[Need] = []
    try:
        for need in RULES.get(asked.service, _other)(asked):
            found.append(need)
            implied = IMPLIED.get(need.action, {})
            more = (action for name, action in implied.items() if asked.params.get(name))
            found += (need._replace(action=f"{asked.service}:{action}") for action in more)
        if names_more(asked.service, asked.operation, asked.params):
            found += [need._replace(resource=None) for need in found[:1] if need.resource]
    except (LookupError, TypeError, ValueError, AttributeError):
        found.append(asked.on(None))
    return found or [asked.on(None)]


def _other(asked: Asked) -> Iterator[Need]:
    about_all = asked.service in ("ec2", "elb", "elbv2", "autoscaling") and asked.operation.startswith("Describe")
    yield asked.on("*" if about_all else None)


def _dynamodb(asked: Asked) -> Iterator[Need]:
    def table(name: str) -> str | None:
        arn = asked.written(name) if name.startswith("arn:") else asked.arn(f"table/{name}")
        return arn if arn and arn.count("/") == 1 else None  # moto may go by what follows the last slash

    params = asked.params
    if asked.operation in PARTIQL:  # the statements are not read, so any of them may be meant
        yield from (Need(f"dynamodb:PartiQL{verb}", None) for verb in ("Select", "Insert", "Update", "Delete"))
    elif asked.operation in ("TransactGetItems", "TransactWriteItems"):
        for item in params["TransactItems"]:
            for kind, step in item.items():
                yield Need(f"dynamodb:{IN_TRANSACTION[kind]}", table(step["TableName"]))
    elif asked.operation in ("BatchGetItem", "BatchWriteItem"):
        yield from (asked.on(table(name)) for name in params["RequestItems"])
    elif asked.operation in ("DescribeEndpoints", "DescribeLimits"):
        yield asked.on("*")
    elif asked.operation in ("ImportTable", "ExportTableToPointInTime"):  # S3 is used with the caller's rights
        yield from (asked.on(None), Need("s3:GetObject" if asked.operation == "ImportTable" else "s3:PutObject", None))
    elif asked.operation == "ListTables":
        yield asked.on(table("*"))
    else:
        index = params.get("IndexName") if asked.operation in ("Query", "Scan") else None
        name = params["ResourceArn" if "Tag" in asked.operation or "Policy" in asked.operation else "TableName"]
        yield asked.on(f"{table(name)}/index/{index}" if index and table(name) else table(name))
        for update in params.get("ReplicaUpdates") or ():
            for verb, replica in update.items():
                action = "UpdateTable" if verb == "Update" else f"{verb}TableReplica"
                yield asked.elsewhere(replica["RegionName"], f"dynamodb:{action}", table(name))


def _s3(asked: Asked) -> Iterator[Need]:
    def on(action: str, key: str, version: Any) -> Need:
        versioned = action.replace("Object", "ObjectVersion") if version and S3_BY_VERSION.fullmatch(action) else action
        given = {**params, **asked.begun_with}
        context = {known: (given[name],) if given.get(name) else () for name, known in S3_KEYS.items()}
        return Need(f"s3:{versioned}", f"arn:aws:s3:::{key}", context)

    params, action = asked.params, S3_ACTIONS.get(asked.operation, asked.operation)
    if asked.operation == "ListBuckets":
        yield Need(f"s3:{action}", "arn:aws:s3:::*")
    elif asked.operation == "DeleteObjects":
        for each in params["Delete"]["Objects"]:
            yield on(action, f"{params['Bucket']}/{each['Key']}", each.get("VersionId"))
    elif "Key" in params:
        yield on(action, f"{params['Bucket']}/{params['Key']}", params.get("VersionId"))
        if "UploadId" in params and (begun := asked.arn_of("upload", f"{params['Bucket']}/{params['UploadId']}")):
            yield on(action, begun.removeprefix("arn:aws:s3:::"), None)  # moto goes by the ID, whatever the key
        if action == "GetObject" and (bucket := asked.arn_of("missing", f"{params['Bucket']}/{params['Key']}")):
            # Only who may list the bucket is told that an object is not there.
            yield Need("s3:ListBucket", bucket, {"s3:prefix": (params["Key"],), "s3:delimiter": ()})
    else:
        context = {f"s3:{name.lower()}": (params[name],) if name in params else () for name in ("Prefix", "Delimiter")}
        yield Need(f"s3:{action}", f"arn:aws:s3:::{params['Bucket']}", context)
    if source := params.get("CopySource"):
        url = urlparse(source)  # as moto reads it
        yield on("GetObject", unquote(url.path).lstrip("/"), url.query)
        if url.fragment or url.params or not re.fullmatch(r"(versionId=[\w.-]+)?", url.query):
            yield from (Need(f"s3:{each}", None) for each in ("GetObject", "GetObjectVersion"))


def _sqs(asked: Asked) -> Iterator[Need]:
    if asked.operation == "ListQueues":
        name = ""
    elif asked.operation in ("CreateQueue", "GetQueueUrl"):
        name = asked.params["QueueName"]
    else:
        url = asked.params["QueueUrl"]  # or a name
        name = url.rpartition("/")[2] if url.startswith(("http://", "https://")) else url
    yield Need(f"sqs:{asked.operation.removesuffix('Batch')}", asked.arn(name))


def _secrets(asked: Asked) -> Iterator[Need]:
    def secret(name: str) -> str | None:
        is_arn = name.startswith("arn:") and asked.operation != "CreateSecret"
        return asked.arn_of("secret", name) or (asked.written(name) if is_arn else asked.arn(f"secret:{name}-XXXXXX"))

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
    named = asked.params.get(OF_PARAMETERS.get(asked.operation, "")) or [None]
    for name in named if isinstance(named, list) else [named]:
        found = name and PARAMETER.fullmatch(name.removeprefix(asked.arn("parameter")))
        yield asked.on(asked.arn(f"parameter/{found[1]}") if found else None)
    for name in (asked.params.get("Name"), *(asked.params.get("Names") or ())):
        if isinstance(name, str) and SECRET_REFERENCE in name:
            secret = name.partition(SECRET_REFERENCE)[2]  # with a colon, moto reads it in more than one way
            yield Need("secretsmanager:GetSecretValue", None if ":" in secret else asked.arn_of("secret", secret))


def _sns(asked: Asked) -> Iterator[Need]:
    if asked.operation not in ("Publish", "PublishBatch"):
        yield asked.on(None)
        return
    for name in ("TopicArn", "TargetArn", "PhoneNumber"):
        if name in asked.params:
            yield Need("sns:Publish", None if name == "PhoneNumber" else asked.written(asked.params[name]))


def _ecr(asked: Asked) -> Iterator[Need]:
    if ECR_REGISTRY.fullmatch(asked.operation):
        yield asked.on("*")
    elif asked.operation in ("DescribeRepositories", "BatchGetRepositoryScanningConfiguration"):
        yield from (asked.on(asked.arn(f"repository/{name}")) for name in asked.params.get("repositoryNames") or "*")
    elif "resourceArn" in asked.params:
        yield asked.on(asked.written(asked.params["resourceArn"]))
    else:
        yield asked.on(asked.arn(f"repository/{asked.params['repositoryName']}"))


def _eks(asked: Asked) -> Iterator[Need]:
    params, operation = asked.params, asked.operation
    if operation in ("CreateCluster", "ListClusters", "ListAccessPolicies"):
        yield asked.on("*")
    elif "nodegroupName" in params and operation != "CreateNodegroup":
        yield asked.on(asked.own_arn or asked.arn(f"nodegroup/{params['clusterName']}/{params['nodegroupName']}/*"))
    elif "associationId" in params:
        yield asked.on(asked.arn(f"podidentityassociation/{params['clusterName']}/{params['associationId']}"))
    elif "principalArn" in params and operation != "CreateAccessEntry":
        yield asked.on(entry_arn(asked.region, params["clusterName"], params["principalArn"]))
    elif "resourceArn" in params:  # tags are found in any region
        arn = params["resourceArn"]
        yield asked.on(arn)._replace(context={"aws:requestedregion": (arn.split(":")[3],)})
    else:
        yield asked.on(asked.arn(f"cluster/{params.get('clusterName') or params['name']}"))
    field, service = PASSED_ROLES.get(operation, ("", ""))
    if role := params.get(field):
        real = asked.arn_of("role", role.rpartition("/")[2])  # a role is found whatever path is written
        yield Need("iam:PassRole", real or role, {"iam:passedtoservice": (service,)})


def entry_arn(region: str, cluster: str, principal: str) -> str:
    path = canonical(principal).rpartition(":")[2].split("/")
    return f"arn:aws:eks:{region}:{ACCOUNT}:access-entry/{cluster}/{path[0]}/{ACCOUNT}/{path[-1]}/0"


def provider_arn(written: str) -> str:
    """Returns the ARN that is meant: scripts that are made for AWS cut only `https://` off an issuer."""
    return written.replace(":oidc-provider/http://", ":oidc-provider/")


def _iam(asked: Asked) -> Iterator[Need]:
    params = asked.params
    context = {"iam:policyarn": (params["PolicyArn"],) if "PolicyArn" in params else ()}
    for word, kind in (("Group", "group"), ("Role", "role"), ("User", "user"), ("Policy", "policy")):
        if (name := params.get(f"{word}Name")) and "InstanceProfileName" not in params:
            new = f"arn:aws:iam::{ACCOUNT}:{kind}{params.get('Path') or '/'}{name}"
            found = None if asked.operation == f"Create{word}" else asked.arn_of(kind, name)
            yield asked.on(found or new)._replace(context=context)
            if found and asked.operation == "DeleteServiceLinkedRole" and ":role/aws-service-role/" not in found:
                yield Need("iam:DeleteRole", found)  # moto deletes any role
            if found and (params.get(f"New{word}Name") or params.get("NewPath")):
                path = params.get("NewPath") or found[found.index("/") :].removesuffix(name)
                yield asked.on(f"arn:aws:iam::{ACCOUNT}:{kind}{path}{params.get(f'New{word}Name') or name}")
            return
    yield asked.on(params.get("PolicyArn") or provider_arn(params.get("OpenIDConnectProviderArn", "")) or None)
    if asked.operation == "AddRoleToInstanceProfile":
        role = asked.arn_of("role", params["RoleName"])
        yield Need("iam:PassRole", role, {"iam:passedtoservice": ("ec2.amazonaws.com",)})


RULES: dict[str, Callable[[Asked], Iterator[Need]]] = {
    "dynamodb": _dynamodb,
    "s3": _s3,
    "sqs": _sqs,
    "secretsmanager": _secrets,
    "ssm": _ssm,
    "sns": _sns,
    "ecr": _ecr,
    "eks": _eks,
    "iam": _iam,
}
