"""Serves the OpenID Connect documents of the box's clusters, to anybody."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Mapping

import orjson

from navarch.awslocal.identity import clusters
from navarch.awslocal.identity.actions import provider_arn
from navarch.awslocal.interface import Call, Operation, Part
from navarch.http.messages import Request, Response
from navarch.machinery.types import Obj


class Issuers(Part):
    def operations(self) -> Mapping[tuple[str, str], Operation]:
        return {("iam", f"{verb}OpenIDConnectProvider"): self._of_provider for verb in ("Get", "Delete")}

    async def _of_provider(self, call: Call) -> Obj:
        arn = call.params["OpenIDConnectProviderArn"]
        call.params["OpenIDConnectProviderArn"] = provider_arn(arn)
        return await self.box.forward(call)

    def serve(self, request: Request) -> Awaitable[Response] | None:
        """No bucket can be called `id`: it is too short."""
        return self._document(request.path) if request.method == "GET" and request.path.startswith("/id/") else None

    async def _document(self, path: str) -> Response:
        found = await asyncio.to_thread(clusters.document_at, self.box.place, self.box.endpoint, path)
        return Response(200 if found else 404, orjson.dumps(found or {"message": "No cluster has this issuer."}))
