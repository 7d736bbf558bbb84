"""The manifests of one repository, kept by moto, so that `aws ecr` sees them."""

from __future__ import annotations

from navarch.cloud.aws.api import AwsApi, AwsError
from navarch.images.registry.blobs import DIGEST, digest_of
from navarch.images.registry.repository import Manifest, Refused
from navarch.machinery.types import Obj


class EcrManifests:
    def __init__(self, name: str, api: AwsApi) -> None:
        self._name, self._api = name, api

    async def get(self, reference: str) -> Manifest | None:
        wanted = {"imageDigest" if DIGEST.fullmatch(reference) else "imageTag": reference}
        found = await self._api.call("ecr", "batch_get_image", repositoryName=self._name, imageIds=[wanted])
        image = next(iter(found["images"]), None)
        return Manifest(image["imageManifest"].encode(), image["imageManifestMediaType"]) if image else None

    async def put(self, reference: str, manifest: Manifest) -> None:
        former = await self.get(reference)
        if former and former.content == manifest.content:
            return
        try:
            await self._put(manifest, **({} if DIGEST.fullmatch(reference) else {"imageTag": reference}))
        except AwsError as error:
            raise Refused(
                "TAG_INVALID" if "AlreadyExists" in error.code else "MANIFEST_INVALID", error.message
            ) from None
        if former and not await self.get(digest_of(former.content)):  # moto drops what loses its last tag
            await self._put(former)

    async def tags(self) -> list[str]:
        return [each["imageTag"] for each in await self._image_ids() if each.get("imageTag")]

    async def digests(self) -> set[str]:
        return {each["imageDigest"] for each in await self._image_ids()}

    async def _image_ids(self) -> list[Obj]:
        return await self._api.paginate("ecr", "list_images", "imageIds", repositoryName=self._name)

    async def _put(self, manifest: Manifest, **tag: str) -> None:
        image = {
            "imageManifest": manifest.content.decode(),
            "imageManifestMediaType": manifest.media_type,
            "imageDigest": digest_of(manifest.content),
        }
        await self._api.call("ecr", "put_image", repositoryName=self._name, **image, **tag)
