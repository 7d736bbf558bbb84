"""AWS for tests: moto, in this process."""

from __future__ import annotations

import tempfile
from collections.abc import AsyncGenerator, Generator, Sequence
from contextlib import asynccontextmanager, contextmanager
from dataclasses import replace
from pathlib import Path
from typing import Any

from navarch.apiserver.server import ApiServer
from navarch.awslocal.core.box import LocalBox
from navarch.awslocal.interface import Part
from navarch.awslocal.parts import PARTS
from navarch.client.interface import Client
from navarch.cloud.aws.api import AwsApi
from navarch.cloud.aws.spec import AwsSpec
from navarch.cluster.addons import objects
from navarch.cluster.aws.box import ADMINISTRATOR, AccessKey
from navarch.cluster.controlplane import ControlPlane
from navarch.machinery.clock import RealWorld, World
from navarch.node.layout import MachineLayout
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


def _session() -> Any:
    """Returns a new session of botocore that need not read AWS's models again."""
    import botocore.session

    from navarch.awslocal.core.engine import session

    made: Any = botocore.session.get_session()
    made.register_component("data_loader", session().get_component("data_loader"))
    return made


class _SharingApi(AwsApi):
    def _new_session(self) -> Any:
        made = super()._new_session()
        made.register_component("data_loader", _session().get_component("data_loader"))
        return made


class RunningBox(LocalBox):
    """A box, and the ways to it through its socket. `api` goes past the parts, `admin` through them."""

    key = AccessKey.random()
    """The administrator's."""
    admin: AwsApi
    credentials: Path

    def client(self, service: str, **given: Any) -> Any:
        """Returns a client of boto3, by default the administrator's. Its calls block: use `asyncio.to_thread`."""
        from botocore.config import Config

        usual = {"aws_access_key_id": self.key.id, "aws_secret_access_key": self.key.secret, "region_name": self.region}
        usual |= {"endpoint_url": self.endpoint, "config": Config(retries={"total_max_attempts": 1}, proxies={})}
        return _session().create_client(service, **(usual | given))

    @property
    def environment(self) -> dict[str, str]:
        """What the `aws` command needs."""
        key = {"AWS_ACCESS_KEY_ID": self.key.id, "AWS_SECRET_ACCESS_KEY": self.key.secret}
        return {"AWS_ENDPOINT_URL": self.endpoint, "AWS_DEFAULT_REGION": self.region, **key}


@asynccontextmanager
async def running_box(
    folder: Path | None = None,
    *,
    parts: Sequence[type[Part]] = PARTS,
    place: MachineLayout | None = None,
    world: World | None = None,
) -> AsyncGenerator[RunningBox]:
    """A box in this process, on loopback; one at a time. Another one on the same `folder` has this one's data."""
    with tempfile.TemporaryDirectory() as scratch:
        box = RunningBox(folder or Path(scratch, "box"), SPEC, place, world or RealWorld(), parts)
        box.credentials = Path(scratch, "credentials")
        box.key.write(box.credentials)
        try:
            await box.start(["127.0.0.1"], 0, {ADMINISTRATOR: box.key})
            box.admin = _SharingApi(replace(SPEC, endpoint=box.endpoint), box.credentials)
            try:
                yield box
            finally:
                box.admin.close()
        finally:
            await box.stop()
