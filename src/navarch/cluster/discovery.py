"""Finds out whether a server is the cluster that a joining machine was told of, before the token is shown to it.

The API server sends its authority's certificate along with its own, so nothing has to be readable without credentials. The
authority is believed where its key has the expected hash (RFC 7469, as kubeadm's --discovery-token-ca-cert-hash).
"""

from __future__ import annotations

import hashlib
import re
import socket
import struct
from email.utils import parsedate_to_datetime
from urllib.parse import urlsplit

from cryptography import x509
from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat
from OpenSSL import SSL

from navarch.cluster.errors import ClusterError

TIMEOUT_SECONDS = 10
MAX_SKEW_SECONDS = 240.0
"""Certificates begin five minutes before they are made."""


def ca_cert_hash(pem: bytes) -> str:
    key = x509.load_pem_x509_certificate(pem).public_key()
    return "sha256:" + hashlib.sha256(key.public_bytes(Encoding.DER, PublicFormat.SubjectPublicKeyInfo)).hexdigest()


def authority(server: str, expected_hash: str, now: float) -> bytes:
    """Returns the certificate (PEM) that the server is to be verified with from here on. Raises ClusterError."""
    try:
        chain, its_time = _greet(server)
    except (OSError, ValueError, SSL.Error) as error:
        raise ClusterError(
            f"no API server answers at {server} ({str(error) or 'timed out'}). `navarch token create` on the cluster's machine "
            "opens it; a firewall there has to let that TCP port through"
        ) from None
    found = next((pem for pem in chain if ca_cert_hash(pem) == expected_hash.lower()), None)
    if found is None:
        raise ClusterError(
            f"--ca-cert-hash: {server} has another authority. It is another cluster, or somebody stands in between; the token "
            "was not sent. `navarch token create` on the cluster's machine prints the right line"
        )
    if abs(skew := now - (its_time or now)) > MAX_SKEW_SECONDS:
        raise ClusterError(
            f"this machine's clock is {abs(skew) / 60:.0f} minutes {'ahead of' if skew > 0 else 'behind'} the cluster's, so "
            "certificates and tokens would not hold. Set the wrong one: timedatectl set-ntp true"
        )
    return found


def _greet(server: str) -> tuple[list[bytes], float | None]:
    """Returns the certificates that a server shows, and the time that it tells. Nothing is verified."""
    place = urlsplit(server)
    with socket.create_connection((place.hostname, place.port or 443), TIMEOUT_SECONDS) as plain:
        plain.settimeout(None)  # OpenSSL wants a socket that blocks, so the kernel keeps the time
        plain.setsockopt(socket.SOL_SOCKET, socket.SO_RCVTIMEO, struct.pack("ll", TIMEOUT_SECONDS, 0))
        connection = SSL.Connection(SSL.Context(SSL.TLS_CLIENT_METHOD), plain)
        connection.set_connect_state()
        connection.sendall(f"GET /livez HTTP/1.1\r\nHost: {place.netloc}\r\n\r\n".encode())
        date = re.search(r"^date: (.*)\r$", connection.recv(4096).decode("latin-1"), re.IGNORECASE | re.MULTILINE)
        chain = connection.get_peer_cert_chain(as_cryptography=True) or []
    return [each.public_bytes(Encoding.PEM) for each in chain], date and parsedate_to_datetime(date[1]).timestamp()
