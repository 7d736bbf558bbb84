"""Plans how all of a cluster leaves an account. Pure.

Instances go first, so that no controller makes anew what is removed. The settings go last: while they are there, the cluster is
listed, and what has its tag is known to be its own.

Volumes and snapshots stay unless they are asked for: only the cluster knows their reclaim policies, and it may not answer.
"""

from __future__ import annotations

from collections.abc import Iterator

from navarch.cloud.aws.tags import as_dict
from navarch.cluster.aws.account.observed import Observed
from navarch.cluster.aws.account.settings import SETTINGS_KEY, Place
from navarch.cluster.aws.account.steps import Plan, Step, call
from navarch.machinery.types import Obj

CLAIM = "kubernetes.io/created-for/pvc/namespace", "kubernetes.io/created-for/pvc/name"


def plan(place: Place, seen: Observed, *, with_data: bool) -> Plan:
    stages = (
        _machines(seen),
        _balancers(seen),
        [*_what_they_used(seen), *(_data(seen) if with_data else ())],
        _network(seen),
        _identities(place, seen),
        _bucket(place, seen),
    )
    return [list(stage) for stage in stages]


def kept(seen: Observed) -> list[str]:
    """Names the volumes and snapshots that a removal without data leaves. An instance's own disk goes with it."""
    there = (each for each in seen.volumes if each["State"] not in ("deleting", "deleted"))
    volumes = (each for each in there if not any(at.get("DeleteOnTermination") for at in each.get("Attachments", ())))
    return [*map(_volume, volumes), *map(_snapshot, seen.snapshots)]


def _volume(volume: Obj) -> str:
    tags = as_dict(volume.get("Tags"))
    claim = "/".join(tags[key] for key in CLAIM if key in tags)
    return f"volume {volume['VolumeId']} ({volume['Size']} GiB){f' of claim {claim}' if claim else ''}"


def _snapshot(snapshot: Obj) -> str:
    return f"snapshot {snapshot['SnapshotId']} of {snapshot['VolumeId']}"


def _machines(seen: Observed) -> Iterator[Step]:
    for group in seen.groups:
        name = group["AutoScalingGroupName"]
        what, forced = f"Auto Scaling group {name}", {"AutoScalingGroupName": name, "ForceDelete": True}
        yield Step(what) if group.get("Status") else call(what, "autoscaling", "delete_auto_scaling_group", **forced)
    for instance in seen.instances:
        id = instance["InstanceId"]
        yield call(
            f"instance {id} ({as_dict(instance['Tags']).get('Name')})", "ec2", "terminate_instances", InstanceIds=[id]
        )


def _balancers(seen: Observed) -> Iterator[Step]:
    for each in seen.balancers:
        what = f"load balancer {each['LoadBalancerName']}"
        yield call(what, "elbv2", "delete_load_balancer", LoadBalancerArn=each["LoadBalancerArn"])
    for name in (each["LoadBalancerName"] for each in seen.classic_balancers):
        yield call(f"classic load balancer {name}", "elb", "delete_load_balancer", LoadBalancerName=name)


def _what_they_used(seen: Observed) -> Iterator[Step]:
    for name in seen.templates:
        yield call(f"launch template {name}", "ec2", "delete_launch_template", LaunchTemplateName=name)
    for each in seen.target_groups:
        what = f"target group {each['TargetGroupName']}"
        yield call(what, "elbv2", "delete_target_group", TargetGroupArn=each["TargetGroupArn"])
    for group in seen.security_groups:  # a group that a rule names cannot go
        if rules := group.get("IpPermissions"):
            what = f"rules of security group {group['GroupName']} ({group['GroupId']})"
            yield call(what, "ec2", "revoke_security_group_ingress", GroupId=group["GroupId"], IpPermissions=rules)


def _data(seen: Observed) -> Iterator[Step]:
    for each in seen.snapshots:
        yield call(f"{_snapshot(each)}, with its data", "ec2", "delete_snapshot", SnapshotId=each["SnapshotId"])
    for each in (each for each in seen.volumes if each["State"] != "deleted"):
        id, what = each["VolumeId"], f"{_volume(each)}, with its data"
        yield Step(what) if each["State"] == "deleting" else call(what, "ec2", "delete_volume", VolumeId=id)


def _network(seen: Observed) -> Iterator[Step]:
    for group in seen.security_groups:
        id = group["GroupId"]
        yield call(f"security group {group['GroupName']} ({id})", "ec2", "delete_security_group", GroupId=id)
    for table in seen.route_tables:
        for each in table.get("Associations", ()):
            id = each["RouteTableAssociationId"]
            yield call(
                f"route table in {each.get('SubnetId', id)}", "ec2", "disassociate_route_table", AssociationId=id
            )
        yield call(
            f"route table {table['RouteTableId']}", "ec2", "delete_route_table", RouteTableId=table["RouteTableId"]
        )
    for id in (each["SubnetId"] for each in seen.subnets):
        yield call(f"subnet {id}", "ec2", "delete_subnet", SubnetId=id)
    for gateway in seen.gateways:
        id = gateway["InternetGatewayId"]
        for vpc in (each["VpcId"] for each in gateway.get("Attachments", ())):
            yield call(f"gateway at {vpc}", "ec2", "detach_internet_gateway", InternetGatewayId=id, VpcId=vpc)
        yield call(f"internet gateway {id}", "ec2", "delete_internet_gateway", InternetGatewayId=id)
    for id in (each["VpcId"] for each in seen.vpcs):
        yield call(f"VPC {id}", "ec2", "delete_vpc", VpcId=id)


def _identities(place: Place, seen: Observed) -> Iterator[Step]:
    for role, profile in seen.profiles.items():
        name = place.role(role)
        for each in profile["Roles"]:
            both = {"InstanceProfileName": name, "RoleName": each["RoleName"]}
            yield call(f"role in instance profile {name}", "iam", "remove_role_from_instance_profile", **both)
        yield call(f"instance profile {name}", "iam", "delete_instance_profile", InstanceProfileName=name)
    for role, found in seen.roles.items():
        name = place.role(role)
        for policy in found["Policies"]:
            yield call(f"policy {policy} of role {name}", "iam", "delete_role_policy", RoleName=name, PolicyName=policy)
        for arn in found["Attached"]:
            yield call(f"attachment of {arn} to role {name}", "iam", "detach_role_policy", RoleName=name, PolicyArn=arn)
        yield call(f"role {name}", "iam", "delete_role", RoleName=name)
    if seen.has_oidc_provider:
        what, arn = f"OIDC provider {place.issuer}", place.oidc_provider
        yield call(what, "iam", "delete_open_id_connect_provider", OpenIDConnectProviderArn=arn)
    for name in map(place.secret, seen.secrets):
        yield call(f"secret {name}", "secretsmanager", "delete_secret", SecretId=name, ForceDeleteWithoutRecovery=True)


def _bucket(place: Place, seen: Observed) -> Iterator[Step]:
    if seen.bucket:
        for key in sorted(seen.bucket["Keys"], key=lambda key: key == SETTINGS_KEY):
            yield call(f"{key} in the bucket", "s3", "delete_object", Bucket=place.bucket, Key=key)
        yield call(f"bucket {place.bucket}", "s3", "delete_bucket", Bucket=place.bucket)
