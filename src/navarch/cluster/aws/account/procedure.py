"""Makes, lists, upgrades and removes clusters on an account. All of it raises ClusterError and AwsError."""

from __future__ import annotations

import asyncio
import json
import re
import time
from collections.abc import Awaitable, Callable, Mapping
from dataclasses import replace
from typing import Any, TypeVar

from navarch.cloud.aws.api import AwsApi, AwsError
from navarch.cloud.aws.tags import as_dict, as_list
from navarch.cluster.aws.account import choices, making, removal, steps, user_data
from navarch.cluster.aws.account.observed import Observed, instances, observe, settings_of, unless_missing, where
from navarch.cluster.aws.account.settings import ADMIN, BUILD, CLUSTER, CONTROL_PLANE, NUMBER, ROLE, Place, Settings
from navarch.cluster.aws.account.steps import Plan, Step
from navarch.cluster.aws.account.wheel import Wheel
from navarch.cluster.errors import ClusterError
from navarch.cluster.progress import Progress
from navarch.cluster.upgrade.plan import PLANE_SKEW, minor
from navarch.machinery.types import Obj

T = TypeVar("T")
BOOT_SECONDS = 1800.0
UNDER_WAY = "Pending", "InProgress", "Delayed", "Cancelling"


async def locate(api: AwsApi, name: str) -> Place:
    caller = await api.call("sts", "get_caller_identity")
    return Place(name, api.spec.region, caller["Account"], caller["Arn"].split(":")[1])


async def settings_for(api: AwsApi, place: Place, given: Mapping[str, Any], wheel: Wheel) -> Settings:
    """Returns the settings of a cluster that was begun, or else those of a new one. `given` are fields that are asked for."""
    kept = await settings_of(api, place)
    if kept is None:
        creator = (await api.call("sts", "get_caller_identity"))["Arn"]
        return await choices.completed(api, place, Settings(**given, wheel=wheel.key, creator=creator))
    if other := [field.replace("_", " ") for field, value in given.items() if getattr(kept, field) != value]:
        raise ClusterError(
            f"{place.name} was begun with other settings: {', '.join(other)}. Leave the options out to complete it, "
            f"or begin anew after: navarch aws delete {place.name}"
        )
    return kept


async def plan_making(api: AwsApi, place: Place, settings: Settings, wheel: Wheel) -> Plan:
    """Returns what `make` would do, to be shown."""
    seen = await observe(api, place)
    room = [Step(_room_at(vacant))] if (vacant := making.vacant(settings, seen)) else []
    return [room, *_plan_making(place, settings, seen, wheel)]


def _plan_making(place: Place, settings: Settings, seen: Observed, wheel: Wheel) -> Plan:
    return making.plan(place, settings, seen, wheel.content if wheel.key == settings.wheel else b"")


async def plan_removal(api: AwsApi, place: Place, *, with_data: bool) -> Plan:
    return removal.plan(place, await observe(api, place, with_controllers=True), with_data=with_data)


async def data_of(api: AwsApi, place: Place) -> list[str]:
    return removal.kept(await observe(api, place, with_controllers=True))


async def make(api: AwsApi, place: Place, settings: Settings, wheel: Wheel, progress: Progress) -> None:
    """Makes what is missing. A control plane that is lost is first taken out of the cluster."""
    prepared: set[str] = set()

    async def plan() -> Plan:
        seen = await observe(api, place)
        made = _plan_making(place, settings, seen, wheel)
        if not prepared.issuperset(vacant := making.vacant(settings, seen)) and seen.balancers:
            await _make_room(api, place, settings, seen, progress)
            prepared.update(vacant)
        return made

    await steps.carry_out(api, plan, progress)


async def _make_room(api: AwsApi, place: Place, settings: Settings, seen: Observed, progress: Progress) -> None:
    """Asks one control plane after the other. Only they can tell whether etcd has its majority."""
    vacant, failures = making.vacant(settings, seen), list[str]()
    script = user_data.script(place, settings, CONTROL_PLANE, seen.balancers[0]["DNSName"], vacant)
    with progress.step(_room_at(vacant), "Systems Manager to run the script on another control plane"):
        for instance in making.survivors(seen):
            try:
                return await _run(api, instance["InstanceId"], script)
            except (AwsError, ClusterError) as error:
                failures.append(str(error))
        raise ClusterError("\n".join(["no control plane could make room for a new one:", *failures]))


def _room_at(vacant: tuple[str, ...]) -> str:
    return f"room in etcd for a new control plane at {' and '.join(vacant)}"


async def remove(api: AwsApi, place: Place, progress: Progress, *, with_data: bool) -> None:
    await steps.carry_out(api, lambda: plan_removal(api, place, with_data=with_data), progress)


async def secret(api: AwsApi, place: Place, name: str) -> Obj | None:
    """Reads one of the cluster's secrets; None until the first control plane has filled it."""
    found = await unless_missing(api.call("secretsmanager", "get_secret_value", SecretId=place.secret(name)))
    return json.loads(found["SecretString"]) if found else None


async def wait_for_kubeconfig(api: AwsApi, place: Place, progress: Progress) -> Obj:
    with progress.step("first control plane up", "its instance to install Navarch, and to start it"):
        if found := await _until(lambda: secret(api, place, ADMIN)):
            return found
        first = next(iter(_in_order(await instances(api, where(f"tag:{CLUSTER}", place.name)))), {})
        raise ClusterError(
            f"the first control plane has not come up in {BOOT_SECONDS / 60:.0f} minutes. This shows what it has said: "
            f"aws ec2 get-console-output --latest --output text --instance-id {first.get('InstanceId', 'ID')}"
        )


async def listing(api: AwsApi) -> list[tuple[str, ...]]:
    """Returns the name, release, control planes and nodes of each cluster in the region, also of those half made or removed."""
    anywhere, rows = await locate(api, ""), list[tuple[str, ...]]()
    for bucket in await api.paginate("s3", "list_buckets", "Buckets"):
        if found := re.fullmatch(rf"navarch-(.+)-{anywhere.account}-{anywhere.region}", bucket["Name"]):
            settings = await settings_of(api, replace(anywhere, name=found[1]))
            own = await instances(api, where(f"tag:{CLUSTER}", found[1]))
            roles = [as_dict(each["Tags"]).get(ROLE) for each in own if each["State"]["Name"] == "running"]
            planes = roles.count(CONTROL_PLANE)
            release, wanted = (settings.kubernetes_version, settings.control_planes) if settings else ("-", "-")
            rows.append((found[1], release, f"{planes}/{wanted}", str(len(roles) - planes)))
    return sorted(rows)


async def settings_after_upgrade(api: AwsApi, place: Place, release: str | None, wheel: Wheel) -> Settings:
    kept = await settings_of(api, place)
    if kept is None:
        raise ClusterError(
            f"there is no cluster {place.name} in {place.region}; `navarch aws list` shows those there are"
        )
    release = release or kept.kubernetes_version
    if abs((minor(release) or 0) - (minor(kept.kubernetes_version) or 0)) > PLANE_SKEW:
        raise ClusterError(f"{place.name} has {kept.kubernetes_version}, and moves one minor release at a time")
    return replace(kept, wheel=wheel.key, kubernetes_version=release)


def behind(settings: Settings, seen: Observed) -> list[Obj]:
    """Picks the instances that have something else installed, control planes first."""
    staying = (each for each in seen.instances if each["State"]["Name"] != making.ENDING)
    return _in_order([each for each in staying if as_dict(each["Tags"]).get(BUILD) != settings.build])


def upgrade_of(instance: Obj) -> str:
    return f"upgrade of {instance['InstanceId']} ({as_dict(instance['Tags']).get('Name')})"


async def upgrade(api: AwsApi, place: Place, settings: Settings, wheel: Wheel, progress: Progress) -> None:
    """Has one instance after the other run the new user data, and notes in its tags that it did.

    The launch templates change after the control planes, so that no new node is ahead of those."""

    async def upgrade_all(roles: Callable[[str], bool]) -> None:
        seen = await observe(api, place)
        if not seen.balancers:
            raise ClusterError(f"{place.name} is not complete; first: navarch aws create {place.name}")
        for instance in behind(settings, seen):
            if roles(role := as_dict(instance["Tags"])[ROLE]):
                with progress.step(upgrade_of(instance), "Systems Manager to run the script there"):
                    script = user_data.script(place, settings, role, seen.balancers[0]["DNSName"])
                    await _run(api, instance["InstanceId"], script)
                    tags = as_list({BUILD: settings.build})
                    await api.call("ec2", "create_tags", Resources=[instance["InstanceId"]], Tags=tags)

    async def before_the_templates() -> Plan:
        return _plan_making(place, settings, await observe(api, place), wheel)[: making.STAGES_BEFORE_NETWORK]

    await steps.carry_out(api, before_the_templates, progress)
    await upgrade_all(lambda role: role == CONTROL_PLANE)
    await make(api, place, settings, wheel, progress)
    await upgrade_all(lambda role: True)


async def _run(api: AwsApi, instance: str, script: str) -> None:
    parameters = {"commands": [script], "executionTimeout": [f"{BOOT_SECONDS:.0f}"]}
    sent = await api.call(
        "ssm", "send_command", InstanceIds=[instance], DocumentName="AWS-RunShellScript", Parameters=parameters
    )

    async def outcome() -> Obj | None:
        try:
            found = await api.call(
                "ssm", "get_command_invocation", CommandId=sent["Command"]["CommandId"], InstanceId=instance
            )
        except AwsError as error:
            if error.code != "InvocationDoesNotExist":
                raise
            return None
        return None if found["Status"] in UNDER_WAY else found

    ended = await _until(outcome) or {"Status": "no end in time"}
    if ended["Status"] != "Success":
        raise ClusterError(f"{instance}: {ended['Status']}\n{ended.get('StandardErrorContent', '')[-2000:]}".strip())


async def _until(look: Callable[[], Awaitable[T | None]]) -> T | None:
    deadline = time.monotonic() + BOOT_SECONDS
    while (found := await look()) is None and time.monotonic() < deadline:
        await asyncio.sleep(steps.PAUSE_SECONDS)
    return found


def _in_order(found: list[Obj]) -> list[Obj]:
    return sorted(found, key=lambda each: (as_dict(each["Tags"]).get(NUMBER, "~"), each["InstanceId"]))
