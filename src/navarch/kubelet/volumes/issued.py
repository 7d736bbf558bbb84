"""Fetches the parts of projected volumes that the node must ask for: tokens, authorities to trust, and certificates."""

from __future__ import annotations

from collections.abc import Callable, Mapping

from navarch.client.interface import Client
from navarch.kubelet.volumes.expansion import Emit
from navarch.kubelet.volumes.pod_certificates import PodCertificates
from navarch.kubelet.volumes.tokens import Tokens
from navarch.kubelet.volumes.trust_bundles import TrustBundles
from navarch.machinery.clock import World
from navarch.machinery.types import Obj


class Issued:
    """`changed` is called with the uid of a pod whose volumes have to be looked at again."""

    def __init__(self, client: Client, world: World, changed: Callable[[str], None], emit: Emit) -> None:
        self._tokens = Tokens(client, world)
        self._bundles = TrustBundles(client, world, changed)
        self._certificates = PodCertificates(client, world, changed, emit)

    async def of_volume(self, volume: Obj, pod: Obj) -> Mapping[int, Mapping[str, bytes]]:
        """Returns path -> contents for each source that is answered here, by its place. Raises VolumeError."""
        found: dict[int, Mapping[str, bytes]] = {}
        for index, source in enumerate(volume["projected"].get("sources") or []):
            if part := source.get("serviceAccountToken"):
                found[index] = {part["path"]: (await self._tokens.of_source(volume["name"], part, pod)).encode()}
            elif part := source.get("clusterTrustBundle"):
                found[index] = {part["path"]: await self._bundles.of_source(part, pod)}
            elif part := source.get("podCertificate"):
                found[index] = await self._certificates.of_source(volume["name"], index, part, pod)
        return found

    def forget(self, pod_uid: str) -> None:
        self._tokens.forget(pod_uid)
        self._bundles.forget(pod_uid)
        self._certificates.forget(pod_uid)

    async def stop(self) -> None:
        await self._bundles.stop()
        await self._certificates.stop()
