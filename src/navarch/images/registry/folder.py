"""A registry that keeps its images in a folder. Whoever serves it decides who may ask."""

from __future__ import annotations

import asyncio
from contextlib import suppress
from pathlib import Path
from urllib.parse import quote, unquote

import orjson

from navarch.host.files import sync_folder, write_atomically
from navarch.http.messages import Request, Response
from navarch.images.registry.blobs import DIGEST, Blobs, digest_of
from navarch.images.registry.repository import ANSWERS, PATH, TAG, UNUSED_SECONDS, Manifest, Repository, refusal

LONGEST_FILE_NAME = 255


class ManifestFiles:
    """A manifest is a file named by its digest, whose first line is its media type. A tag is a file with a digest."""

    def __init__(self, folder: Path) -> None:
        self._manifests, self._tags = folder / "manifests", folder / "tags"

    async def get(self, reference: str) -> Manifest | None:
        return await asyncio.to_thread(self._read, reference)

    async def put(self, reference: str, manifest: Manifest) -> None:
        await asyncio.to_thread(self._write, reference, manifest)

    async def tags(self) -> list[str]:
        return await asyncio.to_thread(_names, self._tags)

    async def digests(self) -> set[str]:
        return set(await asyncio.to_thread(_names, self._manifests))

    def delete(self, reference: str) -> bool:
        """Deletes a tag, or a manifest with all its tags. Returns whether it was there."""
        if not self._read(reference):
            return False
        for tag in _names(self._tags):
            if reference in (tag, (self._tags / tag).read_text()):
                (self._tags / tag).unlink(missing_ok=True)
        (self._manifests / reference).unlink(missing_ok=True)
        return True

    def _read(self, reference: str) -> Manifest | None:
        with suppress(FileNotFoundError):
            digest = (self._tags / reference).read_text() if TAG.fullmatch(reference) else reference
            if DIGEST.fullmatch(digest):
                media_type, _, content = (self._manifests / digest).read_bytes().partition(b"\n")
                return Manifest(content, media_type.decode())
        return None

    def _write(self, reference: str, manifest: Manifest) -> None:
        digest = digest_of(manifest.content)
        write_atomically(self._manifests / digest, manifest.media_type.encode() + b"\n" + manifest.content)
        sync_folder(self._manifests)
        if reference != digest:
            write_atomically(self._tags / reference, digest)
            sync_folder(self._tags)


def _names(folder: Path) -> list[str]:
    return [path.name for path in folder.glob("[!.]*")]


class FolderRegistry:
    def __init__(self, folder: Path) -> None:
        self._folder = folder

    async def answer(self, request: Request) -> Response:
        path = PATH.fullmatch(request.path)
        if path is None:
            return refusal(404, "UNSUPPORTED", "This is a registry of images; its paths begin with /v2/")
        if path["all"]:
            return Response(200, orjson.dumps({"repositories": await asyncio.to_thread(self._repositories)}))
        if not (name := path["name"]):
            return Response(200, b"{}", headers=[("Docker-Distribution-Api-Version", "registry/2.0")])
        if len(self._place(name).name) > LONGEST_FILE_NAME:
            return refusal(400, "NAME_INVALID", "The name is too long")
        asked, rest = (request.method, path["kind"]), unquote(path["rest"])
        if asked == ("DELETE", "manifests"):
            deleted = await asyncio.to_thread(ManifestFiles(self._place(name)).delete, rest)
            return Response(202) if deleted else refusal(404, "MANIFEST_UNKNOWN", "Requested image not found")
        if asked not in ANSWERS:
            return refusal(405, "UNSUPPORTED", "The operation is not supported")
        return await ANSWERS[asked](self._repository(name), request, rest)

    async def collect_garbage(self, now: float) -> None:
        """Deletes the layers of images that were deleted, and uploads that were given up."""
        for blobs in sorted(self._folder.glob("*/blobs")):
            await self._repository(unquote(blobs.parent.name)).collect_garbage(now - UNUSED_SECONDS)

    def _repositories(self) -> list[str]:
        return sorted(unquote(name) for name in _names(self._folder) if _names(self._folder / name / "manifests"))

    def _repository(self, name: str) -> Repository:
        return Repository(name, ManifestFiles(self._place(name)), Blobs(self._place(name) / "blobs"))

    def _place(self, name: str) -> Path:
        return self._folder / quote(name, safe="")
