"""The box believes only good signatures and its own clusters' tokens, and a cluster believes whom the box's STS names."""

from __future__ import annotations

import asyncio
import json
import time
import urllib.request
from collections.abc import AsyncIterator, Awaitable
from dataclasses import replace
from pathlib import Path

import pytest
from botocore.config import Config
from botocore.exceptions import ClientError
from tests.support.apiserver import api_server
from tests.support.aws import SPEC, RunningBox, running_box
from tests.support.iam import IAM, Somebody, code_of, fetch, policy
from tests.support.requests import send

from navarch.apiserver.config import ApiServerConfig
from navarch.apiserver.server import ApiServer
from navarch.awslocal.identity import clusters
from navarch.awslocal.identity.eks_access import EksAccess
from navarch.awslocal.identity.gate import Gate
from navarch.awslocal.identity.issuers import Issuers
from navarch.awslocal.identity.sts import Sts
from navarch.awslocal.interface import ACCOUNT
from navarch.client.resources import CONFIG_MAPS
from navarch.cloud.aws.api import AwsApi, AwsError
from navarch.cluster import pki, state
from navarch.cluster.aws.box import issuer_of
from navarch.cluster.aws.identity import access, entries
from navarch.cluster.aws.identity.server import with_identity
from navarch.cluster.certificates import new_key_pem
from navarch.cluster.config import ClusterConfig
from navarch.host.files import write_atomically
from navarch.machinery.clock import RealWorld
from navarch.machinery.errors import StatusError
from navarch.machinery.types import Obj
from navarch.node.layout import MachineLayout
from navarch.node.spec import ClusterSpec

TABLE = f"arn:aws:dynamodb:us-east-1:{ACCOUNT}:table/"


class Later(RealWorld):
    ahead = 0.0

    def now(self) -> float:
        return time.time() + self.ahead


class Scene:
    """A box, and the API server of its cluster."""

    def __init__(self, box: RunningBox, world: Later, server: ApiServer) -> None:
        self.box, self.world, self.server, self.issuer = box, world, server, server.tokens.issuer
        self.admin = Somebody(box, {"AccessKeyId": box.key.id, "SecretAccessKey": box.key.secret})

    async def user(self, name: str, *statements: Obj) -> Somebody:
        await self.admin.call("iam", "create_user", UserName=name)
        if statements:
            document = policy(*statements)
            await self.admin.call("iam", "put_user_policy", UserName=name, PolicyName="p", PolicyDocument=document)
        return Somebody(self.box, (await self.admin.call("iam", "create_access_key", UserName=name))["AccessKey"])

    async def role(self, name: str, trust: Obj, rights: Obj) -> str:
        await self.admin.call(
            "iam",
            "create_role",
            RoleName=name,
            AssumeRolePolicyDocument=policy(trust),
            Tags=[{"Key": "a", "Value": "b"}],
        )
        await self.admin.call("iam", "put_role_policy", RoleName=name, PolicyName="p", PolicyDocument=policy(rights))
        return f"{IAM}role/{name}"

    def token(self, account: str, audience: str = "sts.amazonaws.com", seconds: int = 600) -> str:
        holder, pod = {"metadata": {"name": account, "uid": "1"}}, {"pod": {"name": "p", "uid": "2"}}
        return self.server.tokens.issue("default", holder, [audience], seconds, pod)

    async def assume(self, role: str, token: str) -> Somebody:
        asked = {"RoleArn": role, "RoleSessionName": "pod", "WebIdentityToken": token}  # boto3 does not sign it
        return Somebody(
            self.box, (await self.admin.call("sts", "assume_role_with_web_identity", **asked))["Credentials"]
        )

    async def status(self, token: str, path: str) -> int:
        return (await send(self.server, "GET", f"/api/v1/{path}", token=token))[0]


@pytest.fixture
async def scene(tmp_path: Path) -> AsyncIterator[Scene]:
    place, world, key = MachineLayout(state_root=tmp_path, run_root=tmp_path / ".run"), Later(), new_key_pem()
    async with running_box(parts=(Gate, Sts, Issuers, EksAccess), place=place, world=world) as box:
        aws = replace(SPEC, endpoint=box.endpoint, issuer=issuer_of(box.endpoint, place.name))
        config = ClusterConfig(spec=ClusterSpec(aws=aws), layout=place)
        state.save(config)
        write_atomically(pki.paths(config).sa_key, key)
        clusters.prepare(box.folder, place.state, aws.cluster, access.of_creator(f"{IAM}user/admin", 0))
        async with api_server(config=with_identity(ApiServerConfig(token_key_pem=key), aws, place.state)) as server:
            yield Scene(box, world, server)


async def test_only_good_signatures_are_believed(scene: Scene) -> None:
    admin, where = scene.admin, {"Bucket": "bucket", "Key": "a b/+ü//c"}
    await admin.call("s3", "create_bucket", Bucket="bucket")
    await admin.call("s3", "put_object", Body=b"text", **where)
    forger = Somebody(scene.box, admin.key | {"SecretAccessKey": "guessed"})
    assert await code_of(forger.call("sts", "get_caller_identity")) == "SignatureDoesNotMatch"
    stranger = Somebody(scene.box, admin.key | {"AccessKeyId": "AKIAOTHER"})
    assert await code_of(stranger.call("dynamodb", "list_tables")) == "UnrecognizedClientException"
    assert (await fetch(f"{scene.box.endpoint}/bucket"))[0] == 403
    for version in ("s3", "s3v4"):
        client = admin.client("s3", config=Config(signature_version=version))
        url, scene.world.ahead = client.generate_presigned_url("get_object", where, ExpiresIn=300), 0
        assert await fetch(url) == (200, b"text")
        assert b"SignatureDoesNotMatch" in (await fetch(url.replace("/c?", "/d?")))[1]
        scene.world.ahead = 400
        assert b"Request has expired" in (await fetch(url))[1]
    scene.world.ahead = 2000
    assert await code_of(admin.call("s3", "list_buckets")) == "RequestTimeTooSkewed"


async def test_policies_of_users_groups_and_sessions_hold(scene: Scene) -> None:
    admin = scene.admin
    ann = await scene.user("ann", {"Effect": "Deny", "Action": "sqs:*", "Resource": "arn:aws:sqs:*:*:secret*"})
    with pytest.raises(ClientError, match="user/ann is not authorized to perform: sqs:CreateQueue on resource: arn:"):
        await ann.call("sqs", "create_queue", QueueName="open")
    await admin.call("iam", "create_group", GroupName="team")
    await admin.call("iam", "add_user_to_group", GroupName="team", UserName="ann")
    for name in ("AmazonSQSFullAccess", "service-role/AWSLambdaBasicExecutionRole"):
        await admin.call("iam", "attach_group_policy", GroupName="team", PolicyArn=f"arn:aws:iam::aws:policy/{name}")
    await ann.call("sqs", "create_queue", QueueName="open")
    with pytest.raises(ClientError, match="explicit deny"):
        await ann.call("sqs", "create_queue", QueueName="secrets")

    rights = {"Action": "secretsmanager:GetSecretValue", "Resource": "arn:aws:secretsmanager:*:*:secret:app-??????"}
    own = await scene.role("own", {"Action": "sts:AssumeRole", "Principal": {"AWS": f"{IAM}user/ann"}}, rights)
    anybody = await scene.role("any", {"Action": "sts:AssumeRole", "Principal": {"AWS": f"{IAM}root"}}, rights)
    assert await code_of(ann.call("sts", "assume_role", RoleArn=anybody, RoleSessionName="ann")) == "AccessDenied"
    assert await code_of(admin.call("sts", "assume_role", RoleArn=own, RoleSessionName="admin")) == "AccessDenied"
    given = await ann.call("sts", "assume_role", RoleArn=own, RoleSessionName="ann", DurationSeconds=900)
    less = policy({"Action": "s3:*", "Resource": "*"})
    narrow = await admin.call("sts", "assume_role", RoleArn=anybody, RoleSessionName="admin", Policy=less)
    for name in ("app", "other"):
        await admin.call("secretsmanager", "create_secret", Name=name, SecretString="s")

    def read(key: Obj, name: str = "app") -> Awaitable[str]:
        return code_of(Somebody(scene.box, key).call("secretsmanager", "get_secret_value", SecretId=name))

    assert await read(given["Credentials"]) == ""
    assert await read(given["Credentials"], "other") == await read(narrow["Credentials"]) == "AccessDeniedException"
    swapped = narrow["Credentials"] | {"SessionToken": given["Credentials"]["SessionToken"]}
    assert await read(swapped) == "UnrecognizedClientException"
    scene.world.ahead = -600  # so that a session ends before signatures are too old
    given = await ann.call("sts", "assume_role", RoleArn=own, RoleSessionName="ann", DurationSeconds=900)
    scene.world.ahead = 400
    assert await read(given["Credentials"]) == "ExpiredTokenException"

    assert scene.box.place
    plane = AwsApi(scene.box.admin.spec, scene.box.place.state / "aws" / "credentials")
    assert await plane.call("ec2", "describe_vpcs")
    with pytest.raises(AwsError, match="AccessDenied"):
        await plane.call("iam", "create_user", UserName="more")
    plane.close()


async def test_a_service_account_gets_its_role_and_no_other_token_does(scene: Scene) -> None:
    discovery = json.loads((await fetch(f"{scene.issuer}/.well-known/openid-configuration"))[1])
    assert discovery["issuer"] == scene.issuer
    assert json.loads((await fetch(discovery["jwks_uri"]))[1]) == scene.server.tokens.key_set()
    provider, good = scene.issuer.removeprefix("http://"), scene.token("app")
    trust = {
        "Action": "sts:AssumeRoleWithWebIdentity",
        "Principal": {"Federated": f"{IAM}oidc-provider/{provider}"},
        "Condition": {"StringEquals": {f"{provider}:sub": "system:serviceaccount:default:app"}},
    }
    role = await scene.role("app", trust, {"Action": "dynamodb:Scan", "Resource": f"{TABLE}mine"})
    assert await code_of(scene.assume(role, good)) == "InvalidIdentityToken"  # IAM does not know the provider yet
    await scene.admin.call(
        "iam", "create_open_id_connect_provider", Url=scene.issuer, ClientIDList=["sts.amazonaws.com"]
    )
    uncut = {"OpenIDConnectProviderArn": f"{IAM}oidc-provider/{scene.issuer}"}
    assert (await scene.admin.call("iam", "get_open_id_connect_provider", **uncut))["Url"] == provider
    pod = await scene.assume(role, good)
    assert (await pod.call("sts", "get_caller_identity"))["Arn"] == f"arn:aws:sts::{ACCOUNT}:assumed-role/app/pod"
    assert await code_of(pod.call("dynamodb", "scan", TableName="mine")) == "ResourceNotFoundException"
    assert await code_of(pod.call("dynamodb", "scan", TableName="yours")) == "AccessDeniedException"

    other, tokens = scene.token("other"), type(scene.server.tokens)
    account = {"metadata": {"name": "app", "uid": "1"}}
    foreign = [
        tokens(scene.world, scene.server.core.lookup, issuer).issue("default", account, ["sts.amazonaws.com"], 600, {})
        for issuer in (scene.issuer, "https://issuer.example")
    ]
    spliced = f"{good.rpartition('.')[0]}.{other.rpartition('.')[2]}"
    for bad in ("garbage", "e30.e30.e30", spliced, scene.token("app", "vault"), *foreign):
        assert await code_of(scene.assume(role, bad)) == "InvalidIdentityToken"
    assert await code_of(scene.assume(role, scene.token("app", seconds=-1))) == "ExpiredTokenException"
    assert await code_of(scene.assume(role, other)) == "AccessDenied"
    await scene.admin.call("iam", "delete_role_policy", RoleName="app", PolicyName="p")
    assert await code_of(pod.call("dynamodb", "scan", TableName="mine")) == "AccessDeniedException"

    trust = {"Action": ["sts:AssumeRole", "sts:TagSession"], "Principal": {"Service": access.POD_AUDIENCE}}
    rights = {"Action": "dynamodb:Scan", "Resource": TABLE + "${aws:PrincipalTag/kubernetes-namespace}"}
    role, token = await scene.role("pods", trust, rights), scene.token("app", access.POD_AUDIENCE)
    assert await code_of(scene.assume(role, token)) == "AccessDenied"
    asked = {"clusterName": SPEC.cluster, "namespace": "default", "serviceAccount": "app", "roleArn": role}
    made = (await scene.admin.call("eks", "create_pod_identity_association", **asked))["association"]
    pod = await scene.assume(role, token)
    assert await code_of(pod.call("dynamodb", "scan", TableName="default")) == "ResourceNotFoundException"
    assert await code_of(scene.assume(role, scene.token("other", access.POD_AUDIENCE))) == "AccessDenied"
    listed = await scene.admin.call("eks", "list_pod_identity_associations", clusterName=SPEC.cluster)
    assert [each["associationId"] for each in listed["associations"]] == [made["associationId"]]
    gone = {"clusterName": SPEC.cluster, "associationId": made["associationId"]}
    await scene.admin.call("eks", "delete_pod_identity_association", **gone)
    assert await code_of(scene.assume(role, token)) == "AccessDenied"


async def test_users_of_iam_log_in_by_aws_auth_and_by_access_entries(scene: Scene) -> None:
    admin, ann = scene.admin, await scene.user("ann")
    forger = Somebody(scene.box, admin.key | {"SecretAccessKey": "guessed"})
    assert await scene.status(admin.cluster_token(), "secrets") == 200
    token = ann.cluster_token()
    for bad in (admin.cluster_token("another-cluster"), forger.cluster_token(), token):
        assert await scene.status(bad, "secrets") == 401
    asked = scene.box.calls["sts:GetCallerIdentity"]

    users = f"- {{userarn: '{IAM}user/ann', username: ann, groups: [system:masters]}}"
    aws_auth = {"metadata": {"name": "aws-auth"}, "data": {"mapUsers": users}}
    await scene.server.system.create(CONFIG_MAPS, aws_auth, "kube-system")
    assert await scene.status(token, "secrets") == 200

    entry = {"clusterName": SPEC.cluster, "principalArn": f"{IAM}user/ann"}
    await admin.call("eks", "create_access_entry", **entry)
    assert await code_of(admin.call("eks", "create_access_entry", **entry)) == "ResourceInUseException"
    masters = admin.call("eks", "update_access_entry", kubernetesGroups=["system:masters"], **entry)
    assert await code_of(masters) == "InvalidParameterException"
    assert await scene.status(token, "namespaces/team-a/pods") == 403  # the entry comes before the ConfigMap
    scope = {"type": "namespace", "namespaces": ["team-*"]}
    await admin.call("eks", "associate_access_policy", policyArn=access.CLUSTER_ADMIN, accessScope=scope, **entry)
    paths = "namespaces/team-a/pods", "namespaces/default/pods", "pods", "nodes"
    assert [await scene.status(token, path) for path in paths] == [200, 403, 403, 403]
    (shown,) = (await admin.call("eks", "list_associated_access_policies", **entry))["associatedAccessPolicies"]
    assert shown["accessScope"] == scope

    await admin.call("eks", "delete_access_entry", **entry)
    await scene.server.system.delete(CONFIG_MAPS, "aws-auth", "kube-system")
    assert await scene.status(token, "namespaces/team-a/pods") == 401
    assert scene.box.calls["sts:GetCallerIdentity"] == asked


async def test_without_eks_access_entries_are_a_config_map(scene: Scene, tmp_path: Path) -> None:
    client, token = scene.server.system, (await scene.user("ann")).cluster_token()
    await client.create(CONFIG_MAPS, entries.of_creator(f"{IAM}user/ann"), entries.NAMESPACE)
    assert await scene.status(token, "secrets") == 401  # whoever edits ConfigMaps does not overrule EKS
    access.file_in(MachineLayout(state_root=tmp_path).state).unlink()
    assert await scene.status(token, "secrets") == 200

    grant = {"policyArn": access.CLUSTER_ADMIN, "accessScope": {"type": "namespace", "namespaces": ["team-*"]}}
    ann = json.dumps({"principalArn": f"{IAM}user/ann", "accessPolicies": [grant]})
    with pytest.raises(StatusError, match=r"data\[creator\].*has another entry"):
        await client.patch(CONFIG_MAPS, entries.NAME, {"data": {"ann": ann}}, entries.NAMESPACE)
    await client.patch(CONFIG_MAPS, entries.NAME, {"data": {"ann": ann, "creator": None}}, entries.NAMESPACE)
    assert [await scene.status(token, path) for path in ("namespaces/team-a/pods", "secrets")] == [200, 403]
    await client.patch(CONFIG_MAPS, entries.NAME, {"data": {"ann": None}}, entries.NAMESPACE)
    assert await scene.status(token, "namespaces/team-a/pods") == 401


async def test_a_call_is_not_read_before_its_signature(scene: Scene) -> None:
    """Each would be refused as unreadable if it were read."""
    scope = "X-Amz-Credential=nobody/20260101/us-east-1/{}/aws4_request"
    for path, body, headers in (
        ("/things?delete", b"<Delete", {}),
        ("/?" + scope.format("iam"), b"Action=Dance", {}),
        ("/?" + scope.format("sts"), b"no gzip", {"Content-Encoding": "gzip"}),
        ("/?" + scope.format("sts"), b"Action=Dance&" * 4000, {}),
    ):
        assert (await fetch(urllib.request.Request(scene.box.endpoint + path, body, headers)))[0] == 403, path


async def test_a_presigned_url_does_only_what_was_signed(scene: Scene) -> None:
    await scene.admin.call("s3", "create_bucket", Bucket="signed")
    await scene.admin.call("s3", "put_object", Bucket="signed", Key="secret", Body=b"secret", Metadata={"a_b": "c"})
    assert (await scene.admin.call("s3", "head_object", Bucket="signed", Key="secret"))["Metadata"] == {"a_b": "c"}
    where = {"Bucket": "signed", "Key": "mine"}
    for version in ("s3", "s3v4"):
        url = scene.admin.client("s3", config=Config(signature_version=version)).generate_presigned_url(
            "put_object", where | {"ContentType": "text/plain"}
        )
        headers = {"Content-Type": "text/plain", "x_amz_copy_source": "signed/secret"}
        assert (await fetch(urllib.request.Request(url, b"mine", headers, method="PUT")))[0] == 200
        assert (await scene.admin.call("s3", "get_object", **where))["Body"].read() == b"mine"


async def test_ssm_is_no_way_around_the_rights_to_a_secret(scene: Scene) -> None:
    arn = (await scene.admin.call("secretsmanager", "create_secret", Name="open", SecretString="v"))["ARN"]
    await scene.admin.call("secretsmanager", "create_secret", Name="shut", SecretString="v")
    reader = await scene.user(
        "reader", {"Action": "ssm:*", "Resource": "*"}, {"Action": "secretsmanager:GetSecretValue", "Resource": arn}
    )
    for secret, code in (("open", ""), ("shut", "AccessDeniedException")):
        name = f"/aws/reference/secretsmanager/{secret}"
        assert await code_of(reader.call("ssm", "get_parameter", Name=name, WithDecryption=True)) == code
        assert await code_of(reader.call("ssm", "get_parameters", Names=[name], WithDecryption=True)) == code


async def test_nothing_can_be_added_to_a_url_of_version_2(scene: Scene) -> None:
    where, s3 = {"Bucket": "signed", "Key": "mine"}, scene.admin.client("s3", config=Config(signature_version="s3"))
    await scene.admin.call("s3", "create_bucket", Bucket="signed")
    await scene.admin.call("s3", "put_object", **where)
    of_key = s3.generate_presigned_url("get_object", where)
    of_bucket = s3.generate_presigned_url("list_objects_v2", {"Bucket": "signed", "Prefix": "m", "MaxKeys": 1})
    assert [(await fetch(url))[0] for url in (of_key, of_bucket)] == [200, 200]
    of_bucket = s3.generate_presigned_url("list_objects", {"Bucket": "signed"}).replace("encoding-type=url&", "")
    added = [f"{of_key}&{name}" for name in ("legal-hold", "attributes", "acl", "%61cl", "%76ersionId=null")]
    assert [(await fetch(url))[0] for url in (*added, f"{of_bucket}&encryption")] == [403] * 6


async def test_keys_to_delete_are_read_in_one_way(scene: Scene) -> None:
    await scene.admin.call("s3", "create_bucket", Bucket="shared")
    await scene.admin.call("s3", "put_object", Bucket="shared", Key="kept")
    denial = {"Effect": "Deny", "Action": "s3:*", "Resource": "arn:aws:s3:::shared/kept"}
    ann = await scene.user("ann", {"Action": "s3:*", "Resource": "*"}, denial)
    s3, body = ann.client("s3"), ""
    s3.meta.events.register("before-call", lambda params, **_: params.update(body=body.encode()))
    for keys, code in (
        ("<Key> a&amp;ü </Key>", ""),
        ("<Key>kept</Key>", "AccessDenied"),
        ('<x:Key xmlns:x="x">other</x:Key><Key>kept</Key>', "MalformedXML"),
    ):
        body = f'<Delete xmlns="http://s3.amazonaws.com/doc/2006-03-01/"><Object>{keys}</Object></Delete>'
        assert await code_of(asyncio.to_thread(s3.delete_objects, Bucket="shared", Delete={"Objects": []})) == code


async def test_no_name_stands_for_another_role_or_user(scene: Scene) -> None:
    trust = {"Action": "sts:AssumeRole", "Principal": {"AWS": f"{IAM}root"}}
    await scene.role("boss", trust, {"Action": "*", "Resource": "*"})
    own = {"Action": ["iam:*", "sts:*"], "Resource": [f"{IAM}user/app-*", f"{IAM}role/app-*"]}
    app = await scene.user("app-1", own, {"Action": "eks:*", "Resource": "*"})
    disguised = f"{IAM}role/app-1/boss"
    pods = {"clusterName": SPEC.cluster, "namespace": "default", "serviceAccount": "app", "roleArn": disguised}
    calls = (
        ("eks", "create_pod_identity_association", pods, "AccessDeniedException"),
        ("sts", "assume_role", {"RoleArn": disguised, "RoleSessionName": "app"}, "AccessDenied"),
        ("iam", "create_user", {"UserName": "app-1/admin"}, "ValidationError"),
        ("iam", "create_user", {"UserName": "min", "Path": "/app-1/ad"}, "ValidationError"),
        ("iam", "create_user", {"UserName": "app-2"}, ""),
        ("iam", "update_user", {"UserName": "app-2", "NewUserName": "app-3"}, ""),
        ("iam", "update_user", {"UserName": "app-1", "NewUserName": "admin"}, "AccessDenied"),
    )
    found = [await code_of(app.call(service, operation, **params)) for service, operation, params, _ in calls]
    assert found == [each[-1] for each in calls]


async def test_rights_in_one_region_reach_no_other(scene: Scene) -> None:
    ann = await scene.user("ann", {"Action": "*", "Resource": "arn:aws:*:us-east-1:*"})
    keys = {"KeySchema": [{"AttributeName": "id", "KeyType": "HASH"}], "BillingMode": "PAY_PER_REQUEST"}
    await ann.call(
        "dynamodb",
        "create_table",
        TableName="one",
        AttributeDefinitions=[{"AttributeName": "id", "AttributeType": "S"}],
        **keys,
    )
    copies = [{"Create": {"RegionName": "eu-west-1"}}]
    copied = {"AddReplicaRegions": [{"Region": "eu-west-1"}], "ForceOverwriteReplicaSecret": True}
    await ann.call("secretsmanager", "create_secret", Name="one", SecretString="s")
    found = [
        await code_of(ann.call("dynamodb", "update_table", TableName="one", ReplicaUpdates=copies)),
        await code_of(ann.call("secretsmanager", "replicate_secret_to_regions", SecretId="one", **copied)),
        await code_of(ann.call("secretsmanager", "create_secret", Name="two", SecretString="s", **copied)),
    ]
    assert found == ["AccessDeniedException"] * 3
