"""Gets a kubelet's certificates by certificate requests, and renews them before they run out.

Source: client-go's certificate manager, KEP-266 and KEP-267.
"""

from __future__ import annotations

import asyncio
import base64
import ipaddress
import logging
from collections.abc import Callable, Sequence
from pathlib import Path

from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec

from navarch.api.certificates.requests import KUBELET_CLIENT, KUBELET_SERVING, NODE_PREFIX, NODES
from navarch.client.interface import Client
from navarch.client.resources import CERTIFICATE_REQUESTS
from navarch.host.files import write_atomically
from navarch.http.identity import Identity
from navarch.machinery.clock import World
from navarch.machinery.errors import StatusError
from navarch.machinery.metrics import Counter
from navarch.machinery.types import Obj

log = logging.getLogger(__name__)
LIFE = 0.7
"""The part of a certificate's life after which it is renewed: the earliest that upstream chooses."""
LOOK_SECONDS, RETRY_SECONDS = 5.0, 60.0
ANSWER_TRIES = 900
"""So often a request is looked at, after pauses that grow to a second."""


class CertificateManager:
    """Keeps one certificate of a node in `file`, with its key: the one that it serves with where `addresses` are given, else
    the one that it shows the API server. `use` is called with whatever takes the place of what the file had."""

    def __init__(
        self,
        file: Path,
        node_name: str,
        client: Client,
        world: World,
        *,
        addresses: Sequence[str] = (),
        use: Callable[[Identity], None] = lambda _: None,
    ) -> None:
        self._file, self._node_name, self._addresses = file, node_name, addresses
        self._client, self._world, self._use = client, world, use
        name = "kubelet_server" if addresses else "kubelet_certificate_manager_client"
        self.failures = Counter(f"{name}_expiration_renew_errors", "Counter of certificate renewal errors.")
        self.failures.add(value=0)

    async def run(self) -> None:
        """Renews it again and again, and follows who replaces the file."""
        used = b""
        while True:
            try:
                pem = self._file.read_bytes()
                if used not in (b"", pem):
                    self._use(Identity(pem, pem))
                used = pem
                if (left := due(pem, self._addresses) - self._world.now()) > 0:
                    await self._world.sleep(min(left, LOOK_SECONDS))
                else:
                    await self.renew()
                    used = self._file.read_bytes()
                    await self._world.sleep(RETRY_SECONDS)  # by a clock that is far ahead the new one is due, too
            except (StatusError, OSError, ValueError) as error:
                self.failures.add()
                log.warning("the certificate %s is not renewed: %s", self._file, error)
                await self._world.sleep(RETRY_SECONDS)

    async def renew(self) -> None:
        """Asks for a certificate of a new key, and writes both. Raises StatusError, OSError and ValueError."""
        key, request = new_request(self._node_name, self._addresses)
        signer, usage = (KUBELET_SERVING, "server auth") if self._addresses else (KUBELET_CLIENT, "client auth")
        spec = {
            "request": base64.b64encode(request).decode(),
            "signerName": signer,
            "usages": ["digital signature", usage],
        }
        made = await self._client.create(CERTIFICATE_REQUESTS, {"metadata": {"generateName": "csr-"}, "spec": spec})
        certificate = await self._answer(made["metadata"]["name"])
        await asyncio.to_thread(write_atomically, self._file, certificate + key)
        self._use(Identity(certificate, key))

    async def _answer(self, name: str) -> bytes:
        for tries in range(1, ANSWER_TRIES):
            await self._world.sleep(min(0.01 * tries, 1.0))
            status: Obj = (await self._client.get(CERTIFICATE_REQUESTS, name)).get("status") or {}
            if text := status.get("certificate"):
                return base64.b64decode(text)
            if refused := [c for c in status.get("conditions") or () if c["type"] in ("Denied", "Failed")]:
                raise ValueError(f"request {name}: {refused[0]['type']}: {refused[0].get('message', '')}")
        raise ValueError(f"request {name} waits for somebody to approve it")


def due(pem: bytes, addresses: Sequence[str] = ()) -> float:
    """Returns when a certificate is to be renewed; long ago where it lacks one of the addresses. Raises ValueError."""
    found = x509.load_pem_x509_certificate(pem)
    names = [each.value for each in found.extensions if isinstance(each.value, x509.SubjectAlternativeName)]
    if not set(addresses) <= {str(name.value) for each in names for name in each}:
        return 0.0
    begins, ends = found.not_valid_before_utc.timestamp(), found.not_valid_after_utc.timestamp()
    return begins + LIFE * (ends - begins)


def new_request(node_name: str, addresses: Sequence[str]) -> tuple[bytes, bytes]:
    """Makes a key, and the request for a node's certificate of it, both as PEM. With addresses it is a server's."""
    key = ec.generate_private_key(ec.SECP256R1())
    subject = [
        x509.NameAttribute(x509.NameOID.ORGANIZATION_NAME, NODES),
        x509.NameAttribute(x509.NameOID.COMMON_NAME, NODE_PREFIX + node_name),
    ]
    builder = x509.CertificateSigningRequestBuilder().subject_name(x509.Name(subject))
    if addresses:
        names = [x509.DNSName(node_name), *(x509.IPAddress(ipaddress.ip_address(each)) for each in addresses)]
        builder = builder.add_extension(x509.SubjectAlternativeName(names), critical=False)
    form = (serialization.Encoding.PEM, serialization.PrivateFormat.PKCS8, serialization.NoEncryption())
    return key.private_bytes(*form), builder.sign(key, hashes.SHA256()).public_bytes(serialization.Encoding.PEM)
