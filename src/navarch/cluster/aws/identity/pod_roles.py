"""Pods get the IAM role of their service account. Source: amazon-eks-pod-identity-webhook.

In the box, every pod also learns where AWS is.
"""

from __future__ import annotations

from typing import NamedTuple

from navarch.api.well_known import MIRROR
from navarch.apiserver.admission.chain import BasePlugin, creates_pod
from navarch.apiserver.admission.interface import AdmissionRequest
from navarch.apiserver.auth.tokens import ACCOUNTS, Lookup
from navarch.cloud.aws.spec import AwsSpec
from navarch.cluster.aws.identity.access import POD_AUDIENCE, Association
from navarch.cluster.aws.identity.entries import CurrentAccess
from navarch.machinery.types import Obj

PREFIX = "eks.amazonaws.com/"
AUDIENCE = "sts.amazonaws.com"
VOLUME, FOLDER = "aws-iam-token", "/var/run/secrets/eks.amazonaws.com/serviceaccount"
USUAL_SECONDS, LEAST_SECONDS = 86400, 600


class Role(NamedTuple):
    arn: str
    audience: str
    seconds: int
    regional: bool


class PodRoles(BasePlugin):
    name = "PodIdentityWebhook"

    def __init__(self, aws: AwsSpec, lookup: Lookup, access: CurrentAccess) -> None:
        self._aws, self._lookup, self._access = aws, lookup, access

    def matches(self, request: AdmissionRequest) -> bool:
        return creates_pod(request)

    async def admit(self, request: AdmissionRequest) -> None:
        pod = request.object
        if pod is None or MIRROR in _annotations(pod):
            return
        name = pod.setdefault("spec", {}).get("serviceAccountName") or "default"
        account = self._lookup(ACCOUNTS, request.namespace, name)
        association = self._access.now().association(request.namespace, name)
        inject(pod, role_of(pod, account, association) if account else None, self._aws)


def role_of(pod: Obj, account: Obj, association: Association | None) -> Role | None:
    """An association comes before an annotation."""
    said = _annotations(account)
    seconds = USUAL_SECONDS
    for holder in (said, _annotations(pod)):
        text = holder.get(f"{PREFIX}token-expiration", "")
        if text.isascii() and text.isdigit() and len(text) < 10:
            seconds = max(int(text), LEAST_SECONDS)
    if association:
        return Role(association.role, POD_AUDIENCE, seconds, regional=True)
    if arn := said.get(f"{PREFIX}role-arn"):
        regional = said.get(f"{PREFIX}sts-regional-endpoints", "").lower() not in ("false", "f", "0")
        return Role(arn, said.get(f"{PREFIX}audience") or AUDIENCE, seconds, regional)
    return None


def inject(pod: Obj, role: Role | None, aws: AwsSpec) -> None:
    """Changes the pod. What it says itself stays, and a second time changes nothing."""
    spec = pod["spec"]
    skipped = {name.strip() for name in _annotations(pod).get(f"{PREFIX}skip-containers", "").split(",")}
    for container in (*(spec.get("initContainers") or ()), *(spec.get("containers") or ())):
        if container.get("name") in skipped:
            continue
        if aws.endpoint:
            _set_env(container, AWS_ENDPOINT_URL=aws.endpoint)
        if role and role.regional:
            _set_env(container, AWS_STS_REGIONAL_ENDPOINTS="regional")
        if role or aws.endpoint:
            _set_env(container, AWS_DEFAULT_REGION=aws.region, AWS_REGION=aws.region)
        if role:
            _set_env(container, AWS_ROLE_ARN=role.arn, AWS_WEB_IDENTITY_TOKEN_FILE=f"{FOLDER}/token")
            _add(container, "volumeMounts", {"name": VOLUME, "readOnly": True, "mountPath": FOLDER})
    if role:
        token = {"audience": role.audience, "expirationSeconds": role.seconds, "path": "token"}
        projected = {"sources": [{"serviceAccountToken": token}], "defaultMode": 0o644}
        _add(spec, "volumes", {"name": VOLUME, "projected": projected})


def _set_env(container: Obj, **values: str) -> None:
    """Sets variables that belong together, unless the container has one of them."""
    present: list[Obj] = container.get("env") or []
    if not any(variable.get("name") in values for variable in present):
        container["env"] = [*present, *({"name": name, "value": value} for name, value in values.items())]


def _add(holder: Obj, field: str, item: Obj) -> None:
    present: list[Obj] = holder.get(field) or []
    if not any(each.get("name") == item["name"] for each in present):
        holder[field] = [*present, item]


def _annotations(obj: Obj) -> dict[str, str]:
    return obj["metadata"].get("annotations") or {}
