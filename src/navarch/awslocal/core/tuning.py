"""Settings of the box's own process, which cannot be taken back: moto takes less memory, and reaches nothing outside."""

from __future__ import annotations

import gzip
import json
import os
import sys
import threading
from contextlib import suppress
from typing import Any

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
    import botocore.loaders

    botocore.loaders.Loader.FILE_LOADER_CLASS = _ModelLoader  # pyright: ignore[reportAttributeAccessIssue]
    from moto.utilities import utils

    load = utils.load_resource
    utils.load_resource = lambda resource: [] if "instance_type_offerings" in resource else load(resource)
    from moto.ec2.models.instance_types import INSTANCE_TYPE_OFFERINGS

    for kind, regions in INSTANCE_TYPE_OFFERINGS.items():
        INSTANCE_TYPE_OFFERINGS[kind] = _Offerings(kind, set(regions), load)


class _ModelLoader:
    def exists(self, file_path: str) -> bool:
        return any(os.path.isfile(file_path + suffix) for suffix in (".json", ".json.gz"))

    def load_file(self, file_path: str) -> Any:
        for suffix, opened in ((".json", open), (".json.gz", gzip.open)):
            with suppress(FileNotFoundError), opened(file_path + suffix, "rb") as file:
                return json.load(file, object_hook=_undocumented)
        return None


def _undocumented(value: dict[str, Any]) -> dict[str, Any]:
    if isinstance(value.get("documentation"), str):
        del value["documentation"]
    return value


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
