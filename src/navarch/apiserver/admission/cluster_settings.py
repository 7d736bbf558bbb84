"""Judges edits of the ConfigMaps kube-proxy, kubeadm-config and navarch-registry, in a cluster that follows them.

The plugin is our own."""

from __future__ import annotations

from collections.abc import Callable
from contextlib import suppress

from navarch.api import releases
from navarch.api.settings import kube_proxy, kubeadm, registry
from navarch.apiserver.admission.certificates import CONFIG_MAPS
from navarch.apiserver.admission.chain import BasePlugin, refuse
from navarch.apiserver.admission.interface import AdmissionRequest
from navarch.apiserver.auth.interface import Attributes, Decision
from navarch.machinery import errors
from navarch.machinery.types import GroupKind, Obj, key_of

MAX_NAMED = 10


class ClusterSettings(BasePlugin):
    """Lets only administrators change the settings, and only to values that can be followed.

    `own_user` is the control plane, which writes there how things are."""

    name = "ClusterSettings"

    def __init__(self, authorize: Callable[[Attributes], Decision], own_user: str) -> None:
        self._authorize, self._own_user = authorize, own_user

    def matches(self, request: AdmissionRequest) -> bool:
        return request.resource == CONFIG_MAPS

    def handles(self, request: AdmissionRequest) -> bool:
        return request.namespace == kubeadm.KEY.namespace

    async def validate(self, request: AdmissionRequest) -> None:
        old, new = request.old, request.object
        obj = old or new
        name = key_of(obj).name if obj else request.name
        if name not in (kubeadm.KEY.name, kube_proxy.KEY.name, registry.KEY.name) or _content(old) == _content(new):
            return
        if not self._authorize(Attributes(request.user, "*", True, "", "*", "*", "*")).allowed:
            raise refuse(request, "only the cluster's administrators may change its settings")
        if new is None or request.user.name == self._own_user or name == registry.KEY.name:
            return
        field, judge = (kubeadm.FIELD, _kubeadm) if name == kubeadm.KEY.name else (kube_proxy.FIELD, _kube_proxy)
        try:
            request.warnings.extend(judge(old, new))
        except ValueError as error:
            errs = errors.FieldErrors()
            errs.forbidden(f"data[{field}]", str(error))
            raise errors.invalid(GroupKind("", "ConfigMap"), name, errs) from None


def _content(obj: Obj | None) -> object:
    return obj and (obj.get("data"), obj.get("immutable"))


def _kube_proxy(old: Obj | None, new: Obj) -> list[str]:
    """Returns warnings. Other fields are not refused, since instructions for add-ons set them. Raises ValueError."""
    before, settings = kube_proxy.ProxySettings(), kube_proxy.read(new)
    old_tree: Obj = {}
    with suppress(ValueError):
        before, old_tree = kube_proxy.read(old), kube_proxy.tree_of(old or {})
    warnings: list[str] = []
    if ignored := kube_proxy.ignored(old_tree, kube_proxy.tree_of(new)):
        warnings.append(f"kube-proxy here always uses nftables, and does not follow {', '.join(ignored[:MAX_NAMED])}")
    if settings.metrics_address != before.metrics_address:
        warnings.append("metricsBindAddress counts after: kubectl -n kube-system rollout restart daemonset kube-proxy")
    return warnings


def _kubeadm(old: Obj | None, new: Obj) -> list[str]:
    """Returns warnings. Raises ValueError."""
    release = releases.current()
    after = kubeadm.read(new, release)
    try:
        before, old_tree = kubeadm.read(old or {}, release), kubeadm.tree_of(old or {})
    except ValueError:  # the control plane is about to write how things are
        return []
    if fixed := kubeadm.fixed(old_tree, kubeadm.tree_of(new)):
        raise ValueError(f"{', '.join(fixed[:MAX_NAMED])} cannot be changed here; these can: {kubeadm.FOLLOWED}")
    if (before.feature_gates, before.runtime_config) == (after.feature_gates, after.runtime_config):
        return []
    return [f"{kubeadm.ARGUMENTS} count after: kubectl -n kube-system delete pod -l component=kube-apiserver"]
