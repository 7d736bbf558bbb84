"""Decides who may approve and sign for which signer, and that nobody asks to become a master.

Source: plugin/pkg/admission/certificates.
"""

from __future__ import annotations

from collections.abc import Callable

from navarch.api.certificates import clustertrustbundle, requests
from navarch.api.certificates.certificatesigningrequest import GROUP, decoded
from navarch.api.well_known import MASTERS
from navarch.apiserver.admission.chain import BasePlugin, refuse
from navarch.apiserver.admission.interface import AdmissionRequest
from navarch.apiserver.auth.interface import Attributes, Decision
from navarch.apiserver.request import User
from navarch.machinery.deny_list import DENY_LIST
from navarch.machinery.types import GroupResource, Obj, key_of

REQUESTS = GroupResource(GROUP, "certificatesigningrequests")
TRUST_BUNDLES = GroupResource(GROUP, "clustertrustbundles")
CONFIG_MAPS = GroupResource("", "configmaps")
Authorize = Callable[[Attributes], Decision]


def may_use_signer(authorize: Authorize, user: User, verb: str, signer: str) -> bool:
    """Whether the user has the verb for the signer, or for all signers of its domain."""
    domain = signer.partition("/")[0]
    return any(
        authorize(Attributes(user, verb, True, "", GROUP, "*", "signers", name=name)).allowed
        for name in (signer, f"{domain}/*")
    )


class _SignerPlugin(BasePlugin):
    subresource = verb = done = ""

    def __init__(self, authorize: Authorize) -> None:
        self._authorize = authorize

    def matches(self, request: AdmissionRequest) -> bool:
        return (
            request.resource == REQUESTS and request.subresource == self.subresource and request.operation == "UPDATE"
        )

    async def validate(self, request: AdmissionRequest) -> None:
        assert request.old is not None
        signer = request.old["spec"].get("signerName", "")
        if not may_use_signer(self._authorize, request.user, self.verb, signer):
            raise refuse(request, f'user not permitted to {self.verb} requests with signerName "{signer}"')


class CertificateApproval(_SignerPlugin):
    name = "CertificateApproval"
    subresource, verb = "approval", "approve"


class CertificateSigning(_SignerPlugin):
    name = "CertificateSigning"
    subresource, verb = "status", "sign"

    async def validate(self, request: AdmissionRequest) -> None:
        assert request.object is not None and request.old is not None
        after, before = request.object.get("status") or {}, request.old.get("status") or {}
        if any((after.get(field) or None) != (before.get(field) or None) for field in ("certificate", "conditions")):
            await super().validate(request)


class ClusterTrustBundleAttest(BasePlugin):
    """Lets only those publish the authorities of a signer who may attest them."""

    name = "ClusterTrustBundleAttest"

    def __init__(self, authorize: Authorize) -> None:
        self._authorize = authorize

    def matches(self, request: AdmissionRequest) -> bool:
        return request.resource == TRUST_BUNDLES and request.operation in ("CREATE", "UPDATE")

    async def validate(self, request: AdmissionRequest) -> None:
        assert request.object is not None
        signer = clustertrustbundle.signer_of(request.object)
        if not signer or (request.old is not None and _differ_for_gc_only(request.object, request.old)):
            return
        if not may_use_signer(self._authorize, request.user, "attest", signer):
            raise refuse(request, f'user not permitted to attest for signerName "{signer}"')


def _differ_for_gc_only(new: Obj, old: Obj) -> bool:
    """Whether nothing changes but what the garbage collector sets."""
    ignored = ("ownerReferences", "finalizers", "managedFields", "selfLink")
    after, before = (
        {**tree, "metadata": {key: value for key, value in tree["metadata"].items() if key not in ignored}}
        for tree in (new, old)
    )
    return after == before


class CertificateSubjectRestriction(BasePlugin):
    name = "CertificateSubjectRestriction"

    def matches(self, request: AdmissionRequest) -> bool:
        return request.resource == REQUESTS and request.operation == "CREATE" and not request.subresource

    async def validate(self, request: AdmissionRequest) -> None:
        assert request.object is not None
        spec = request.object["spec"]
        if spec.get("signerName") != requests.CLIENT:
            return
        try:
            groups = requests.organizations(requests.parse(decoded(spec.get("request"))))
        except ValueError as error:
            raise refuse(request, f"failed to parse CSR: {error}") from None
        if MASTERS in groups:
            raise refuse(request, f"use of {requests.CLIENT} signer with system:masters group is not allowed")


class DenyListProtection(BasePlugin):
    """Lets only those change the deny-list who may do everything: with it one can lock anybody out. It is our own, and always on."""

    name = "DenyListProtection"

    def __init__(self, authorize: Authorize) -> None:
        self._authorize = authorize

    def matches(self, request: AdmissionRequest) -> bool:
        return request.resource == CONFIG_MAPS

    def handles(self, request: AdmissionRequest) -> bool:
        return request.namespace == DENY_LIST.namespace

    async def validate(self, request: AdmissionRequest) -> None:
        obj = request.old or request.object
        if (key_of(obj).name if obj else request.name) != DENY_LIST.name:
            return
        if not self._authorize(Attributes(request.user, "*", True, "", "*", "*", "*")).allowed:
            raise refuse(request, "only the cluster's administrators may change which certificates are revoked")
