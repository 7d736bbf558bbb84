"""AWS for tests: moto, in this process."""

from __future__ import annotations

from collections.abc import Generator
from contextlib import contextmanager

from navarch.cloud.aws.api import AwsApi
from navarch.cloud.aws.spec import AwsSpec

SPEC = AwsSpec(region="us-east-1", cluster="test")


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
