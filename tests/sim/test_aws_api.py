"""Calls to AWS are repeated where that is safe, and come no faster than their rate."""

from __future__ import annotations

import asyncio
import sys

import pytest

from navarch.cloud.aws.api import ATTEMPTS, BURST, RATE, AwsApi, AwsError
from navarch.cloud.aws.spec import AwsSpec
from navarch.machinery.types import Obj
from navarch.sim import virtual_time

SPEC = AwsSpec(region="us-east-1", cluster="test")


class Scripted(AwsApi):
    """Gives one answer to everything."""

    def __init__(self, error: AwsError | None) -> None:
        super().__init__(SPEC, world=virtual_time.VirtualWorld(1))
        self._error = error

    async def _attempt(self, service: str, operation: str, params: Obj) -> Obj:
        if self._error:
            raise self._error
        return {}


@pytest.mark.parametrize(
    ("operation", "code", "status", "times", "said"),
    [
        ("create_route", "RequestLimitExceeded", 503, ATTEMPTS, "RequestLimitExceeded: no"),
        ("describe_instances", "ReadTimeoutError", 503, ATTEMPTS, "ReadTimeoutError: no"),
        ("run_instances", "ReadTimeoutError", 503, 1, "ReadTimeoutError: no"),
        ("create_route", "EndpointConnectionError", 503, ATTEMPTS, '"us-east-1" is the name of a region'),
        ("describe_instances", "AuthFailure", 401, 1, "does not accept the credentials"),
        ("get_caller_identity", "NoCredentialsError", 400, 1, "run `aws configure`"),
        ("create_route", "UnauthorizedOperation", 403, 1, "no right to create_route"),
    ],
)
def test_what_becomes_of_a_failure(operation: str, code: str, status: int, times: int, said: str) -> None:
    api = Scripted(AwsError(code, "no", status))
    with pytest.raises(AwsError, match=said):
        virtual_time.run(api.call("ec2", operation))
    assert (
        f'navarch_aws_calls_total{{service="ec2",operation="{operation}",code="{code}"}} {times}\n'
        in api.metrics.text()
    )


def test_beyond_a_burst_calls_wait_their_turn() -> None:
    async def seconds(count: int) -> float:
        api = Scripted(None)
        await asyncio.gather(*(api.call("ec2", "describe_instances") for _ in range(count)))
        return asyncio.get_running_loop().time()

    assert virtual_time.run(seconds(BURST - 1)) == 0
    assert virtual_time.run(seconds(BURST + 100)) == pytest.approx(100 / RATE, abs=0.01)


async def test_without_boto3_a_call_says_what_to_install(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setitem(sys.modules, "botocore", None)
    with pytest.raises(AwsError, match=r"pip install 'navarch\[aws\]'"):
        await AwsApi(SPEC).call("ec2", "describe_instances")
