"""Claims get EBS volumes: the controllers with their own rights, the scheduler and hollow nodes, and moto for EC2."""

from __future__ import annotations

from collections.abc import AsyncGenerator
from contextlib import AbstractAsyncContextManager, asynccontextmanager
from typing import Any

from tests.support.aws import SPEC, moto_api
from tests.support.cloud import cloud
from tests.support.hollow import cluster, hears, manifest, told, until
from tests.support.objects import claim

from navarch.api.storage.migration import EBS_DRIVER
from navarch.api.well_known import ZONE
from navarch.apiserver.server import ApiServer
from navarch.client.interface import Resource
from navarch.client.resources import (
    CSI_NODES,
    NODES,
    PODS,
    STORAGE_CLASSES,
    VOLUME_ATTACHMENTS,
    VOLUME_SNAPSHOT_CLASSES,
    VOLUME_SNAPSHOT_CONTENTS,
    VOLUME_SNAPSHOTS,
)
from navarch.client.resources import PERSISTENT_VOLUME_CLAIMS as CLAIMS
from navarch.client.resources import PERSISTENT_VOLUMES as VOLUMES
from navarch.cloud.aws.api import AwsApi, AwsError
from navarch.cloud.aws.ebs import Ebs
from navarch.cloud.volumes.snapshots import API_VERSION, DEFAULT_CLASS
from navarch.cluster.addons.objects import publish
from navarch.machinery.trees import get
from navarch.machinery.types import Obj
from navarch.node.spec import ClusterSpec

NS = "default"


class Forgetful(AwsApi):
    """Every change is done, and its answer is lost. With `blind`, nothing more is answered after that."""

    def __init__(self, real: AwsApi) -> None:
        super().__init__(real.spec)
        self.real, self.changes, self.blind = real, list[str](), False

    async def call(self, service: str, operation: str, /, **params: Any) -> Obj:
        if self.blind and self.changes:
            raise AwsError("Unavailable", "no answer", 503)
        answer = await self.real.call(service, operation, **params)
        if operation.startswith("describe"):
            return answer
        self.changes.append(operation)
        raise AwsError("ReadTimeoutError", "the answer was lost", 503)


class Account:
    """A provider with nothing but volumes, and what the test sees of it."""

    name, instances, routes, load_balancers = "aws", None, None, None

    def __init__(self, server: ApiServer, api: AwsApi) -> None:
        self.server, self.client, self.api, self.used = server, server.system, api, Forgetful(api)
        self.machines: dict[str, str] = {}

    @property
    def volumes(self) -> Ebs:
        return Ebs(self.used)

    def controllers(self) -> AbstractAsyncContextManager[None]:
        return cloud(self.server, lambda informers: self)

    async def disks(self) -> list[Obj]:
        ours = [{"Name": "tag:kubernetes.io/cluster/test", "Values": ["owned"]}]
        return await self.api.paginate("ec2", "describe_volumes", "Volumes", Filters=ours)

    async def shows(self, resource: Resource, name: str, *path: str, value: object = None) -> Obj:
        """Waits until a field has the value, or any."""

        async def found() -> Obj | None:
            obj = await self.client.get(resource, name, NS if resource.namespaced else "")
            return obj if (get(obj, *path) if value is None else get(obj, *path) == value) else None

        return await until(f"{name} has {'.'.join(path)} {value or ''}", found)

    async def has(self, count: int, resource: Resource, *path: str) -> None:
        async def counted() -> bool:
            items = (await self.client.list(resource)).items
            return len(items) == count and all(get(each, *path) for each in items)

        await until(f"there are {count} {resource.plural}", counted)


@asynccontextmanager
async def account() -> AsyncGenerator[Account]:
    """Two nodes, in zones a and b."""
    with moto_api() as api:
        async with cluster(2) as (server, _):
            await publish(server.system, ClusterSpec(aws=SPEC))
            made = Account(server, api)
            for node, zone in (("hollow-0", "us-east-1a"), ("hollow-1", "us-east-1b")):
                one = {"ImageId": "ami-12c6146b", "MinCount": 1, "MaxCount": 1, "Placement": {"AvailabilityZone": zone}}
                made.machines[node] = (await api.call("ec2", "run_instances", **one))["Instances"][0]["InstanceId"]
                await made.shows(NODES, node, "metadata")
                await server.system.patch(NODES, node, {"metadata": {"labels": {ZONE: zone}}})
                drivers = [{"name": EBS_DRIVER, "nodeID": made.machines[node], "topologyKeys": [ZONE]}]
                await server.system.create(CSI_NODES, {"metadata": {"name": node}, "spec": {"drivers": drivers}})
            yield made


def immediate(name: str, **fields: Any) -> Obj:
    return {"metadata": {"name": name}, "provisioner": EBS_DRIVER, **fields}


async def test_a_claim_is_served_grown_copied_and_deleted_though_every_answer_is_lost() -> None:
    async with account() as aws, aws.controllers():
        client = aws.client
        await client.create(CLAIMS, claim("data", "1500Mi"), NS)
        mount = [{"name": "v", "persistentVolumeClaim": {"claimName": "data"}}]
        await client.create(PODS, manifest("p", "1m", volumes=mount, nodeSelector={ZONE: "us-east-1b"}), NS)
        await aws.has(1, VOLUME_ATTACHMENTS, "status", "attached")
        (disk,), (volume,) = await aws.disks(), (await client.list(VOLUMES)).items
        assert (disk["VolumeType"], disk["Size"], disk["AvailabilityZone"]) == ("gp2", 2, "us-east-1b")
        assert [each["InstanceId"] for each in disk["Attachments"]] == [aws.machines["hollow-1"]]
        assert volume["spec"]["csi"] == {"driver": EBS_DRIVER, "volumeHandle": disk["VolumeId"], "fsType": "ext4"}
        assert get(
            volume, "spec", "nodeAffinity", "required", "nodeSelectorTerms", 0, "matchExpressions", 0, "values"
        ) == ["us-east-1b"]

        await client.patch(CLAIMS, "data", {"spec": {"resources": {"requests": {"storage": "3Gi"}}}}, NS)
        await aws.shows(CLAIMS, "data", "status", "allocatedResourceStatuses", "storage", value="NodeResizePending")
        await aws.shows(VOLUMES, volume["metadata"]["name"], "spec", "capacity", "storage", value="3Gi")

        metadata = {"name": "ebs", "annotations": {DEFAULT_CLASS: "true"}}
        kind = {"apiVersion": API_VERSION, "kind": "VolumeSnapshotClass", "metadata": metadata}
        await client.create(VOLUME_SNAPSHOT_CLASSES, {**kind, "driver": EBS_DRIVER, "deletionPolicy": "Delete"})
        kind = {"apiVersion": API_VERSION, "kind": "VolumeSnapshot", "metadata": {"name": "s"}}
        await client.create(VOLUME_SNAPSHOTS, {**kind, "spec": {"source": {"persistentVolumeClaimName": "data"}}}, NS)
        assert (await aws.shows(VOLUME_SNAPSHOTS, "s", "status", "readyToUse"))["status"]["restoreSize"] == "3Gi"
        await client.create(STORAGE_CLASSES, immediate("now"))
        source = {"apiGroup": VOLUME_SNAPSHOTS.group, "kind": "VolumeSnapshot", "name": "s"}
        await client.create(CLAIMS, claim("copy", "3Gi", storageClassName="now", dataSource=source), NS)
        await aws.shows(CLAIMS, "copy", "status", "phase", value="Bound")
        (snapshot,) = [each["SnapshotId"] for each in await aws.disks() if each.get("SnapshotId")]

        await client.delete(VOLUMES, volume["metadata"]["name"])  # before its claim, which must not leak the disk
        for resource, name in ((VOLUME_SNAPSHOTS, "s"), (PODS, "p"), (CLAIMS, "data"), (CLAIMS, "copy")):
            await client.delete(resource, name, NS)
        for resource in (VOLUME_SNAPSHOTS, VOLUME_SNAPSHOT_CONTENTS, VOLUME_ATTACHMENTS, CLAIMS, VOLUMES):
            await aws.has(0, resource)
        assert not await aws.disks()
        assert await Ebs(aws.api).get_snapshot(snapshot) is None
        once = ["attach_volume", "modify_volume", "create_snapshot", "detach_volume", "delete_snapshot"]
        assert sorted(each for each in aws.used.changes if each != "delete_volume") == sorted(
            [*once, *2 * ["create_volume"]]
        )


async def test_a_claim_that_is_deleted_during_a_crash_leaves_no_disk_and_a_retained_one_stays() -> None:
    async with account() as aws:
        client, aws.used.blind = aws.client, True
        await client.create(STORAGE_CLASSES, immediate("now", reclaimPolicy="Retain"))
        async with aws.controllers():
            await client.create(CLAIMS, claim("lost", storageClassName="now"), NS)
            await until("the disk is made", aws.disks)
            await hears(
                aws.server,
                "ProvisioningFailed",
                'failed to provision volume with StorageClass "now": Unavailable: no answer',
            )
        await client.delete(CLAIMS, "lost", NS)
        aws.used.blind = False
        async with aws.controllers():
            await aws.has(0, CLAIMS)
            assert not await aws.disks()

            await client.create(CLAIMS, claim("kept", storageClassName="now"), NS)
            name = (await aws.shows(CLAIMS, "kept", "status", "phase", value="Bound"))["spec"]["volumeName"]
            await client.delete(CLAIMS, "kept", NS)
            await aws.shows(VOLUMES, name, "status", "phase", value="Released")
            await client.delete(VOLUMES, name)
            await aws.has(0, VOLUMES)
            assert len(await aws.disks()) == 1


async def test_disks_of_old_manifests_are_attached_and_never_deleted() -> None:
    async with account() as aws, aws.controllers():
        client, zone = aws.client, {"AvailabilityZone": "us-east-1a", "Size": 1}
        ids = [(await aws.api.call("ec2", "create_volume", **zone))["VolumeId"] for _ in range(2)]
        spec = {
            "capacity": {"storage": "1Gi"},
            "accessModes": ["ReadWriteOnce"],
            "persistentVolumeReclaimPolicy": "Delete",
        }
        old = {"awsElasticBlockStore": {"volumeID": f"aws://us-east-1a/{ids[0]}"}}
        await client.create(VOLUMES, {"metadata": {"name": "old"}, "spec": spec | old})
        await client.create(CLAIMS, claim("old", storageClassName=""), NS)
        mounts = [
            {"name": "a", "persistentVolumeClaim": {"claimName": "old"}},
            {"name": "b", "awsElasticBlockStore": {"volumeID": ids[1]}},
        ]
        await client.create(PODS, manifest("p", "1m", volumes=mounts, nodeName="hollow-0"), NS)
        await aws.has(2, VOLUME_ATTACHMENTS, "status", "attached")
        disks = await aws.api.paginate("ec2", "describe_volumes", "Volumes", VolumeIds=ids)
        assert len({disk["Attachments"][0]["Device"] for disk in disks}) == 2
        await client.delete(PODS, "p", NS)
        await client.delete(CLAIMS, "old", NS)
        await aws.has(0, VOLUME_ATTACHMENTS)
        await client.delete(VOLUMES, "old")
        await aws.has(0, VOLUMES)
        disks = await aws.api.paginate("ec2", "describe_volumes", "Volumes", VolumeIds=ids)
        assert [disk["State"] for disk in disks] == ["available", "available"]

        await client.create(STORAGE_CLASSES, immediate("bad", parameters={"type": "gp9"}))
        await client.create(CLAIMS, claim("bad", storageClassName="bad"), NS)
        await until(
            "it is told", lambda: 'invalid AWS VolumeType "gp9"' in "".join(told(aws.server, "ProvisioningFailed"))
        )
        await client.delete(CLAIMS, "bad", NS)
        await aws.has(0, CLAIMS)
