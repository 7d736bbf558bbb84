"""Getting a container's image: pull policy, credentials, back-off, and the events that tell of it.

An image that was loaded by hand is never pulled: no registry could refresh it, so `Always` is content with it.
"""

from __future__ import annotations

import asyncio
import base64
import fnmatch
from collections.abc import Awaitable, Callable, Collection, Iterable, Mapping
from typing import Any

import orjson

from navarch.kubelet.backoff import Backoff
from navarch.kubelet.cri import Cri, CriError
from navarch.kubelet.env import decoded
from navarch.kubelet.interfaces import Emit
from navarch.kubelet.pull_records import PullRecords, repository
from navarch.machinery.clock import World
from navarch.machinery.image_names import DEFAULT_REGISTRY, LEGACY_REGISTRY, normalised
from navarch.machinery.types import Obj

DOCKER_CONFIG = {"kubernetes.io/dockerconfigjson": ".dockerconfigjson", "kubernetes.io/dockercfg": ".dockercfg"}
PULLS_AT_ONCE = 5
BACKOFF_SHOWN_SECONDS = 2.0
"""After a failed pull the pod says that it waits for the next one."""


Auths = Callable[[str], Awaitable[list[dict[str, Any]]]]
"""A repository -> the CRI's AuthConfigs that the node itself has for it."""


async def no_auths(repository: str) -> list[dict[str, Any]]:
    return []


class ImageError(Exception):
    """A container cannot start for want of its image; `reason` is the waiting reason that its status shows."""

    def __init__(self, reason: str, message: str, retry: float) -> None:
        super().__init__(message)
        self.reason, self.message, self.retry = reason, message, retry


def credentials(image: str, secrets: Iterable[Obj]) -> list[dict[str, Any]]:
    """The CRI's AuthConfigs that the pull secrets hold for an image, those for the longest names of registries first."""
    found: list[tuple[str, Obj]] = []
    for secret in secrets:
        key = DOCKER_CONFIG.get(secret.get("type", ""))
        data = (secret.get("data") or {}).get(key or "")
        if not key or not data:
            continue
        try:
            config = orjson.loads(decoded(data))
        except (ValueError, orjson.JSONDecodeError):
            continue
        entries = config.get("auths") or {} if key == ".dockerconfigjson" else config
        found += entries.items()
    return docker_credentials(repository(normalised(image)), found)


def docker_credentials(name: str, entries: Iterable[tuple[str, Obj]]) -> list[dict[str, Any]]:
    """Picks the AuthConfigs for a repository from the servers and entries of docker's configuration files."""
    found = [(_place(server), _auth(entry)) for server, entry in entries]
    return [auth for place, auth in sorted(found, key=lambda each: each[0], reverse=True) if _serves(place, name)]


def serves(server: str, name: str) -> bool:
    """Whether credentials for a server, as docker's configuration files name it, are good for a repository."""
    return _serves(_place(server), name)


def _place(server: str) -> str:
    """A registry, with the beginning of a path where there is one, as docker's configuration files name it."""
    host, _, path = server.removeprefix("https://").removeprefix("http://").partition("/")
    for version in ("v1", "v2"):
        path = path.removeprefix(f"{version}/") if path != version else ""
    host = DEFAULT_REGISTRY if host in (LEGACY_REGISTRY, "registry-1.docker.io") else host
    return f"{host}/{path}"


def _serves(place: str, name: str) -> bool:
    """Whether credentials for a place are good for an image. `*.example.com` is any one name below it."""
    (pattern, _, prefix), (host, _, path) = place.partition("/"), name.partition("/")
    wanted, labels = pattern.split("."), host.split(".")
    return (
        len(wanted) == len(labels)
        and all(fnmatch.fnmatchcase(label, want) for label, want in zip(labels, wanted, strict=True))
        and path.startswith(prefix)
    )


def _auth(entry: Mapping[str, Any]) -> dict[str, Any]:
    user, password = entry.get("username", ""), entry.get("password", "")
    if not user and entry.get("auth"):
        user, _, password = base64.b64decode(entry["auth"]).decode(errors="replace").partition(":")
    return {"username": user, "password": password, "identity_token": entry.get("identitytoken", "")}


class ImageManager:
    """`loaded` answers the whole names of images that were loaded by hand; `records` say who may use those that were pulled."""

    def __init__(
        self,
        cri: Cri,
        world: World,
        emit: Emit,
        loaded: Callable[[], Collection[str]],
        records: PullRecords,
        auths: Auths = no_auths,
        pulls_at_once: int = PULLS_AT_ONCE,
        makers: Mapping[str, Callable[[bool], None]] | None = None,
    ) -> None:
        self._cri, self._world, self._emit, self._loaded, self.records = cri, world, emit, loaded, records
        self._auths = auths
        self._makers = makers or {}
        self._backoff = Backoff()
        self._raised: dict[str, float] = {}
        self._errors: dict[str, str] = {}
        self._pulls: dict[str, asyncio.Task[str]] = {}
        self._limit = asyncio.Semaphore(pulls_at_once)
        self._loading = asyncio.Lock()

    async def ensure(
        self, container: Obj, regarding: Obj, pod_uid: str, secrets: Iterable[Obj], pulling: Callable[[], None]
    ) -> str:
        """The runtime's reference of the container's image, pulled where need be; `pulling` is called before a pull,
        which may take long. Raises ImageError."""
        image: str = container.get("image", "")
        try:
            whole = normalised(image)
        except ValueError:
            message = f'Failed to apply default image tag "{image}": couldn\'t parse image name "{image}"'
            self._emit(regarding, "Warning", "InspectFailed", message)
            raise ImageError("InvalidImageName", message, 300.0) from None
        if whole in self._makers:
            pulling()
            return await self._make(whole, regarding)
        policy = container.get("imagePullPolicy", "IfNotPresent")
        present = await self._present(whole, image, regarding)
        by_hand = whole in self._loaded()
        auths = [*credentials(image, secrets), *await self._auths(repository(whole))]
        if present and (by_hand or (policy != "Always" and self.records.allows(present, whole, auths))):
            text = f'Container image "{image}" already present on machine and can be accessed by the pod'
            self._emit(regarding, "Normal", "Pulled", text)
            return present
        if policy == "Never":
            message = f'Container image "{image}" is not present with pull policy of Never'
            self._emit(regarding, "Warning", "ErrImageNeverPull", message)
            raise ImageError("ErrImageNeverPull", message, 10.0)
        pulling()
        return await self._pull(image, whole, regarding, f"{pod_uid}_{image}", auths)

    async def ensure_loaded(self, image: str, load: Callable[[], None]) -> None:
        """Has an image that no registry knows loaded again where somebody removed it. Raises CriError, RuntimeError, OSError."""
        if image and await self._cri.image(image) is None:
            async with self._loading:
                if await self._cri.image(image) is None:
                    await asyncio.to_thread(load)

    def forget(self, pod_uid: str) -> None:
        self._backoff.forget(f"{pod_uid}_")
        for table in (self._errors, self._raised):
            for key in [k for k in table if k.startswith(f"{pod_uid}_")]:
                del table[key]

    async def _make(self, image: str, regarding: Obj) -> str:
        async def make() -> None:
            async with self._loading:
                await asyncio.to_thread(self._makers[image], bool(await self._present(image, image, regarding)))

        try:
            await asyncio.shield(make())  # a thread cannot be cancelled, so it keeps the lock
        except (RuntimeError, OSError) as error:
            message = f'Container image "{image}" cannot be made: {error}'
            self._emit(regarding, "Warning", "ErrImageNeverPull", message)
            raise ImageError("ErrImageNeverPull", message, 10.0) from None
        return await self._present(image, image, regarding) or image

    async def _present(self, whole: str, image: str, regarding: Obj) -> str:
        try:
            found = await self._cri.image(whole)
        except CriError as error:
            message = f'Failed to inspect image "{image}": {error.rpc}'
            self._emit(regarding, "Warning", "InspectFailed", message)
            raise ImageError("ImageInspectError", message, error.retry) from None
        return found["id"] if found else ""

    async def _pull(self, image: str, whole: str, regarding: Obj, key: str, auths: list[dict[str, Any]]) -> str:
        now = self._world.monotonic()
        if wait := self._backoff.remaining(key, self._raised.get(key, 0.0), now):
            message = f'Back-off pulling image "{image}"'
            self._emit(regarding, "Normal", "BackOff", message)
            if key in self._errors:
                message = f"{message}: {self._errors[key]}"
            raise ImageError("ImagePullBackOff", message, wait)
        self._errors.pop(key, None)
        self._emit(regarding, "Normal", "Pulling", f'Pulling image "{image}"')
        try:
            reference = await self._shared_pull(whole, auths)
        except CriError as error:
            self._emit(regarding, "Warning", "Failed", f'Failed to pull image "{image}": {error.rpc}')
            self._backoff.failed(key, self._world.monotonic())
            self._raised[key] = self._world.monotonic()
            self._errors[key] = f"ErrImagePull: {error.rpc}"
            raise ImageError("ErrImagePull", error.rpc, BACKOFF_SHOWN_SECONDS) from None
        took = self._world.monotonic() - now
        size = ((await self._cri.image(whole)) or {}).get("size", 0)
        text = f'Successfully pulled image "{image}" in {took:.3f}s ({took:.3f}s including waiting). '
        self._emit(regarding, "Normal", "Pulled", f"{text}Image size: {size} bytes.")
        return reference

    async def _shared_pull(self, whole: str, auths: list[dict[str, Any]]) -> str:
        """One pull for all that want the same image without credentials of their own."""
        if auths:
            return await self._pull_with(whole, auths)
        task = self._pulls.get(whole)
        if task is None:
            task = self._pulls[whole] = asyncio.create_task(self._pull_with(whole, [{}]))
            task.add_done_callback(lambda done: self._pulled(whole, done))
        return await asyncio.shield(task)

    def _pulled(self, whole: str, done: asyncio.Task[str]) -> None:
        self._pulls.pop(whole, None)
        if not done.cancelled():
            done.exception()  # who asked for it may be gone: then nobody else looks

    async def _pull_with(self, whole: str, auths: list[dict[str, Any]]) -> str:
        async with self._limit:
            failure: CriError | None = None
            for auth in auths:
                try:
                    reference = await self._cri.pull_image(whole, auth or None)
                    self.records.pulled(reference, whole, auth or None)
                    return reference
                except CriError as error:
                    failure = error
            assert failure
            raise failure
