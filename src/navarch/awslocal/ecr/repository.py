"""Answers a registry client about one repository. Source: the OCI distribution specification."""

from __future__ import annotations

import asyncio
import re
from typing import Any, cast

import orjson

from navarch.awslocal.ecr.blobs import DIGEST, Blobs, digest_of
from navarch.cloud.aws.api import AwsApi, AwsError
from navarch.http.messages import Request, Response
from navarch.machinery.types import Obj

TAG = re.compile(r"[A-Za-z0-9_][A-Za-z0-9_.-]{0,127}")
MANIFEST_BYTES = 4 << 20
DIGEST_HEADER = "Docker-Content-Digest"


def refusal(status: int, code: str, message: str) -> Response:
    return Response(status, orjson.dumps({"errors": [{"code": code, "message": message}]}))


def blobs_of(manifest: str | bytes) -> set[str]:
    """Returns the digests of the blobs that a manifest needs from this registry. Raises ValueError."""
    parsed: Any = orjson.loads(manifest)
    try:
        parts = [*parsed.get("layers", ()), *([parsed["config"]] if "config" in parsed else ())]
        return {str(part["digest"]) for part in parts if not part.get("urls")}
    except (AttributeError, KeyError, TypeError):
        raise ValueError("it is no image manifest") from None


class Repository:
    """Its public methods take a request, and what the request's path has after the repository's name and the verb."""

    def __init__(self, name: str, api: AwsApi, blobs: Blobs) -> None:
        self._name, self._api, self._blobs = name, api, blobs

    async def get_blob(self, request: Request, digest: str) -> Response:
        try:
            data = await asyncio.to_thread(self._blobs.read, digest)
        except FileNotFoundError:
            return refusal(404, "BLOB_UNKNOWN", "Layer not found")
        return Response(
            200, [cast("bytes", data)], "application/octet-stream", [(DIGEST_HEADER, digest)], compress=False
        )

    async def begin_upload(self, request: Request, _: str) -> Response:
        return await self.upload(request, await asyncio.to_thread(self._blobs.begin))

    async def upload(self, request: Request, upload: str) -> Response:
        try:
            return await asyncio.to_thread(self._upload, request, upload)
        except FileNotFoundError:
            return refusal(404, "BLOB_UPLOAD_UNKNOWN", "The upload does not exist in the repository")

    def _upload(self, request: Request, upload: str) -> Response:
        if request.method == "DELETE":
            self._blobs.cancel(upload)
            return Response(204)
        size, status = self._blobs.size(upload), 204
        if request.method != "GET":
            if request.headers.get("content-range", str(size)).partition("-")[0] != str(size):
                return refusal(416, "BLOB_UPLOAD_INVALID", f"The next part must begin at byte {size}")
            size, status = self._blobs.append(upload, request.body), 202
        if request.method == "PUT" or (request.method == "POST" and request.param("digest")):
            if not self._blobs.finish(upload, digest := request.param("digest")):
                return refusal(400, "DIGEST_INVALID", "The digest is not that of the uploaded bytes")
            return self._created("blobs", digest)
        headers = [("Location", f"/v2/{self._name}/blobs/uploads/{upload}"), ("Range", f"0-{max(size - 1, 0)}")]
        return Response(status, headers=[*headers, ("Docker-Upload-UUID", upload)])

    async def get_manifest(self, request: Request, reference: str) -> Response:
        if not (image := await self._image(reference)):
            return refusal(404, "MANIFEST_UNKNOWN", "Requested image not found")
        manifest = image["imageManifest"].encode()
        return Response(200, manifest, image["imageManifestMediaType"], [(DIGEST_HEADER, digest_of(manifest))])

    async def put_manifest(self, request: Request, reference: str) -> Response:
        digest = digest_of(request.body)
        if reference != digest and not TAG.fullmatch(reference):
            return refusal(400, "DIGEST_INVALID", "The reference is neither a tag nor the manifest's digest")
        if len(request.body) > MANIFEST_BYTES:
            return refusal(413, "MANIFEST_INVALID", f"A manifest has at most {MANIFEST_BYTES} bytes")
        try:
            missing = sorted(each for each in blobs_of(request.body) if not self._blobs.has(each))
        except ValueError as error:
            return refusal(400, "MANIFEST_INVALID", str(error))
        if missing:
            return refusal(400, "MANIFEST_BLOB_UNKNOWN", f"Layer {missing[0]} is not in the repository")
        former = await self._image(reference)
        if former and former["imageId"]["imageDigest"] == digest:
            return self._created("manifests", digest)
        media = request.headers.get("content-type", "")
        try:
            await self._put(request.body.decode(), media, **({} if reference == digest else {"imageTag": reference}))
        except AwsError as error:
            return refusal(400, "TAG_INVALID" if "AlreadyExists" in error.code else "MANIFEST_INVALID", error.message)
        if former and not await self._image(former["imageId"]["imageDigest"]):  # moto drops what loses its last tag
            await self._put(former["imageManifest"], former["imageManifestMediaType"])
        return self._created("manifests", digest)

    async def list_tags(self, request: Request, _: str) -> Response:
        tags = sorted(each["imageTag"] for each in await self._image_ids() if each.get("imageTag"))
        return Response(200, orjson.dumps({"name": self._name, "tags": tags}))

    async def collect_garbage(self, before: float) -> None:
        """Deletes the blobs that no image needs, and that nobody has touched since the time `before`."""
        used: set[str] = set()
        for digest in {each["imageDigest"] for each in await self._image_ids()}:
            if image := await self._image(digest):
                used |= set(DIGEST.findall(image["imageManifest"]))
        await asyncio.to_thread(self._blobs.collect, used, before)

    async def _image_ids(self) -> list[Obj]:
        return await self._api.paginate("ecr", "list_images", "imageIds", repositoryName=self._name)

    async def _image(self, reference: str) -> Obj | None:
        wanted = {"imageDigest" if DIGEST.fullmatch(reference) else "imageTag": reference}
        found = await self._api.call("ecr", "batch_get_image", repositoryName=self._name, imageIds=[wanted])
        return next(iter(found["images"]), None)

    async def _put(self, manifest: str, media: str, **tag: str) -> None:
        image = {
            "imageManifest": manifest,
            "imageManifestMediaType": media,
            "imageDigest": digest_of(manifest.encode()),
        }
        await self._api.call("ecr", "put_image", repositoryName=self._name, **image, **tag)

    def _created(self, kind: str, digest: str) -> Response:
        return Response(201, headers=[("Location", f"/v2/{self._name}/{kind}/{digest}"), (DIGEST_HEADER, digest)])
