"""STS: roles are assumed by those whom their trust policies name."""

from __future__ import annotations

import asyncio
import re
from collections.abc import Mapping
from dataclasses import replace
from datetime import UTC, datetime

from navarch.awslocal.identity import principals, web_identity
from navarch.awslocal.identity.gate import Gate
from navarch.awslocal.identity.policy import Context, Question, Verdict, evaluate
from navarch.awslocal.identity.principals import THE_ACCOUNT, Principal, Role
from navarch.awslocal.identity.refusals import denied
from navarch.awslocal.identity.sessions import Session
from navarch.awslocal.identity.web_identity import INVALID, WebIdentity
from navarch.awslocal.interface import ACCOUNT, Call, Operation, Part
from navarch.cloud.aws.api import AwsError
from navarch.cloud.aws.tags import as_dict
from navarch.cluster.aws.identity.access import POD_AUDIENCE, canonical
from navarch.machinery.types import Obj

ASSUME, TAG, WITH_WEB_IDENTITY = "sts:AssumeRole", "sts:TagSession", "sts:AssumeRoleWithWebIdentity"
NOT_TRUSTED = f"Not authorized to perform {WITH_WEB_IDENTITY}"
SESSION_NAME = re.compile(r"[\w+=,.@-]{2,64}", re.ASCII)
SHORTEST, HOUR, LONGEST_POLICY = 900, 3600, 2048


class Sts(Part):
    def operations(self) -> Mapping[tuple[str, str], Operation]:
        return {
            ("sts", "GetCallerIdentity"): self._caller_identity,
            ("sts", "GetSessionToken"): self._session_token,
            ("sts", "AssumeRole"): self._assume_role,
            ("sts", "AssumeRoleWithWebIdentity"): self._with_web_identity,
            **{("sts", name): _not_built for name in ("GetFederationToken", "AssumeRoleWithSAML", "AssumeRoot")},
        }

    async def _caller_identity(self, call: Call) -> Obj:
        caller = await self.box.part(Gate).signer(call)
        return {"UserId": caller.user_id, "Account": ACCOUNT, "Arn": caller.caller}

    async def _session_token(self, call: Call) -> Obj:
        caller = await self.box.part(Gate).signer(call)
        if caller.session:
            raise AwsError("AccessDenied", "Cannot call GetSessionToken with session credentials", 403)
        end = self._end(call.params.get("DurationSeconds", 12 * HOUR), 36 * HOUR)
        return {"Credentials": self._credentials(Session(principal=caller.arn, principal_id=caller.id, end=end))}

    async def _assume_role(self, call: Call) -> Obj:
        gate, params, arn = self.box.part(Gate), call.params, call.params.get("RoleArn", "")
        caller, role = await gate.signer(call), await self.box.in_moto(lambda: principals.role(arn))
        tags = as_dict(params.get("Tags"))
        context = {**gate.context(call), **caller.context(), **_of_session(params, tags)}
        for action in (ASSUME, TAG) if tags else (ASSUME,):
            if role is None or not may_assume(caller, role, Question(action, role.principal.arn, context)):
                raise denied("sts", caller.caller, action, arn)
        assert role
        return await self._begin(params, role._replace(longest=HOUR) if caller.is_role else role, tags)

    async def _with_web_identity(self, call: Call) -> Obj:
        box, params = self.box, call.params
        token, arn = params.get("WebIdentityToken", "").strip(), params.get("RoleArn", "")
        identity = await asyncio.to_thread(web_identity.verify, token, box.place, box.endpoint, box.world.now())
        role, claims = await box.in_moto(lambda: principals.role(arn)), identity.claims
        provider = f"arn:aws:iam::{ACCOUNT}:oidc-provider/{claims['iss'].partition('://')[2]}"
        is_of_pod = claims["aud"] == [POD_AUDIENCE]
        tags = web_identity.pod_tags(identity) if is_of_pod else {}
        context = {**box.part(Gate).context(call), **_of_session(params, tags)}
        if is_of_pod:
            audience, trusted = POD_AUDIENCE, role and trusts_pod(role, identity, tags, context)
        else:
            known = await box.in_moto(lambda: principals.audiences_of(provider))
            if known is None:
                raise AwsError(INVALID, f"No OpenIDConnect provider found in your account for {claims['iss']}")
            if not (audience := next((each for each in claims["aud"] if each in known), "")):
                raise AwsError(INVALID, "Incorrect token audience")
            trusted = role and trusts_token(role, claims, audience, context)
        if role is None or not trusted:
            raise AwsError("AccessDenied", NOT_TRUSTED, 403)
        about = {"SubjectFromWebIdentityToken": claims["sub"], "Provider": provider, "Audience": audience}
        return await self._begin(params, role, tags) | about

    async def _begin(self, params: Obj, role: Role, tags: dict[str, str]) -> Obj:
        name = params.get("RoleSessionName", "")
        if not SESSION_NAME.fullmatch(name):
            raise AwsError("ValidationError", f"'roleSessionName' must match {SESSION_NAME.pattern}")
        policies: list[str] = [params["Policy"]] if params.get("Policy") else []
        policies += [await self._document(each.get("arn", "")) for each in params.get("PolicyArns") or ()]
        if sum(map(len, (*policies, *tags, *tags.values()))) > 4 * LONGEST_POLICY:  # they travel in a header
            raise AwsError("PackedPolicyTooLarge", "The session's policies and tags are too large")
        end, principal = self._end(params.get("DurationSeconds", HOUR), role.longest), role.principal
        session = Session(
            principal=principal.arn, principal_id=principal.id, name=name, end=end, policies=tuple(policies), tags=tags
        )
        assumed = replace(principal, session=session)
        user = {"AssumedRoleId": assumed.user_id, "Arn": assumed.caller}
        return {"Credentials": self._credentials(session), "AssumedRoleUser": user}

    async def _document(self, arn: str) -> str:
        await self.box.part(Gate).load_managed(arn)
        document = await self.box.in_moto(lambda: principals.document_of(arn))
        if document is None:
            raise AwsError("MalformedPolicyDocument", f"Policy {arn} does not exist")
        return document

    def _end(self, seconds: int, longest: int) -> float:
        if seconds < SHORTEST:
            raise AwsError("ValidationError", f"'durationSeconds' must be greater than or equal to {SHORTEST}")
        if seconds > longest:
            said = "The requested DurationSeconds exceeds the MaxSessionDuration set for this role."
            raise AwsError("ValidationError", said)
        return int(self.box.world.now()) + seconds

    def _credentials(self, session: Session) -> Obj:
        key_id, secret, token = self.box.part(Gate).seal.issue(session)
        end = datetime.fromtimestamp(session.end, UTC)
        return {"AccessKeyId": key_id, "SecretAccessKey": secret, "SessionToken": token, "Expiration": end}


async def _not_built(call: Call) -> Obj:
    raise AwsError("InvalidAction", f"The box has no {call.operation}")


def _of_session(params: Obj, tags: Mapping[str, str]) -> Context:
    return {
        "sts:rolesessionname": (params.get("RoleSessionName", ""),),
        "sts:externalid": (params["ExternalId"],) if "ExternalId" in params else (),
        "aws:tagkeys": tuple(tags),
        "aws:requesttag/": (),
        **{f"aws:requesttag/{key.lower()}": (value,) for key, value in tags.items()},
    }


def may_assume(caller: Principal, role: Role, question: Question) -> bool:
    """A trust policy that names the caller is enough. One that names the account leaves it to the caller's own policies."""
    own = frozenset(("AWS", name) for name in (caller.arn, caller.caller))
    if evaluate([role.trust], question._replace(principals=own | THE_ACCOUNT | {("AWS", "*")})) is not Verdict.ALLOWED:
        return False
    named = evaluate([role.trust], question._replace(principals=own | {("AWS", "*")})) is Verdict.ALLOWED
    return not caller.refusal(question, trusted=named)


def trusts_token(role: Role, claims: Obj, audience: str, context: Context) -> bool:
    """The provider may be named with its `http://` too: scripts that are made for AWS cut off `https://` alone."""
    names = claims["iss"], claims["iss"].partition("://")[2]
    values = {"sub": claims["sub"], "aud": audience}
    keys = {f"{name}:{claim}".lower(): (value,) for name in names for claim, value in values.items()}
    providers = frozenset(("Federated", f"arn:aws:iam::{ACCOUNT}:oidc-provider/{name}") for name in names)
    return evaluate([role.trust], Question(WITH_WEB_IDENTITY, None, {**context, **keys}, providers)) is Verdict.ALLOWED


def trusts_pod(role: Role, identity: WebIdentity, tags: Mapping[str, str], context: Context) -> bool:
    """The pod's service account is associated with the role, and the role trusts EKS."""
    if not identity.association or canonical(identity.association.role) != canonical(role.principal.arn):
        return False
    context = {**context, "aws:sourcearn": (tags["eks-cluster-arn"],), "aws:sourceaccount": (ACCOUNT,)}
    questions = (Question(action, None, context, frozenset({("Service", POD_AUDIENCE)})) for action in (ASSUME, TAG))
    return all(evaluate([role.trust], question) is Verdict.ALLOWED for question in questions)
