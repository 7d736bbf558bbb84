"""The tags by which a cluster finds its resources again, also after a crash."""

from __future__ import annotations

from collections.abc import Iterable, Mapping

from navarch.machinery.types import Obj

OWNED, SHARED = "owned", "shared"
"""Values of a cluster's tag: the resource goes with the cluster, or outlives it."""


def cluster_tag(cluster: str) -> str:
    return f"kubernetes.io/cluster/{cluster}"


def as_list(tags: Mapping[str, str]) -> list[Obj]:
    """Returns tags in the form that most of AWS's calls take."""
    return [{"Key": key, "Value": value} for key, value in tags.items()]


def as_dict(tags: Iterable[Obj] | None) -> dict[str, str]:
    return {tag["Key"]: tag.get("Value", "") for tag in tags or ()}
