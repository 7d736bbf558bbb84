"""The box's registry: it says where it is in ECR's answers, and lets those in whom IAM allows."""

from __future__ import annotations

import asyncio
import base64
import re
import shutil
from collections.abc import Awaitable, Mapping
from datetime import UTC, datetime
from pathlib import Path
from urllib.parse import quote, unquote

import orjson

from navarch.awslocal.ecr.manifests import EcrManifests
from navarch.awslocal.identity.gate import Gate
from navarch.awslocal.interface import ACCOUNT, Call, Operation, Part
from navarch.cloud.aws.api import AwsError
from navarch.cloud.aws.spec import box_registry
from navarch.http.messages import Request, Response
from navarch.images.registry.blobs import Blobs
from navarch.images.registry.repository import ANSWERS, PATH, UNUSED_SECONDS, Repository, refusal
from navarch.machinery.types import Obj

PASSWORD_SECONDS = 12 * 3600.0
REGION = re.compile(r"[a-z0-9-]{1,30}")
ACTIONS = {
    ("HEAD", "blobs"): "BatchCheckLayerAvailability",
    ("GET", "blobs"): "GetDownloadUrlForLayer",
    ("POST", "blobs/uploads"): "InitiateLayerUpload",
    ("GET", "blobs/uploads"): "UploadLayerPart",
    ("PATCH", "blobs/uploads"): "UploadLayerPart",
    ("DELETE", "blobs/uploads"): "UploadLayerPart",
    ("PUT", "blobs/uploads"): "CompleteLayerUpload",
    ("HEAD", "manifests"): "BatchGetImage",
    ("GET", "manifests"): "BatchGetImage",
    ("PUT", "manifests"): "PutImage",
    ("GET", "tags"): "ListImages",
}
"""A request's method and the kind in its path -> the action that IAM must allow for it."""


class Registry(Part):
    """One address stands for all regions: a password names the region in which it was asked for."""

    def operations(self) -> Mapping[tuple[str, str], Operation]:
        return {
            ("ecr", "GetAuthorizationToken"): self._authorization_token,
            ("ecr", "CreateRepository"): self._with_our_address,
            ("ecr", "DescribeRepositories"): self._with_our_address,
            ("ecr", "DeleteRepository"): self._delete_repository,
        }

    async def _authorization_token(self, call: Call) -> Obj:
        ticket = await self.box.part(Gate).ticket(call, PASSWORD_SECONDS)
        data = {
            "authorizationToken": base64.b64encode(f"AWS:{call.region}.{ticket}".encode()).decode(),
            "expiresAt": datetime.fromtimestamp(self.box.world.now() + PASSWORD_SECONDS, UTC),
            "proxyEndpoint": f"http://{box_registry(self.box.endpoint)}",
        }
        return {"authorizationData": [data]}

    async def _with_our_address(self, call: Call) -> Obj:
        answer = await self.box.forward(call)
        for each in answer.get("repositories", ()) if "repository" not in answer else [answer["repository"]]:
            each["repositoryUri"] = f"{box_registry(self.box.endpoint)}/{each['repositoryName']}"
        return answer

    async def _delete_repository(self, call: Call) -> Obj:
        answer = await self._with_our_address(call)
        await asyncio.to_thread(shutil.rmtree, self._folder(call.region, answer["repository"]["repositoryName"]), True)
        return answer

    def serve(self, request: Request) -> Response | Awaitable[Response] | None:
        found = PATH.fullmatch(request.path)
        if found is None or request.headers.get("authorization", "").startswith("AWS4"):
            return None
        region, ticket = _login(request.headers.get("authorization", ""))
        return self._answer(request, found, region, ticket) if ticket else _challenge("Not Authorized")

    async def _answer(self, request: Request, path: re.Match[str], region: str, ticket: str) -> Response:
        name = path["name"]
        otherwise = "DescribeRepositories" if path["all"] else "GetAuthorizationToken"
        asked = request.method, path["kind"]
        answer, action = ANSWERS.get(asked), ACTIONS.get(asked, otherwise)
        if name and answer is None:
            return refusal(405, "UNSUPPORTED", "The operation is not supported; `aws ecr` deletes images")
        try:
            arn = f"arn:aws:ecr:{region}:{ACCOUNT}:repository/{name or '*'}"
            await self.box.part(Gate).require(ticket, f"ecr:{action}", arn, request)
        except AwsError as error:
            if error.code == "AccessDeniedException":
                return refusal(403, "DENIED", error.message)
            return _challenge("Your authorization token has expired. Reauthenticate and try again.")
        if path["all"]:
            found = (await self.box.api_in(region).call("ecr", "describe_repositories"))["repositories"]
            return Response(200, orjson.dumps({"repositories": sorted(each["repositoryName"] for each in found)}))
        if answer is None:
            return Response(200, b"{}")
        try:
            await self.box.api_in(region).call("ecr", "describe_repositories", repositoryNames=[name])
        except AwsError as error:
            return refusal(404, "NAME_UNKNOWN", error.message)
        return await answer(self._repository(region, name), request, unquote(path["rest"]))

    async def run(self) -> None:
        while True:
            await self.box.world.sleep(UNUSED_SECONDS)
            await self.collect_garbage(self.box.world.now())

    async def collect_garbage(self, now: float) -> None:
        for folder in sorted(self.box.folder.glob("ecr/*/*")):
            await self._repository(folder.parent.name, unquote(folder.name)).collect_garbage(now - UNUSED_SECONDS)

    def _repository(self, region: str, name: str) -> Repository:
        return Repository(name, EcrManifests(name, self.box.api_in(region)), Blobs(self._folder(region, name)))

    def _folder(self, region: str, name: str) -> Path:
        return self.box.folder / "ecr" / region / quote(name, safe="")


def _login(authorization: str) -> tuple[str, str]:
    """Returns the region and the ticket of an Authorization header; empty where it has none."""
    try:
        user, _, password = base64.b64decode(authorization.removeprefix("Basic ")).decode().partition(":")
    except ValueError:
        return "", ""
    region, _, ticket = password.partition(".")
    return (region, ticket) if user == "AWS" and REGION.fullmatch(region) else ("", "")


def _challenge(message: str) -> Response:
    response = refusal(401, "UNAUTHORIZED", message)
    response.headers = [("WWW-Authenticate", 'Basic realm="ecr"'), ("Docker-Distribution-Api-Version", "registry/2.0")]
    return response
