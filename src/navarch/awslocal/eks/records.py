"""The records of EKS's clusters: what was asked for, and how far it has come. One file for each cluster."""

from __future__ import annotations

from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from navarch.awslocal.interface import ACCOUNT
from navarch.host import config_file

CREATING, ACTIVE, UPDATING, DELETING, FAILED = "CREATING", "ACTIVE", "UPDATING", "DELETING", "FAILED"
CREATE_FAILED = "CREATE_FAILED"
IN_PROGRESS, SUCCESSFUL, UNSUCCESSFUL = "InProgress", "Successful", "Failed"
"""How an update is."""
MAX_CLUSTERS, MAX_GROUPS, MAX_NODES = 5, 30, 20
"""Clusters of the box, node groups of one cluster, and nodes of all node groups: each node is processes on this machine."""
MAX_UPDATES = 50
"""So many of a cluster's updates are remembered."""


@dataclass(slots=True, kw_only=True)
class Update:
    id: str
    type: str
    params: dict[str, str]
    created: float
    group: str = ""
    """The node group that it changes; empty for the cluster itself."""
    status: str = IN_PROGRESS
    error: str = ""


@dataclass(slots=True, kw_only=True)
class NodeGroup:
    name: str
    id: str
    given: dict[str, Any]
    """The parameters of CreateNodegroup with their defaults, as updates have left them."""
    created: float
    modified: float
    status: str = CREATING
    issue: str = ""

    @property
    def scaling_group(self) -> str:
        """The name of its Auto Scaling group, and of its launch template."""
        return f"eks-{self.name}-{self.id}"


@dataclass(slots=True, kw_only=True)
class Cluster:
    name: str
    region: str
    place: str
    """The name that `navarch` knows it by. Empty for the cluster that the box came with."""
    version: str
    created: float
    creator: str = ""
    given: dict[str, Any] = field(default_factory=dict[str, Any])
    """The parameters of CreateCluster."""
    status: str = CREATING
    issue: str = ""
    vpc: str = ""
    subnets: list[str] = field(default_factory=list[str])
    security_group: str = ""
    """Empty until the network is prepared."""
    last_number: int = 0
    """The number of the node that a node group got last."""
    groups: dict[str, NodeGroup] = field(default_factory=dict[str, NodeGroup])
    updates: list[Update] = field(default_factory=list[Update])

    @property
    def key(self) -> tuple[str, str]:
        return self.region, self.name

    @property
    def arn(self) -> str:
        return f"arn:aws:eks:{self.region}:{ACCOUNT}:cluster/{self.name}"

    def arn_of(self, group: NodeGroup) -> str:
        return f"arn:aws:eks:{self.region}:{ACCOUNT}:nodegroup/{self.name}/{group.name}/{group.id}"

    def begin(self, update: Update) -> None:
        ended = [each for each in self.updates if each.status != IN_PROGRESS]
        if len(self.updates) >= MAX_UPDATES and ended:
            self.updates.remove(ended[0])
        self.updates.append(update)

    def under_way(self, group: str = "") -> Update | None:
        return next((each for each in self.updates if each.group == group and each.status == IN_PROGRESS), None)

    def end_update(self, group: str = "", error: str = "") -> None:
        if update := self.under_way(group):
            update.status, update.error = UNSUCCESSFUL if error else SUCCESSFUL, error


class Records:
    """All clusters by region and name. Who changes one saves it."""

    def __init__(self, folder: Path) -> None:
        self._folder = folder
        found = (config_file.read(path, Cluster) for path in sorted(folder.glob("[!.]*.json")))
        self.clusters = {cluster.key: cluster for cluster in found if cluster}

    def save(self, cluster: Cluster) -> None:
        config_file.write(self._path(cluster), cluster)
        self.clusters[cluster.key] = cluster

    def forget(self, cluster: Cluster) -> None:
        self._path(cluster).unlink(missing_ok=True)
        del self.clusters[cluster.key]

    def _path(self, cluster: Cluster) -> Path:
        return self._folder / f"{cluster.place or 'own'}.json"
