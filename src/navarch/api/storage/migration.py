"""CSI migration: volumes of the old plugin for EBS are read as those of its CSI driver. Source: csi-translation-lib."""

from __future__ import annotations

from collections.abc import Callable

from navarch.machinery.types import Obj

AWS_EBS, EBS_DRIVER, EBS_SOURCE = "kubernetes.io/aws-ebs", "ebs.csi.aws.com", "awsElasticBlockStore"
EBS_ZONE = f"topology.{EBS_DRIVER}/zone"


def driver_of(provisioner: str) -> str:
    return EBS_DRIVER if provisioner == AWS_EBS else provisioner


def as_csi(volume: Obj) -> Obj:
    """Returns a persistent volume with a `csi` source in place of the old one; any other as it is."""
    spec = volume["spec"]
    if not spec.get(EBS_SOURCE):
        return volume
    rest = {field: value for field, value in spec.items() if field != EBS_SOURCE}
    return {**volume, "spec": {**rest, "csi": _source(spec[EBS_SOURCE])}}


def inline_volume(volume: Obj) -> Obj | None:
    """Returns the persistent volume that stands for a disk which a pod names itself. It is not stored, and has no uid."""
    if not volume.get(EBS_SOURCE):
        return None
    return _unstored({"csi": _source(volume[EBS_SOURCE]), "accessModes": ["ReadWriteOnce"]})


def inline_volumes(pod: Obj) -> list[Obj]:
    return [made for volume in pod["spec"].get("volumes") or () if (made := inline_volume(volume))]


def attached_by(attachment: Obj, get_volume: Callable[[str, str], Obj | None]) -> Obj | None:
    """Returns the volume of a VolumeAttachment, as its driver sees it. `get_volume` takes a namespace and a name."""
    source = attachment["spec"].get("source") or {}
    if name := source.get("persistentVolumeName"):
        return as_csi(volume) if (volume := get_volume("", name)) else None
    spec = source.get("inlineVolumeSpec") or {}
    return _unstored(spec) if spec.get("csi") else None


def attached_name(attachment: Obj) -> str:
    """Returns the name of a VolumeAttachment's volume, stored or not; "" where it has none."""
    if name := attachment["spec"]["source"].get("persistentVolumeName"):
        return name
    volume = attached_by(attachment, lambda namespace, name: None)
    return volume["metadata"]["name"] if volume else ""


def _unstored(spec: Obj) -> Obj:
    return {"metadata": {"name": f"{spec['csi'].get('driver')}-{spec['csi'].get('volumeHandle')}"}, "spec": spec}


def _source(old: Obj) -> Obj:
    """The ID may be written as `aws://ZONE/vol-123`. It becomes the name of a folder, so it keeps no slash."""
    return {
        "driver": EBS_DRIVER,
        "volumeHandle": old["volumeID"].rstrip("/").rpartition("/")[2],
        "fsType": old.get("fsType") or "",
        "readOnly": bool(old.get("readOnly")),
        "volumeAttributes": {"partition": str(old.get("partition") or 0)},
    }
