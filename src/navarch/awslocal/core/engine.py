"""moto, with its data kept, and boto3's clients that reach it without a socket. Everything here runs on moto's thread."""

from __future__ import annotations

import json
import os
import warnings
from collections.abc import Callable, Iterable, Mapping
from functools import cache, partial
from pathlib import Path
from typing import Any, TypeVar

import botocore.session
from botocore.awsrequest import AWSResponse
from botocore.config import Config
from botocore.exceptions import BotoCoreError, ClientError
from moto.core.base_backend import BackendDict
from moto.core.botocore_stubber import MockRawResponse

from navarch.awslocal.core import account, quota, wire
from navarch.awslocal.core.keeping import Keeper
from navarch.cloud.aws.api import AwsError
from navarch.cluster.aws.box import AccessKey
from navarch.host.files import write_atomically
from navarch.machinery.types import Obj

T = TypeVar("T")
FEW_IMAGES = "MOTO_AMIS_PATH"
"""Set after moto has read its own file, it leaves out a thousand further images, which each write would have to keep."""
CLIENTS = Config(
    retries={"total_max_attempts": 1},
    proxies={},
    s3={"addressing_style": "path"},
    request_checksum_calculation="when_required",
)


@cache
def session() -> Any:
    """Returns the process's session of botocore, which has the models that it has read."""
    return botocore.session.get_session()


class Engine:
    """moto's state is that of the whole process, so there is one engine at a time."""

    def __init__(self, folder: Path, region: str, endpoint: str, keys: Mapping[str, AccessKey]) -> None:
        """Raises DamagedError."""
        self._endpoint, self._regions_file = endpoint, folder / "regions.json"
        self._session = session()
        self._clients: dict[tuple[str, str], Any] = {}
        self._keeper = Keeper(folder)
        self._known_regions = set(self._session.get_available_regions("ec2"))
        self.judge_region(region)
        kept = json.loads(self._regions_file.read_bytes()) if self._regions_file.exists() else ()
        self.regions = frozenset({region, *kept})
        os.environ[FEW_IMAGES] = ""
        warnings.filterwarnings("ignore", module=r"moto\.")  # of images and error codes that it does not know
        BackendDict.reset()
        self._keeper.load()
        self.run(partial(account.prepare, region, keys), ["iam"])
        quota.impose()

    def close(self) -> None:
        quota.lift()
        BackendDict.reset()
        del os.environ[FEW_IMAGES]

    def judge_region(self, region: str) -> None:
        if region not in self._known_regions:
            raise AwsError("InvalidRegion", f"AWS has no region {region}.")

    def run(self, function: Callable[[], T], services: Iterable[str], region: str = "") -> T:
        """Calls a function, and keeps the services that it writes to; also where it fails half-way."""
        try:
            return function()
        finally:
            if services and region and region not in self.regions:
                write_atomically(self._regions_file, json.dumps([*self.regions, region]))
                self.regions |= {region}
            self._keeper.save(services)

    def call(self, service: str, operation: str, region: str, params: Obj) -> Obj:
        """Does what boto3's method of that name does. Raises AwsError."""
        try:
            return getattr(self._client(service, region), operation)(**params)
        except ClientError as error:
            said: Any = error.response
            found = said.get("Error", {})
            status = said["ResponseMetadata"]["HTTPStatusCode"]
            raise AwsError(found.get("Code", ""), found.get("Message", ""), status) from None
        except BotoCoreError as error:
            raise AwsError(type(error).__name__, str(error)) from None

    def _client(self, service: str, region: str) -> Any:
        if (service, region) not in self._clients:
            self.judge_region(region)
            key = {"aws_access_key_id": "box", "aws_secret_access_key": "box"}
            client = self._session.create_client(service, region, endpoint_url=self._endpoint, config=CLIENTS, **key)
            client.meta.events.register("before-send", partial(self._send, service, region))
            self._clients[service, region] = client
        return self._clients[service, region]

    def _send(self, service: str, region: str, request: Any, **_: Any) -> AWSResponse:
        answer = wire.execute(wire.parse(service, wire.request_of(request), self._endpoint), region)
        headers: Any = answer.headers
        return AWSResponse(request.url, answer.status, headers, MockRawResponse(answer.body))
