"""Policies and callers for tests of the box's IAM."""

from __future__ import annotations

import asyncio
import json
import urllib.error
import urllib.request
from collections.abc import Awaitable
from typing import Any

from botocore.exceptions import ClientError
from tests.support.aws import SPEC, RunningBox

from navarch.awslocal.interface import ACCOUNT
from navarch.machinery.types import Obj

IAM = f"arn:aws:iam::{ACCOUNT}:"


def policy(*statements: Obj) -> str:
    return json.dumps({"Version": "2012-10-17", "Statement": [{"Effect": "Allow", **each} for each in statements]})


async def code_of(call: Awaitable[Any]) -> str:
    """Returns the code of the refusal, or "" where there is none."""
    try:
        await call
    except ClientError as error:
        return error.response.get("Error", {}).get("Code", "")
    return ""


async def fetch(url: str | urllib.request.Request) -> tuple[int, bytes]:
    def get() -> tuple[int, bytes]:
        try:
            with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(url, timeout=60) as answer:
                return answer.status, answer.read()
        except urllib.error.HTTPError as error:
            with error:
                return error.code, error.read()

    return await asyncio.to_thread(get)


class Somebody:
    def __init__(self, box: RunningBox, key: Obj) -> None:
        self.key, self._box, self._clients = key, box, dict[str, Any]()

    def client(self, service: str, **more: Any) -> Any:
        key = {"aws_access_key_id": self.key["AccessKeyId"], "aws_secret_access_key": self.key["SecretAccessKey"]}
        return self._box.client(service, aws_session_token=self.key.get("SessionToken"), **key, **more)

    async def call(self, service: str, operation: str, **params: Any) -> Obj:
        if service not in self._clients:
            self._clients[service] = self.client(service)
        return await asyncio.to_thread(getattr(self._clients[service], operation), **params)

    def cluster_token(self, cluster: str = SPEC.cluster) -> str:
        """Returns what `aws eks get-token` prints, by the command's own code."""
        from awscli.customizations.eks.get_token import STSClientFactory, TokenGenerator  # pyright: ignore

        sts, factory = self.client("sts"), STSClientFactory(None)
        factory._register_k8s_aws_id_handlers(sts)  # pyright: ignore[reportPrivateUsage]
        return TokenGenerator(sts).get_token(cluster)
