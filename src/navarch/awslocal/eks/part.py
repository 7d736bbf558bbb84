"""EKS's operations. They write down what is asked for, and the keeper brings it about."""

from __future__ import annotations

import re
from collections.abc import Mapping
from functools import partial

import orjson

from navarch.api import releases
from navarch.awslocal.eks import builder, checks, resources, views
from navarch.awslocal.eks.keeper import Keeper
from navarch.awslocal.eks.records import (
    ACTIVE,
    DELETING,
    MAX_CLUSTERS,
    MAX_GROUPS,
    MAX_NODES,
    UPDATING,
    Cluster,
    NodeGroup,
    Update,
)
from navarch.awslocal.interface import Box, Call, Operation, Part
from navarch.cloud.aws.api import AwsError
from navarch.machinery.types import Obj

QUOTA = f"The node groups of the box have at most {MAX_NODES} nodes together"
GROUP_UPDATES = {
    ("scalingConfig", "minSize"): "MinSize",
    ("scalingConfig", "maxSize"): "MaxSize",
    ("scalingConfig", "desiredSize"): "DesiredSize",
    ("labels", "addOrUpdateLabels"): "LabelsToAdd",
    ("labels", "removeLabels"): "LabelsToRemove",
    ("taints", "addOrUpdateTaints"): "TaintsToAdd",
    ("taints", "removeTaints"): "TaintsToRemove",
    ("updateConfig", "maxUnavailable"): "MaxUnavailable",
    ("updateConfig", "maxUnavailablePercentage"): "MaxUnavailablePercentage",
}
"""Parameters of UpdateNodegroupConfig -> how an update calls them."""


class Eks(Part):
    def __init__(self, box: Box) -> None:
        super().__init__(box)
        self.keeper = Keeper(box)

    def operations(self) -> Mapping[tuple[str, str], Operation]:
        own: dict[str, Operation] = {
            "CreateCluster": self._create_cluster,
            "DescribeCluster": self._describe_cluster,
            "ListClusters": self._list_clusters,
            "DeleteCluster": self._delete_cluster,
            "UpdateClusterVersion": self._update_cluster_version,
            "DescribeClusterVersions": self._describe_cluster_versions,
            "CreateNodegroup": self._create_group,
            "DescribeNodegroup": self._describe_group,
            "ListNodegroups": self._list_groups,
            "UpdateNodegroupConfig": self._update_group,
            "DeleteNodegroup": self._delete_group,
            "DescribeUpdate": self._describe_update,
            "ListUpdates": self._list_updates,
            **dict.fromkeys(("TagResource", "UntagResource", "ListTagsForResource"), self._tags),
        }
        return {
            **{("eks", name): partial(self._alone, operation) for name, operation in own.items()},
            ("autoscaling", "SetDesiredCapacity"): self._resize,
            ("autoscaling", "UpdateAutoScalingGroup"): self._resize,
        }

    def arn_of(self, call: Call) -> str | None:
        if call.service != "eks":
            return None
        name = call.params.get("clusterName") or call.params.get("name")
        cluster = self.keeper.records.clusters.get((call.region, str(name)))
        group = cluster.groups.get(str(call.params.get("nodegroupName"))) if cluster else None
        return cluster.arn_of(group) if cluster and group else None

    async def run(self) -> None:
        if self.box.place:
            await self.keeper.run()

    def remove(self, keep_data: bool) -> None:
        for cluster in self.keeper.records.clusters.values():
            if cluster.place:
                builder.take_down(self.keeper.place_of(cluster), keep_data)

    async def _alone(self, operation: Operation, call: Call) -> Obj:
        async with self.keeper.lock:
            await self.keeper.enrol_own()
            answer = await operation(call)
        if not call.operation.startswith(("Describe", "List")):
            self.keeper.due.set()
        return answer

    # -- clusters

    def cluster(self, region: str, name: object) -> Cluster:
        """Raises AwsError where there is none."""
        if found := self.keeper.records.clusters.get((region, str(name))):
            return found
        raise _not_found(f"No cluster found for name: {name}.")

    def _of(self, call: Call) -> Cluster:
        return self.cluster(call.region, call.params.get("clusterName") or call.params.get("name"))

    def _shown(self, cluster: Cluster) -> Obj:
        return {"cluster": views.cluster(cluster, self.keeper.config_of(cluster))}

    async def _create_cluster(self, call: Call) -> Obj:
        params, records, world = checks.new_cluster(call.params), self.keeper.records, self.box.world
        name = params["name"]
        if found := records.clusters.get((call.region, name)):
            if _is_repeated(found.given, params):
                return self._shown(found)
            raise _in_use(f"Cluster already exists with name: {name}")
        if self.box.place is None:
            raise AwsError("InvalidRequestException", "This box came without a cluster, and cannot make any")
        if len(records.clusters) >= MAX_CLUSTERS:
            raise _limit(f"The box has at most {MAX_CLUSTERS} clusters")
        asked = (params.get("resourcesVpcConfig") or {}).get("subnetIds") or ()
        vpc, subnets = await resources.network(self.box.api_in(call.region), asked)
        cluster = Cluster(
            name=name,
            region=call.region,
            place=f"eks-{re.sub('[^a-z0-9]', '', name.lower())[:10]}-{world.suffix()}",
            version=params["version"],
            created=world.now(),
            creator=call.caller,
            given=params,
            vpc=vpc,
            subnets=subnets,
        )
        records.save(cluster)
        return self._shown(cluster)

    async def _describe_cluster(self, call: Call) -> Obj:
        return self._shown(self._of(call))

    async def _list_clusters(self, call: Call) -> Obj:
        return {"clusters": sorted(name for region, name in self.keeper.records.clusters if region == call.region)}

    async def _delete_cluster(self, call: Call) -> Obj:
        cluster = self._of(call)
        if not cluster.place:
            raise AwsError("InvalidRequestException", "The box runs in this cluster; `navarch down` takes both away")
        if cluster.groups:
            raise _in_use("Cluster has nodegroups attached")
        cluster.status = DELETING
        self.keeper.records.save(cluster)
        return self._shown(cluster)

    async def _update_cluster_version(self, call: Call) -> Obj:
        cluster = _active(self._of(call))
        current = self._shown(cluster)["cluster"]["version"]
        wanted = checks.next_version(current, call.params.get("version"))
        cluster.status, cluster.version = UPDATING, current
        return self._begin(cluster, "VersionUpdate", {"Version": wanted, "PlatformVersion": views.PLATFORM})

    async def _describe_cluster_versions(self, call: Call) -> Obj:
        asked = [releases.DEFAULT] if call.params.get("defaultOnly") else call.params.get("clusterVersions")
        found = [release for release in reversed(releases.VERSIONS) if not asked or release in asked]
        return {"clusterVersions": [views.version(release) for release in found]}

    # -- node groups

    def _group(self, call: Call) -> tuple[Cluster, NodeGroup]:
        cluster, name = self._of(call), call.params.get("nodegroupName", "")
        if name not in cluster.groups:
            raise _not_found(f"No node group found for name: {name}.")
        return cluster, cluster.groups[name]

    async def _shown_group(self, cluster: Cluster, group: NodeGroup) -> Obj:
        survey, error = await self.keeper.survey(cluster), self.keeper.work_of(cluster).error
        found, trouble = survey.groups.get(group.name), ("NodeCreationFailure", error) if error else None
        if any(each.group == group.name and not each.number for each in survey.machines) and not self.keeper.room:
            trouble = "InstanceLimitExceeded", QUOTA
        return {"nodegroup": views.group(cluster, group, found and found.scaling, trouble)}

    async def _fits(self, group: NodeGroup | None, desired: int) -> bool:
        """Whether the box has room for a group of this size, or a new one."""
        for cluster in list(self.keeper.records.clusters.values()):
            found = (await self.keeper.survey(cluster)).groups
            for other in (other for other in cluster.groups.values() if other is not group):
                scaling = found[other.name].scaling if other.name in found else other.given["scalingConfig"]
                desired += scaling["desiredSize"]
        return desired <= MAX_NODES

    async def _create_group(self, call: Call) -> Obj:
        cluster, given, api = self._of(call), checks.new_group(call.params), self.box.api_in(call.region)
        name, now = given["nodegroupName"], self.box.world.now()
        if found := cluster.groups.get(name):
            if _is_repeated(found.given, given):
                return await self._shown_group(cluster, found)
            raise _in_use(f"NodeGroup already exists with name {name} and cluster name {cluster.name}")
        if cluster.status != ACTIVE:
            raise AwsError("InvalidRequestException", f"Cluster '{cluster.name}' is not in ACTIVE status")
        if len(cluster.groups) >= MAX_GROUPS:
            raise _limit(f"A cluster has at most {MAX_GROUPS} node groups")
        if not await self._fits(None, given["scalingConfig"]["desiredSize"]):
            raise _limit(QUOTA)
        vpc, given["subnets"] = await resources.network(api, given.get("subnets") or cluster.subnets)
        if vpc != cluster.vpc:
            raise checks.invalid(f"Subnets are not in the VPC of the cluster, {cluster.vpc}")
        try:
            await api.call("ec2", "describe_instance_types", InstanceTypes=given["instanceTypes"])
        except AwsError as error:
            raise checks.invalid(error.message) from None
        cluster.groups[name] = NodeGroup(name=name, id=self.box.world.uid(), given=given, created=now, modified=now)
        self.keeper.records.save(cluster)
        return await self._shown_group(cluster, cluster.groups[name])

    async def _describe_group(self, call: Call) -> Obj:
        return await self._shown_group(*self._group(call))

    async def _list_groups(self, call: Call) -> Obj:
        return {"nodegroups": sorted(self._of(call).groups)}

    async def _update_group(self, call: Call) -> Obj:
        (cluster, group), params = self._group(call), call.params
        found = (await self.keeper.survey(cluster)).groups.get(group.name)
        if group.status != ACTIVE or found is None:
            raise _in_use("Nodegroup cannot be updated as it is currently not in Active State")
        said = {
            name: orjson.dumps(params[part][field]).decode()
            for (part, field), name in GROUP_UPDATES.items()
            if field in (params.get(part) or ())
        }
        if not said:
            raise checks.invalid("No changes needed for the nodegroup config provided")
        labels, taints, given = params.get("labels") or {}, params.get("taints") or {}, group.given
        changed: Obj = {
            "scalingConfig": checks.scaling(found.scaling, params.get("scalingConfig") or {}),
            "labels": checks.labels(
                given["labels"], labels.get("addOrUpdateLabels", {}), labels.get("removeLabels", ())
            ),
            "taints": checks.taints(
                given["taints"], taints.get("addOrUpdateTaints", ()), taints.get("removeTaints", ())
            ),
            "updateConfig": params.get("updateConfig") or given["updateConfig"],
        }
        if (scaling := changed["scalingConfig"]) != found.scaling:
            if not await self._fits(group, scaling["desiredSize"]):
                raise _limit(QUOTA)
            await resources.resize(self.box.api_in(call.region), group, scaling)
        group.given, group.status, group.modified = given | changed, UPDATING, self.box.world.now()
        return self._begin(cluster, "ConfigUpdate", said, group.name)

    async def _delete_group(self, call: Call) -> Obj:
        cluster, group = self._group(call)
        group.status, group.modified = DELETING, self.box.world.now()
        self.keeper.records.save(cluster)
        return await self._shown_group(cluster, group)

    async def _resize(self, call: Call) -> Obj:
        """Refuses a size that AWS would, or that the machine has no room for. moto takes any."""
        name, params = call.params.get("AutoScalingGroupName", ""), call.params
        api = self.box.api_in(call.region)
        found = await api.call("autoscaling", "describe_auto_scaling_groups", AutoScalingGroupNames=[name])
        if not found["AutoScalingGroups"]:
            raise AwsError("ValidationError", f"AutoScalingGroup name not found - {name}")
        now = found["AutoScalingGroups"][0]
        least, most = params.get("MinSize", now["MinSize"]), params.get("MaxSize", now["MaxSize"])
        desired = params.get("DesiredCapacity", min(max(now["DesiredCapacity"], least), most))
        if not least <= desired <= most:
            between = f"must be between the specified min size:{least} and max size:{most}"
            raise AwsError("ValidationError", f"Desired capacity:{desired} {between}")
        groups = (group for cluster in self.keeper.records.clusters.values() for group in cluster.groups.values())
        group = next((group for group in groups if group.scaling_group == name), None)
        if group and desired > now["DesiredCapacity"] and not await self._fits(group, desired):
            raise AwsError("LimitExceeded", QUOTA)
        return await self.box.forward(call)

    # -- updates and tags

    def _begin(self, cluster: Cluster, kind: str, params: dict[str, str], group: str = "") -> Obj:
        update = Update(id=self.box.world.uid(), type=kind, params=params, created=self.box.world.now(), group=group)
        cluster.begin(update)
        self.keeper.records.save(cluster)
        return {"update": views.update(update)}

    def _updates(self, call: Call) -> list[Update]:
        group = self._group(call)[1].name if call.params.get("nodegroupName") else ""
        return [update for update in self._of(call).updates if update.group == group]

    async def _describe_update(self, call: Call) -> Obj:
        wanted = call.params.get("updateId")
        if found := [update for update in self._updates(call) if update.id == wanted]:
            return {"update": views.update(found[0])}
        raise _not_found(f"No update found for ID: {wanted}")

    async def _list_updates(self, call: Call) -> Obj:
        return {"updateIds": [update.id for update in self._updates(call)]}

    async def _tags(self, call: Call) -> Obj:
        arn = call.params.get("resourceArn", "")
        for cluster in self.keeper.records.clusters.values():
            owners = {cluster.arn: cluster.given} | {
                cluster.arn_of(each): each.given for each in cluster.groups.values()
            }
            if (given := owners.get(arn)) is None:
                continue
            if call.operation == "ListTagsForResource":
                return {"tags": given.get("tags", {})}
            kept = {
                key: value for key, value in given.get("tags", {}).items() if key not in call.params.get("tagKeys", ())
            }
            given["tags"] = checks.tags(kept | call.params.get("tags", {}))
            self.keeper.records.save(cluster)
            return {}
        raise AwsError("NotFoundException", f"No resource found for ARN: {arn}", 404)


def _is_repeated(first: Obj, again: Obj) -> bool:
    """Whether a client has sent a call again whose answer it did not get."""
    return "clientRequestToken" in again and first.get("clientRequestToken") == again["clientRequestToken"]


def _active(cluster: Cluster) -> Cluster:
    if cluster.status != ACTIVE:
        raise _in_use(f"Cluster '{cluster.name}' is not in ACTIVE status")
    return cluster


def _not_found(message: str) -> AwsError:
    return AwsError("ResourceNotFoundException", message, 404)


def _in_use(message: str) -> AwsError:
    return AwsError("ResourceInUseException", message, 409)


def _limit(message: str) -> AwsError:
    return AwsError("ResourceLimitExceededException", message)
