"""The tags by which a cluster finds its resources again, also after a crash."""

from __future__ import annotations

from collections.abc import Iterable, Mapping

from navarch.controlloop.plan import Lister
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


CLUSTER_UID = "navarch.io/cluster-uid"
"""Two clusters may have one name. A cluster deletes only what has its own uid: that of its namespace kube-system."""


def cluster_uid(namespaces: Lister) -> str:
    """Raises OSError while the cache does not have it."""
    if (system := namespaces.get("", "kube-system")) is None:
        raise OSError("the namespace kube-system is not known yet")
    return system["metadata"]["uid"]


def owned_by(cluster: str, uid: str) -> dict[str, str]:
    """Returns the tags of everything that a cluster's controllers make."""
    return {cluster_tag(cluster): OWNED, CLUSTER_UID: uid}


def is_anothers(tags: Mapping[str, str], cluster: str) -> bool:
    """Whether the tags name clusters, and this one is not among them."""
    return cluster_tag(cluster) not in tags and any(key.startswith(cluster_tag("")) for key in tags)


def filters(values: Mapping[str, str | Iterable[str]]) -> list[Obj]:
    """Returns the `Filters` of a call to EC2."""
    return [{"Name": name, "Values": [each] if isinstance(each, str) else [*each]} for name, each in values.items()]
