"""Approved requests get their certificates: the four signers of kubernetes.io. Source: certificates/signer."""

from __future__ import annotations

import base64
from collections.abc import Callable, Collection, Mapping
from dataclasses import dataclass, replace

from navarch.api import objects
from navarch.api.certificates import requests
from navarch.api.certificates.certificatesigningrequest import APPROVED, DENIED, FAILED, decoded
from navarch.client.interface import Client
from navarch.client.resources import CERTIFICATE_REQUESTS
from navarch.controllers.certificates.approver import request_keys
from navarch.controllers.certificates.authority import CertificateAuthority
from navarch.controlloop.plan import Caches, Plan, Update, Watch
from navarch.machinery.clock import rfc3339
from navarch.machinery.types import Key, Obj

TTL_SECONDS = 365 * 24 * 3600
MIN_SECONDS = 600


def client_usage_problem(usages: Collection[str]) -> str:
    for usage in usages:
        if usage not in ("digital signature", "key encipherment", "client auth"):
            return f"invalid usage for client certificate: {usage}"
    return "" if "client auth" in usages else "missing required usage for client certificate: client auth"


Problem = Callable[[bytes, Collection[str]], str]
"""(request, usages) -> why a signer refuses; empty where it does not."""
SIGNERS: Mapping[str, Problem] = {
    requests.CLIENT: lambda request, usages: client_usage_problem(usages),
    requests.KUBELET_CLIENT: lambda request, usages: requests.kubelet_client_problem(requests.parse(request), usages),
    requests.KUBELET_SERVING: lambda request, usages: requests.kubelet_serving_problem(requests.parse(request), usages),
    requests.LEGACY_UNKNOWN: lambda request, usages: "",
}


def lifetime(spec: Obj) -> int:
    """Seconds that the certificate lives: what was asked for, in bounds."""
    asked = spec.get("expirationSeconds")
    return TTL_SECONDS if asked is None else max(MIN_SECONDS, min(asked, TTL_SECONDS))


@dataclass(frozen=True, slots=True)
class Observed:
    request: Obj
    problem: str
    """Why its signer refuses it; empty where it does not."""
    certificate: bytes = b""


def judged(request: Obj) -> Observed:
    spec = request["spec"]
    return Observed(request, SIGNERS[spec["signerName"]](decoded(spec.get("request")), spec.get("usages") or ()))


class SigningController:
    name = "certificatesigningrequest-signing-controller"

    def __init__(self, authority: CertificateAuthority) -> None:
        self._authority = authority
        self.watches = (Watch(CERTIFICATE_REQUESTS, request_keys),)

    def use_authority(self, ca: str) -> None:
        self._authority.follow(ca.encode())

    def observe(self, key: Key, caches: Caches) -> Observed | None:
        found = caches[CERTIFICATE_REQUESTS].get("", key.name)
        if found is None or found["spec"].get("signerName") not in SIGNERS:
            return None
        status = found.get("status") or {}
        done = status.get("certificate") or _is_true(status, FAILED) or objects.condition_of(status, DENIED)
        if done or not objects.condition_of(status, APPROVED):
            return None
        return judged(found)

    async def fetch(self, observed: Observed, client: Client, now: float) -> Observed:
        """Has the certificate signed: every signature is another, so `reconcile` cannot."""
        if observed.problem:
            return observed
        spec = observed.request["spec"]
        request, usages = decoded(spec.get("request")), spec.get("usages") or ()
        return replace(observed, certificate=self._authority.sign(request, usages, lifetime(spec), now))

    def reconcile(self, observed: Observed, now: float) -> Plan:
        request = observed.request
        status = request.get("status") or {}
        if observed.problem:
            stamp = rfc3339(now)
            failed = {
                "type": FAILED,
                "status": "True",
                "reason": "SignerValidationFailure",
                "message": observed.problem,
                "lastUpdateTime": stamp,
                "lastTransitionTime": stamp,
            }
            status = {**status, "conditions": [*(status.get("conditions") or ()), failed]}
            reasons = [f"its signer refuses it: {observed.problem}"]
        else:
            status = {**status, "certificate": base64.b64encode(observed.certificate).decode()}
            reasons = ["it is approved, and signed"]
        return Plan([Update(CERTIFICATE_REQUESTS, {**request, "status": status}, "status")], reasons=reasons)


def _is_true(status: Obj, kind: str) -> bool:
    condition = objects.condition_of(status, kind)
    return condition is not None and condition.get("status", "") in ("", "True")
