"""The controllers for AWS on a test's API server, each with its own rights; and nodes that have instances."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncGenerator
from contextlib import asynccontextmanager
from typing import Any

from tests.support.cloud import node

from navarch.apiserver.server import ApiServer
from navarch.client.informer import InformerFactory
from navarch.client.resources import NODES
from navarch.cloud.aws import provider
from navarch.cloud.aws.api import AwsApi
from navarch.cloud.aws.controllers import Context
from navarch.cluster.controlplane import ControlPlane
from navarch.kubelet.node_status import FOR_THE_CLOUD
from navarch.machinery.types import Obj


@asynccontextmanager
async def aws_cloud(server: ApiServer, api: AwsApi) -> AsyncGenerator[None]:
    """Runs the controllers of nodes, routes and Services."""
    informers = InformerFactory(server.system, server.world)
    context = Context(api, informers, server.world)
    loops = provider.loops(context, ["10.244.0.0/16"], ControlPlane(server).client_for, more=())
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
