"""The objects for volumes on AWS: the driver's own, two classes, and the rights of its controllers."""

from __future__ import annotations

from navarch.api.storage.matching import DEFAULT_CLASS, WAIT
from navarch.api.storage.migration import AWS_EBS, EBS_DRIVER
from navarch.client.interface import Resource
from navarch.client.resources import CSI_DRIVERS, STORAGE_CLASSES
from navarch.machinery.types import Obj

ROLE = "navarch:csi-controller"
SNAPSHOTS = "snapshot.storage.k8s.io"
RIGHTS = (
    ("", "persistentvolumes", "create patch delete"),
    ("", "persistentvolumeclaims persistentvolumeclaims/status", "patch"),
    ("", "events", "create patch"),
    ("storage.k8s.io", "volumeattachments volumeattachments/status", "patch"),
    (SNAPSHOTS, "volumesnapshots volumesnapshots/status volumesnapshotcontents/status", "patch"),
    (SNAPSHOTS, "volumesnapshotcontents", "create patch delete"),
)
"""Group, resources, verbs. They read from the caches that all controllers share."""


def _class(name: str, provisioner: str, parameters: Obj, annotations: Obj) -> Obj:
    return {
        "metadata": {"name": name, "annotations": annotations},
        "provisioner": provisioner,
        "parameters": {"type": name, **parameters},
        "reclaimPolicy": "Delete",
        "volumeBindingMode": WAIT,
        "allowVolumeExpansion": True,
    }


GIVEN_ONCE: tuple[tuple[Resource, Obj], ...] = (
    (CSI_DRIVERS, {"metadata": {"name": EBS_DRIVER}, "spec": {"attachRequired": True, "fsGroupPolicy": "File"}}),
    (STORAGE_CLASSES, _class("gp2", AWS_EBS, {"fsType": "ext4"}, {DEFAULT_CLASS[0]: "true"})),
    (STORAGE_CLASSES, _class("gp3", EBS_DRIVER, {"encrypted": "true"}, {})),
)
