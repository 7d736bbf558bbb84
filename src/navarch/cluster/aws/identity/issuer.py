"""A cluster as an OpenID Connect provider: the two documents by which IAM checks its service account tokens."""

from __future__ import annotations

from navarch.machinery.types import Obj

DISCOVERY, KEYS = "/.well-known/openid-configuration", "/keys"


def documents(issuer: str, key_pem: bytes) -> dict[str, Obj]:
    """Returns what must be public below the issuer's URL, by path. `key_pem` is the cluster's sa.key."""
    from navarch.apiserver.auth.tokens import ServiceAccountTokens
    from navarch.machinery.clock import RealWorld

    tokens = ServiceAccountTokens(RealWorld(), lambda resource, namespace, name: None, issuer, key_pem)
    discovery = tokens.configuration("") | {
        "jwks_uri": issuer + KEYS,
        "authorization_endpoint": "urn:kubernetes:programmatic_authorization",
        "claims_supported": ["sub", "iss"],
    }
    return {DISCOVERY: discovery, KEYS: tokens.key_set()}
