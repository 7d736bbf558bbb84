"""Only key pairs that Envoy takes get into the model."""

import ssl
from datetime import UTC, datetime
from typing import Any

import pytest
from cryptography import x509
from cryptography.hazmat.primitives.asymmetric import ec, ed25519, rsa
from cryptography.hazmat.primitives.hashes import SHA256
from cryptography.hazmat.primitives.serialization import Encoding, NoEncryption, PrivateFormat
from tests.support.gateways import AUTHORITY, secret

from navarch.ingress.certificates import read_authorities, read_certificate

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


@pytest.mark.parametrize(
    ("subject", "extension", "said"),
    [
        ("O=a", x509.BasicConstraints(False, None), "neither a common name"),
        ("CN=a", x509.TLSFeature([x509.TLSFeatureType.status_request]), "stapling"),
        ("CN=a", x509.KeyUsage(False, True, *[False] * 7), "key usage"),
        ("CN=a", x509.UnrecognizedExtension(x509.KeyUsage.oid, b"x"), "malformed"),
        ("CN=a", x509.SubjectKeyIdentifier(bytes(100_000)), "too long"),
    ],
)
def test_a_certificate_that_is_of_no_use(subject: str, extension: x509.ExtensionType, said: str) -> None:
    key, name = ec.generate_private_key(ec.SECP256R1()), x509.Name.from_rfc4514_string(subject)
    day = datetime(2026, 1, 1, tzinfo=UTC)
    draft = x509.CertificateBuilder(name, name, key.public_key(), 1, day, day).add_extension(extension, False)
    chain = draft.sign(key, SHA256()).public_bytes(Encoding.PEM)
    with pytest.raises(ValueError, match=said):
        read_certificate(secret(chain, key.private_bytes(Encoding.PEM, PrivateFormat.PKCS8, NoEncryption())))


@pytest.mark.parametrize("name", [b"\x0c\x04our\xff", b"\x17\x04ours", b"\x1e\x04\x00a\xff\xfe"])
def test_an_authority_with_a_malformed_name(name: bytes) -> None:
    broken = ssl.PEM_cert_to_DER_cert(AUTHORITY.pem.decode()).replace(b"\x0c\x04ours", name)
    with pytest.raises(ValueError, match="malformed"):
        read_authorities(ssl.DER_cert_to_PEM_cert(broken))
