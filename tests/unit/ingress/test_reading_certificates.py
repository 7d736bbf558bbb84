"""Only key pairs that Envoy takes get into the model."""

from typing import Any

import pytest
from cryptography.hazmat.primitives.asymmetric import ec, ed25519, rsa
from cryptography.hazmat.primitives.serialization import Encoding, NoEncryption, PrivateFormat
from tests.support.gateways import AUTHORITY, secret

from navarch.ingress.certificates import read_certificate

CHAIN, KEY = AUTHORITY.server("app", ["app.test"], [])


def test_text_around_a_certificate_is_left_out() -> None:
    assert read_certificate(secret(b"subject: app\n" + CHAIN + KEY, KEY)).chain == CHAIN.decode()


@pytest.mark.parametrize(
    ("key", "said"),
    [
        (ed25519.Ed25519PrivateKey.generate(), "the key must be"),
        (ec.generate_private_key(ec.SECP256K1()), "the key must be"),
        (rsa.generate_private_key(65537, 1024), "the key must be"),
        (ec.generate_private_key(ec.SECP256R1()), "does not match"),
    ],
)
def test_a_key_that_is_of_no_use(key: Any, said: str) -> None:
    with pytest.raises(ValueError, match=said):
        read_certificate(secret(CHAIN, key.private_bytes(Encoding.PEM, PrivateFormat.PKCS8, NoEncryption())))
