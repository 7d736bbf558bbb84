"""Calls to AWS, made off the event loop. Services, operations, parameters and answers are named as in boto3."""

from __future__ import annotations

import asyncio
import threading
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

from navarch.cloud.aws.spec import AwsSpec
from navarch.machinery.clock import RealWorld, World
from navarch.machinery.metrics import Counter, Metrics
from navarch.machinery.types import Obj

THREADS = 4
MAX_PAGES = 1000
TOKENS = {"NextToken": "NextToken", "nextToken": "nextToken", "NextMarker": "Marker", "Marker": "Marker"}
"""The field of an answer that names the next page -> the parameter that asks for it."""
CONNECT_SECONDS, READ_SECONDS = 5, 30
ATTEMPTS, FIRST_PAUSE = 4, 0.25
RATE, BURST = 20.0, 100
"""Calls a second to each service, and how many may come at once: what EC2 allows an account for reading."""
THROTTLED = {"Throttling", "ThrottlingException", "RequestLimitExceeded", "TooManyRequestsException", "SlowDown"}
UNSENT = {"EndpointConnectionError", "ConnectTimeoutError"}
NO_CREDENTIALS = {"NoCredentialsError", "PartialCredentialsError", "ProfileNotFound"}
BAD_CREDENTIALS = {
    "AuthFailure",
    "ExpiredToken",
    "ExpiredTokenException",
    "InvalidClientTokenId",
    "InvalidSignatureException",
    "RequestExpired",
    "SignatureDoesNotMatch",
    "UnrecognizedClientException",
}
DENIED = {"AccessDenied", "AccessDeniedException", "UnauthorizedOperation"}
NO_BOTO = "boto3 is not installed; `pip install 'navarch[aws]'` brings it"


class AwsError(OSError):
    """AWS has refused a call, or has not answered it. `code` is AWS's own, such as `InvalidGroup.NotFound`."""

    def __init__(self, code: str, message: str, status: int = 400) -> None:
        super().__init__(f"{code}: {message}")
        self.code, self.message, self.status = code, message, status


def may_repeat(operation: str, params: Obj, error: AwsError) -> bool:
    """Whether a failed call is worth sending again, and cannot be done twice by that."""
    if error.code in THROTTLED or error.code in UNSENT:
        return True
    harmless = operation.startswith(("describe_", "list_", "get_")) or "ClientToken" in params
    return harmless and error.status >= 500


def explained(error: AwsError, operation: str, spec: AwsSpec) -> AwsError:
    """Returns the error with what would help, where the fault is in how the cluster is set up."""
    if error.code in NO_CREDENTIALS:
        hint = "AWS needs credentials: run `aws configure`, set AWS_ACCESS_KEY_ID, or give the instance a role"
    elif error.code in BAD_CREDENTIALS:
        hint = f"AWS does not accept the credentials in {spec.region}: check the key, the region and the clock"
    elif error.code in DENIED:
        hint = f"the credentials have no right to {operation}"
    elif error.code in UNSENT and not spec.endpoint:
        hint = f'AWS cannot be reached: check the network, and that "{spec.region}" is the name of a region'
    else:
        return error
    return AwsError(error.code, f"{error.message.rstrip('.')}; {hint}", error.status)


class AwsApi:
    """One region of one account. `credentials` is a file like ~/.aws/credentials; without it, boto3 finds them."""

    def __init__(
        self, spec: AwsSpec, credentials: Path | None = None, threads: int = THREADS, world: World | None = None
    ) -> None:
        self.spec = spec
        self.metrics = Metrics()
        self._calls = self.metrics.add(
            Counter("navarch_aws_calls_total", "Calls to AWS, by outcome.", ("service", "operation", "code"))
        )
        self._credentials, self._world = credentials, world or RealWorld()
        self._threads = ThreadPoolExecutor(threads, "aws")
        self._lock = threading.Lock()
        """botocore's clients may be shared by threads, but not made by several at once."""
        self._session: Any = None
        self._clients: dict[str, Any] = {}
        self._booked: dict[str, float] = {}
        """For each service, when the calls so far would have been made at the steady rate."""

    async def call(self, service: str, operation: str, /, **params: Any) -> Obj:
        """Raises AwsError. A call that got no answer may have been done all the same."""
        attempt = 0
        while True:
            await self._take_turn(service)
            try:
                answer = await self._attempt(service, operation, params)
            except AwsError as error:
                self._calls.add((service, operation, error.code))
                attempt += 1
                if attempt == ATTEMPTS or not may_repeat(operation, params, error):
                    raise explained(error, operation, self.spec) from None
                await self._world.sleep(FIRST_PAUSE * 2**attempt * self._world.random().uniform(0.25, 0.75))
            else:
                self._calls.add((service, operation, "OK"))
                return answer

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

    async def _take_turn(self, service: str) -> None:
        now = self._world.monotonic()
        booked = self._booked[service] = max(self._booked.get(service, now), now) + 1 / RATE
        if (wait := booked - now - BURST / RATE) > 0:
            await self._world.sleep(wait)

    async def _attempt(self, service: str, operation: str, params: Obj) -> Obj:
        return await asyncio.get_running_loop().run_in_executor(self._threads, self._send, service, operation, params)

    def _send(self, service: str, operation: str, params: Obj) -> Obj:
        try:
            from botocore import exceptions
        except ImportError:
            raise AwsError("NotInstalled", NO_BOTO) from None
        try:
            return getattr(self._client(service), operation)(**params)
        except exceptions.ClientError as error:
            said = error.response.get("Error", {})
            status = error.response.get("ResponseMetadata", {}).get("HTTPStatusCode", 400)
            failure = AwsError(said.get("Code", ""), said.get("Message", ""), status)
        except exceptions.BotoCoreError as error:
            on_the_way = isinstance(error, exceptions.ConnectionError | exceptions.HTTPClientError)
            failure = AwsError(type(error).__name__, str(error), 503 if on_the_way else 400)
        except Exception as error:  # half an answer fails in the parser, with whatever that raises
            failure = AwsError(type(error).__name__, f"the answer cannot be read: {error}"[:300], 502)
        if failure.code in NO_CREDENTIALS or failure.code in BAD_CREDENTIALS:
            self._forget_credentials()
        raise failure

    def _forget_credentials(self) -> None:
        """Somebody may mend them while the process runs."""
        with self._lock:
            self._session, self._clients = None, {}

    def _client(self, service: str) -> Any:
        from botocore.config import Config

        with self._lock:
            if service not in self._clients:
                self._session = self._session or self._new_session()
                config = Config(
                    connect_timeout=CONNECT_SECONDS, read_timeout=READ_SECONDS, retries={"total_max_attempts": 1}
                )
                self._clients[service] = self._session.create_client(
                    service, self.spec.region, endpoint_url=self.spec.endpoint or None, config=config
                )
            return self._clients[service]

    def _new_session(self) -> Any:
        import botocore.session

        from navarch.cloud.aws import models

        session: Any = botocore.session.get_session()
        if self._credentials and self._credentials.exists():
            session.set_config_variable("credentials_file", str(self._credentials))
            session.set_config_variable("profile", "default")  # or the environment would come first
        if self.spec.endpoint:  # that is not AWS, so there is no metadata service to ask
            session.get_component("credential_provider").remove("iam-role")
        models.read_lean(session.get_component("data_loader"))  # last: it has the session read its files
        return session
