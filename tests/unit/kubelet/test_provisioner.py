"""Volumes made on demand: their folders come before them, and go before them."""

from __future__ import annotations

from pathlib import Path
from typing import Any

from navarch.api.well_known import LOCAL_PROVISIONER as PROVISIONER
from navarch.controlloop.plan import Create, Delete, Plan, RecordEvent, Run
from navarch.kubelet.volumes.provisioner import LocalProvisioner, Observed, ObservedClaim

Obj = dict[str, Any]
CLASS: Obj = {"metadata": {"name": "standard"}, "provisioner": PROVISIONER, "volumeBindingMode": "WaitForFirstConsumer"}
CHOSEN = {"volume.kubernetes.io/selected-node": "n", "volume.kubernetes.io/storage-provisioner": PROVISIONER}
CLAIM: Obj = {
    "metadata": {"name": "c", "namespace": "ns", "uid": "u", "resourceVersion": "1", "annotations": CHOSEN},
    "spec": {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}},
}


async def carried_out(provisioner: LocalProvisioner, observed: Observed) -> Plan:
    """The plan for an observation, of which what is done here is done."""
    plan = provisioner.reconcile(observed, 0.0)
    for action in plan.actions:
        if isinstance(action, Run):
            await getattr(provisioner, action.name)(*action.arguments)
    return plan


async def test_a_folder_comes_and_goes_with_its_volume(tmp_path: Path) -> None:
    provisioner = LocalProvisioner(("n",), tmp_path)
    plan = await carried_out(provisioner, ObservedClaim(CLAIM, CLASS, None))
    (made,) = [action.object for action in plan.actions if isinstance(action, Create)]
    folder = Path(made["spec"]["local"]["path"])
    assert folder.parent == tmp_path and folder.stat().st_mode & 0o777 == 0o777
    (folder / "file").write_text("x")
    released = {**made, "metadata": {**made["metadata"], "uid": "v", "resourceVersion": "1"}}
    plan = await carried_out(provisioner, {**released, "status": {"phase": "Released"}})
    assert isinstance(plan.actions[-1], Delete) and not folder.exists()


def test_what_fails_is_told_of_the_claim_or_the_volume(tmp_path: Path) -> None:
    provisioner, claim = LocalProvisioner(("n",), tmp_path), ObservedClaim(CLAIM, CLASS, None)
    (told,) = provisioner.failed(claim, provisioner.reconcile(claim, 0.0), OSError("disk full"), 0.0).actions
    assert isinstance(told, RecordEvent) and told.reason == "ProvisioningFailed"
    assert told.message == 'failed to provision volume with StorageClass "standard": disk full'
    volume: Obj = {"metadata": {"name": "v"}, "spec": {"persistentVolumeReclaimPolicy": "Delete"}}
    (told,) = provisioner.failed(volume, Plan(), OSError("mounted"), 0.0).actions
    assert isinstance(told, RecordEvent) and (told.reason, told.message) == ("VolumeFailedDelete", "mounted")
