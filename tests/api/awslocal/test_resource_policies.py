"""A resource's own policy counts, and no other way to name the resource gets around a denial."""

from __future__ import annotations

import urllib.request
from collections.abc import AsyncIterator
from typing import Any

import pytest
from botocore.exceptions import ClientError
from tests.support.aws import RunningBox, running_box
from tests.support.iam import IAM, Somebody, code_of, fetch, policy

from navarch.awslocal.ecr.registry import Registry
from navarch.awslocal.identity.gate import Gate
from navarch.awslocal.identity.issuers import Issuers
from navarch.awslocal.interface import ACCOUNT
from navarch.machinery.types import Obj

EVERYTHING = {"Action": "*", "Resource": "*"}


@pytest.fixture
async def box() -> AsyncIterator[RunningBox]:
    async with running_box(parts=(Gate, Issuers, Registry)) as box:
        yield box


async def user(box: RunningBox, name: str, *statements: Obj) -> Somebody:
    await box.api.call("iam", "create_user", UserName=name)
    if statements:
        await box.api.call("iam", "put_user_policy", UserName=name, PolicyName="p", PolicyDocument=policy(*statements))
    return Somebody(box, (await box.api.call("iam", "create_access_key", UserName=name))["AccessKey"])


async def test_policies_of_resources_deny_and_allow(box: RunningBox) -> None:
    def document(action: str) -> str:
        about = {"Action": action, "Resource": "arn:aws:s3:::one/*" if action == "s3:*" else "*"}
        return policy(
            {"Effect": "Deny", "Principal": {"AWS": f"{IAM}user/denied"}, **about},
            {"Effect": "Deny", "Principal": "*", "Condition": {"Bool": {"aws:SecureTransport": "false"}}, **about},
            {"Principal": {"AWS": [f"{IAM}user/named", f"{IAM}root"]}, **about},
        )

    call, keys = box.api.call, [{"AttributeName": "id", "KeyType": "HASH"}]
    people = [await user(box, "denied", EVERYTHING), await user(box, "named"), await user(box, "other")]
    await call("s3", "create_bucket", Bucket="one")
    await call("s3", "put_bucket_policy", Bucket="one", Policy=document("s3:*"))
    await call("sqs", "create_queue", QueueName="one", Attributes={"Policy": document("sqs:*")})
    await call("secretsmanager", "create_secret", Name="one", SecretString="s")
    await call("secretsmanager", "put_resource_policy", SecretId="one", ResourcePolicy=document("secretsmanager:*"))
    await call("ecr", "create_repository", repositoryName="one")
    await call("ecr", "set_repository_policy", repositoryName="one", policyText=document("ecr:*"))
    table = {"AttributeDefinitions": [{"AttributeName": "id", "AttributeType": "S"}], "BillingMode": "PAY_PER_REQUEST"}
    arn = (await call("dynamodb", "create_table", TableName="one", KeySchema=keys, **table))["TableDescription"]
    await call("dynamodb", "put_resource_policy", ResourceArn=arn["TableArn"], Policy=document("dynamodb:*"))
    calls: list[tuple[str, str, Any]] = [
        ("s3", "put_object", {"Bucket": "one", "Key": "k"}),
        ("sqs", "send_message", {"QueueUrl": "one", "MessageBody": "m"}),
        ("secretsmanager", "get_secret_value", {"SecretId": "one"}),
        ("ecr", "list_images", {"repositoryName": "one"}),
        ("dynamodb", "scan", {"TableName": "one"}),
    ]
    for service, operation, params in calls:
        found = [(await code_of(each.call(service, operation, **params)))[:12] for each in people]
        assert found == ["AccessDenied", "", "AccessDenied"], service
    token = (await people[0].call("ecr", "get_authorization_token"))["authorizationData"][0]["authorizationToken"]
    pull = urllib.request.Request(f"{box.endpoint}/v2/one/tags/list", headers={"Authorization": f"Basic {token}"})
    assert (await fetch(pull))[0] == 403
    by_filter = people[0].call("secretsmanager", "batch_get_secret_value", Filters=[{"Key": "name", "Values": ["o"]}])
    assert await code_of(by_filter) == "AccessDeniedException"
    assert await code_of(people[0].call("s3", "list_objects_v2", Bucket="one")) == ""
    assert await code_of(people[1].call("s3", "list_objects_v2", Bucket="one")) == "AccessDenied"

    locked = policy({"Effect": "Deny", "Principal": "*", "Action": "s3:*", "Resource": "arn:aws:s3:::one"})
    await call("s3", "put_bucket_policy", Bucket="one", Policy=locked)
    assert await code_of(people[0].call("s3", "delete_bucket_policy", Bucket="one")) == "AccessDenied"
    await box.admin.call("s3", "delete_bucket_policy", Bucket="one")


async def test_no_other_name_gets_around_a_denial(box: RunningBox) -> None:
    call, repository = box.api.call, f"arn:aws:ecr:us-east-1:{ACCOUNT}:repository/one"
    guarded = [repository, "arn:aws:s3:::one/guarded", f"{IAM}oidc-provider/a.example"]
    actions = ["s3:GetObject", "s3:PutObjectLegalHold", "s3:PutObjectTagging", "s3:PutLifecycleConfiguration"]
    denials = {"Action": "*", "Resource": guarded}, {"Action": [*actions, "iam:DeleteRole"], "Resource": "*"}
    ann = await user(box, "ann", EVERYTHING, *({"Effect": "Deny", **each} for each in denials))
    await call("ecr", "create_repository", repositoryName="one")
    await call("iam", "create_role", RoleName="r", AssumeRolePolicyDocument="{}")
    await call("s3", "create_bucket", Bucket="one")
    upload = (await call("s3", "create_multipart_upload", Bucket="one", Key="guarded"))["UploadId"]
    free, rules = {"Bucket": "one", "Key": "free"}, {"Rules": [{"Status": "Enabled", "Prefix": ""}]}
    await ann.call("s3", "put_object", **free)
    calls: list[tuple[str, str, Any]] = [
        ("ecr", "list_tags_for_resource", {"resourceArn": repository.replace("us-east-1", "eu-west-1")}),
        ("ecr", "list_tags_for_resource", {"resourceArn": repository + "\n"}),
        ("s3", "upload_part", free | {"UploadId": upload, "PartNumber": 1}),
        ("s3", "copy_object", {"Bucket": "one", "Key": "copy", "CopySource": "one/free?versionId=&a"}),
        ("s3", "put_object", free | {"Tagging": "a=b"}),
        ("s3", "put_object_legal_hold", free | {"VersionId": "null", "LegalHold": {"Status": "OFF"}}),
        ("s3", "put_bucket_lifecycle", {"Bucket": "one", "LifecycleConfiguration": rules}),
        ("iam", "delete_service_linked_role", {"RoleName": "r"}),
        ("iam", "get_open_id_connect_provider", {"OpenIDConnectProviderArn": f"{IAM}oidc-provider/http://a.example"}),
    ]
    for service, operation, params in calls:
        assert (await code_of(ann.call(service, operation, **params))).startswith("AccessDenied"), params


async def test_a_bucket_that_asks_for_tls_and_encryption_takes_uploads_in_parts(box: RunningBox) -> None:
    where, objects = {"Bucket": "one", "Key": "k"}, {"Resource": "arn:aws:s3:::one/*"}
    conditions = (
        {"NumericLessThan": {"s3:TlsVersion": 1.2}},
        {"StringNotEquals": {"s3:x-amz-server-side-encryption": "aws:kms"}},
        {"StringNotEquals": {"s3:x-amz-server-side-encryption-aws-kms-key-id": "ours"}},
    )
    denial = {"Effect": "Deny", "Principal": "*", "Action": "s3:PutObject", **objects}
    document = policy(*({**denial, "Condition": each} for each in conditions))
    await box.api.call("s3", "create_bucket", Bucket="one")
    await box.api.call("s3", "put_bucket_policy", Bucket="one", Policy=document)
    app = await user(box, "app", {"Action": ["s3:PutObject", "s3:GetObject"], **objects})
    assert await code_of(app.call("s3", "create_multipart_upload", **where)) == "AccessDenied"
    assert await code_of(app.call("s3", "get_object", **where)) == "AccessDenied"  # it may not list
    assert await code_of((await user(box, "ann", EVERYTHING)).call("s3", "get_object", **where)) == "NoSuchKey"
    begun = await app.call("s3", "create_multipart_upload", ServerSideEncryption="aws:kms", SSEKMSKeyId="ours", **where)
    upload = where | {"UploadId": begun["UploadId"]}
    part = await app.call("s3", "upload_part", PartNumber=1, Body=b"x", **upload)
    parts = {"Parts": [{"PartNumber": 1, "ETag": part["ETag"]}]}
    await app.call("s3", "complete_multipart_upload", MultipartUpload=parts, **upload)
    assert await code_of(app.call("s3", "head_object", **where)) == ""


async def test_one_topic_and_one_path_of_parameters_can_be_allowed(box: RunningBox) -> None:
    ours, other = [(await box.api.call("sns", "create_topic", Name=name))["TopicArn"] for name in ("ours", "other")]
    for name in ("/app/a", "/other/a"):
        await box.api.call("ssm", "put_parameter", Name=name, Value="v", Type="String")
    parameter = f"arn:aws:ssm:us-east-1:{ACCOUNT}:parameter"
    app = await user(box, "app", {"Action": ["sns:Publish", "ssm:Get*"], "Resource": [ours, f"{parameter}/app/*"]})
    calls: list[tuple[str, str, Any, bool]] = [
        ("sns", "publish", {"TopicArn": ours, "Message": "m"}, True),
        ("sns", "publish_batch", {"TopicArn": ours, "PublishBatchRequestEntries": [{"Id": "1", "Message": "m"}]}, True),
        ("sns", "publish", {"TopicArn": ours, "TargetArn": other, "Message": "m"}, False),
        ("ssm", "get_parameters", {"Names": ["/app/a:1", f"{parameter}/app/a"]}, True),
        ("ssm", "get_parameters", {"Names": ["/app/a", "/other/a"]}, False),
        ("ssm", "get_parameter", {"Name": f"{parameter}/other/a"}, False),
        ("ssm", "get_parameters_by_path", {"Path": "/app/"}, True),
        ("ssm", "get_parameters_by_path", {"Path": "/", "Recursive": True}, False),
    ]
    for service, operation, params, may in calls:
        assert (await code_of(app.call(service, operation, **params)))[:12] == ("" if may else "AccessDenied"), params


async def test_a_refusal_says_what_the_box_cannot_tell(box: RunningBox) -> None:
    own_rows = {"Condition": {"ForAllValues:StringEquals": {"dynamodb:LeadingKeys": "a"}}}
    rights = (
        {"Action": "dynamodb:GetItem", "Resource": "*", **own_rows},
        {"Action": "kms:*", "Resource": "arn:aws:kms:*:*:key/k"},
    )
    app = await user(box, "app", *rights)
    with pytest.raises(ClientError, match="does not have the condition key dynamodb:LeadingKeys"):
        await app.call("dynamodb", "get_item", TableName="one", Key={"id": {"S": "a"}})
    with pytest.raises(ClientError, match="cannot tell this call's resource"):
        await app.call("kms", "describe_key", KeyId="k")
    with pytest.raises(ClientError, match=r"allows the dynamodb:Scan action$"):
        await app.call("dynamodb", "scan", TableName="one")


async def test_a_queue_with_nonsense_for_a_policy_harms_no_other(box: RunningBox) -> None:
    await box.admin.call("sqs", "create_queue", QueueName="odd", Attributes={"Policy": "[]"})
    await box.admin.call("sqs", "create_queue", QueueName="other")
    await box.admin.call("sqs", "delete_queue", QueueUrl="odd")
