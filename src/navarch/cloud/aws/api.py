"""Calls to AWS, made off the event loop. Services, operations, parameters and answers are named as in boto3."""

from __future__ import annotations

import asyncio
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

from navarch.cloud.aws.spec import AwsSpec
from navarch.machinery.types import Obj

THREADS = 4
MAX_PAGES = 1000
TOKENS = {"NextToken": "NextToken", "nextToken": "nextToken", "NextMarker": "Marker", "Marker": "Marker"}
"""The field of an answer that names the next page -> the parameter that asks for it."""


class AwsError(OSError):
    """AWS has refused a call, or has not answered it. `code` is AWS's own, such as `InvalidGroup.NotFound`."""

    def __init__(self, code: str, message: str, status: int = 400) -> None:
        super().__init__(f"{code}: {message}")
        self.code, self.message, self.status = code, message, status


class AwsApi:
    """One region of one account. `credentials` is a file like ~/.aws/credentials; without it, boto3 finds them."""

    def __init__(self, spec: AwsSpec, credentials: Path | None = None, threads: int = THREADS) -> None:
        self.spec = spec
        self._credentials = credentials
        self._threads = ThreadPoolExecutor(threads, "aws")
        self._session: Any = None
        self._clients: dict[str, Any] = {}

    async def call(self, service: str, operation: str, /, **params: Any) -> Obj:
        """Raises AwsError. A call that got no answer may have been done all the same."""
        return await asyncio.get_running_loop().run_in_executor(self._threads, self._send, service, operation, params)

    async def paginate(self, service: str, operation: str, key: str, /, **params: Any) -> list[Obj]:
        """Returns the items under `key` of all pages."""
        items: list[Obj] = []
        for _ in range(MAX_PAGES):
            page = await self.call(service, operation, **params)
            items += page.get(key) or ()
            following = {TOKENS[field]: page[field] for field in TOKENS if page.get(field)}
            if not following:
                return items
            params = {**params, **following}
        raise AwsError("TooManyPages", f"{operation} has more than {MAX_PAGES} pages")

    def close(self) -> None:
        self._threads.shutdown(wait=False, cancel_futures=True)

    def _send(self, service: str, operation: str, params: Obj) -> Obj:
        from botocore.exceptions import BotoCoreError, ClientError

        try:
            return getattr(self._client(service), operation)(**params)
        except ClientError as error:
            said = error.response.get("Error", {})
            status = error.response.get("ResponseMetadata", {}).get("HTTPStatusCode", 400)
            raise AwsError(said.get("Code", ""), said.get("Message", ""), status) from None
        except BotoCoreError as error:
            raise AwsError(type(error).__name__, str(error), 503) from None

    def _client(self, service: str) -> Any:
        import botocore.session

        if service not in self._clients:
            if self._session is None:
                self._session = botocore.session.get_session()
                if self._credentials:
                    self._session.set_config_variable("credentials_file", str(self._credentials))
            spec = self.spec
            self._clients[service] = self._session.create_client(
                service, spec.region, endpoint_url=spec.endpoint or None
            )
        return self._clients[service]
