"""AWS for tests: moto, in this process."""

from __future__ import annotations

from collections.abc import Generator
from contextlib import contextmanager

from navarch.apiserver.server import ApiServer
from navarch.client.interface import Client
from navarch.cloud.aws.api import AwsApi
from navarch.cloud.aws.spec import AwsSpec
from navarch.cluster.addons import objects
from navarch.cluster.controlplane import ControlPlane
from navarch.node.spec import ClusterSpec

SPEC = AwsSpec(region="us-east-1", cluster="test")


async def client_of(server: ApiServer, account: str) -> Client:
    """Acts as a controller for AWS, with the rights that a real cluster gives it."""
    await objects.publish(server.system, ClusterSpec(aws=SPEC))
    return ControlPlane(server).client_for(f"system:serviceaccount:kube-system:{account}")


@contextmanager
def moto_api(spec: AwsSpec = SPEC) -> Generator[AwsApi]:
    """An empty account with its default VPC. No call leaves the process."""
    from moto import mock_aws

    with mock_aws():
        api = AwsApi(spec, threads=1)  # moto is not made for several
        try:
            yield api
        finally:
            api.close()
