"""The tokens of `aws eks get-token`. Source: aws-iam-authenticator.

A token is a presigned URL of GetCallerIdentity. The server sends it to STS with the cluster's name, which is part of what was
signed, and STS says who has signed it.
"""

from __future__ import annotations

import asyncio
import base64
import re
import ssl
from collections import OrderedDict
from collections.abc import Awaitable, Sequence
from datetime import UTC, datetime
from typing import NamedTuple
from urllib.parse import parse_qsl, urlsplit

from navarch.apiserver.auth.authenticators import BadToken, Verified
from navarch.apiserver.auth.tokens import Lookup
from navarch.cloud.aws.spec import AwsSpec
from navarch.cluster.aws.identity.access import canonical
from navarch.cluster.aws.identity.entries import CONFIG_MAPS, CurrentAccess
from navarch.cluster.aws.identity.users import Caller, parse_aws_auth, user_of
from navarch.http.client import Pool
from navarch.machinery.clock import World
from navarch.machinery.types import Obj

PREFIX, CLUSTER_HEADER = "k8s-aws-v1.", "x-k8s-aws-id"
LONGEST_TOKEN, TOKEN_SECONDS = 4096, 900
PARAMETERS = frozenset(("action", "version")) | {
    f"x-amz-{name}"
    for name in [
        "algorithm",
        "credential",
        "date",
        "expires",
        "security-token",
        "signature",
        "signedheaders",
        "user-agent",
    ]
}
URL = re.compile(r"(https?://[-a-z0-9.:\[\]]+)/\?([-\w.~%&=+/;]+)", re.ASCII)
GOOD_SECONDS, BAD_SECONDS, ANSWER_SECONDS = 120.0, 10.0, 10.0
REMEMBERED, AT_ONCE, LONGEST_ANSWER = 1024, 32, 16 * 1024


class Presigned(NamedTuple):
    origin: str
    """Scheme and host."""
    query: str
    key_id: str
    end: float


def origins(aws: AwsSpec) -> frozenset[str]:
    """Returns the names that our own STS has."""
    china = aws.region.startswith("cn-")
    found = {f"https://sts.{aws.region}.amazonaws.com{'.cn' if china else ''}"}
    if not china and not aws.region.startswith("us-gov-"):
        found.add("https://sts.amazonaws.com")
    if aws.endpoint:
        box = urlsplit(aws.endpoint)
        found |= {f"{box.scheme}://{host}" for host in (box.netloc, f"127.0.0.1:{box.port}", f"localhost:{box.port}")}
    return frozenset(found)


def read_token(token: str, allowed: frozenset[str], now: float) -> Presigned:
    """Raises BadToken for anything but a fresh GetCallerIdentity at one of the origins, signed for a cluster."""
    if len(token) > LONGEST_TOKEN:
        raise BadToken("token is too large")
    encoded = token.removeprefix(PREFIX)
    try:
        url = URL.fullmatch(base64.b64decode(encoded + "=" * (-len(encoded) % 4), b"-_", validate=True).decode())
    except ValueError:
        url = None
    if url is None or ";" in url[2]:  # some servers split a query there
        raise BadToken("token is no pre-signed URL")
    if url[1] not in allowed:
        raise BadToken(f"unexpected host {url[1]!r} in pre-signed URL")
    pairs = parse_qsl(url[2], keep_blank_values=True)
    query = {name.lower(): value for name, value in pairs}
    if len(query) != len(pairs) or not query.keys() <= PARAMETERS:
        raise BadToken("unknown or repeated query parameter in pre-signed URL")
    if query.get("action") != "GetCallerIdentity":
        raise BadToken("unexpected action parameter in pre-signed URL")
    if CLUSTER_HEADER not in query.get("x-amz-signedheaders", "").lower().split(";"):
        raise BadToken(f"client did not sign the {CLUSTER_HEADER} header in the pre-signed URL")
    try:
        expires = int(query.get("x-amz-expires", ""))
        signed = datetime.strptime(query.get("x-amz-date", ""), "%Y%m%dT%H%M%SZ").replace(tzinfo=UTC).timestamp()
    except ValueError:
        raise BadToken("invalid X-Amz-Date or X-Amz-Expires in pre-signed URL") from None
    if not 0 <= expires <= TOKEN_SECONDS or now > signed + TOKEN_SECONDS:
        raise BadToken("the pre-signed URL has expired, or would hold for more than 15 minutes")
    return Presigned(url[1], url[2], query.get("x-amz-credential", "").partition("/")[0], signed + TOKEN_SECONDS)


class IamTokens:
    """The source of these tokens. It remembers what STS has said, and maps that to a user anew at every request."""

    def __init__(self, aws: AwsSpec, audience: str, lookup: Lookup, access: CurrentAccess, world: World) -> None:
        self._aws, self._origins, self._audience = aws, origins(aws), audience
        self._lookup, self._access, self._world = lookup, access, world
        self._known: OrderedDict[str, tuple[float, Caller | str]] = OrderedDict()
        self._asking: dict[str, asyncio.Task[Caller | str]] = {}
        self._config_map: Obj | None = None
        self._aws_auth = parse_aws_auth({})
        self._tls: ssl.SSLContext | None = None

    def verify(self, token: str, audiences: Sequence[str]) -> Verified | Awaitable[Verified | None] | None:
        if not token.startswith(PREFIX) or (audiences and self._audience not in audiences):
            return None
        known = self._known.get(token)
        if known is not None and self._world.monotonic() < known[0]:
            return self._verified(known[1])
        if token not in self._asking:
            url = read_token(token, self._origins, self._world.now())
            if len(self._asking) >= AT_ONCE:
                raise BadToken("too many tokens wait for STS")
            self._asking[token] = asyncio.create_task(self._find_out(token, url))
        return self._later(self._asking[token])

    async def _later(self, asking: asyncio.Task[Caller | str]) -> Verified:
        return self._verified(await asyncio.shield(asking))

    def _verified(self, caller: Caller | str) -> Verified:
        if isinstance(caller, str):
            raise BadToken(caller)
        config_map = self._lookup(CONFIG_MAPS, "kube-system", "aws-auth")
        if config_map is not self._config_map:
            self._config_map, self._aws_auth = config_map, parse_aws_auth((config_map or {}).get("data") or {})
        user = user_of(caller, self._access.now(), self._aws_auth)
        if user is None:
            raise BadToken(f"{canonical(caller.arn)} has no access entry, and aws-auth does not map it")
        return Verified(user, (self._audience,))

    async def _find_out(self, token: str, url: Presigned) -> Caller | str:
        try:
            verdict = await self._ask(url)
        except OSError as error:
            return f"STS gave no answer: {error}"
        finally:
            del self._asking[token]
        seconds = BAD_SECONDS if isinstance(verdict, str) else min(GOOD_SECONDS, url.end - self._world.now())
        self._known[token] = self._world.monotonic() + seconds, verdict
        if len(self._known) > REMEMBERED:
            self._known.popitem(last=False)
        return verdict

    async def _ask(self, url: Presigned) -> Caller | str:
        """Raises OSError. The box is asked whichever of its names the token has."""
        sts = urlsplit(self._aws.endpoint or url.origin)
        if sts.scheme == "https" and self._tls is None:
            self._tls = await asyncio.to_thread(ssl.create_default_context)
        port = sts.port or (443 if self._tls else 80)
        pool = Pool(sts.hostname or "", port, self._tls, whole=LONGEST_ANSWER, reuse=False)
        headers = {"Host": urlsplit(url.origin).netloc, CLUSTER_HEADER: self._aws.cluster}
        answer = await pool.request("GET", f"/?{url.query}", headers, timeout=ANSWER_SECONDS)
        if answer.status >= 500:
            raise ConnectionError(f"status {answer.status}")
        said = dict(re.findall(r"<(Arn|UserId|Account|Code)>([^<]*)<", answer.body.decode(errors="replace")))
        if answer.status != 200 or not said.keys() >= {"Arn", "UserId", "Account"}:
            return f"STS has refused the token: {said.get('Code') or answer.status}"
        return Caller(said["Arn"], said["UserId"], said["Account"], url.key_id)
