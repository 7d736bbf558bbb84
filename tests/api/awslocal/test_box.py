"""The box's core, with no parts but those that a test brings: calls, answers, errors, closed doors, and what is kept."""

from __future__ import annotations

import asyncio
import http.client
import json
import subprocess
import sys
from collections.abc import AsyncIterator, Mapping
from pathlib import Path
from typing import Any

import pytest
from botocore.exceptions import ClientError
from tests.support.aws import RunningBox, running_box

from navarch.awslocal.interface import ACCOUNT, Call, Operation, Part
from navarch.awslocal.limits import Limits
from navarch.cloud.aws.api import AwsError
from navarch.machinery.types import Obj

TABLE = {
    "KeySchema": [{"AttributeName": "id", "KeyType": "HASH"}],
    "AttributeDefinitions": [{"AttributeName": "id", "AttributeType": "S"}],
    "BillingMode": "PAY_PER_REQUEST",
}
ITEM = {"id": {"S": "a&b=c"}, "more": {"M": {"list": {"L": [{"N": "1"}, {"B": b"\xff"}]}}}}
OPERATIONS = [
    ("ec2", "describe_key_pairs", {}),
    ("elb", "describe_load_balancers", {}),
    ("elbv2", "describe_load_balancers", {}),
    ("dynamodb", "list_tables", {}),
    ("eks", "list_clusters", {}),
    ("route53", "list_hosted_zones", {}),
    ("s3", "list_buckets", {}),
    ("sqs", "list_queues", {}),
    ("cloudwatch", "list_metrics", {}),
]
"""One for each protocol."""


class Witness(Part):
    """Notes the calls, refuses where it is told to, and has a say in three operations."""

    refusal: AwsError | None = None
    last: Call

    def operations(self) -> Mapping[tuple[str, str], Operation]:
        return dict.fromkeys([("ec2", "CreateVpc"), ("eks", "ListAddons"), ("ssm", "GetParameter")], self._answer)

    async def admit(self, call: Call) -> None:
        self.last = call
        if self.refusal:
            raise self.refusal

    async def _answer(self, call: Call) -> Obj:
        if call.service == "eks":
            return {"addons": [call.params["clusterName"]]}
        if call.service == "ec2":
            call.params["CidrBlock"] = "10.7.0.0/16"
        return await self.box.forward(call)


@pytest.fixture
async def box() -> AsyncIterator[RunningBox]:
    async with running_box(parts=[Witness, Limits]) as running:
        yield running


async def send(box: RunningBox, method: str, url: str, service: str = "", body: bytes = b"", **headers: str) -> Any:
    """Sends a request as it is given, and returns status, headers and body."""
    if service:
        headers["authorization"] = (
            f"AWS4-HMAC-SHA256 Credential=k/20260101/us-east-1/{service}/aws4_request, Signature=0"
        )

    def ask() -> Any:
        connection = http.client.HTTPConnection(box.endpoint.removeprefix("http://"))
        try:
            named = {name.replace("_", "-"): value for name, value in headers.items()}
            connection.request(method, url.removeprefix(box.endpoint), body, named)
            answer = connection.getresponse()
            return answer.status, answer.headers, answer.read()
        finally:
            connection.close()

    return await asyncio.to_thread(ask)


async def test_every_protocol_is_answered_and_refused_in_its_own_form(box: RunningBox) -> None:
    witness = box.part(Witness)
    for service, operation, params in OPERATIONS:
        witness.refusal = None
        await box.admin.call(service, operation, **params)
        assert (witness.last.service, witness.last.operation.lower()) == (service, operation.replace("_", ""))
        witness.refusal = AwsError("NotYou", "somebody <else>", 403)
        with pytest.raises(AwsError) as refused:
            await box.admin.call(service, operation, **params)
        assert (refused.value.code, refused.value.message, refused.value.status) == ("NotYou", "somebody <else>", 403)


async def test_a_part_answers_by_itself_or_lets_moto(box: RunningBox) -> None:
    changed = box.changes("ec2")
    changed.clear()
    assert (await box.admin.call("eks", "list_addons", clusterName="a b"))["addons"] == ["a b"]
    (default,) = (await box.admin.call("ec2", "describe_vpcs"))["Vpcs"]
    assert default["IsDefault"] and not changed.is_set()
    tags = [{"ResourceType": "vpc", "Tags": [{"Key": "a", "Value": "b"}]}]
    vpc = (await box.admin.call("ec2", "create_vpc", CidrBlock="10.1.0.0/16", TagSpecifications=tags))["Vpc"]
    assert (vpc["CidrBlock"], vpc["Tags"]) == ("10.7.0.0/16", tags[0]["Tags"])
    assert changed.is_set()
    assert len((await box.api.call("ec2", "describe_vpcs"))["Vpcs"]) == 2
    with pytest.raises(AwsError, match="ParameterNotFound"):
        await box.admin.call("ssm", "get_parameter", Name="none")


async def test_what_would_run_code_or_send_requests_is_refused(box: RunningBox) -> None:
    topic = (await box.admin.call("sns", "create_topic", Name="t"))["TopicArn"]
    for service, operation, params in (
        ("lambda", "list_functions", {}),
        ("events", "list_rules", {}),
        ("cloudformation", "list_stacks", {}),
        ("sns", "subscribe", {"TopicArn": topic, "Protocol": "http", "Endpoint": "http://127.0.0.1:1/"}),
    ):
        with pytest.raises(ClientError, match=r"\(NotImplemented\).* box"):
            await asyncio.to_thread(getattr(box.client(service), operation), **params)
    for path in ("/moto-api/data.json", "/latest/meta-data/iam/security-credentials/default-role"):
        assert b"NoSuchBucket" in (await send(box, "GET", path))[2]
    identity = await send(box, "GET", "/?Action=GetCallerIdentity", "sts", x_moto_account_id="999999999999")
    assert ACCOUNT.encode() in identity[2] and b"999999999999" not in identity[2]


async def test_moto_does_what_was_admitted_and_nothing_else(box: RunningBox) -> None:
    for name in ("open", "secret"):
        await box.api.call("secretsmanager", "create_secret", Name=name, SecretString=f"the {name} one")
    asking = {"x_amz_target": "secretsmanager.GetSecretValue", "content_type": "application/x-amz-json-1.1"}
    for url, more in (("/?SecretId=secret", ""), ("/", "&SecretId=secret&"), ("/?.eu-west-1.amazonaws.com", "")):
        body = json.dumps({"SecretId": "open", "more": more}).encode()
        answer = await send(box, "POST", url, "secretsmanager", body, **asking)
        assert json.loads(answer[2])["SecretString"] == "the open one"
    await box.api.call("ssm", "put_parameter", Name="secret", Value="the secret one", Type="String")
    asking["x_amz_target"] = "AmazonSSM.GetParametersByPath"
    for url, body, more in (("/?Path=/", b"", {}), ("/", b"Path=/", {}), ("/", b"", {"path": "/"})):
        assert b"the secret one" not in (await send(box, "POST", url, "ssm", body, **asking, **more))[2]
    assert b"the secret one" in (await send(box, "POST", "/", "ssm", b'{"Path": "/"}', **asking))[2]
    await box.api.call("s3", "create_bucket", Bucket="empty")
    await box.api.call("s3", "create_bucket", Bucket="full")
    await box.api.call("s3", "put_object", Bucket="full", Key="k", Body=b"content")
    for method, url in (
        ("DELETE", "/empty?metrics&id=1"),
        ("DELETE", "/full/k?uploadId="),
        ("GET", "/full/k?uploadId="),
        ("GET", "/full/k?retention"),
        ("GET", "/full/k?tagging&acl"),
        ("GET", "//full/k"),
    ):
        assert (await send(box, method, url, "s3"))[0] in (400, 501), url
    assert len((await box.api.call("s3", "list_buckets"))["Buckets"]) == 2
    assert (await send(box, "GET", "/full/k", "s3"))[2] == b"content"


async def test_bad_input_is_the_clients_mistake(box: RunningBox) -> None:
    as_json, as_form = "application/x-amz-json-1.1", "application/x-www-form-urlencoded"
    for service, body, headers in (
        ("ssm", b"[1]", {"x_amz_target": "AmazonSSM.GetParameter", "content_type": as_json}),
        ("ssm", b"{}", {"x_amz_target": "AmazonSSM.GetParameter", "content_type": as_json}),
        ("ssm", b"no", {"x_amz_target": "AmazonSSM.GetParameter", "content_type": as_json, "content_encoding": "gzip"}),
        ("ec2", b"Action=Dance", {"content_type": as_form}),
        ("ec2", b"Action=RunInstances&MinCount=many", {"content_type": as_form}),
        ("ec2", b"{}", {"content_type": as_json}),
        ("a/b", b"", {}),
    ):
        assert (await send(box, "POST", "/", service, body, **headers))[0] == 400, body


async def test_instances_have_a_quota_however_they_are_started(
    box: RunningBox, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("navarch.awslocal.limits.MAX_INSTANCES", 3)
    call, image = box.admin.call, {"ImageId": "ami-12c6146b"}
    first = (await call("ec2", "run_instances", MinCount=2, MaxCount=2, **image))["Instances"][0]["InstanceId"]
    await call("ec2", "create_launch_template", LaunchTemplateName="nodes", LaunchTemplateData=image)
    group = {"AutoScalingGroupName": "g", "MaxSize": 9, "AvailabilityZones": ["us-east-1a"]}
    group |= {"LaunchTemplate": {"LaunchTemplateName": "nodes"}}
    fleet = {"LaunchTemplateConfigs": [], "TargetCapacitySpecification": {"TotalTargetCapacity": 4}}
    for service, operation, params, code in (
        ("ec2", "run_instances", {"MinCount": 2, "MaxCount": 2, **image}, "InstanceLimitExceeded"),
        ("ec2", "create_fleet", fleet, "InstanceLimitExceeded"),
        ("autoscaling", "create_auto_scaling_group", {"MinSize": 4, **group}, "LimitExceeded"),
        ("autoscaling", "create_auto_scaling_group", {"MinSize": 2, **group}, "InstanceLimitExceeded"),
    ):
        with pytest.raises(ClientError, match=rf"\({code}\)"):
            await asyncio.to_thread(getattr(box.client(service), operation), **params)
    await call("ec2", "terminate_instances", InstanceIds=[first])
    await call("autoscaling", "create_auto_scaling_group", MinSize=2, **group)
    scaling = box.client("autoscaling")
    for resize, more in ((scaling.set_desired_capacity, {}), (scaling.update_auto_scaling_group, {"MinSize": 3})):
        with pytest.raises(ClientError, match="InstanceLimitExceeded"):
            await asyncio.to_thread(resize, AutoScalingGroupName="g", DesiredCapacity=3, **more)
    (kept,) = (await call("autoscaling", "describe_auto_scaling_groups"))["AutoScalingGroups"]
    assert (kept["MinSize"], kept["DesiredCapacity"], len(kept["Instances"])) == (2, 2, 2)


async def test_a_key_that_no_listing_could_show_is_refused(box: RunningBox) -> None:
    await box.admin.call("s3", "create_bucket", Bucket="things")
    for key, status in (("a%00b", 400), ("a%01b", 400), ("a%09b", 200)):
        assert (await send(box, "PUT", f"/things/{key}", "s3"))[0] == status
    assert (await send(box, "GET", "/things?versions", "s3"))[0] == 200


async def test_objects_come_back_as_they_were_put(box: RunningBox) -> None:
    s3, content, where = box.client("s3"), bytes(range(256)) * 1024, {"Bucket": "things", "Key": "a dir/ü+%2F"}
    await asyncio.to_thread(s3.create_bucket, Bucket="things")
    url = s3.generate_presigned_url("put_object", where)
    assert (await send(box, "PUT", url, body=content, content_type="application/x-www-form-urlencoded"))[0] == 200
    assert box.part(Witness).last.params["Key"] == where["Key"]
    assert (await asyncio.to_thread(s3.head_object, **where))["ContentLength"] == len(content)
    url = s3.generate_presigned_url("get_object", where | {"ResponseContentLanguage": "a\r\nSet-Cookie: b"})
    _, headers, body = await send(box, "GET", url, accept_encoding="gzip")
    assert body == content and "Set-Cookie" not in headers


async def test_who_waits_for_a_message_does_not_hold_up_its_sender(box: RunningBox) -> None:
    url = (await box.admin.call("sqs", "create_queue", QueueName="q"))["QueueUrl"]
    assert url == f"{box.endpoint}/{ACCOUNT}/q"
    waiting = asyncio.create_task(box.admin.call("sqs", "receive_message", QueueUrl=url, WaitTimeSeconds=20))
    while not box.calls["sqs:ReceiveMessage"] and not waiting.done():
        await asyncio.sleep(0.01)
    await box.admin.call("sqs", "send_message", QueueUrl=url, MessageBody="hello")
    assert [message["Body"] for message in (await waiting)["Messages"]] == ["hello"]


async def fill(box: RunningBox) -> list[tuple[str, str, Obj]]:
    """Writes to every service, and returns the calls that read it again."""
    call = box.api.call
    subnets = [subnet["SubnetId"] for subnet in (await call("ec2", "describe_subnets"))["Subnets"][:2]]
    image = (await call("ec2", "describe_images"))["Images"][0]["ImageId"]
    await call("ec2", "create_launch_template", LaunchTemplateName="nodes", LaunchTemplateData={"ImageId": image})
    group = {"LaunchTemplate": {"LaunchTemplateName": "nodes"}, "VPCZoneIdentifier": subnets[0]}
    await call("autoscaling", "create_auto_scaling_group", AutoScalingGroupName="g", MinSize=1, MaxSize=1, **group)
    await call("ec2", "create_volume", Size=1, AvailabilityZone="us-east-1a", Encrypted=True)
    await call("elbv2", "create_load_balancer", Name="new", Subnets=subnets)
    listeners = [{"Protocol": "tcp", "LoadBalancerPort": 1, "InstancePort": 2}]
    await call("elb", "create_load_balancer", LoadBalancerName="old", Listeners=listeners, Subnets=subnets)
    stream = {"StreamEnabled": True, "StreamViewType": "NEW_IMAGE"}
    await call("dynamodb", "create_table", TableName="table", StreamSpecification=stream, **TABLE)
    await call("dynamodb", "put_item", TableName="table", Item=ITEM)
    await call("s3", "create_bucket", Bucket="things")
    await call("s3", "put_bucket_versioning", Bucket="things", VersioningConfiguration={"Status": "Enabled"})
    for content in (b"one", b"two"):
        await call("s3", "put_object", Bucket="things", Key="k", Body=content, Metadata={"a": "b"})
    upload = (await call("s3", "create_multipart_upload", Bucket="things", Key="big"))["UploadId"]
    await call("s3", "upload_part", Bucket="things", Key="big", UploadId=upload, PartNumber=1, Body=b"part")
    queue = (await call("sqs", "create_queue", QueueName="q"))["QueueUrl"]
    topic = (await call("sns", "create_topic", Name="t"))["TopicArn"]
    await call("sns", "subscribe", TopicArn=topic, Protocol="sqs", Endpoint=f"arn:aws:sqs:us-east-1:{ACCOUNT}:q")
    await call("sns", "publish", TopicArn=topic, Message="hello")
    await call("ssm", "put_parameter", Name="p", Value="v", Type="String", Tags=[{"Key": "a", "Value": "b"}])
    await call("secretsmanager", "create_secret", Name="s", SecretString="v")
    key = (await call("kms", "create_key", KeySpec="ECC_NIST_P256", KeyUsage="SIGN_VERIFY"))["KeyMetadata"]["KeyId"]
    await call("acm", "request_certificate", DomainName="example.com")
    await call("route53", "create_hosted_zone", Name="example.com", CallerReference="1")
    await call("ecr", "create_repository", repositoryName="images")
    await call("eks", "create_cluster", name="c", roleArn=f"arn:aws:iam::{ACCOUNT}:role/r", resourcesVpcConfig={})
    await call("logs", "create_log_group", logGroupName="g")
    await call("cloudwatch", "put_metric_data", Namespace="n", MetricData=[{"MetricName": "m", "Value": 1}])
    await call("sts", "get_session_token")
    return [
        *((service, operation, params) for service, operation, params in OPERATIONS if service != "sqs"),
        ("ec2", "describe_instances", {}),
        ("autoscaling", "describe_auto_scaling_groups", {}),
        ("dynamodb", "scan", {"TableName": "table"}),
        ("s3", "list_object_versions", {"Bucket": "things"}),
        ("s3", "list_parts", {"Bucket": "things", "Key": "big", "UploadId": upload}),
        ("sqs", "get_queue_attributes", {"QueueUrl": queue, "AttributeNames": ["ApproximateNumberOfMessages"]}),
        ("ssm", "list_tags_for_resource", {"ResourceType": "Parameter", "ResourceId": "p"}),
        ("secretsmanager", "get_secret_value", {"SecretId": "s"}),
        ("kms", "get_public_key", {"KeyId": key}),
        ("kms", "list_keys", {}),
        ("acm", "list_certificates", {}),
        ("ecr", "describe_repositories", {}),
        ("logs", "describe_log_groups", {}),
        ("iam", "list_attached_user_policies", {"UserName": "admin"}),
    ]


async def test_what_was_answered_is_kept(tmp_path: Path) -> None:
    """A box writes nothing as it stops, so the next one finds what it would after a kill."""

    async def read(box: RunningBox) -> list[Obj]:
        answers = [await box.api.call(service, operation, **params) for service, operation, params in reads]
        answers.append(await box.api_in("eu-west-1").call("ec2", "describe_vpcs"))
        return [answer | {"ResponseMetadata": None} for answer in answers]

    async with running_box(tmp_path, parts=[]) as box:
        reads = await fill(box)
        await box.api_in("eu-north-1").call("sqs", "create_queue", QueueName="far")
        before = await read(box)
    async with running_box(tmp_path, parts=[]) as box:
        assert await read(box) == before
        assert box.regions == {"us-east-1", "eu-north-1"}
        found = await box.api.call("s3", "get_object", Bucket="things", Key="k")
        assert (found["Body"].read(), found["Metadata"]) == (b"two", {"a": "b"})
        await box.api.call("s3", "delete_object", Bucket="things", Key="k", VersionId=found["VersionId"])
        assert sorted(path.read_bytes() for path in tmp_path.glob("moto/objects/*")) == [b"one", b"part"]
        await box.api.call("autoscaling", "delete_auto_scaling_group", AutoScalingGroupName="g", ForceDelete=True)
        (reservation,) = (await box.api.call("ec2", "describe_instances"))["Reservations"]
        assert reservation["Instances"][0]["State"]["Name"] == "terminated"


async def test_a_write_that_cannot_be_kept_is_taken_back(box: RunningBox) -> None:
    from moto.sqs.models import sqs_backends

    def spoil() -> None:
        queue: Any = sqs_backends[ACCOUNT][box.region].create_queue("spoilt")
        queue.tags = (tag for tag in ())

    await box.admin.call("sqs", "create_queue", QueueName="before")
    with pytest.raises(TypeError):
        await box.in_moto(spoil, "sqs")
    await box.admin.call("sqs", "create_queue", QueueName="after")
    urls = (await box.admin.call("sqs", "list_queues"))["QueueUrls"]
    assert [url.rpartition("/")[2] for url in urls] == ["before", "after"]


CONFINED = """
import asyncio, pathlib, sys
from navarch.awslocal.core import tuning
from navarch.awslocal.core.box import LocalBox
from navarch.cloud.aws.spec import AwsSpec
from navarch.machinery.clock import RealWorld

async def main():
    tuning.confine_moto()
    box = LocalBox(pathlib.Path(sys.argv[1]), AwsSpec(region="eu-west-1", cluster=""), None, RealWorld(), [])
    await box.start(["127.0.0.1"], 0, {}, before=tuning.load_moto_lean)
    await box.api.call("s3", "list_buckets")
    zone = {"AvailabilityZone": "eu-west-1a"}
    await box.api.call("ec2", "run_instances", ImageId="ami-1", MinCount=1, MaxCount=1, Placement=zone)
    topic = (await box.api.call("sns", "create_topic", Name="t"))["TopicArn"]
    await box.api.call("sns", "subscribe", TopicArn=topic, Protocol="http", Endpoint="http://127.0.0.1:1/")
    await box.api.call("sns", "publish", TopicArn=topic, Message="hello")

asyncio.run(main())
"""


def test_in_the_boxs_own_process_moto_works_lean_and_cannot_connect(tmp_path: Path) -> None:
    done = subprocess.run([sys.executable, "-c", CONFINED, tmp_path], capture_output=True, text=True, check=False)
    assert "moto may not leave the box (socket." in done.stderr.splitlines()[-1]
