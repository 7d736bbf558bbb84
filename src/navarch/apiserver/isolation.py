"""Takes from the configuration of an isolated server all that it would share with the cluster it is a copy of.

Whom objects name (webhooks, extension servers, nodes, pods) is dialled through one `Reachable`, which server.py closes.
"""

from __future__ import annotations

import hashlib
from dataclasses import replace

from navarch.apiserver.auth.configuration import Authentication
from navarch.apiserver.config import ApiServerConfig


def isolate(config: ApiServerConfig) -> ApiServerConfig:
    """Raises ValueError where the store cannot be read without a call."""
    if any(transformer.asks for _, transformer in config.encryption):
        raise ValueError("an isolated copy calls no KMS: its values must be decrypted when the copy is made")
    return replace(
        config,
        authentication=Authentication(anonymous=config.authentication.anonymous),
        cloud=None,
        fixed_tokens={},
        kubelets=None,
        proxy_client=None,
        token_key_pem=config.token_key_pem and _derived_key(config.token_key_pem),
    )


def _derived_key(pem: bytes) -> bytes:
    """Returns another key, the same at each start, from which the first cannot be worked out."""
    from cryptography.hazmat.primitives.asymmetric import ec
    from cryptography.hazmat.primitives.serialization import Encoding, NoEncryption, PrivateFormat

    secret = int.from_bytes(hashlib.sha256(b"isolated\0" + pem).digest()) >> 1  # below the order of the curve
    key = ec.derive_private_key(secret, ec.SECP256R1())
    return key.private_bytes(Encoding.PEM, PrivateFormat.PKCS8, NoEncryption())
