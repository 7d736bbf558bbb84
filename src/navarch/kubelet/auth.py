"""Decides who may talk to the node: client certificates of the cluster's authority and service accounts' tokens, and what the API
server says of them. Source: pkg/kubelet/server/auth.go, KEP 2862 (fine-grained authorization)."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from functools import partial
from hashlib import sha256
from typing import Any, NamedTuple
from weakref import WeakValueDictionary

from navarch.api.well_known import MASTERS
from navarch.client.interface import Client, Resource
from navarch.client.resources import TOKEN_REVIEWS
from navarch.http.messages import REVOKED, Request
from navarch.machinery import errors
from navarch.machinery.clock import World
from navarch.machinery.errors import StatusError
from navarch.machinery.types import GroupResource

ACCESS_REVIEWS = Resource("authorization.k8s.io", "v1", "subjectaccessreviews", namespaced=False)
ALLOWED_SECONDS, DENIED_SECONDS, TOKEN_SECONDS = 300.0, 30.0, 120.0
REMEMBERED = 4096
VERBS = {"GET": "get", "HEAD": "get", "POST": "create", "PUT": "update", "PATCH": "patch", "DELETE": "delete"}
OF_PATHS = (
    ("/stats", "stats"), ("/metrics", "metrics"), ("/logs", "log"), ("/checkpoint", "checkpoint"),
    ("/configz", "configz"), ("/healthz", "healthz"), ("/pods", "pods"), ("/runningpods", "pods"),
)  # fmt: skip
"""Paths -> the subresource of nodes that covers them; everything else is `proxy`, which covers all."""


class Visitor(NamedTuple):
    name: str
    groups: tuple[str, ...]


ANONYMOUS = Visitor("system:anonymous", ("system:unauthenticated",))


class Access:
    def __init__(
        self,
        node: str,
        ca_pem: bytes,
        client: Client,
        world: World,
        is_revoked: Callable[[bytes], bool] = lambda der: False,
    ) -> None:
        self._is_revoked = is_revoked
        self._node = node
        self._pem = ca_pem
        self._client = client
        self._world = world
        self._authority: Any = None
        self._answers: dict[bytes, tuple[Any, float]] = {}
        """Digests of questions -> answers, and until when they hold."""
        self._turns: WeakValueDictionary[str, asyncio.Lock] = WeakValueDictionary()

    async def check(self, request: Request) -> tuple[int, str]:
        """(0, "") where the request may go on; else a status code and why."""
        visitor = await self.visitor(request)
        if visitor is None:
            return 401, "Unauthorized"
        if MASTERS in visitor.groups:
            return 0, ""
        verb = VERBS.get(request.method, "")
        wanted = next(
            (s for prefix, s in OF_PATHS if request.path == prefix or request.path.startswith(f"{prefix}/")), ""
        )
        for subresource in (wanted, "proxy") if wanted else ("proxy",):
            if await self._may(request, visitor, verb, subresource):
                return 0, ""
        shown = wanted or "proxy"
        return 403, f"Forbidden (user={visitor.name}, verb={verb}, resource=nodes, subresource(s)=[{shown}])\n"

    async def check_path(self, request: Request) -> None:
        """The same for a path of a component's own server, where visitors without credentials are anonymous. Raises
        StatusError."""
        visitor, verb, path = await self.visitor(request), request.method.lower(), request.path
        if visitor is None:
            if "authorization" in request.headers:
                raise errors.unauthorized()
            visitor = ANONYMOUS
        attributes = {"nonResourceAttributes": {"path": path, "verb": verb}}
        if MASTERS not in visitor.groups and not await self._allowed(request, (visitor, verb, path), attributes):
            raise errors.forbidden(GroupResource("", ""), "", f'User "{visitor.name}" cannot {verb} path "{path}"')

    # -- who

    async def visitor(self, request: Request) -> Visitor | None:
        return self._by_certificate(request) or await self._by_token(request)

    def _by_certificate(self, request: Request) -> Visitor | None:
        connection, der = request.connection, request.connection.peer_certificate
        if der is None:
            return None
        if "visitor" not in connection.cache:
            connection.cache["visitor"] = self._judge(der)
        if connection.cache["visitor"] is None or self._is_revoked(der):
            return None
        connection.cache[REVOKED] = partial(self._is_revoked, der)
        return connection.cache["visitor"]

    def _judge(self, der: bytes) -> Visitor | None:
        from datetime import UTC, datetime

        from cryptography import x509
        from cryptography.exceptions import InvalidSignature
        from cryptography.x509.oid import ExtendedKeyUsageOID, NameOID

        if self._authority is None:
            self._authority = x509.load_pem_x509_certificate(self._pem)
        try:
            certificate = x509.load_der_x509_certificate(der)
            certificate.verify_directly_issued_by(self._authority)
            usage = certificate.extensions.get_extension_for_class(x509.ExtendedKeyUsage).value
        except (ValueError, TypeError, InvalidSignature, x509.ExtensionNotFound):
            return None
        now = datetime.fromtimestamp(self._world.now(), UTC)
        current = certificate.not_valid_before_utc <= now <= certificate.not_valid_after_utc
        if not current or ExtendedKeyUsageOID.CLIENT_AUTH not in usage:
            return None
        names = certificate.subject.get_attributes_for_oid(NameOID.COMMON_NAME)
        groups = certificate.subject.get_attributes_for_oid(NameOID.ORGANIZATION_NAME)
        return Visitor(str(names[0].value), tuple(str(g.value) for g in groups)) if names else None

    async def _by_token(self, request: Request) -> Visitor | None:
        scheme, _, token = request.headers.get("authorization", "").partition(" ")
        if scheme.lower() != "bearer" or not token:
            return None
        return await self._answer(request, token, lambda: self._review_token(token))

    async def _review_token(self, token: str) -> tuple[Visitor | None, float]:
        review = {"apiVersion": "authentication.k8s.io/v1", "kind": "TokenReview", "spec": {"token": token}}
        status = (await self._client.create(TOKEN_REVIEWS, review)).get("status") or {}
        user = status.get("user") or {}
        known = Visitor(user.get("username", ""), tuple(user.get("groups") or ()))
        return known if status.get("authenticated") else None, TOKEN_SECONDS

    # -- whether

    async def _may(self, request: Request, visitor: Visitor, verb: str, subresource: str) -> bool:
        attributes = {
            "verb": verb,
            "version": "v1",
            "resource": "nodes",
            "subresource": subresource,
            "name": self._node,
        }
        return await self._allowed(request, (visitor, verb, subresource), {"resourceAttributes": attributes})

    async def _allowed(self, request: Request, key: tuple[Visitor, str, str], attributes: dict[str, Any]) -> bool:
        return bool(await self._answer(request, key, lambda: self._review_access(key[0], attributes)))

    async def _review_access(self, visitor: Visitor, attributes: dict[str, Any]) -> tuple[bool, float]:
        review = {
            "apiVersion": "authorization.k8s.io/v1",
            "kind": "SubjectAccessReview",
            "spec": {"user": visitor.name, "groups": list(visitor.groups), **attributes},
        }
        status = (await self._client.create(ACCESS_REVIEWS, review)).get("status") or {}
        allowed = bool(status.get("allowed"))
        return allowed, ALLOWED_SECONDS if allowed else DENIED_SECONDS

    # -- what the API server says

    async def _answer(self, request: Request, question: object, ask: Callable[[], Awaitable[tuple[Any, float]]]) -> Any:
        """Returns what `ask` brings, remembered for as many seconds as it says; None where the API server cannot be asked. Each
        address has one question at a time: who makes up tokens and paths waits for himself alone."""
        key = sha256(repr(question).encode()).digest()  # what strangers send may be long
        if (known := self._known(key)) is None:
            async with self._turns.setdefault(request.connection.peer_address[0], asyncio.Lock()):
                if (known := self._known(key)) is None:
                    try:
                        answer, seconds = await ask()
                    except (StatusError, ConnectionError):
                        return None
                    if len(self._answers) >= REMEMBERED:
                        self._answers.clear()
                    known = self._answers[key] = answer, self._world.monotonic() + seconds
        return known[0]

    def _known(self, key: bytes) -> tuple[Any, float] | None:
        known = self._answers.get(key)
        return known if known is not None and known[1] > self._world.monotonic() else None
