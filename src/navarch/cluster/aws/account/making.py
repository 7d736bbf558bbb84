"""Plans what an account lacks of a cluster. Pure.

A later stage has empty ids for what an earlier one makes. It is shown, but not carried out before they are known.
"""

from __future__ import annotations

import base64
import hashlib
import json
from collections.abc import Iterable, Iterator
from dataclasses import dataclass

from navarch.cloud.aws.tags import OWNED, as_dict, as_list
from navarch.cluster.aws.account import rights, user_data
from navarch.cluster.aws.account.observed import POLICY, Observed
from navarch.cluster.aws.account.settings import (
    API_PORT,
    BUILD,
    CONTROL_PLANE,
    DISCOVERY_KEY,
    KEYS_KEY,
    NODE,
    NUMBER,
    OIDC,
    POD_CIDR,
    ROLE,
    SECRETS,
    SETTINGS_KEY,
    Place,
    Settings,
)
from navarch.cluster.aws.account.steps import Plan, Step, call
from navarch.cluster.errors import ClusterError
from navarch.host import config_file
from navarch.machinery.types import Obj

EVERYWHERE = "0.0.0.0/0"
ROLES = CONTROL_PLANE, NODE
ENDING = "shutting-down"
STAGES_BEFORE_NETWORK = 2
"""These have the wheel and the roles' policies, which an upgrade needs first."""
FOR_BALANCERS = {"kubernetes.io/role/elb": "1", "kubernetes.io/role/internal-elb": "1"}
NO_PUBLIC_ACLS = {
    "BlockPublicAcls": True,
    "IgnorePublicAcls": True,
    "BlockPublicPolicy": False,
    "RestrictPublicBuckets": False,
}


def plan(place: Place, settings: Settings, seen: Observed, wheel: bytes = b"") -> Plan:
    """`wheel` is needed where the bucket lacks it. Raises ClusterError."""
    own = _Cluster(place, settings, seen)
    stages = (
        _bucket(own, wheel),
        [*_public_documents(own), *_identities(own), *_vpc(own)],
        _inside_the_vpc(own),
        [*_routes(own), *_rules(own), *_balancer(own)],
        [*_listener(own), *_templates(own)],
        [*_control_planes(own), *_node_groups(own)],
        [*_targets(own), *_no_rebalancing(own)],
    )
    return [list(stage) for stage in stages]


def vacant(settings: Settings, seen: Observed) -> tuple[str, ...]:
    """Returns the addresses at which a cluster that has come up lacks a control plane. One that is stopped may come back."""
    if not seen.secrets.get(NODE, {}).get("VersionIdsToStages"):
        return ()
    there = {as_dict(each["Tags"]).get(NUMBER) for each in seen.instances if each["State"]["Name"] != ENDING}
    return tuple(address for number, (_, address) in enumerate(settings.planes, 1) if str(number) not in there)


def survivors(seen: Observed) -> list[Obj]:
    """Picks the control planes that run, the oldest first: a younger one may not have joined yet."""
    found = (each for each in seen.instances if NUMBER in as_dict(each["Tags"]) and each["State"]["Name"] == "running")
    return sorted(found, key=lambda each: (each["LaunchTime"], as_dict(each["Tags"])[NUMBER]))


@dataclass(frozen=True, slots=True)
class _Cluster:
    """A cluster's settings, beside the things that the account has for it. A thing that is not there is an empty one."""

    place: Place
    settings: Settings
    seen: Observed

    @property
    def vpc(self) -> Obj:
        return min(self.seen.vpcs, key=lambda each: each["VpcId"], default={})

    @property
    def vpc_id(self) -> str:
        return self.vpc.get("VpcId", "")

    @property
    def gateway(self) -> Obj:
        return min(
            self.seen.gateways, key=lambda each: (not each.get("Attachments"), each["InternetGatewayId"]), default={}
        )

    @property
    def route_table(self) -> Obj:
        return min(self._inside(self.seen.route_tables), key=lambda each: each["RouteTableId"], default={})

    @property
    def balancer(self) -> Obj:
        return next(iter(self.seen.balancers), {})

    @property
    def target_group(self) -> Obj:
        return next(iter(self.seen.target_groups), {})

    @property
    def subnet_ids(self) -> dict[str, str]:
        return {zone: self.subnet(zone).get("SubnetId", "") for zone in self.settings.zones}

    def subnet(self, zone: str) -> Obj:
        return next((each for each in self._inside(self.seen.subnets) if each["AvailabilityZone"] == zone), {})

    def security_group(self, name: str) -> Obj:
        return next((each for each in self._inside(self.seen.security_groups) if each["GroupName"] == name), {})

    def security_group_id(self, name: str) -> str:
        return self.security_group(name).get("GroupId", "")

    def control_plane(self, number: int) -> Obj:
        return next((each for each in self.seen.instances if as_dict(each["Tags"]).get(NUMBER) == str(number)), {})

    def tagged(self, kind: str, name: str = "", more: dict[str, str] | None = None) -> list[Obj]:
        """Returns tags as EC2 takes them with the call that makes a thing, so that none is ever without."""
        return [{"ResourceType": kind, "Tags": as_list(self.place.tags(name) | (more or {}))}]

    def _inside(self, found: Iterable[Obj]) -> Iterator[Obj]:
        return (each for each in found if each["VpcId"] == self.vpc_id)


def _bucket(own: _Cluster, wheel: bytes) -> Iterator[Step]:
    """The settings come after the wheel that they name, and before all else."""
    place, settings, bucket = own.place, own.settings, own.seen.bucket or {}
    name = place.bucket
    if not bucket:
        where = (
            {"CreateBucketConfiguration": {"LocationConstraint": place.region}} if place.region != "us-east-1" else {}
        )
        yield call(f"bucket {name}", "s3", "create_bucket", Bucket=name, **where)
    if not bucket.get("Tags"):
        tags = {"TagSet": as_list(place.tags())}
        yield call("tags of the bucket", "s3", "put_bucket_tagging", Bucket=name, Tagging=tags)
    if settings.wheel not in bucket.get("Keys", ()):
        if not wheel:
            raise ClusterError(f"bucket {name} has lost the cluster's Navarch; run: navarch aws upgrade {place.name}")
        yield call("this Navarch, in the bucket", "s3", "put_object", Bucket=name, Key=settings.wheel, Body=wheel)
    if own.seen.settings != settings:
        body = config_file.encode(settings)
        yield call("settings, in the bucket", "s3", "put_object", Bucket=name, Key=SETTINGS_KEY, Body=body)


def _public_documents(own: _Cluster) -> Iterator[Step]:
    """The first control plane adds the keys."""
    place, bucket = own.place, own.seen.bucket or {}
    name, policy = place.bucket, json.dumps(rights.of_bucket(place))
    if not bucket.get("Policy"):
        if bucket.get("PublicAccessBlockConfiguration") != NO_PUBLIC_ACLS:
            block = {"Bucket": name, "PublicAccessBlockConfiguration": NO_PUBLIC_ACLS}
            yield call("leave for the bucket to have a public policy", "s3", "put_public_access_block", **block)
        yield call(
            f"policy by which everybody reads {OIDC}/ there", "s3", "put_bucket_policy", Bucket=name, Policy=policy
        )
    if DISCOVERY_KEY not in bucket.get("Keys", ()):
        document = {
            "issuer": place.issuer,
            "jwks_uri": place.issuer + KEYS_KEY.removeprefix(OIDC),
            "response_types_supported": ["id_token"],
            "subject_types_supported": ["public"],
            "id_token_signing_alg_values_supported": ["RS256", "ES256"],
        }
        content = {"Key": DISCOVERY_KEY, "Body": json.dumps(document), "ContentType": "application/json"}
        yield call("OIDC discovery document", "s3", "put_object", Bucket=name, **content)
    if not own.seen.has_oidc_provider:
        provider = {"Url": place.issuer, "ClientIDList": ["sts.amazonaws.com"], "Tags": as_list(place.tags())}
        yield call(f"OIDC provider {place.issuer}", "iam", "create_open_id_connect_provider", **provider)


def _identities(own: _Cluster) -> Iterator[Step]:
    place, seen, tags = own.place, own.seen, as_list(own.place.tags())
    for role in ROLES:
        name, wanted, trust = place.role(role), rights.of_role(place, role), json.dumps(rights.trust())
        if role not in seen.roles:
            yield call(f"role {name}", "iam", "create_role", RoleName=name, AssumeRolePolicyDocument=trust, Tags=tags)
        if seen.roles.get(role, {}).get("Policies", {}).get(POLICY) != wanted:
            policy = {"PolicyName": POLICY, "PolicyDocument": json.dumps(wanted)}
            yield call(f"policy of role {name}", "iam", "put_role_policy", RoleName=name, **policy)
        if role not in seen.profiles:
            yield call(
                f"instance profile {name}", "iam", "create_instance_profile", InstanceProfileName=name, Tags=tags
            )
        if not seen.profiles.get(role, {}).get("Roles"):
            both = {"InstanceProfileName": name, "RoleName": name}
            yield call(f"role in instance profile {name}", "iam", "add_role_to_instance_profile", **both)
    for name in (place.secret(secret) for secret in SECRETS if secret not in seen.secrets):
        yield call(f"secret {name}", "secretsmanager", "create_secret", Name=name, Tags=tags)


def _vpc(own: _Cluster) -> Iterator[Step]:
    cidr = own.settings.cidr
    if not own.vpc:
        yield call(f"VPC {cidr}", "ec2", "create_vpc", CidrBlock=cidr, TagSpecifications=own.tagged("vpc"))
    if not own.gateway:
        yield call(
            "internet gateway", "ec2", "create_internet_gateway", TagSpecifications=own.tagged("internet-gateway")
        )


def _inside_the_vpc(own: _Cluster) -> Iterator[Step]:
    place, vpc = own.place, own.vpc_id
    if not own.vpc.get("DnsHostnames"):
        yield call(
            "host names in the VPC", "ec2", "modify_vpc_attribute", VpcId=vpc, EnableDnsHostnames={"Value": True}
        )
    if not own.gateway.get("Attachments"):
        gateway = own.gateway.get("InternetGatewayId", "")
        yield call("gateway at the VPC", "ec2", "attach_internet_gateway", VpcId=vpc, InternetGatewayId=gateway)
    if not own.route_table:
        yield call("route table", "ec2", "create_route_table", VpcId=vpc, TagSpecifications=own.tagged("route-table"))
    for zone, cidr in own.settings.subnets.items():
        if not own.subnet(zone):
            subnet = {
                "AvailabilityZone": zone,
                "TagSpecifications": own.tagged("subnet", place.named(zone), FOR_BALANCERS),
            }
            yield call(f"subnet {cidr} in {zone}", "ec2", "create_subnet", VpcId=vpc, CidrBlock=cidr, **subnet)
    for name, purpose in (
        (place.named("instances"), "Control planes and nodes"),
        (place.balancer, "In front of the API"),
    ):
        if not own.security_group(name):
            group = {"GroupName": name, "Description": purpose, "TagSpecifications": own.tagged("security-group", name)}
            yield call(f"security group {name}", "ec2", "create_security_group", VpcId=vpc, **group)
    if not own.target_group:
        check = {"HealthCheckProtocol": "HTTPS", "HealthCheckPath": "/readyz", "HealthCheckIntervalSeconds": 10}
        group = {"Name": place.balancer, "Protocol": "TCP", "Port": API_PORT, "Tags": as_list(place.tags())}
        yield call(f"target group {place.balancer}", "elbv2", "create_target_group", VpcId=vpc, **group, **check)


def _routes(own: _Cluster) -> Iterator[Step]:
    table, id = own.route_table, own.route_table.get("RouteTableId", "")
    if all(route.get("DestinationCidrBlock") != EVERYWHERE for route in table.get("Routes", ())):
        route = {"DestinationCidrBlock": EVERYWHERE, "GatewayId": own.gateway.get("InternetGatewayId", "")}
        yield call("route to the internet", "ec2", "create_route", RouteTableId=id, **route)
    for zone, subnet in own.subnet_ids.items():
        if all(each.get("SubnetId") != subnet for each in table.get("Associations", ())):
            yield call(f"route table in {zone}", "ec2", "associate_route_table", RouteTableId=id, SubnetId=subnet)
        if not own.subnet(zone).get("MapPublicIpOnLaunch"):
            public = {"SubnetId": subnet, "MapPublicIpOnLaunch": {"Value": True}}
            yield call(f"public addresses in {zone}", "ec2", "modify_subnet_attribute", **public)


def _rules(own: _Cluster) -> Iterator[Step]:
    """Instances are open to each other and to their pods, and the API's port to the load balancer. Other rules stay."""
    instances, front = own.place.named("instances"), own.place.balancer
    all_ports, api = {"IpProtocol": "-1"}, {"IpProtocol": "tcp", "FromPort": API_PORT, "ToPort": API_PORT}
    wanted = [(instances, all_ports, instances), (instances, all_ports, POD_CIDR), (instances, api, front)]
    for name, ports, source in [*wanted, *((front, api, cidr) for cidr in own.settings.allowed)]:
        kind, field = ("IpRanges", "CidrIp") if "/" in source else ("UserIdGroupPairs", "GroupId")
        value = source if "/" in source else own.security_group_id(source)
        rules = (rule for rule in own.security_group(name).get("IpPermissions", ()) if ports.items() <= rule.items())
        if all(each.get(field) != value for rule in rules for each in rule.get(kind, ())):
            what = f"{f'port {API_PORT}' if ports is api else 'all'} of {name} open to {source}"
            rule = {"GroupId": own.security_group_id(name), "IpPermissions": [ports | {kind: [{field: value}]}]}
            yield call(what, "ec2", "authorize_security_group_ingress", **rule)


def _balancer(own: _Cluster) -> Iterator[Step]:
    """It has a part only in the zones of control planes, since each part serves the targets of its own zone."""
    name = own.place.balancer
    if not own.balancer:
        yield call(
            f"network load balancer {name}",
            "elbv2",
            "create_load_balancer",
            Name=name,
            Type="network",
            Scheme="internet-facing",
            Subnets=[own.subnet_ids[zone] for zone in dict(own.settings.planes)],
            SecurityGroups=[own.security_group_id(name)],
            Tags=as_list(own.place.tags()),
        )


def _listener(own: _Cluster) -> Iterator[Step]:
    if not own.balancer.get("Listeners"):
        yield call(
            f"listener at port {API_PORT}",
            "elbv2",
            "create_listener",
            LoadBalancerArn=own.balancer.get("LoadBalancerArn", ""),
            Protocol="TCP",
            Port=API_PORT,
            DefaultActions=[{"Type": "forward", "TargetGroupArn": own.target_group.get("TargetGroupArn", "")}],
            Tags=as_list(own.place.tags()),
        )


def _templates(own: _Cluster) -> Iterator[Step]:
    """A version's description is the hash of its content."""
    place, settings = own.place, own.settings
    groups = ((group.name, NODE, group.instance_type) for group in settings.node_groups)
    for part, role, instance_type in [(CONTROL_PLANE, CONTROL_PLANE, settings.instance_type), *groups]:
        name, script = place.named(part), user_data.script(place, settings, role, own.balancer.get("DNSName", ""))
        disk = {
            "VolumeSize": settings.disk_gigabytes,
            "VolumeType": "gp3",
            "Encrypted": True,
            "DeleteOnTermination": True,
        }
        data = {
            "ImageId": settings.image,
            "InstanceType": instance_type,
            "IamInstanceProfile": {"Name": place.role(role)},
            "SecurityGroupIds": [own.security_group_id(place.named("instances"))],
            "MetadataOptions": {"HttpEndpoint": "enabled", "HttpTokens": "required", "HttpPutResponseHopLimit": 1},
            "BlockDeviceMappings": [{"DeviceName": settings.root_device, "Ebs": disk}],
            "UserData": base64.b64encode(script.encode()).decode(),
            "TagSpecifications": _instance_tags(own, name, {ROLE: role}),
        }
        digest = hashlib.sha256(json.dumps(data).encode()).hexdigest()
        version = {"LaunchTemplateName": name, "LaunchTemplateData": data, "VersionDescription": digest}
        if name not in own.seen.templates:
            tags = own.tagged("launch-template", name)
            yield call(f"launch template {name}", "ec2", "create_launch_template", TagSpecifications=tags, **version)
        elif own.seen.templates[name].get("VersionDescription") != digest:
            yield call(f"new version of launch template {name}", "ec2", "create_launch_template_version", **version)


def _instance_tags(own: _Cluster, name: str, more: dict[str, str]) -> list[Obj]:
    on_instance = own.tagged("instance", name, more | {BUILD: own.settings.build})
    return [*on_instance, *own.tagged("volume", name), *own.tagged("network-interface", name)]


def _latest(name: str) -> Obj:
    return {"LaunchTemplateName": name, "Version": "$Latest"}


def _control_planes(own: _Cluster) -> Iterator[Step]:
    place = own.place
    if vacant(own.settings, own.seen) and not survivors(own.seen):
        raise ClusterError(
            f"no control plane of {place.name} runs, and a new one would begin another cluster; "
            f"start those that are stopped, or begin anew after: navarch aws delete {place.name}"
        )
    for number, (zone, address) in enumerate(own.settings.planes, 1):
        if found := own.control_plane(number):
            if found["State"]["Name"] == ENDING:
                yield Step(f"the end of {found['InstanceId']}, and a new control plane {number} at {address}")
            continue
        tags = {ROLE: CONTROL_PLANE, NUMBER: str(number)}
        yield call(
            f"control plane {number}: {own.settings.instance_type} at {address}",
            "ec2",
            "run_instances",
            LaunchTemplate=_latest(place.named(CONTROL_PLANE)),
            MinCount=1,
            MaxCount=1,
            SubnetId=own.subnet_ids[zone],
            PrivateIpAddress=address,
            TagSpecifications=_instance_tags(own, place.named(f"{CONTROL_PLANE}-{number}"), tags),
        )


def _node_groups(own: _Cluster) -> Iterator[Step]:
    """Sizes are set once: from then on they are the autoscaler's, and the administrator's."""
    place = own.place
    autoscaled = {"k8s.io/cluster-autoscaler/enabled": "true", f"k8s.io/cluster-autoscaler/{place.name}": OWNED}
    for group in own.settings.node_groups:
        name = place.named(group.name)
        if all(each["AutoScalingGroupName"] != name for each in own.seen.groups):
            yield call(
                f"Auto Scaling group {name}: {group.minimum} to {group.maximum} of {group.instance_type}",
                "autoscaling",
                "create_auto_scaling_group",
                AutoScalingGroupName=name,
                LaunchTemplate=_latest(name),
                MinSize=group.minimum,
                MaxSize=group.maximum,
                DesiredCapacity=group.minimum,
                VPCZoneIdentifier=",".join(own.subnet_ids.values()),
                Tags=[tag | {"PropagateAtLaunch": True} for tag in as_list(place.tags(name) | autoscaled)],
            )


def _no_rebalancing(own: _Cluster) -> Iterator[Step]:
    """To even out its zones, a group would terminate nodes that nobody has drained."""
    groups = {each["AutoScalingGroupName"]: each for each in own.seen.groups}
    for name in (own.place.named(group.name) for group in own.settings.node_groups):
        if all(each["ProcessName"] != "AZRebalance" for each in groups.get(name, {}).get("SuspendedProcesses", ())):
            which = {"AutoScalingGroupName": name, "ScalingProcesses": ["AZRebalance"]}
            yield call(f"no rebalancing of zones in {name}", "autoscaling", "suspend_processes", **which)


def _targets(own: _Cluster) -> Iterator[Step]:
    for number in range(1, own.settings.control_planes + 1):
        id = own.control_plane(number).get("InstanceId", "")
        if id not in own.target_group.get("Targets", ()):
            target = {"TargetGroupArn": own.target_group.get("TargetGroupArn", ""), "Targets": [{"Id": id}]}
            yield call(f"control plane {number} behind the load balancer", "elbv2", "register_targets", **target)
