"""Checks the service account tokens that STS is given. Only the box's own clusters are believed: it asks no other issuer."""

from __future__ import annotations

import base64
from typing import Any, NamedTuple

import orjson

from navarch.awslocal.identity import clusters
from navarch.awslocal.interface import ACCOUNT
from navarch.cloud.aws.api import AwsError
from navarch.cloud.aws.spec import AwsSpec
from navarch.cluster.aws.identity import access
from navarch.cluster.aws.identity.issuer import KEYS
from navarch.machinery.types import Obj
from navarch.node.layout import MachineLayout

INVALID = "InvalidIdentityToken"
LONGEST, LEEWAY = 20_000, 60


class WebIdentity(NamedTuple):
    """A token that is good."""

    claims: Obj
    aws: AwsSpec
    association: access.Association | None
    """That of its service account."""


def verify(token: str, place: MachineLayout | None, endpoint: str, now: float) -> WebIdentity:
    """Reads files. Raises AwsError."""
    from joserfc import jws
    from joserfc.errors import JoseError
    from joserfc.jwk import KeySet

    claims = _unverified(token)
    found = [(each, aws) for each, aws in clusters.in_box(place, endpoint) if aws.issuer == claims["iss"]]
    keys: Any = clusters.documents_of(*found[0]).get(KEYS) if found else None
    if keys is None:
        raise AwsError(INVALID, f"No OpenIDConnect provider found in your account for {claims['iss']}")
    try:
        jws.deserialize_compact(token, KeySet.import_key_set(keys), algorithms=["RS256", "ES256"])
    except (JoseError, ValueError, TypeError, KeyError, AttributeError):
        raise AwsError(INVALID, "Token signature invalid") from None
    if now >= claims["exp"]:
        said = f"Token expired: current date/time {int(now)} must be before the expiration date/time {claims['exp']}"
        raise AwsError("ExpiredTokenException", said)
    if now < claims["nbf"] - LEEWAY:
        raise AwsError(INVALID, "Token is not valid yet")
    (cluster, aws), private = found[0], claims["kubernetes.io"]
    association = access.load(cluster.layout.state).association(private["namespace"], private["serviceaccount"]["name"])
    return WebIdentity(claims, aws, association)


def _unverified(token: str) -> Obj:
    try:
        _, part, _ = token[:LONGEST].split(".")
        claims = orjson.loads(base64.urlsafe_b64decode(part + "=" * (-len(part) % 4)))
    except ValueError:
        claims = None
    if len(token) > LONGEST or not isinstance(claims, dict) or not claims.get("iss"):
        raise AwsError(
            INVALID, "The ID Token provided is not a valid JWT. (You may see this error if you sent an Access Token)"
        )
    return claims


def pod_tags(identity: WebIdentity) -> dict[str, str]:
    """Returns the session tags of EKS Pod Identity. Raises AwsError for a token that is bound to no pod."""
    private, aws = identity.claims["kubernetes.io"], identity.aws
    if "pod" not in private:
        raise AwsError(INVALID, "The token is not bound to a pod")
    return {
        "eks-cluster-arn": f"arn:aws:eks:{aws.region}:{ACCOUNT}:cluster/{aws.cluster}",
        "eks-cluster-name": aws.cluster,
        "kubernetes-namespace": private["namespace"],
        "kubernetes-service-account": private["serviceaccount"]["name"],
        "kubernetes-pod-name": private["pod"]["name"],
        "kubernetes-pod-uid": private["pod"]["uid"],
    }
