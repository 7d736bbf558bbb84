"""Decides a Service's `ipFamilyPolicy` and `ipFamilies`, from what it asks for and what the cluster has.

Source: registry/core/service/storage/alloc.go.
"""

from __future__ import annotations

from collections.abc import Sequence

from navarch.api.core.service_validation import validate_addresses
from navarch.machinery.errors import FieldErrors
from navarch.machinery.names import ip_family
from navarch.machinery.types import Obj

SINGLE, PREFER, REQUIRE = "SingleStack", "PreferDualStack", "RequireDualStack"
HEADLESS = "None"
POLICY = "spec.ipFamilyPolicy"


def complete(spec: Obj, old: Obj, configured: Sequence[str], errs: FieldErrors) -> None:
    """Fills in both fields. `old` is the spec before an update, else empty; `configured` has the primary family first."""
    fields = ("type", "ipFamilyPolicy", "clusterIPs", "ipFamilies")
    if spec.get("ipFamilyPolicy") == PREFER and all(spec.get(field) == old.get(field) for field in fields):
        return  # an unrelated update adds no family that the cluster has gained meanwhile
    # Such a Service has neither addresses nor endpoints of the cluster's, so any family will do.
    selectorless = spec.get("clusterIP") == HEADLESS and not spec.get("selector")
    if spec.get("ipFamilyPolicy") is None:
        spec["ipFamilyPolicy"] = old.get("ipFamilyPolicy") or (REQUIRE if selectorless else SINGLE)
    validate_addresses(spec, errs)
    if errs:
        return
    _fit_policy(spec, old, errs)
    families = _requested(spec, configured, errs) or [configured[0]]
    if errs:
        return
    policy, possible = spec["ipFamilyPolicy"], ("IPv4", "IPv6") if selectorless else configured
    if policy == REQUIRE and len(possible) < 2:
        errs.invalid(POLICY, policy, "this cluster is not configured for dual-stack services")
    for index, family in enumerate(families):
        if family not in possible:
            errs.invalid(f"spec.ipFamilies[{index}]", family, "not configured on this cluster")
    spec["ipFamilies"] = families if policy == SINGLE else list(dict.fromkeys((*families, *possible)))


def _fit_policy(spec: Obj, old: Obj, errs: FieldErrors) -> None:
    """Drops the second address and family of a Service that becomes single-stack; nothing else may drop them."""
    policy = spec["ipFamilyPolicy"]
    for field, one, many in (("clusterIPs", "cluster IP", "cluster IPs"), ("ipFamilies", "IP family", "IP families")):
        now, was = spec.get(field) or [], old.get(field) or []
        if policy != SINGLE:
            if 0 < len(now) < len(was):
                errs.invalid(POLICY, policy, f"must be '{SINGLE}' to release the secondary {one}")
        elif len(now) == 2 and now == was:
            spec[field] = now[:1]
        elif len(now) == 2:
            errs.invalid(POLICY, policy, f"must be '{REQUIRE}' or '{PREFER}' when multiple {many} are specified")


def _requested(spec: Obj, configured: Sequence[str], errs: FieldErrors) -> list[str]:
    """Returns the families that are named, and then those of further addresses."""
    addresses, families = spec.get("clusterIPs") or (), [*(spec.get("ipFamilies") or ())]
    for index, address in enumerate(addresses):
        if address == HEADLESS or index < len(families):
            continue
        if (family := ip_family(address)) in configured:
            families.append(family)
        else:
            errs.invalid(f"spec.clusterIPs[{index}]", addresses, f"{family} is not configured on this cluster")
    return families
