"""`navarch aws create`, `list`, `upgrade` and `delete` against moto, up to user data."""

from __future__ import annotations

import asyncio
import base64
import json
import shlex
from collections.abc import Awaitable, Callable, Generator
from pathlib import Path
from typing import Any

import pytest
import yaml
from click.testing import CliRunner, Result
from tests.support.aws import SPEC, moto_api

from navarch.cli.main import cli
from navarch.cloud.aws import api as aws_api
from navarch.cloud.aws.api import AwsApi, AwsError
from navarch.cloud.aws.tags import as_dict, as_list
from navarch.cluster import pki
from navarch.cluster.aws.account import instance, making, procedure, steps, user_data, wheel
from navarch.cluster.aws.account.observed import observe
from navarch.cluster.aws.account.settings import NodeGroup, Place, Settings
from navarch.cluster.aws.identity import access, entries
from navarch.cluster.errors import ClusterError
from navarch.cluster.progress import Progress
from navarch.host import config_file
from navarch.machinery.types import Obj

PLACE = Place("shop", "us-east-1", "123456789012")
OLD, NEW = (wheel.Wheel(f"wheels/{digit * 64}/navarch.whl", b"wheel") for digit in "01")
OWNED = as_list({"kubernetes.io/cluster/shop": "owned"})
LISTINGS = (
    "ec2 describe_vpcs Vpcs VpcId",
    "ec2 describe_subnets Subnets SubnetId",
    "ec2 describe_internet_gateways InternetGateways InternetGatewayId",
    "ec2 describe_route_tables RouteTables RouteTableId",
    "ec2 describe_security_groups SecurityGroups GroupId",
    "ec2 describe_launch_templates LaunchTemplates LaunchTemplateName",
    "autoscaling describe_auto_scaling_groups AutoScalingGroups AutoScalingGroupName",
    "elbv2 describe_load_balancers LoadBalancers LoadBalancerName",
    "elbv2 describe_target_groups TargetGroups TargetGroupName",
    "elb describe_load_balancers LoadBalancerDescriptions LoadBalancerName",
    "iam list_roles Roles RoleName",
    "iam list_instance_profiles InstanceProfiles InstanceProfileName",
    "iam list_open_id_connect_providers OpenIDConnectProviderList Arn",
    "secretsmanager list_secrets SecretList Name",
    "s3 list_buckets Buckets Name",
)


class CrashError(Exception):
    pass


class Watched(AwsApi):
    """Notes the calls that change something, and lets `after` have its say once each is done."""

    def __init__(self, api: AwsApi, after: Callable[[str, Obj], None] = lambda operation, params: None) -> None:
        super().__init__(SPEC)
        self._api, self._after, self.changes = api, after, list[tuple[str, Obj]]()

    async def call(self, service: str, operation: str, /, **params: Any) -> Obj:
        answer = await self._api.call(service, operation, **params)
        if not operation.startswith(("describe_", "get_", "list_")):
            self.changes.append((operation, params))
            self._after(operation, params)
        return answer


@pytest.fixture
def api(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> Generator[AwsApi]:
    monkeypatch.setenv("MOTO_EC2_LOAD_DEFAULT_AMIS", "false")
    monkeypatch.setenv("KUBECONFIG", str(tmp_path / "kubeconfig"))
    monkeypatch.setattr(aws_api, "RATE", 1e6)
    monkeypatch.setattr(steps, "PAUSE_SECONDS", 0)
    monkeypatch.setattr(steps, "PATIENCE_SECONDS", 20)
    monkeypatch.setattr(wheel, "pack", lambda: OLD)
    with moto_api() as made:
        yield made


async def inventory(api: AwsApi) -> dict[str, list[str]]:
    """All that the account has, asked for without names or tags."""
    found: dict[str, list[str]] = {}
    for service, operation, key, id in map(str.split, LISTINGS):
        found[key] = sorted(each[id] for each in await api.paginate(service, operation, key))
    # moto ignores a template's disks: it gives each instance one without tags, and keeps that for ever
    volumes = await api.paginate("ec2", "describe_volumes", "Volumes")
    found["Volumes"] = sorted(each["VolumeId"] for each in volumes if each.get("Tags"))
    every = [i for each in await api.paginate("ec2", "describe_instances", "Reservations") for i in each["Instances"]]
    return found | {"Instances": sorted(each["InstanceId"] for each in every if each["State"]["Name"] != "terminated")}


async def an_image(api: AwsApi) -> str:
    from moto.ec2.models import ec2_backends

    id = (await api.call("ec2", "register_image", Name="ubuntu"))["ImageId"]
    ec2_backends[PLACE.account][PLACE.region].amis[id].architecture = "x86_64"  # moto's call drops it
    return id


async def small(api: AwsApi, **more: Any) -> Settings:
    usual = {"zones": ("us-east-1a", "us-east-1b"), "root_device": "/dev/sda1", "wheel": OLD.key}
    return Settings(image=await an_image(api), node_groups=(NodeGroup(minimum=1),), **usual, **more)


async def with_a_crash_after_each_change(api: AwsApi, work: Callable[[AwsApi], Awaitable[None]]) -> list[str]:
    def crash(operation: str, params: Obj) -> None:
        raise CrashError

    crashing = Watched(api, crash)
    for _ in range(100):
        try:
            await work(crashing)
        except CrashError:
            continue
        return [repr(change) for change in crashing.changes]
    raise AssertionError(f"it does not end: {crashing.changes[-1]}")


async def what_controllers_make(api: AwsApi, subnet: Obj, name: str, tags: list[Obj]) -> None:
    vpc, in_subnet = subnet["VpcId"], {"Subnets": [subnet["SubnetId"]], "Tags": tags}
    tagged = lambda kind: {"TagSpecifications": [{"ResourceType": kind, "Tags": tags}]}  # noqa: E731
    group = await api.call(
        "ec2", "create_security_group", GroupName=name, Description=name, VpcId=vpc, **tagged("security-group")
    )
    await api.call("ec2", "create_volume", AvailabilityZone="us-east-1a", Size=1, **tagged("volume"))
    await api.call("elbv2", "create_load_balancer", Name=name, Type="network", **in_subnet)
    await api.call("elbv2", "create_target_group", Name=name, Protocol="TCP", Port=80, VpcId=vpc, Tags=tags)
    listeners = [{"Protocol": "TCP", "LoadBalancerPort": 80, "InstancePort": 30080}]
    await api.call(
        "elb",
        "create_load_balancer",
        LoadBalancerName=name,
        Listeners=listeners,
        SecurityGroups=[group["GroupId"]],
        **in_subnet,
    )


async def test_with_a_crash_after_every_call_all_is_made_once_and_the_account_is_left_as_it_was(api: AwsApi) -> None:
    settings, (elsewhere, *_) = await small(api), await api.paginate("ec2", "describe_subnets", "Subnets")
    await what_controllers_make(api, elsewhere, "other", as_list({"kubernetes.io/cluster/other": "owned"}))
    before = await inventory(api)

    made = await with_a_crash_after_each_change(api, lambda api: procedure.make(api, PLACE, settings, OLD, Progress()))
    assert len(set(made)) == len(made) > 40
    added = {key: len(found) - len(before[key]) for key, found in (await inventory(api)).items()}
    assert (added["Vpcs"], added["Subnets"], added["LoadBalancers"], added["Instances"]) == (1, 2, 1, 2)
    await procedure.make(again := Watched(api), PLACE, settings, OLD, Progress())
    assert not again.changes

    await what_controllers_make(api, (await observe(api, PLACE)).subnets[0], "web", OWNED)
    removed = await with_a_crash_after_each_change(
        api, lambda api: procedure.remove(api, PLACE, Progress(), with_data=True)
    )
    assert len(set(removed)) == len(removed)
    assert await inventory(api) == before


async def test_instances_are_guarded_and_everything_is_tagged_even_if_answers_get_lost(api: AwsApi) -> None:
    def lose(operation: str, params: Obj) -> None:
        if operation in ("create_vpc", "run_instances"):
            raise AwsError("ReadTimeoutError", "no answer", 503)

    await procedure.make(Watched(api, lose), PLACE, await small(api, control_planes=3), OLD, Progress())
    seen = await observe(api, PLACE)
    planes = {
        each["PrivateIpAddress"]: each["InstanceId"]
        for each in seen.instances
        if "navarch.io/control-plane" in as_dict(each["Tags"])
    }
    assert (len(seen.vpcs), len(seen.instances), sorted(planes)) == (1, 4, ["10.0.0.10", "10.0.0.11", "10.0.64.10"])
    assert sorted(seen.target_groups[0]["Targets"]) == sorted(planes.values())
    for each in (*seen.vpcs, *seen.gateways, *seen.subnets, *seen.route_tables, *seen.instances, *seen.groups):
        assert as_dict(each["Tags"])["kubernetes.io/cluster/shop"] == "owned"
    assert {"k8s.io/cluster-autoscaler/enabled", "k8s.io/cluster-autoscaler/shop"} < set(
        as_dict(seen.groups[0]["Tags"])
    )
    assert [each["ProcessName"] for each in seen.groups[0]["SuspendedProcesses"]] == ["AZRebalance"]
    assert len(seen.templates) == 2
    for data in (each["LaunchTemplateData"] for each in seen.templates.values()):
        assert (data["MetadataOptions"]["HttpTokens"], data["MetadataOptions"]["HttpPutResponseHopLimit"]) == (
            "required",
            1,
        )
        assert data["BlockDeviceMappings"][0]["Ebs"]["Encrypted"]
        assert len(base64.b64decode(data["UserData"])) < 16384
    assert len(json.dumps(seen.roles["control-plane"]["Policies"], separators=(",", ":"))) < 10240  # IAM takes no more
    of_nodes = json.dumps(seen.roles["node"]["Policies"])
    assert "secret:navarch/shop/node-" in of_nodes
    assert not any(word in of_nodes for word in ("shop/admin", "shop/control-plane", "Put", '"ec2:', "elasticload"))


async def test_an_upgrade_takes_control_planes_first_and_goes_on_where_it_was(api: AwsApi) -> None:
    await procedure.make(api, PLACE, await small(api), OLD, Progress())
    plane, node = (
        each["InstanceId"]
        for each in procedure.behind(await small(api, kubernetes_version="1.37"), await observe(api, PLACE))
    )

    def crash(operation: str, params: Obj) -> None:
        if operation == "create_launch_template_version" and len(watched.changes) == 5:
            raise CrashError

    watched, wanted = Watched(api, crash), await procedure.settings_after_upgrade(api, PLACE, None, NEW)
    with pytest.raises(CrashError):
        await procedure.upgrade(watched, PLACE, wanted, NEW, Progress())
    for _ in range(2):
        await procedure.upgrade(watched, PLACE, wanted, NEW, Progress())
    on_one = ["send_command", "create_tags"]
    expected = [*["put_object"] * 2, *on_one, *["create_launch_template_version"] * 2, *on_one]
    assert [operation for operation, _ in watched.changes] == expected
    commands = [params for operation, params in watched.changes if operation == "send_command"]
    assert [each["InstanceIds"] for each in commands] == [[plane], [node]]
    assert all(NEW.key in each["Parameters"]["commands"][0] for each in commands)

    await api.call("secretsmanager", "put_secret_value", SecretId="navarch/shop/node", SecretString="{}")
    await api.call("ec2", "terminate_instances", InstanceIds=[plane])
    with pytest.raises(ClusterError, match="would begin another cluster"):
        await procedure.make(api, PLACE, wanted, NEW, Progress())


async def terminate(api: AwsApi, id: str) -> None:
    from moto.ec2.models import ec2_backends

    await api.call("ec2", "terminate_instances", InstanceIds=[id])
    ec2: Any = ec2_backends[PLACE.account][PLACE.region]
    gone = ec2.get_instance(id)
    ec2.get_subnet(gone.subnet_id).del_subnet_ip(gone.private_ip)  # moto never gives an address back


def orders_in(script: str) -> user_data.Orders:
    (line,) = (each.removeprefix("orders=") for each in script.splitlines() if each.startswith("orders="))
    return config_file.decode(shlex.split(line)[0], user_data.Orders)


async def test_a_lost_control_plane_is_taken_out_by_another_before_it_is_replaced(api: AwsApi) -> None:
    settings = await small(api, control_planes=3)
    await procedure.make(api, PLACE, settings, OLD, Progress())
    first, second, third = (each["InstanceId"] for each in making.survivors(await observe(api, PLACE)))
    orders = orders_in(user_data.script(PLACE, settings, "control-plane", "api"))
    assert await asyncio.to_thread(instance.begins, api, orders, ["10.0.0.10"])
    await api.call("secretsmanager", "put_secret_value", SecretId="navarch/shop/node", SecretString='{"token": "t"}')
    assert not await asyncio.to_thread(instance.begins, api, orders, ["10.0.0.10"])
    await terminate(api, first)
    assert "room in etcd" in (await procedure.plan_making(api, PLACE, settings, OLD))[0][0].what

    def refuse(operation: str, params: Obj) -> None:
        if operation == "send_command" and params["InstanceIds"][0] in deaf:
            raise AwsError("InvalidInstanceId", "its agent does not run")

    deaf, watched = [second, third], Watched(api, refuse)
    with pytest.raises(ClusterError, match="no control plane could make room"):
        await procedure.make(watched, PLACE, settings, OLD, Progress())
    deaf.remove(third)
    for _ in range(2):
        await procedure.make(watched, PLACE, settings, OLD, Progress())
    assert [name for name, _ in watched.changes] == [*["send_command"] * 4, "run_instances", "register_targets"]
    script = watched.changes[3][1]["Parameters"]["commands"][0]
    assert (orders_in(script).vacant, "pip install" in script) == (("10.0.0.10",), False)
    seen = await observe(api, PLACE)
    (new,) = (each for each in making.survivors(seen) if each["InstanceId"] not in (second, third))
    assert (new["PrivateIpAddress"], new["InstanceId"] in seen.target_groups[0]["Targets"]) == ("10.0.0.10", True)

    await api.call("ec2", "stop_instances", InstanceIds=[second])
    assert not making.vacant(settings, await observe(api, PLACE))
    new["State"]["Name"] = making.ENDING
    (wait,) = (step for stage in making.plan(PLACE, settings, seen) for step in stage)
    assert (making.vacant(settings, seen), wait.service) == (("10.0.0.10",), "")


async def test_a_thing_that_is_listed_and_then_unknown_is_waited_out_but_a_denial_is_not(api: AwsApi) -> None:
    codes = ["InvalidVpcID.NotFound", "NoSuchEntity", "UnauthorizedOperation"]

    async def plan() -> steps.Plan:
        raise AwsError(codes.pop(0), "no")

    with pytest.raises(AwsError, match="UnauthorizedOperation"):
        await steps.carry_out(api, plan, Progress())


def navarch(*words: str) -> Result:
    return CliRunner().invoke(cli, ["aws", *words, "--region", "us-east-1"], catch_exceptions=False)


def test_the_commands_change_nothing_without_yes(api: AwsApi, tmp_path: Path) -> None:
    create = "create", "shop", "--image", asyncio.run(an_image(api)), "--node-group", "big:m5.large:0:3"
    before = asyncio.run(inventory(api))
    shown, refused = navarch(*create, "--dry-run", "--yes"), navarch(*create)
    assert "would be made" in shown.output, shown.output
    assert (shown.exit_code, refused.exit_code, asyncio.run(inventory(api))) == (0, 1, before)
    assert "Experimental" in shown.stderr
    assert "add --yes" in refused.stderr

    done = navarch(*create, "--yes", "--no-wait").stdout.splitlines()
    assert [line[4:] for line in done if line.startswith("  * ")] == [
        line[2:] for line in shown.stdout.splitlines()[2:]
    ]
    assert navarch("list").stdout.splitlines()[1].split() == ["shop", "1.36", "1/1", "0"]
    assert "other settings: control planes" in navarch("create", "shop", "--control-planes", "3", "--yes").stderr
    admin = json.dumps(pki.kubeconfig_with(b"ca", (b"certificate", b"key"), "https://shop:6443"))
    asyncio.run(api.call("secretsmanager", "put_secret_value", SecretId="navarch/shop/admin", SecretString=admin))
    assert "--context shop.123456789012.us-east-1.navarch" in navarch("create", "shop").stdout
    assert "https://shop:6443" in (tmp_path / "kubeconfig").read_text()

    made = asyncio.run(inventory(api))
    assert navarch("upgrade", "shop", "--kubernetes-version", "1.37").exit_code == 1
    assert (navarch("delete", "shop").exit_code, asyncio.run(inventory(api))) == (1, made)
    assert (navarch("delete", "shop", "--yes").exit_code, asyncio.run(inventory(api))) == (0, before)
    assert not yaml.safe_load((tmp_path / "kubeconfig").read_text())["contexts"]


def test_volumes_and_snapshots_stay_and_are_named(api: AwsApi) -> None:
    async def with_data() -> tuple[str, str]:
        settings = await small(api)
        await api.call("s3", "create_bucket", Bucket=PLACE.bucket)
        await api.call("s3", "put_object", Bucket=PLACE.bucket, Key="cluster.json", Body=config_file.encode(settings))
        volume = (await api.call("ec2", "create_volume", AvailabilityZone="us-east-1a", Size=3))["VolumeId"]
        snapshot = (await api.call("ec2", "create_snapshot", VolumeId=volume))["SnapshotId"]
        await api.call("ec2", "create_tags", Resources=[volume, snapshot], Tags=OWNED)
        return volume, snapshot

    volume, snapshot = asyncio.run(with_data())
    assert navarch("delete", "shop", "--with-data", "--dry-run").stdout.count(", with its data") == 2
    _, after = navarch("delete", "shop", "--yes").stdout.split("is gone")
    assert f"volume {volume} (3 GiB)" in after
    assert f"snapshot {snapshot}" in after
    assert asyncio.run(api.call("ec2", "describe_volumes", VolumeIds=[volume]))["Volumes"]
    assert asyncio.run(api.call("ec2", "describe_snapshots", SnapshotIds=[snapshot]))["Snapshots"]


async def test_the_creator_is_the_administrator(api: AwsApi) -> None:
    settings = await procedure.settings_for(api, PLACE, {"image": await an_image(api)}, OLD)
    orders = orders_in(user_data.script(PLACE, settings, "control-plane", "api"))
    made, problems = entries.parse(entries.of_creator(orders.creator)["data"])
    entry = made.entry((await api.call("sts", "get_caller_identity"))["Arn"])
    assert entry and not problems
    assert [grant.policy for grant in entry.grants] == [access.CLUSTER_ADMIN]


def test_another_cluster_of_that_name_is_neither_joined_nor_removed(api: AwsApi) -> None:
    tags = [{"ResourceType": "volume", "Tags": OWNED}]
    asyncio.run(api.call("ec2", "create_volume", AvailabilityZone="us-east-1a", Size=1, TagSpecifications=tags))
    assert "belongs to another cluster called shop" in navarch("create", "shop", "--yes").stderr
    assert "has nothing of it" in navarch("delete", "shop", "--yes").stdout
