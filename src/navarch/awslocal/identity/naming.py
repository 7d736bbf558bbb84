"""Finds the parameters of a call that name something and that no rule has looked at. They leave its resource unknown.

The parameters come from the service's model, so one that a later botocore brings is unknown until it is listed here.
An entry is a parameter's path or the end of it, for all operations or, after `Operation:`, for one.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from functools import lru_cache
from typing import Any, TypeAlias

from navarch.machinery.types import Obj

Path: TypeAlias = tuple[str, ...]
NAMING = re.compile(
    r"(arns?|names?|urls?|ids?|idlist|identifier|bucket|regions?|source|target|destination|role|queue|topic|function"
    r"|path|items|serialnumber|boundary|statement|^key)$",
    re.IGNORECASE,
)
JUDGED = {
    "dynamodb": "TableName RequestItems ResourceArn Query:IndexName Scan:IndexName ReplicaUpdates.Create.RegionName "
    "ReplicaUpdates.Update.RegionName ReplicaUpdates.Delete.RegionName",
    "s3": "Bucket Key CopySource UploadId",
    "sqs": "QueueName QueueUrl",
    "secretsmanager": "Name SecretId SecretIdList AddReplicaRegions.Region",
    "ecr": "repositoryName repositoryNames resourceArn",
    "eks": "name clusterName nodegroupName associationId principalArn resourceArn roleArn nodeRole",
    "iam": "UserName RoleName GroupName PolicyName PolicyArn OpenIDConnectProviderArn Path NewPath NewUserName "
    "NewGroupName",
}
"""Parameters that the rules of `actions` make resources of. One without a dot is meant at the top only, unless it is in NESTED."""
NESTED = {"TransactItems": "TableName", "Delete": "Key"}
NO_RESOURCE = {
    "dynamodb": "Key AttributeName ExpressionAttributeNames IndexName BackupName KMSMasterKeyId ExpectedRevisionId "
    "ExclusiveStartTableName ExclusiveStartBackupArn",
    "s3": "Tags.Key TagSet.Key Tag.Key VersionId Id ID DisplayName SSEKMSKeyId KMSMasterKeyID FilterRules.Name "
    "ErrorDocument.Key HostName ListBuckets:BucketRegion QueueArn TopicArn Queue Topic TargetBucket",
    "sqs": "Id MessageDeduplicationId MessageGroupId ReceiveRequestAttemptId MessageAttributeNames AWSAccountIds "
    "QueueOwnerAWSAccountId",
    "secretsmanager": "Key KmsKeyId VersionId MoveToVersionId RemoveFromVersionId RemoveReplicaRegions",
    "ecr": "Key registryId registryIds uploadId",
    "eks": "key username policyArn associatedPolicyArn subnetIds securityGroupIds launchTemplate.id launchTemplate.name "
    "updateId keyArn CreateCluster:name CreateNodegroup:nodegroupName CreateAccessEntry:principalArn",
    "iam": "Key AccessKeyId VersionId CertificateId SSHPublicKeyId SerialNumber PermissionsBoundary "
    + " ".join(
        f"{verb}{kind}Policy:PolicyName" for verb in ("Put", "Get", "Delete") for kind in ("User", "Role", "Group")
    )
    + " AddUserToGroup:UserName RemoveUserFromGroup:UserName",
}
"""Parameters for which AWS asks no right of the caller: parts of the judged resource, and what it merely refers to. Keys of KMS,
and where S3 delivers to, are among them."""


def naming(shape: Any, path: Path = (), above: tuple[str, ...] = ()) -> Iterator[Path]:
    """Yields the paths of the texts and maps in a shape that are called as names are. Lists do not show in a path."""
    if shape is None or shape.name in above:
        return
    if shape.type_name == "structure":
        for name, member in shape.members.items():
            yield from naming(member, (*path, name), (*above, shape.name))
    elif shape.type_name == "list":
        yield from naming(shape.member, path, above)
    elif shape.type_name in ("string", "map") and NAMING.search(path[-1]) and not shape.metadata.get("enum"):
        yield path


def is_no_resource(service: str, operation: str, path: Path) -> bool:
    ends = {".".join(path[start:]) for start in range(len(path))}
    return not {*ends, f"{operation}:{'.'.join(path)}"}.isdisjoint(NO_RESOURCE[service].split())


def _is_judged(service: str, operation: str, path: Path) -> bool:
    written = ".".join(path)
    return NESTED.get(path[0]) == path[-1] or not {written, f"{operation}:{written}"}.isdisjoint(
        JUDGED[service].split()
    )


@lru_cache(maxsize=1024)
def _unjudged(service: str, operation: str) -> tuple[Path, ...]:
    from moto.core.utils import get_service_model

    found = naming(get_service_model(service).operation_model(operation).input_shape)
    return tuple(p for p in found if not (_is_judged(service, operation, p) or is_no_resource(service, operation, p)))


def _is_given(value: Any, path: Path) -> bool:
    if isinstance(value, list):
        return any(_is_given(each, path) for each in value)
    return bool(value) and (not path or _is_given(value.get(path[0]), path[1:]))


def names_more(service: str, operation: str, params: Obj) -> bool:
    """Whether a call names something that the rules know nothing of."""
    return service in JUDGED and any(_is_given(params, path) for path in _unjudged(service, operation))
