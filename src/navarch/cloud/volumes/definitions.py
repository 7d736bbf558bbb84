"""The CustomResourceDefinitions of VolumeSnapshot, its content and its class."""

from __future__ import annotations

from navarch.api.apiextensions.builders import AGE, APPROVAL, TEXT, checked, column, custom_resource, record, root, word
from navarch.client.interface import Resource
from navarch.client.resources import VOLUME_SNAPSHOT_CLASSES, VOLUME_SNAPSHOT_CONTENTS, VOLUME_SNAPSHOTS
from navarch.machinery.types import Obj

TIME: Obj = TEXT | {"format": "date-time"}
COUNT: Obj = {"type": "integer", "format": "int64"}
READY: Obj = {"type": "boolean", "description": "Whether a volume can be made of the snapshot."}
ERROR = record("What went wrong last. It is tried again.", message=TEXT, time=TIME)
POLICY = word("Whether the driver's snapshot goes with the VolumeSnapshot.", "Delete", "Retain")
READY_COLUMN = column("ReadyToUse", ".status.readyToUse") | {"type": "boolean"}
CLASS_COLUMN = ".spec.volumeSnapshotClassName"


def _text(description: str) -> Obj:
    return TEXT | {"description": description}


def _source(description: str, **choices: Obj) -> Obj:
    one, other = choices
    only_one = f"exactly one of {one} and {other} must be set"
    either = checked(record(description, **choices), f"has(self.{one}) != has(self.{other})", only_one)
    return checked(either, "self == oldSelf", "source is immutable")


def _snapshot() -> Obj:
    source = _source(
        "Where the snapshot comes from.",
        persistentVolumeClaimName=_text("The claim of which a snapshot is to be taken."),
        volumeSnapshotContentName=_text("The content of a snapshot that exists already."),
    )
    spec = record("What is asked for.", ["source"], source=source, volumeSnapshotClassName=_text("Its class."))
    status = record(
        "What has become of it.",
        boundVolumeSnapshotContentName=TEXT,
        creationTime=TIME,
        readyToUse=READY,
        restoreSize={"x-kubernetes-int-or-string": True, "description": "The least size of a volume made of it."},
        error=ERROR,
        volumeGroupSnapshotName=TEXT,
    )
    columns = [
        READY_COLUMN,
        column("SourcePVC", ".spec.source.persistentVolumeClaimName"),
        column("SourceSnapshotContent", ".spec.source.volumeSnapshotContentName"),
        column("RestoreSize", ".status.restoreSize"),
        column("SnapshotClass", CLASS_COLUMN),
        column("SnapshotContent", ".status.boundVolumeSnapshotContentName"),
        column("CreationTime", ".status.creationTime") | {"type": "date"},
    ]
    schema = root("A user's request for a snapshot of a volume.", spec=spec, status=status)
    return _definition(VOLUME_SNAPSHOTS, "VolumeSnapshot", ["vs"], schema, columns)


def _content() -> Obj:
    fields = dict.fromkeys(("apiVersion", "fieldPath", "kind", "name", "namespace", "resourceVersion", "uid"), TEXT)
    spec = record(
        "Which snapshot it is, and whose.",
        ["deletionPolicy", "driver", "source", "volumeSnapshotRef"],
        deletionPolicy=POLICY,
        driver=TEXT,
        source=_source(
            "Where the snapshot comes from.",
            volumeHandle=_text("The driver's ID of the volume of which a snapshot is to be taken."),
            snapshotHandle=_text("The driver's ID of a snapshot that exists already."),
        ),
        sourceVolumeMode=_text("The volumeMode of that volume."),
        volumeSnapshotClassName=TEXT,
        volumeSnapshotRef=record("The VolumeSnapshot that it is for.", ["name", "namespace"], **fields),
    )
    status = record(
        "What the driver says of it.",
        snapshotHandle=TEXT,
        creationTime=COUNT | {"description": "Nanoseconds since 1970."},
        readyToUse=READY,
        restoreSize=COUNT | {"minimum": 0},
        error=ERROR,
        volumeGroupSnapshotHandle=TEXT,
    )
    columns = [
        READY_COLUMN,
        column("RestoreSize", ".status.restoreSize") | {"type": "integer"},
        column("DeletionPolicy", ".spec.deletionPolicy"),
        column("Driver", ".spec.driver"),
        column("VolumeSnapshotClass", CLASS_COLUMN),
        column("VolumeSnapshot", ".spec.volumeSnapshotRef.name"),
        column("VolumeSnapshotNamespace", ".spec.volumeSnapshotRef.namespace"),
    ]
    schema = root("A snapshot that a driver keeps.", spec=spec, status=status)
    return _definition(VOLUME_SNAPSHOT_CONTENTS, "VolumeSnapshotContent", ["vsc", "vscs"], schema, columns)


def _class() -> Obj:
    parameters = {"type": "object", "additionalProperties": TEXT, "description": "For the driver."}
    schema = root("How a driver takes snapshots.", driver=TEXT, deletionPolicy=POLICY, parameters=parameters)
    schema |= {"required": ["deletionPolicy", "driver"]}
    columns = [column("Driver", ".driver"), column("DeletionPolicy", ".deletionPolicy")]
    return _definition(VOLUME_SNAPSHOT_CLASSES, "VolumeSnapshotClass", ["vsclass", "vsclasses"], schema, columns)


def _definition(resource: Resource, kind: str, short: list[str], schema: Obj, columns: list[Obj]) -> Obj:
    return custom_resource(
        resource.group,
        {"kind": kind, "plural": resource.plural, "shortNames": short},
        schema,
        versions=[resource.version],
        columns=[*columns, AGE],
        scope="Namespaced" if resource.namespaced else "Cluster",
        annotations={APPROVAL: "https://github.com/kubernetes-csi/external-snapshotter/pull/814"},
    )


def definitions() -> list[Obj]:
    return [_class(), _content(), _snapshot()]
