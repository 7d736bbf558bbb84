"""Certificates of pods for projected volumes: the key is made here, a signer answers, and all is renewed in time.

Source: pkg/kubelet/podcertificate. As there keys are kept in memory alone: a kubelet that starts anew asks anew.
"""

from __future__ import annotations

import asyncio
import base64
from collections.abc import Callable, Mapping
from dataclasses import dataclass, replace
from typing import NamedTuple

from navarch.api.certificates.podcertificaterequest import ISSUED, OUTCOMES
from navarch.client.informer import Informer
from navarch.client.interface import Client
from navarch.client.resources import NODES, POD_CERTIFICATE_REQUESTS, SERVICE_ACCOUNTS
from navarch.kubelet.volumes.expansion import Emit
from navarch.kubelet.volumes.payload import VolumeError
from navarch.machinery import pem
from navarch.machinery.clock import World, parse_time
from navarch.machinery.errors import StatusError
from navarch.machinery.types import Obj

LOST_SECONDS = 600.0
"""A request that cannot be seen for so long was deleted."""
LATE_SECONDS = 600.0
"""A certificate that is not renewed so long after its time is overdue."""
JITTER_SECONDS = 300.0
RSA_SIZES = {"RSA3072": 3072, "RSA4096": 4096}


class Credentials(NamedTuple):
    key: bytes
    chain: bytes
    renew: float
    expires: float


class Pending(NamedTuple):
    """A request that is not answered yet."""

    name: str
    key: bytes
    lost: float
    """When to ask again if it is not to be seen, in monotonic time."""


@dataclass(frozen=True, slots=True)
class State:
    """The certificate of one source of one pod, and the request for the next."""

    current: Credentials | None = None
    pending: Pending | None = None
    outcome: str = ""
    refused: str = ""
    """`Denied` or `Failed`, and why: there will be no certificate."""
    told: str = ""
    """Which delay the pod's events tell of."""


def judged(state: State, request: Obj | None, now: float, jitter: float) -> State:
    """Returns the state after a look at the pending request; None: it is not to be seen. `now` is the world's monotonic time."""
    pending = state.pending
    if pending is None:
        return state
    if request is None:
        return replace(state, pending=None) if now > pending.lost else state
    status = request.get("status") or {}
    condition = next((c for c in status.get("conditions") or () if c["type"] in OUTCOMES), None)
    if condition is None:
        return state
    if condition["type"] == ISSUED:
        chain = b"".join(pem.certificate(block.data) for block in pem.blocks(status["certificateChain"].encode()))
        renew, expires = parse_time(status["beginRefreshAt"]) + jitter, parse_time(status["notAfter"])
        return State(Credentials(pending.key, chain, renew, expires))
    metadata, outcome = request["metadata"], "was denied" if condition["type"] == "Denied" else "failed"
    reason, message = condition.get("reason", ""), condition.get("message", "")
    name = f"{metadata['namespace']}/{metadata['name']}"
    return State(
        outcome=condition["type"],
        refused=f'PodCertificateRequest {name} {outcome}, reason="{reason}", message="{message}"',
    )


def is_due(state: State, now: float) -> bool:
    """Whether it is time to ask for a certificate."""
    return not state.refused and state.pending is None and (state.current is None or now >= state.current.renew)


def delay(state: State, now: float) -> str:
    """Returns the reason of an event about a certificate that is not renewed; empty: all is well."""
    if state.current is None or now <= state.current.renew + LATE_SECONDS:
        return ""
    return "CertificateExpired" if now > state.current.expires else "CertificateOverdueForRefresh"


def files(part: Obj, credentials: Credentials) -> Mapping[str, bytes]:
    """Returns path -> contents, as a podCertificate source wants them."""
    key, chain = credentials.key, credentials.chain
    wanted = {"credentialBundlePath": key + chain, "keyPath": key, "certificateChainPath": chain}
    return {path: data for field, data in wanted.items() if (path := part.get(field))}


def key_and_proof(kind: str) -> tuple[bytes, bytes]:
    """Returns a new private key (PEM), and an otherwise empty request that proves who has it (DER)."""
    from cryptography import x509
    from cryptography.hazmat.primitives import hashes, serialization
    from cryptography.hazmat.primitives.asymmetric import ec, ed25519, rsa

    curves = {"ECDSAP256": ec.SECP256R1, "ECDSAP384": ec.SECP384R1, "ECDSAP521": ec.SECP521R1}
    if kind in RSA_SIZES:
        key = rsa.generate_private_key(65537, RSA_SIZES[kind])
    elif kind in curves:
        key = ec.generate_private_key(curves[kind]())
    else:
        key = ed25519.Ed25519PrivateKey.generate()
    digest = None if isinstance(key, ed25519.Ed25519PrivateKey) else hashes.SHA256()
    request = x509.CertificateSigningRequestBuilder().subject_name(x509.Name([])).sign(key, digest)
    form = (serialization.Encoding.PEM, serialization.PrivateFormat.PKCS8, serialization.NoEncryption())
    return key.private_bytes(*form), request.public_bytes(serialization.Encoding.DER)


class PodCertificates:
    """`changed` is called with the uid of each pod whose request was answered."""

    def __init__(self, client: Client, world: World, changed: Callable[[str], None], emit: Emit) -> None:
        self._client, self._world, self._changed, self._emit = client, world, changed, emit
        self._informer: Informer | None = None
        self._states: dict[tuple[str, str, int], State] = {}
        """(pod uid, volume, place of the source in it) -> what is known of it."""

    async def of_source(self, volume: str, index: int, part: Obj, pod: Obj) -> Mapping[str, bytes]:
        """Returns path -> contents for a podCertificate source. Raises VolumeError while there is no certificate."""
        metadata, now = pod["metadata"], self._world.now()
        key = (metadata["uid"], volume, index)
        state, requests = self._states.get(key, State()), self._requests(pod["spec"]["nodeName"])
        if state.pending is not None:
            request = requests.get(metadata["namespace"], state.pending.name)
            state = judged(state, request, self._world.monotonic(), self._jitter())
            if state.refused:
                self._emit(pod, "Warning", state.outcome, state.refused)
        if is_due(state, now):
            try:
                state = replace(state, pending=await self._ask(part, pod))
            except (StatusError, ConnectionError, OSError) as error:
                if state.current is None:
                    raise VolumeError(f"while creating PodCertificateRequest: {error}") from None
        if (late := delay(state, now)) and late != state.told:
            text = "PodCertificate expired" if late == "CertificateExpired" else "PodCertificate refresh overdue"
            self._emit(pod, "Warning", late, text)
            state = replace(state, told=late)
        self._states[key] = state
        if state.current is None:
            raise VolumeError(state.refused or "credential bundle is not issued yet")
        return files(part, state.current)

    def forget(self, pod_uid: str) -> None:
        for key in [key for key in self._states if key[0] == pod_uid]:
            del self._states[key]

    async def stop(self) -> None:
        if self._informer is not None:
            await self._informer.stop()

    def _jitter(self) -> float:
        return self._world.random().random() * JITTER_SECONDS

    def _requests(self, node: str) -> Informer:
        """The node's requests, watched from the first pod on that wants a certificate."""
        if self._informer is None:
            selector = f"spec.nodeName={node}"
            self._informer = Informer(self._client, POD_CERTIFICATE_REQUESTS, self._world, field_selector=selector)
            self._informer.add_handler(self._tell)
            self._informer.start()
        return self._informer

    def _tell(self, old: Obj | None, new: Obj | None) -> None:
        if new is not None and new.get("status"):
            self._changed(new["spec"]["podUID"])

    async def _ask(self, part: Obj, pod: Obj) -> Pending:
        metadata, spec = pod["metadata"], pod["spec"]
        account = await self._client.get(SERVICE_ACCOUNTS, spec["serviceAccountName"], metadata["namespace"])
        node = await self._client.get(NODES, spec["nodeName"])
        key, proof = await asyncio.to_thread(key_and_proof, part["keyType"])
        wanted: Obj = {
            "signerName": part["signerName"],
            "podName": metadata["name"],
            "podUID": metadata["uid"],
            "serviceAccountName": spec["serviceAccountName"],
            "serviceAccountUID": account["metadata"]["uid"],
            "nodeName": spec["nodeName"],
            "nodeUID": node["metadata"]["uid"],
            "stubPKCS10Request": base64.b64encode(proof).decode(),
        }
        for field, asked in (
            ("maxExpirationSeconds", "maxExpirationSeconds"),
            ("userAnnotations", "unverifiedUserAnnotations"),
        ):
            if part.get(field) is not None:
                wanted[asked] = part[field]
        owner = {"apiVersion": "v1", "kind": "Pod", "name": metadata["name"], "uid": metadata["uid"]}
        request: Obj = {
            "apiVersion": POD_CERTIFICATE_REQUESTS.api_version,
            "kind": "PodCertificateRequest",
            "metadata": {"generateName": "req-", "ownerReferences": [owner]},
            "spec": wanted,
        }
        made = await self._client.create(POD_CERTIFICATE_REQUESTS, request, metadata["namespace"])
        return Pending(made["metadata"]["name"], key, self._world.monotonic() + LOST_SECONDS + self._jitter())
