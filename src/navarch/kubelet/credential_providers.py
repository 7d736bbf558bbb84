"""Programs that know the credentials of registries: exec plugins of the kubelet (KEP 2133).

Source: pkg/credentialprovider/plugin. What a program answers is kept for as long as it says, per image, registry or for all.
"""

from __future__ import annotations

import asyncio
import logging
import os
import shutil
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, NamedTuple

import orjson

from navarch.kubelet.image_manager import docker_credentials, serves
from navarch.machinery import durations
from navarch.machinery.clock import World
from navarch.machinery.decode import parse_yaml
from navarch.machinery.types import Obj

log = logging.getLogger(__name__)
KIND = "CredentialProviderConfig"
CONFIG_VERSIONS = tuple(f"kubelet.config.k8s.io/{version}" for version in ("v1", "v1beta1", "v1alpha1"))
VERSIONS = tuple(f"credentialprovider.kubelet.k8s.io/{version}" for version in ("v1", "v1beta1", "v1alpha1"))
FIELDS = {"name", "matchImages", "defaultCacheDuration", "apiVersion", "args", "env"}
PLUGIN_SECONDS = 60.0
REMEMBERED = 1000
Auth = dict[str, Any]


class BadConfiguration(ValueError):
    """A configuration cannot be followed; the text says what of it."""


class PluginFailure(Exception):
    """A program gave no answer that can be used. The text shows none of it: it may hold credentials."""


@dataclass(frozen=True, slots=True)
class Provider:
    program: Path
    version: str
    images: Sequence[str]
    """Names of registries and repositories, in which `*` stands for a part of a host's name."""
    keep: float
    """Seconds that an answer is kept where it does not say."""
    arguments: Sequence[str] = ()
    environment: Mapping[str, str] = field(default_factory=dict)


def read(configuration: Path, programs: Path) -> list[Provider]:
    """The providers of a CredentialProviderConfig. Raises BadConfiguration and OSError."""
    content: Any = parse_yaml(configuration.read_bytes())
    if not isinstance(content, dict) or content.get("kind") != KIND or content.get("apiVersion") not in CONFIG_VERSIONS:
        raise BadConfiguration(f"{configuration} is no {KIND}")
    listed: list[Obj] = content.get("providers") or []
    if not listed:
        raise BadConfiguration("providers: Required value: at least 1 item in plugins is required")
    if len({each.get("name") for each in listed}) != len(listed):
        raise BadConfiguration("providers.name: Duplicate value")
    return [_provider(each, programs) for each in listed]


def _provider(given: Obj, programs: Path) -> Provider:
    name, version = given.get("name") or "", given.get("apiVersion") or ""
    if not name or "/" in name or " " in name or name in (".", ".."):
        raise BadConfiguration(f'providers.name: Invalid value: "{name}"')
    if unknown := sorted(given.keys() - FIELDS):
        raise BadConfiguration(f"providers[{name}].{unknown[0]} is not supported")
    if version not in VERSIONS:
        raise BadConfiguration(f'providers.apiVersion: Unsupported value: "{version}"')
    if not given.get("matchImages"):
        raise BadConfiguration("providers.matchImages: Required value: at least 1 item in matchImages is required")
    if given.get("defaultCacheDuration") is None:
        raise BadConfiguration("providers.defaultCacheDuration: Required value")
    program = shutil.which(programs / name)
    if program is None:
        raise BadConfiguration(f"plugin binary executable {programs / name} did not exist")
    try:
        keep = durations.parse(given["defaultCacheDuration"])
    except (ValueError, TypeError) as error:
        raise BadConfiguration(f"providers.defaultCacheDuration: {error}") from None
    environment = {each["name"]: each.get("value", "") for each in given.get("env") or ()}
    return Provider(Path(program), version, given["matchImages"], keep, given.get("args") or (), environment)


class Answer(NamedTuple):
    """The answer of a credential provider."""

    kind: str
    """What it holds for: this Image, all of its Registry, or everything (Global)."""
    keep: float
    auths: Mapping[str, Auth]


class CredentialProviders:
    """Asks the providers that an image matches, and reads the node's own file of credentials."""

    def __init__(self, providers: Sequence[Provider], world: World, docker_config: Path | None = None) -> None:
        self._world, self._docker_config = world, docker_config
        self._providers = [(provider, asyncio.Lock()) for provider in providers]
        self._kept: dict[tuple[int, str], tuple[float, Mapping[str, Auth]]] = {}
        """(number of a provider, what its answer holds for) -> (until when, the answer)."""

    async def auths(self, repository: str) -> list[Auth]:
        """The CRI's AuthConfigs for a repository (an image's whole name without tag and digest), the closest first."""
        found: dict[str, Auth] = {}
        for number, (provider, lock) in enumerate(self._providers):
            if any(serves(name, repository) for name in provider.images):
                try:
                    async with lock:  # who wants the same finds the answer kept
                        found |= await self._ask(number, provider, repository)
                except PluginFailure as error:
                    log.warning("no credentials for %s: %s", repository, error)
        provided = [found[name] for name in sorted(found, reverse=True) if serves(name, repository)]
        return [*provided, *(read_docker_config(self._docker_config, repository) if self._docker_config else ())]

    async def _ask(self, number: int, provider: Provider, repository: str) -> Mapping[str, Auth]:
        places = {"Image": repository, "Registry": repository.partition("/")[0], "Global": ""}
        now = self._world.monotonic()
        for place in places.values():
            until, kept = self._kept.get((number, place), (0.0, {}))
            if until > now:
                return kept
        answer = read_answer(provider, await _run(provider, repository))
        if answer.keep > 0:
            if len(self._kept) >= REMEMBERED:
                self._kept.clear()
            self._kept[number, places[answer.kind]] = now + answer.keep, answer.auths
        return answer.auths


def read_docker_config(file: Path, repository: str) -> list[Auth]:
    """Returns the credentials that a config.json has for a repository. A damaged file has none, and the log says so."""
    try:
        return docker_credentials(repository, orjson.loads(file.read_bytes())["auths"].items())
    except FileNotFoundError:
        pass
    except (OSError, ValueError, KeyError, TypeError, AttributeError) as error:
        log.warning("%s gives no credentials: %s", file, type(error).__name__)  # its text may show some
    return []


async def _run(provider: Provider, repository: str) -> bytes:
    """Returns what a program answers to a CredentialProviderRequest. Raises PluginFailure."""
    request = {"kind": "CredentialProviderRequest", "apiVersion": provider.version, "image": repository}
    what = f"error execing credential provider plugin {provider.program.name} for image {repository}"
    try:
        process = await asyncio.create_subprocess_exec(
            provider.program, *provider.arguments, env={**os.environ, **provider.environment},
            stdin=asyncio.subprocess.PIPE, stdout=asyncio.subprocess.PIPE, stderr=asyncio.subprocess.PIPE,
        )  # fmt: skip
    except OSError as error:
        raise PluginFailure(f"{what}: {error}") from None
    try:
        async with asyncio.timeout(PLUGIN_SECONDS):
            said, complaint = await process.communicate(orjson.dumps(request))
    except TimeoutError:
        process.kill()
        raise PluginFailure(f"{what}: context deadline exceeded") from None
    if process.returncode:
        raise PluginFailure(f"{what}: exit status {process.returncode}: {complaint.decode(errors='replace').strip()}")
    return said


def read_answer(provider: Provider, said: bytes) -> Answer:
    """A CredentialProviderResponse. Raises PluginFailure."""
    try:
        answer: Any = orjson.loads(said)
        version, kind, keep = answer["apiVersion"], answer.get("cacheKeyType", ""), answer.get("cacheDuration")
        listed: Mapping[str, Any] = answer.get("auth") or {}
        auths = {name: {"username": a["username"], "password": a["password"]} for name, a in listed.items()}
        seconds = provider.keep if keep is None else durations.parse(keep)
    except (ValueError, TypeError, KeyError, AttributeError):
        raise PluginFailure("error decoding credential provider plugin response from stdout") from None
    if version != provider.version:
        wrong = f"expected apiVersion:{provider.version}, actual apiVersion:{version}"
        raise PluginFailure(f"apiVersion from credential plugin response did not match {wrong}")
    if kind not in ("Image", "Registry", "Global"):
        raise PluginFailure(f"credential provider plugin did not return a valid cacheKeyType: {kind}")
    return Answer(kind, seconds, auths)
