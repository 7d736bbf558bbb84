"""A certificate authority in memory: it makes itself, and certificates for servers and clients, all on P-256 keys.

cryptography is imported when the first is made: most commands need none.
"""

from __future__ import annotations

import datetime
import ipaddress
import time
from collections.abc import Sequence
from typing import Any

from navarch.machinery.authorities import with_renewed
from navarch.machinery.deny_list import BACKDATE_SECONDS

CA_YEARS, YEARS = 10, 1
YEAR_SECONDS = 365 * 86400


class Authority:
    """A certificate authority: its certificate and its key, both also as PEM."""

    def __init__(self, pem: bytes, key_pem: bytes, now: float | None = None) -> None:
        """From what was kept of it; `now` is the time where it is not the machine's. Raises ValueError for what is neither certificate nor key."""
        from cryptography import x509
        from cryptography.hazmat.primitives.serialization import load_pem_private_key

        self._now = now
        self.pem = pem
        self.key_pem = key_pem
        self._certificate: Any = x509.load_pem_x509_certificate(pem)
        self._key: Any = load_pem_private_key(key_pem, None)

    @classmethod
    def new(cls, common_name: str, now: float | None = None, years: int = CA_YEARS) -> Authority:
        from cryptography import x509

        key, key_pem = _new_key()
        name = _name(common_name, ())
        builder = _builder(name, name, key.public_key(), years, now)
        builder = builder.add_extension(x509.BasicConstraints(ca=True, path_length=None), critical=True)
        builder = builder.add_extension(_usage(sign=True), critical=True)
        builder = builder.add_extension(x509.SubjectKeyIdentifier.from_public_key(key.public_key()), critical=False)
        return cls(_sign(builder, key), key_pem, now)

    def renewed(self, forced: bool = False) -> Authority:
        """Returns the authority with a new certificate, where half its life is over and it is its own issuer; else itself.

        Only the end and the serial number change, so either certificate vouches for all that was and will be issued."""
        from cryptography import x509

        old, now = self._certificate, self._now or time.time()
        is_due = old.not_valid_after_utc.timestamp() - now < CA_YEARS * YEAR_SECONDS / 2
        if old.issuer != old.subject or not (is_due or forced):
            return self
        builder = x509.CertificateBuilder(
            issuer_name=old.subject,
            subject_name=old.subject,
            public_key=old.public_key(),
            serial_number=x509.random_serial_number(),
            extensions=[each for each in old.extensions if each.oid != x509.OID_AUTHORITY_KEY_IDENTIFIER],
        )
        ends = max(_moment(now + CA_YEARS * YEAR_SECONDS), old.not_valid_after_utc + datetime.timedelta(seconds=1))
        pem = _sign(builder.not_valid_before(old.not_valid_before_utc).not_valid_after(ends), self._key)
        return Authority(with_renewed(self.pem, pem), self.key_pem, self._now)

    def server(
        self, common_name: str, names: Sequence[str], addresses: Sequence[str], organization: str = ""
    ) -> tuple[bytes, bytes]:
        """PEM of a server's certificate for these names and addresses, and of its key."""
        from cryptography import x509

        alternatives: list[Any] = [x509.DNSName(name) for name in dict.fromkeys(names)]
        alternatives += [x509.IPAddress(ipaddress.ip_address(a)) for a in dict.fromkeys(addresses)]
        subject = _name(common_name, (organization,) if organization else ())
        return self._issue(subject, [x509.OID_SERVER_AUTH], alternatives)

    def client(self, name: str, *groups: str) -> tuple[bytes, bytes]:
        """PEM of a user's certificate (common name and organizations, as Kubernetes reads them), and of its key."""
        from cryptography import x509

        return self._issue(_name(name, groups), [x509.OID_CLIENT_AUTH], [])

    def peer(self, name: str, addresses: Sequence[str]) -> tuple[bytes, bytes]:
        """PEM of a certificate for one who is both server and client at these addresses, and of its key."""
        from cryptography import x509

        alternatives = [x509.IPAddress(ipaddress.ip_address(a)) for a in dict.fromkeys(addresses)]
        return self._issue(_name(name, ()), [x509.OID_SERVER_AUTH, x509.OID_CLIENT_AUTH], alternatives)

    def _issue(self, subject: Any, purposes: Sequence[Any], alternatives: Sequence[Any]) -> tuple[bytes, bytes]:
        from cryptography import x509

        key, pem = _new_key()
        builder = _builder(subject, self._certificate.subject, key.public_key(), YEARS, self._now)
        builder = builder.add_extension(x509.BasicConstraints(ca=False, path_length=None), critical=True)
        builder = builder.add_extension(_usage(sign=False), critical=True)
        builder = builder.add_extension(x509.ExtendedKeyUsage(purposes), critical=False)
        identifier = x509.AuthorityKeyIdentifier.from_issuer_public_key(self._key.public_key())
        builder = builder.add_extension(identifier, critical=False)
        if alternatives:
            builder = builder.add_extension(x509.SubjectAlternativeName(alternatives), critical=False)
        return _sign(builder, self._key), pem


def new_key_pem() -> bytes:
    """PEM of a new private key."""
    return _new_key()[1]


def _new_key() -> tuple[Any, bytes]:
    from cryptography.hazmat.primitives import serialization
    from cryptography.hazmat.primitives.asymmetric import ec

    key = ec.generate_private_key(ec.SECP256R1())
    pem = key.private_bytes(serialization.Encoding.PEM, serialization.PrivateFormat.PKCS8, serialization.NoEncryption())
    return key, pem


def _name(common_name: str, organizations: Sequence[str]) -> Any:
    from cryptography import x509
    from cryptography.x509.oid import NameOID

    attributes = [x509.NameAttribute(NameOID.ORGANIZATION_NAME, name) for name in organizations]
    return x509.Name([*attributes, x509.NameAttribute(NameOID.COMMON_NAME, common_name)])


def _builder(subject: Any, issuer: Any, key: Any, years: int, now: float | None) -> Any:
    from cryptography import x509

    now = now or time.time()
    return (
        x509.CertificateBuilder()
        .subject_name(subject)
        .issuer_name(issuer)
        .public_key(key)
        .serial_number(x509.random_serial_number())
        .not_valid_before(_moment(now - BACKDATE_SECONDS))
        .not_valid_after(_moment(now + years * YEAR_SECONDS))
    )


def _moment(seconds: float) -> datetime.datetime:
    return datetime.datetime.fromtimestamp(seconds, datetime.UTC)


def _usage(*, sign: bool) -> Any:
    from cryptography import x509

    return x509.KeyUsage(
        digital_signature=True,
        content_commitment=False,
        key_encipherment=not sign,
        data_encipherment=False,
        key_agreement=False,
        key_cert_sign=sign,
        crl_sign=sign,
        encipher_only=False,
        decipher_only=False,
    )


def _sign(builder: Any, key: Any) -> bytes:
    from cryptography.hazmat.primitives import hashes
    from cryptography.hazmat.primitives.serialization import Encoding

    return builder.sign(key, hashes.SHA256()).public_bytes(Encoding.PEM)
