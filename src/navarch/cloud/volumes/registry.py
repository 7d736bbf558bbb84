"""The controllers of a cloud's volumes."""

from __future__ import annotations

from typing import Any

from navarch.cloud.provider import Volumes
from navarch.cloud.volumes.attacher import Attacher
from navarch.cloud.volumes.deleter import Deleter
from navarch.cloud.volumes.provisioner import Provisioner
from navarch.cloud.volumes.resizer import Resizer
from navarch.cloud.volumes.snapshots import SnapshotController, SourceProtection
from navarch.cloud.volumes.snapshotter import Snapshotter


def controllers(volumes: Volumes) -> list[Any]:
    return [
        Provisioner(volumes),
        Deleter(volumes),
        Attacher(volumes),
        Resizer(volumes),
        Snapshotter(volumes),
        SnapshotController(),
        SourceProtection(),
    ]
