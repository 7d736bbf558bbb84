"""Reads users' certificates. They are written anew, so that a proxy gets only what was checked."""

from __future__ import annotations

import base64
from functools import lru_cache

from cryptography import x509
from cryptography.exceptions import UnsupportedAlgorithm
from cryptography.hazmat.primitives.asymmetric import ec, rsa
from cryptography.hazmat.primitives.serialization import (
    Encoding,
    NoEncryption,
    PrivateFormat,
    PublicFormat,
    load_pem_private_key,
)

from navarch.ingress.model import Certificate
from navarch.machinery.key_pairs import key_pair_problem
from navarch.machinery.types import Obj, key_of

MAX_ENCODED_BYTES = 128 * 1024
"""Of a chain and its key, in base64. Envoy keeps a copy for each host."""
_MALFORMED = (
    ValueError,
    TypeError,
    KeyError,
    x509.InvalidVersion,
    x509.DuplicateExtension,
    x509.UnsupportedGeneralNameType,
)
_CURVES = ("secp256r1", "secp384r1", "secp521r1")


def read_certificate(secret: Obj) -> Certificate:
    """Raises ValueError, which tells nothing of the content."""
    data = secret.get("data") or {}
    try:
        return Certificate(key_of(secret), *_key_pair(data.get("tls.crt") or "", data.get("tls.key") or ""))
    except ValueError as error:
        raise ValueError(f"Secret {key_of(secret)}: {error}") from None


def read_authorities(text: str) -> str:
    """Returns the certificates in a text, as PEM. Raises ValueError where there is none, or a broken one."""
    if pem := _rewritten(text):
        return pem
    raise ValueError("the certificates are missing, malformed, or not valid PEM")


@lru_cache(maxsize=256)
def _rewritten(text: str) -> str:
    """Returns "" for a broken text, since the cache would not keep an error."""
    try:
        certificates = x509.load_pem_x509_certificates(text.encode())
        pem = "".join(each.public_bytes(Encoding.PEM).decode() for each in certificates)
        return pem if all(map(_is_well_formed, certificates)) else ""
    except _MALFORMED:
        return ""


def _is_well_formed(certificate: x509.Certificate) -> bool:
    """Checks what Envoy is stricter about: times and noncharacters in names, and extensions in version 1."""
    attributes = [*certificate.subject, *certificate.issuer]
    if any(each._type.name.endswith("Time") for each in attributes):  # pyright: ignore[reportPrivateUsage]
        return False
    names = "".join(str(each.value) for each in attributes)
    if any(0xFDD0 <= code <= 0xFDEF or code & 0xFFFF >= 0xFFFE for code in map(ord, names)):
        return False
    return certificate.version is x509.Version.v3 or not certificate.extensions


@lru_cache(maxsize=4096)
def _key_pair(encoded_chain: str, encoded_key: str) -> tuple[str, str]:
    if len(encoded_chain) + len(encoded_key) > MAX_ENCODED_BYTES:
        raise ValueError("the chain of certificates is too long")
    chain = read_authorities(base64.b64decode(encoded_chain).decode(errors="replace"))
    key = _private_key(base64.b64decode(encoded_key))
    if problem := key_pair_problem(chain.encode(), key) or _chain_problem(chain):
        raise ValueError(problem)
    return chain, key.decode()


def _chain_problem(chain: str) -> str:
    """Says why Envoy would refuse a chain whose key is good."""
    certificates = x509.load_pem_x509_certificates(chain.encode())
    leaf, key = certificates[0], certificates[0].public_key()
    try:
        values = {type(each.value): each.value for each in leaf.extensions}
    except _MALFORMED:
        return "a certificate has a malformed extension"
    if key.public_bytes(Encoding.DER, PublicFormat.SubjectPublicKeyInfo) not in leaf.tbs_certificate_bytes:
        return "the certificate has its key in an unusual form, such as RSA-PSS or a curve without a name"
    common_names = leaf.subject.get_attributes_for_oid(x509.NameOID.COMMON_NAME)
    if not values.get(x509.SubjectAlternativeName) and not (common_names and common_names[0].value):
        return "the certificate has neither a common name nor alternative names"
    if x509.TLSFeature in values:
        return "the certificate demands OCSP stapling, which is not supported"
    usage = values.get(x509.KeyUsage)
    if usage and not usage.digital_signature and isinstance(key, ec.EllipticCurvePublicKey):
        return "the key usage of the certificate does not allow signatures"
    return ""


def _private_key(text: bytes) -> bytes:
    try:
        key = load_pem_private_key(text, None, unsafe_skip_rsa_key_validation=True)
    except (ValueError, TypeError, UnsupportedAlgorithm):
        raise ValueError("the private key is missing, encrypted, or not valid PEM") from None
    if isinstance(key, rsa.RSAPrivateKey):
        usable = 2048 <= key.key_size <= 8192 and _is_consistent(key.private_numbers())
    else:
        usable = isinstance(key, ec.EllipticCurvePrivateKey) and key.curve.name in _CURVES
    if not usable:
        raise ValueError("the key must be valid RSA of 2048 to 8192 bits, or ECDSA on P-256, P-384 or P-521")
    return key.private_bytes(Encoding.PEM, PrivateFormat.PKCS8, NoEncryption())


def _is_consistent(key: rsa.RSAPrivateNumbers) -> bool:
    """Whether the numbers of a key fit together. The library's own check tests primes too, and would hold up the loop."""
    public = key.public_numbers
    if min(key.p, key.q) < 3 or key.p * key.q != public.n or key.iqmp * key.q % key.p != 1:
        return False
    exponents = ((key.d, key.p), (key.d, key.q), (key.dmp1, key.p), (key.dmq1, key.q))
    return 1 < public.e < 2**33 and all(public.e * exponent % (prime - 1) == 1 for exponent, prime in exponents)
