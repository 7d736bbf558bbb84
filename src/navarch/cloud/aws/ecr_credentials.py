"""The kubelet's credential provider for ECR, a program: `python -m navarch.cloud.aws.ecr_credentials REGION ENDPOINT`.

It reads a CredentialProviderRequest, and prints the answer. As a process of its own it keeps boto3 out of the node's.
"""

from __future__ import annotations

import asyncio
import base64
import re
import sys
from datetime import UTC, datetime

import orjson

from navarch.cloud.aws.api import AwsApi, AwsError
from navarch.cloud.aws.spec import AwsSpec
from navarch.machinery.types import Obj

REGISTRY = re.compile(r"\d{12}\.dkr\.ecr(-fips)?\.(?P<region>[a-z0-9-]+)\.amazonaws\.com(\.cn)?")


def response(request: Obj, authorization: Obj, now: datetime) -> Obj:
    """Returns the answer for one of ECR's `authorizationData`. The kubelet keeps it for half of its life."""
    user, _, password = base64.b64decode(authorization["authorizationToken"]).decode().partition(":")
    seconds = max(0, int((authorization["expiresAt"] - now).total_seconds() / 2))
    return {
        "kind": "CredentialProviderResponse",
        "apiVersion": request["apiVersion"],
        "cacheKeyType": "Registry",
        "cacheDuration": f"{seconds}s",
        "auth": {request["image"].partition("/")[0]: {"username": user, "password": password}},
    }


def main(region: str, endpoint: str) -> None:
    request = orjson.loads(sys.stdin.buffer.read())
    named = REGISTRY.fullmatch(request["image"].partition("/")[0])
    api = AwsApi(AwsSpec(region=named["region"] if named else region, cluster="", endpoint=endpoint))
    try:
        answer = asyncio.run(api.call("ecr", "get_authorization_token"))
    except AwsError as error:
        sys.exit(str(error))
    sys.stdout.buffer.write(orjson.dumps(response(request, answer["authorizationData"][0], datetime.now(UTC))))


if __name__ == "__main__":
    main(*sys.argv[1:])
