"""Upstream's alpha features that are here, off unless asked for, and the alpha versions of groups that a server serves.

A server, the controllers and the scheduler are each told (`--feature-gates`, `--runtime-config`); all others of upstream's
gates stand where the release has them. Source: pkg/features, the generic API server's ResourceConfig. Pure.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass
from typing import Final

from navarch.api import releases
from navarch.api.kind import Kind
from navarch.machinery.types import Obj

WORKLOADS: Final = "GenericWorkload"
GANGS: Final = "GangScheduling"
TOPOLOGY: Final = "TopologyAwareWorkloadScheduling"
PREEMPTION: Final = "WorkloadAwarePreemption"
JOBS: Final = "WorkloadWithJob"
NEEDS: Final[Mapping[str, tuple[str, ...]]] = {
    WORKLOADS: (),
    GANGS: (WORKLOADS,),
    TOPOLOGY: (WORKLOADS,),
    PREEMPTION: (GANGS,),
    JOBS: (WORKLOADS,),
}
"""What a feature cannot do without."""
ALL_ALPHA: Final = "AllAlpha"
SINCE_1_37: Final[Mapping[str, tuple[str, ...]]] = {WORKLOADS: (), TOPOLOGY: (WORKLOADS,)}
"""The same from Kubernetes 1.37 on, where GenericWorkload includes gangs and their preemption. Jobs make no groups yet."""
ALPHA_VERSIONS: Final = frozenset(("scheduling.k8s.io/v1alpha2",))
BETA_VERSIONS: Final = frozenset(("scheduling.k8s.io/v1beta1",))
"""From 1.37 on."""


@dataclass(frozen=True, slots=True)
class Features:
    """`versions`: alpha versions that are served, as `group/version`."""

    on: frozenset[str] = frozenset()
    versions: frozenset[str] = frozenset()

    def has(self, name: str) -> bool:
        return name in self.on

    def serves(self, kind: Kind) -> bool:
        return not kind.feature or (kind.feature in self.on and f"{kind.hub.group}/{kind.hub.version}" in self.versions)

    def served(self, kinds: Iterable[Kind]) -> tuple[Kind, ...]:
        return tuple(kind for kind in kinds if self.serves(kind))


NONE: Final = Features()


def parse(gates: str, versions: str = "", release: str = releases.DEFAULT) -> Features:
    """From the values of `--feature-gates` and `--runtime-config`: `name=true,...`. Raises ValueError."""
    is_old = release == "1.36"
    needs = NEEDS if is_old else SINCE_1_37
    on: set[str] = set()
    for name, value in _pairs(gates):
        if name == ALL_ALPHA:
            on = set(needs) if value else set()
        elif name not in needs:
            raise ValueError(f"unrecognized feature gate: {name} (there are: {', '.join(needs)})")
        else:
            (on.add if value else on.discard)(name)
    for name in sorted(on):
        if missing := [needed for needed in needs[name] if needed not in on]:
            raise ValueError(f"{name} is enabled, but depends on features that are disabled: [{' '.join(missing)}]")
    if not is_old and WORKLOADS in on:
        on |= {GANGS, PREEMPTION}
    known, stage = (ALPHA_VERSIONS, "alpha") if is_old else (BETA_VERSIONS, "beta")
    return Features(frozenset(on), _versions(versions, known, stage))


def _versions(text: str, known: frozenset[str], stage: str) -> frozenset[str]:
    """`known`: the versions that are served only if asked for, all of them `alpha` or `beta`."""
    found: set[str] = set()
    for name, value in _pairs(text):
        if name in ("api/all", f"api/{stage}"):
            found = set(known) if value else set()
        elif name in known:
            (found.add if value else found.discard)(name)
        elif not value:
            raise ValueError(f"{name} cannot be switched off; only {stage} versions can: {', '.join(sorted(known))}")
        elif name not in ("api/ga", "api/alpha", "api/beta", "api/legacy"):
            raise ValueError(f"{name} is no {stage} version that is here; there are: {', '.join(sorted(known))}")
    return frozenset(found)


def _pairs(text: str) -> list[tuple[str, bool]]:
    found: list[tuple[str, bool]] = []
    for part in filter(None, (part.strip() for part in text.split(","))):
        name, _, value = part.partition("=")
        if value.lower() not in ("", "true", "false", "1", "0", "t", "f"):
            raise ValueError(f"invalid value of {name}={value}, must be true or false")
        found.append((name, value.lower() in ("", "true", "1", "t")))
    return found


# -- fields of features that are off

PROJECTIONS_SINCE_1_37 = ("clusterTrustBundle", "podCertificate")
Disable = Callable[["Obj", "Obj | None", Features], None]
"""(new, old or None on create, features): drops the fields of features that are off, unless the old object has them."""


def drop_disabled_pod_fields(*path: str) -> Disable:
    """Drops the fields of features that are off from the pod spec at `path`."""

    def disable(new: Obj, old: Obj | None, features: Features) -> None:
        spec, before = _at(new, path) or {}, _at(old, path) or {}
        if WORKLOADS not in features.on and "schedulingGroup" not in before:
            spec.pop("schedulingGroup", None)
        for source in () if releases.has(since="1.37") else _projections(spec):
            for name in PROJECTIONS_SINCE_1_37:
                if name in source and not any(name in each for each in _projections(before)):
                    del source[name]

    return disable


def _projections(spec: Obj) -> list[Obj]:
    return [
        each for volume in spec.get("volumes") or () for each in (volume.get("projected") or {}).get("sources") or ()
    ]


def _at(tree: Obj | None, path: Iterable[str]) -> Obj | None:
    for name in path:
        tree = (tree or {}).get(name)
    return tree
