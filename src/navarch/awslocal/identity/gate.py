"""Lets a call in if its signature is good and its signer's policies allow it."""

from __future__ import annotations

import asyncio
from dataclasses import replace
from datetime import UTC, datetime
from functools import cached_property, partial

from navarch.awslocal.identity import actions, principals, resource_policies, signature
from navarch.awslocal.identity.policy import Context, Question
from navarch.awslocal.identity.principals import AWS_MANAGED, Principal
from navarch.awslocal.identity.refusals import SESSION_EXPIRED, UNKNOWN_KEY, denied, refused
from navarch.awslocal.identity.sessions import Seal, Session
from navarch.awslocal.interface import ACCOUNT, Call, Part
from navarch.http.messages import Request

LARGE_BODY = 1 << 20
"""Bytes from which a body is hashed on a thread."""
UNSIGNED_BYTES = 32 << 10
"""What is read of a call to STS before its signature is asked for: enough for a web identity token and a policy."""
TICKET = "ticket/"
"""What a ticket has in place of a key's ID. Nobody is told its secret, so it signs no call."""


class Gate(Part):
    @cached_property
    def seal(self) -> Seal:
        return Seal.of_box(self.box.folder)

    async def screen(self, call: Call) -> None:
        request = call.request
        is_small = len(request.body) + len(request.raw_query) <= UNSIGNED_BYTES
        if call.service != "sts" or not is_small or "content-encoding" in request.headers:
            await self.signer(call)

    async def admit(self, call: Call) -> None:
        if (call.service, call.operation) == ("sts", "AssumeRoleWithWebIdentity"):
            return  # the token says who asks
        caller = await self.signer(call)
        if call.service != "sts":  # STS goes by trust policies, and tells anybody who they are
            await self.box.in_moto(partial(_judge, caller, call, self.context(call), self.box.arn_of(call)))
        call.caller = caller.caller
        if call.service == "iam":
            await self.load_managed(call.params.get("PolicyArn") or call.params.get("PermissionsBoundary") or "")

    async def signer(self, call: Call) -> Principal:
        """Returns who has signed a call. Raises AwsError."""
        if not isinstance(call.signer, Principal):
            call.signer = await self._verify(call.service, call.request)
        return call.signer

    async def _verify(self, service: str, request: Request) -> Principal:
        claimed = signature.read(request, service, self.box.world.now())
        if claimed.session_token:
            caller = await self._of_session(service, claimed.key_id, claimed.session_token)
            secret = self.seal.secret(claimed.key_id)
        elif found := await self.box.in_moto(partial(principals.by_key, claimed.key_id)):
            caller, secret = found
        else:
            raise refused(service, UNKNOWN_KEY)
        if len(request.body) < LARGE_BODY:
            signature.check(request, service, claimed, secret)
        else:
            await asyncio.to_thread(signature.check, request, service, claimed, secret)
        return caller

    async def _of_session(self, service: str, key_id: str, token: str) -> Principal:
        session = self.seal.open(key_id, token)
        if session and self.box.world.now() >= session.end:
            raise refused(service, SESSION_EXPIRED)
        caller = session and await self.box.in_moto(partial(principals.of_session, session))
        if not caller:
            raise refused(service, UNKNOWN_KEY)
        return caller

    def context(self, call: Call) -> Context:
        return self._context(call.request, call.region)

    def _context(self, request: Request, region: str) -> Context:
        """Returns the condition keys that every request has."""
        now = self.box.world.now()
        return {
            "aws:currenttime": (datetime.fromtimestamp(now, UTC).isoformat(),),
            "aws:epochtime": (str(int(now)),),
            "aws:requestedregion": (region,),
            "aws:resourceaccount": (ACCOUNT,),
            "aws:sourceip": (request.connection.peer_address[0],),
            "aws:securetransport": ("true",),  # the box stands for endpoints that have TLS
            "s3:tlsversion": ("1.3",),
            "aws:viaawsservice": ("false",),
            "aws:multifactorauthpresent": (),
        }

    async def load_managed(self, arn: str) -> None:
        """Gives IAM one of AWS's own policies when it is first named."""
        if arn.startswith(AWS_MANAGED) and await self.box.in_moto(partial(principals.document_of, arn)) is None:
            await self.box.in_moto(partial(principals.load_managed, arn), "iam")

    # -- for parts that take requests which are not signed, such as a registry

    async def ticket(self, call: Call, seconds: float) -> str:
        """Returns a password that stands for the signer of a call, for a time."""
        caller, end = await self.signer(call), self.box.world.now() + seconds
        session = caller.session or Session(principal=caller.arn, principal_id=caller.id, end=end)
        return self.seal.issue(replace(session, end=end), TICKET).token

    async def require(self, ticket: str, action: str, resource: str, request: Request) -> None:
        """Raises AwsError unless the ticket's owner may do the action on the resource now.

        The code is AccessDeniedException where they may not, and another where the ticket is not good."""
        service = action.partition(":")[0]
        caller = await self._of_session(service, TICKET, ticket)
        region = resource.split(":")[3]
        question = Question(action, resource, self._context(request, region))
        if why := await self.box.in_moto(partial(resource_policies.refusal, caller, question, region)):
            raise denied(service, caller.caller, action, resource, why)


def _judge(caller: Principal, call: Call, context: Context, own_arn: str | None) -> None:
    """Runs on moto's thread. Raises AwsError."""
    asked = actions.Asked(
        call.service, call.operation, call.region, call.params, partial(principals.arn_of, call.region), own_arn
    )
    if call.service == "s3":
        asked = asked._replace(begun_with=principals.begun_with(call.params))
    for need in actions.needs(asked):
        question = Question(need.action, need.resource, {**context, **need.context})
        if why := resource_policies.refusal(caller, question, call.region):
            raise denied(call.service, caller.caller, need.action, need.resource, why)
