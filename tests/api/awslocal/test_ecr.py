"""ECR in the box: a registry client pushes and pulls, IAM judges it, and `aws ecr` sees the images."""

from __future__ import annotations

import asyncio
import base64
import http.client
import json
import time
from collections.abc import AsyncIterator
from typing import NamedTuple

import pytest
from tests.support.aws import RunningBox, running_box

from navarch.awslocal.ecr.registry import Registry
from navarch.images.registry.blobs import digest_of
from navarch.images.registry.repository import UNUSED_SECONDS
from navarch.kubelet.credential_providers import CredentialProviders
from navarch.node import ecr
from navarch.node.layout import MachineLayout

MANIFEST = "application/vnd.oci.image.manifest.v1+json"
LAYER = bytes(range(256)) * 2000


class Answer(NamedTuple):
    status: int
    headers: http.client.HTTPMessage
    body: bytes


class Client(NamedTuple):
    box: RunningBox
    token: str

    async def ask(self, method: str, path: str, body: bytes = b"", **headers: str) -> Answer:
        def send() -> Answer:
            connection = http.client.HTTPConnection(self.box.endpoint.removeprefix("http://"), timeout=60)
            named = {name.replace("_", "-"): value for name, value in headers.items()}
            connection.request(method, path, body, {"Authorization": f"Basic {self.token}", **named})
            with connection.getresponse() as response:
                answer = Answer(response.status, response.headers, response.read())
            connection.close()
            return answer

        return await asyncio.to_thread(send)

    async def push(self, tag: str, layer: bytes, name: str = "team/app") -> Answer:
        """Uploads the layer in two parts, and an image that has only this."""
        upload = (await self.ask("POST", f"/v2/{name}/blobs/uploads/")).headers["Location"]
        assert (await self.ask("PATCH", upload, layer[:3])).headers["Range"] == "0-2"
        assert (await self.ask("PUT", f"{upload}?digest={digest_of(layer)}", layer[3:])).status == 201
        return await self.ask("PUT", f"/v2/{name}/manifests/{tag}", manifest(layer), content_type=MANIFEST)


def manifest(layer: bytes) -> bytes:
    blob = {"digest": digest_of(layer), "size": len(layer)}
    return json.dumps({"schemaVersion": 2, "config": blob, "layers": [blob]}).encode()


@pytest.fixture
async def client() -> AsyncIterator[Client]:
    async with running_box() as box:
        await box.admin.call("ecr", "create_repository", repositoryName="team/app")
        (data,) = (await box.admin.call("ecr", "get_authorization_token"))["authorizationData"]
        yield Client(box, data["authorizationToken"])


async def test_an_image_is_pushed_pulled_replaced_and_deleted(client: Client) -> None:
    box, first = client.box, digest_of(manifest(LAYER))
    assert (await client.push("v1", LAYER)).headers["Docker-Content-Digest"] == first
    assert json.loads((await client.ask("GET", "/v2/_catalog?n=1000")).body) == {"repositories": ["team/app"]}
    pulled = await client.ask("GET", "/v2/team/app/manifests/v1")
    assert (pulled.body, pulled.headers["Content-Type"]) == (manifest(LAYER), MANIFEST)
    blob = f"/v2/team/app/blobs/{digest_of(LAYER)}"
    assert (await client.ask("GET", blob, accept_encoding="gzip")).body == LAYER
    assert (await client.ask("HEAD", blob)).headers["Content-Length"] == str(len(LAYER))

    assert (await client.push("v1", b"another")).status == 201
    listed = await box.admin.call("ecr", "list_images", repositoryName="team/app")
    tags = {each["imageDigest"]: each.get("imageTag") for each in listed["imageIds"]}
    assert tags == {first: None, digest_of(manifest(b"another")): "v1"}
    assert json.loads((await client.ask("GET", "/v2/team/app/tags/list")).body)["tags"] == ["v1"]

    await box.admin.call("ecr", "batch_delete_image", repositoryName="team/app", imageIds=[{"imageDigest": first}])
    await box.part(Registry).collect_garbage(time.time() + 2 * UNUSED_SECONDS)
    assert (await client.ask("GET", blob)).status == 404
    assert (await client.ask("GET", f"/v2/team/app/blobs/{digest_of(b'another')}")).status == 200
    await box.admin.call("ecr", "delete_repository", repositoryName="team/app", force=True)
    assert not list(box.folder.glob("ecr/*/*"))


async def test_what_is_wrong_is_refused_and_not_kept(client: Client) -> None:
    upload = (await client.ask("POST", "/v2/team/app/blobs/uploads/")).headers["Location"]
    for method, path, body, headers, code in [
        ("POST", "/v2/nobody/blobs/uploads/", b"", {}, "NAME_UNKNOWN"),
        ("GET", "/v2/team/app/blobs/..%2F..%2F..%2Fcredentials", b"", {}, "BLOB_UNKNOWN"),
        ("PATCH", "/v2/team/app/blobs/uploads/..", b"x", {}, "BLOB_UPLOAD_UNKNOWN"),
        ("PATCH", upload, b"x", {"content_range": "5-5"}, "BLOB_UPLOAD_INVALID"),
        ("PUT", f"{upload}?digest={digest_of(b'y')}", b"x", {}, "DIGEST_INVALID"),
        ("PUT", "/v2/team/app/manifests/v1", b"[]", {}, "MANIFEST_INVALID"),
        ("PUT", "/v2/team/app/manifests/v1", manifest(b"y"), {}, "MANIFEST_BLOB_UNKNOWN"),
        ("GET", "/v2/team/app/manifests/v1", b"", {}, "MANIFEST_UNKNOWN"),
    ]:
        assert json.loads((await client.ask(method, path, body, **headers)).body)["errors"][0]["code"] == code, path
    assert not list(client.box.folder.glob("ecr/*/*/*"))

    await client.box.admin.call("ecr", "create_repository", repositoryName="fixed", imageTagMutability="IMMUTABLE")
    assert (await client.push("v1", b"first", "fixed")).status == 201
    assert b"TAG_INVALID" in (await client.push("v1", b"second", "fixed")).body


async def test_iam_says_who_may_pull_and_push(client: Client) -> None:
    box = client.box
    await client.push("v1", LAYER)
    for token in ("", "QVdTOnVzLWVhc3QtMS5ndWVzcw=="):  # the second is AWS:us-east-1.guess
        refused = await Client(box, token).ask("GET", "/v2/team/app/manifests/v1")
        assert (refused.status, refused.headers["WWW-Authenticate"]) == (401, 'Basic realm="ecr"')
    await box.admin.call("iam", "create_user", UserName="reader")
    read_only = "arn:aws:iam::aws:policy/AmazonEC2ContainerRegistryReadOnly"
    await box.admin.call("iam", "attach_user_policy", UserName="reader", PolicyArn=read_only)
    key = (await box.admin.call("iam", "create_access_key", UserName="reader"))["AccessKey"]
    api = box.client("ecr", aws_access_key_id=key["AccessKeyId"], aws_secret_access_key=key["SecretAccessKey"])
    (data,) = (await asyncio.to_thread(api.get_authorization_token))["authorizationData"]
    reader = Client(box, data["authorizationToken"])
    assert (await reader.ask("GET", "/v2/team/app/manifests/v1")).status == 200
    assert b"ecr:InitiateLayerUpload" in (await reader.ask("POST", "/v2/team/app/blobs/uploads/")).body


async def test_a_kubelet_gets_its_password_from_ecr(client: Client) -> None:
    box = client.box
    layout = MachineLayout(state_root=box.folder)
    box.key.write(layout.aws_credentials)
    providers = CredentialProviders([ecr.credential_provider(box.admin.spec, layout)], box.world)
    (repository,) = (await box.admin.call("ecr", "describe_repositories"))["repositories"]
    for image in (repository["repositoryUri"], "123456789012.dkr.ecr.us-east-1.amazonaws.com/team/app"):
        (auth,) = await providers.auths(image)
        token = base64.b64encode(f"{auth['username']}:{auth['password']}".encode()).decode()
        assert (await Client(box, token).ask("GET", "/v2/team/app/tags/list")).status == 200
    assert not await providers.auths("docker.io/library/nginx")
