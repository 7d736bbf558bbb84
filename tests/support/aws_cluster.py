"""The controllers for AWS on a test's API server, each with its own rights; and nodes that have instances."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncGenerator, Sequence
from contextlib import asynccontextmanager
from typing import Any, ClassVar

from tests.support.aws import SPEC
from tests.support.cloud import node

from navarch.apiserver.server import ApiServer
from navarch.client.informer import InformerFactory
from navarch.client.resources import NODES
from navarch.cloud.aws import provider
from navarch.cloud.aws.api import AwsApi
from navarch.cloud.aws.balancers import reading
from navarch.cloud.aws.balancers.annotations import PREFIX
from navarch.cloud.aws.controllers import Context
from navarch.cluster.controlplane import ControlPlane
from navarch.kubelet.node_status import FOR_THE_CLOUD
from navarch.machinery.clock import World
from navarch.machinery.types import Obj


class InlineApi(AwsApi):
    """Calls moto without a thread, as virtual time needs it, and notes the operations. It is used within `moto_api()`."""

    clients: ClassVar[dict[str, Any]] = {}
    """Making them takes longer than most tests."""

    def __init__(self, world: World) -> None:
        super().__init__(SPEC, world=world)
        self._clients = self.clients
        self.log: list[str] = []

    async def _attempt(self, service: str, operation: str, params: Obj) -> Obj:
        self.log.append(operation)
        return self._send(service, operation, params)

    def taken(self) -> list[str]:
        """Returns the operations since it was last asked."""
        log, self.log = self.log, []
        return log


async def everything(api: AwsApi) -> dict[str, list[Obj]]:
    """Returns what load balancers consist of, by kind; kinds of which there is none are left out."""
    groups = await reading.security_groups(api, {})
    found = {
        "balancers": await reading.balancers(api),
        "classics": await reading.classics(api),
        "target groups": await reading.target_groups(api),
        "security groups": [each for each in groups if each["GroupName"] != "default"],
        "openings": [
            rule
            for each in groups
            if each["GroupName"] == "default"
            for rule in each["IpPermissions"]
            if rule["IpProtocol"] != "-1"
        ],
    }
    return {kind: each for kind, each in found.items() if each}


def annotated(service: Obj, **annotations: str | None) -> Obj:
    """Returns a Service, or a patch of one, with annotations for AWS."""
    named = {PREFIX + name.replace("_", "-"): value for name, value in annotations.items()}
    return {**service, "metadata": {**service.get("metadata", {}), "annotations": named}}


@asynccontextmanager
async def aws_cloud(server: ApiServer, api: AwsApi, more: Sequence[provider.Entry] = ()) -> AsyncGenerator[None]:
    """Runs the controllers of nodes, routes, Services and volumes, and `more`."""
    informers = InformerFactory(server.system, server.world)
    context = Context(api, informers, server.world)
    loops = provider.loops(context, ["10.244.0.0/16"], ControlPlane(server).client_for, more)
    informers.start()
    try:
        await asyncio.gather(*(loop.start() for loop in loops))
        yield
    finally:
        await asyncio.gather(*(loop.stop() for loop in loops), informers.stop())


async def add_node(server: ApiServer, api: AwsApi, name: str, **spec: Any) -> Obj:
    """Starts an instance in the group `default`, and registers its node as a kubelet would, unless it has no name."""
    group = (await api.call("ec2", "describe_security_groups", GroupNames=["default"]))["SecurityGroups"][0]["GroupId"]
    subnet = (await api.call("ec2", "describe_subnets"))["Subnets"][0]["SubnetId"]
    place = {"SubnetId": subnet, "SecurityGroupIds": [group]}
    made = await api.call("ec2", "run_instances", ImageId="ami-12c6146b", MinCount=1, MaxCount=1, **place)
    if name:
        address = made["Instances"][0]["PrivateIpAddress"]
        await server.system.create(NODES, node(name, address, taints=[FOR_THE_CLOUD], **spec))
    return made["Instances"][0]
