"""Answers a registry client about one repository. Source: the OCI distribution specification."""

from __future__ import annotations

import asyncio
import re
from collections.abc import Awaitable, Callable
from typing import Any, NamedTuple, Protocol, cast

import orjson

from navarch.http.messages import Request, Response
from navarch.images.registry.blobs import DIGEST, Blobs, digest_of

PATH = re.compile(
    r"/v2/(?:(?P<name>[a-z0-9][a-z0-9._/-]{0,255})/(?P<kind>blobs/uploads|blobs|manifests|tags)/(?P<rest>[^/]*)|(?P<all>_catalog))?"
)
UNUSED_SECONDS = 3600.0
"""How long a blob that no image needs is kept: its manifest may be on its way."""
TAG = re.compile(r"[A-Za-z0-9_][A-Za-z0-9_.-]{0,127}")
MANIFEST_BYTES = 4 << 20
DIGEST_HEADER = "Docker-Content-Digest"


class Manifest(NamedTuple):
    content: bytes
    media_type: str


class Refused(Exception):
    """A manifest is not taken. The arguments are the protocol's code, and a message."""


class Manifests(Protocol):
    """The place where a repository keeps its manifests. A reference is a tag or a digest."""

    async def get(self, reference: str) -> Manifest | None: ...

    async def put(self, reference: str, manifest: Manifest) -> None:
        """Raises Refused."""
        ...

    async def tags(self) -> list[str]: ...

    async def digests(self) -> set[str]: ...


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

    def __init__(self, name: str, manifests: Manifests, blobs: Blobs) -> None:
        self._name, self._manifests, self._blobs = name, manifests, blobs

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
        if not (found := await self._manifests.get(reference)):
            return refusal(404, "MANIFEST_UNKNOWN", "Requested image not found")
        return Response(200, found.content, found.media_type, [(DIGEST_HEADER, digest_of(found.content))])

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
        try:
            await self._manifests.put(reference, Manifest(request.body, request.headers.get("content-type", "")))
        except Refused as error:
            return refusal(400, *error.args)
        return self._created("manifests", digest)

    async def list_tags(self, request: Request, _: str) -> Response:
        return Response(200, orjson.dumps({"name": self._name, "tags": sorted(await self._manifests.tags())}))

    async def collect_garbage(self, before: float) -> None:
        """Deletes the blobs that no image needs, and that nobody has touched since the time `before`."""
        used: set[str] = set()
        for digest in await self._manifests.digests():
            if found := await self._manifests.get(digest):
                used |= set(DIGEST.findall(found.content.decode()))
        await asyncio.to_thread(self._blobs.collect, used, before)

    def _created(self, kind: str, digest: str) -> Response:
        return Response(201, headers=[("Location", f"/v2/{self._name}/{kind}/{digest}"), (DIGEST_HEADER, digest)])


ANSWERS: dict[tuple[str, str], Callable[[Repository, Request, str], Awaitable[Response]]] = {
    ("HEAD", "blobs"): Repository.get_blob,
    ("GET", "blobs"): Repository.get_blob,
    ("POST", "blobs/uploads"): Repository.begin_upload,
    ("GET", "blobs/uploads"): Repository.upload,
    ("PATCH", "blobs/uploads"): Repository.upload,
    ("DELETE", "blobs/uploads"): Repository.upload,
    ("PUT", "blobs/uploads"): Repository.upload,
    ("HEAD", "manifests"): Repository.get_manifest,
    ("GET", "manifests"): Repository.get_manifest,
    ("PUT", "manifests"): Repository.put_manifest,
    ("GET", "tags"): Repository.list_tags,
}
"""A request's method and the kind in its path -> who answers it."""
