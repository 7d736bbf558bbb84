"""Settings of the box's own process, which cannot be taken back: moto takes less memory, and reaches nothing outside."""

from __future__ import annotations

import importlib
import json
import os
import sys
import threading
from collections.abc import Callable
from functools import cache
from pathlib import Path
from typing import Any

import orjson

from navarch.cloud.aws import models
from navarch.machinery.types import Obj

THREAD = "moto"
OUTSIDE = frozenset(
    {"socket.connect", "socket.sendto", "socket.sendmsg", "socket.getaddrinfo", "socket.gethostbyname"}
    | {"subprocess.Popen", "os.system", "os.exec", "os.posix_spawn", "os.fork"}
)
"""Python's audit events for what leaves the process."""


def confine_moto() -> None:
    """Refuses moto's thread the network and other programs, whichever operation should ask for them."""

    def judge(event: str, _: object) -> None:
        if event in OUTSIDE and threading.current_thread().name.startswith(THREAD):
            raise PermissionError(f"moto may not leave the box ({event})")

    sys.addaudithook(judge)


def load_moto_lean() -> None:
    """Loads moto without the documentation in AWS's models, and without what EC2 offers in regions that nobody uses."""
    for name in [name for name in os.environ if name.startswith(("AWS_", "MOTO_"))]:
        del os.environ[name]
    loaders: Any = importlib.import_module("botocore.loaders")
    loaders.Loader.FILE_LOADER_CLASS = _SharedFiles
    loaders.Loader.load_service_model = models.sparing(loaders.Loader.load_service_model)
    importlib.import_module("moto.core.loaders").Loader.FILE_LOADER_CLASS = models.Files  # it changes what it has read
    utils: Any = importlib.import_module("moto.utilities.utils")
    usual, folder = utils.load_resource, Path(utils.__file__).parents[1]

    def load(resource: str) -> Any:
        return json.loads(models.text_of(str(folder / resource.removesuffix(".json"))) or b"null", object_hook=_alike())

    def while_importing(resource: str) -> Any:
        if "instance_type_offerings" in resource:
            return []
        return load(resource) if resource.endswith("instance_types.json") else usual(resource)

    utils.load_resource = while_importing
    offerings = importlib.import_module("moto.ec2.models.instance_types").INSTANCE_TYPE_OFFERINGS
    for kind, regions in offerings.items():
        offerings[kind] = _Offerings(kind, set(regions), load)


def _lean(value: Obj) -> Obj:
    """Returns an object with one copy of each word."""
    for key, each in value.items():
        if type(each) is str:
            value[key] = sys.intern(each)
    return value


def _alike() -> Callable[[Obj], Obj]:
    """Returns a function that makes one object of those that are equal, for data that nobody changes."""
    seen: dict[bytes, Obj] = {}
    return lambda value: seen.setdefault(orjson.dumps(value), _lean(value))


class _SharedFiles(models.Files):
    """moto makes many sessions, and each would have models of its own."""

    load_file: Any = staticmethod(cache(models.Files().load_file))


class _Offerings(dict[str, Any]):
    """The instance types of each region, read when they are asked for."""

    def __init__(self, kind: str, regions: set[str], load: Any) -> None:
        super().__init__()
        self._kind, self._regions, self._load = kind, regions, load

    def __missing__(self, region: str) -> Any:
        if region not in self._regions:
            raise KeyError(region)
        offered = self._load(f"ec2/resources/instance_type_offerings/{self._kind}/{region}.json")
        self[region] = [{**each, "LocationType": self._kind} for each in offered]
        return self[region]

    def get(self, region: str, default: Any = None, /) -> Any:  # pyright: ignore[reportIncompatibleMethodOverride]
        return self[region] if region in self._regions else default
