"""What the controllers of volumes decide, and what EC2 is asked for."""

from __future__ import annotations

from typing import Any

import pytest
from tests.support.aws import SPEC

from navarch.api.storage.matching import PROVISIONED_BY, SELECTED_NODE
from navarch.api.storage.migration import AWS_EBS, EBS_DRIVER, EBS_ZONE
from navarch.cloud.aws import ebs_parameters
from navarch.cloud.aws.api import AwsApi
from navarch.cloud.aws.ebs import Ebs
from navarch.cloud.aws.ebs_parameters import GIB
from navarch.cloud.provider import Disk, DiskRequest, RefusedError
from navarch.cloud.volumes import attacher, deleter, provisioner, resizer, snapshots, zones
from navarch.cloud.volumes.common import Answer
from navarch.controlloop.plan import Patch, Plan, RecordEvent, Run
from navarch.machinery.types import Key, Obj

EBS = Ebs(AwsApi(SPEC))
NODES = {"a": "z-a", "b": "z-b", "new": ""}
SNAPSHOT = {"apiGroup": "snapshot.storage.k8s.io", "kind": "VolumeSnapshot", "name": "s"}


def made(spec: Obj, status: Obj | None = None, **metadata: Any) -> Obj:
    named = {"name": "c", "namespace": "n", "uid": "u", "resourceVersion": "1"}
    return {"metadata": named | metadata, "spec": spec, "status": status or {}}


def claim(node: str = "", **spec: Any) -> Obj:
    asked = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "2Gi"}}, **spec}
    return made(asked, finalizers=[provisioner.PROVISIONING], annotations={SELECTED_NODE: node} if node else {})


def only_in(*names: str) -> Obj:
    return {"allowedTopologies": [{"matchLabelExpressions": [{"key": EBS_ZONE, "values": [*names]}]}]}


def runs(plan: Plan) -> list[Run]:
    return [action for action in plan.actions if isinstance(action, Run)]


def request(parameters: Obj) -> DiskRequest:
    return DiskRequest(name="pvc-u", claim=Key("n", "c"), zone="z", size=4 * GIB - 1, parameters=parameters)


@pytest.mark.parametrize(
    ("asking", "fields", "zone"),
    [
        (claim("b"), {}, "z-b"),
        (claim(), only_in("z-b", "z-c"), "z-b"),
        (claim(), only_in("z-c"), "z-c"),
        (claim(), {"provisioner": AWS_EBS, "parameters": {"Zones": "z-x, z-a"}}, "z-a"),
    ],
)
def test_a_disk_is_made_where_it_can_be_used(asking: Obj, fields: Obj, zone: str) -> None:
    observed = provisioner.Observed(asking, {"provisioner": EBS_DRIVER, **fields}, zones=NODES)
    (run,) = runs(provisioner.Provisioner(EBS).reconcile(observed, 0))
    assert run.arguments == (DiskRequest(name="pvc-u", claim=Key("n", "c"), zone=zone, size=2 * GIB),)


@pytest.mark.parametrize(
    ("asking", "fields", "why", "rescheduled"),
    [
        (claim("gone"), {}, "not found", True),
        (claim("a"), only_in("z-b"), "does not allow", True),
        (claim("new"), {}, "no driver", False),
        (claim(accessModes=["ReadWriteMany"]), {}, "ReadWriteMany is not supported", False),
        (claim(dataSourceRef={"kind": "PersistentVolumeClaim", "name": "x"}), {}, "does not clone", False),
        (claim(dataSourceRef=SNAPSHOT), {}, '"s" not found', False),
        (claim(), {"provisioner": AWS_EBS, "parameters": {"zone": "z-a"}, **only_in("z-a")}, "simultaneously", False),
    ],
)
def test_a_claim_that_can_have_no_disk_is_told_why(asking: Obj, fields: Obj, why: str, rescheduled: bool) -> None:
    observed = provisioner.Observed(asking, {"provisioner": EBS_DRIVER, **fields}, zones=NODES)
    event, *rest = provisioner.Provisioner(EBS).reconcile(observed, 0).actions
    assert isinstance(event, RecordEvent)
    assert why in event.message
    assert [type(each) for each in rest] == [Patch] * rescheduled


def test_the_pods_of_a_set_take_the_zones_in_turn() -> None:
    chosen = [[zones.spread(f"{use}-db-{number}", "abc") for number in range(3)] for use in ("data", "logs")]
    assert chosen[0] == chosen[1]
    assert sorted(chosen[0]) == ["a", "b", "c"]


@pytest.mark.parametrize(
    ("spec", "status", "why"),
    [
        ({"volumeSnapshotRef": {"uid": "somebody else's"}}, {}, "not Ready"),
        ({}, {"readyToUse": False}, "not Ready"),
        ({}, {"restoreSize": 3 * GIB}, "less than"),
        ({"driver": "other"}, {}, "of driver other"),
        ({"sourceVolumeMode": "Block"}, {}, "another volume mode"),
    ],
)
def test_not_every_snapshot_can_be_restored(spec: Obj, status: Obj, why: str) -> None:
    content = made({"driver": EBS_DRIVER, "volumeSnapshotRef": {"uid": "u"}, **spec}, {"readyToUse": True, **status})
    with pytest.raises(ValueError, match=why):
        snapshots.handle_for(claim(dataSourceRef=SNAPSHOT), made({}), content, EBS_DRIVER)


@pytest.mark.parametrize(
    ("by", "policy", "phase", "attached", "deleted"),
    [
        (EBS_DRIVER, "Delete", "Released", False, True),
        (AWS_EBS, "Delete", "Released", False, True),
        (EBS_DRIVER, "Delete", "Released", True, False),
        (EBS_DRIVER, "Delete", "Bound", False, False),
        (EBS_DRIVER, "Retain", "Released", False, False),
        ("", "Delete", "Released", False, False),
    ],
)
def test_which_disks_are_deleted(by: str, policy: str, phase: str, attached: bool, deleted: bool) -> None:
    source = {"driver": EBS_DRIVER, "volumeHandle": "vol-1"}
    spec = {"csi": source, "persistentVolumeReclaimPolicy": policy, "claimRef": {"name": "c"}}
    volume = made(spec, {"phase": phase}, annotations={PROVISIONED_BY: by})
    assert (
        runs(deleter.Deleter(EBS).reconcile(deleter.Observed(volume, attached), 0))
        == [Run("delete", ("vol-1",))] * deleted
    )


@pytest.mark.parametrize(
    "answer", [Answer(Disk(id="vol-1", zone="z", size=1, attachments={"i-1": False})), Answer(None, "throttled")]
)
def test_an_attachment_stays_until_its_disk_is_known_to_be_detached(answer: Answer[Disk]) -> None:
    going = made({}, deletionTimestamp="now", finalizers=[attacher.finalizer_of(EBS_DRIVER)])
    plan = attacher.Attacher(EBS).reconcile(attacher.Observed(going, made({}), "i-1", answer), 0)
    assert plan.again or plan.requeue_after
    assert all(isinstance(action, Patch) and action.subresource == "status" for action in plan.actions)


def test_a_raw_device_needs_no_node_to_grow_and_a_refusal_is_final() -> None:
    volume = made({"capacity": {"storage": "2Gi"}, "volumeMode": "Block"})
    controller, observed = resizer.Resizer(EBS), resizer.Observed(claim(), volume)
    done, refused = (
        controller.reconcile(observed, 0).actions[0],
        controller.failed(observed, Plan(), RefusedError("no"), 0).actions[1],
    )
    assert isinstance(done, Patch)
    assert done.patch["status"] == {
        "capacity": {"storage": "2Gi"},
        "conditions": None,
        "allocatedResourceStatuses": None,
    }
    assert isinstance(refused, Patch)
    assert refused.patch["status"]["allocatedResourceStatuses"] == {"storage": "ControllerResizeInfeasible"}


@pytest.mark.parametrize(
    ("parameters", "settings"),
    [
        ({}, {}),
        ({"iopsPerGB": "10", "Throughput": "250"}, {"Iops": 3000, "Throughput": 250}),
        ({"type": "io1", "iopsPerGB": "100"}, {"VolumeType": "io1", "Iops": 200}),
        ({"type": "io2", "iopsPerGB": "1", "allowAutoIOPSPerGBIncrease": "true"}, {"VolumeType": "io2", "Iops": 100}),
        ({"type": "gp2", "iopsPerGB": "10", "fsType": "xfs"}, {"VolumeType": "gp2"}),
        ({"encrypted": "true", "kmsKeyId": "key"}, {"Encrypted": True, "KmsKeyId": "key"}),
    ],
)
def test_parameters_become_those_of_ec2(parameters: Obj, settings: Obj) -> None:
    usual = {"AvailabilityZone": "z", "VolumeType": "gp3", "Size": 4}
    assert ebs_parameters.volume_settings(request(parameters)) == usual | settings


@pytest.mark.parametrize(
    "parameters",
    [
        {"colour": "red"},
        {"iops": "many"},
        {"encrypted": "yes"},
        {"type": "io1"},
        {"type": "io1", "iops": "99"},
        {"iops": "3000", "iopsPerGB": "3"},
        {"type": "gp2", "throughput": "200"},
        {"tagSpecification_1": "team"},
        {"tagSpecification_1": "CSIVolumeName=other"},
        {"tagSpecification_1": "a={{ .PVCName | toUpper }}"},
    ],
)
def test_bad_parameters_are_refused(parameters: Obj) -> None:
    with pytest.raises(RefusedError):
        _ = ebs_parameters.volume_settings(request(parameters)), ebs_parameters.volume_tags(request(parameters))


def test_tags_may_name_the_claim() -> None:
    assert ebs_parameters.volume_tags(request({"tagSpecification_1": "of={{ .PVCNamespace }}/{{.PVCName}}"})) == {
        "of": "n/c"
    }
