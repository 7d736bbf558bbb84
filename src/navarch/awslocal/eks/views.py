"""Clusters, node groups and updates as EKS's answers show them."""

from __future__ import annotations

import base64
from collections.abc import Mapping
from contextlib import suppress
from datetime import UTC, datetime

from navarch import KUBERNETES_VERSION
from navarch.api import releases
from navarch.awslocal.eks.records import ACTIVE, CREATING, Cluster, NodeGroup, Update
from navarch.cluster import kubeconfig, pki
from navarch.cluster.aws.identity.access import BOTH
from navarch.cluster.config import ClusterConfig
from navarch.machinery.types import Obj

PLATFORM = "eks.1"
NODE_VERSION = releases.named(KUBERNETES_VERSION)
"""That of Navarch's kubelet, whichever release a cluster serves."""
OF_CLUSTERS = ("roleArn", "logging", "tags", "encryptionConfig", "upgradePolicy", "deletionProtection")
OF_GROUPS = (
    "instanceTypes", "subnets", "amiType", "nodeRole", "labels", "taints", "tags", "capacityType", "diskSize",
    "updateConfig", "nodeRepairConfig", "launchTemplate", "remoteAccess",
)  # fmt: skip
"""Parameters that are shown as they were given."""


def cluster(kept: Cluster, config: ClusterConfig | None) -> Obj:
    network = {"endpointPublicAccess": True, "endpointPrivateAccess": False, "securityGroupIds": list[str]()}
    network |= kept.given.get("resourcesVpcConfig") or {}
    network |= {"subnetIds": kept.subnets, "vpcId": kept.vpc, "clusterSecurityGroupId": kept.security_group or None}
    issues = [{"code": "InternalFailure", "message": kept.issue, "resourceIds": [kept.name]}] if kept.issue else []
    shown: Obj = {
        **{key: kept.given[key] for key in OF_CLUSTERS if key in kept.given},
        "name": kept.name,
        "arn": kept.arn,
        "createdAt": _time(kept.created),
        "version": config.kubernetes_version if config and kept.status == ACTIVE else kept.version,
        "platformVersion": PLATFORM,
        "status": kept.status,
        "health": {"issues": issues},
        "resourcesVpcConfig": network,
        "accessConfig": kept.given.get("accessConfig") or {"authenticationMode": BOTH},
        "certificateAuthority": {},
    }
    if config and kept.status != CREATING:
        shown["endpoint"] = kubeconfig.server_of(config)
        shown["kubernetesNetworkConfig"] = {"serviceIpv4Cidr": config.spec.service_cidrs[0], "ipFamily": "ipv4"}
        if config.spec.aws and config.spec.aws.issuer:
            shown["identity"] = {"oidc": {"issuer": config.spec.aws.issuer}}
        with suppress(FileNotFoundError):  # it is being deleted
            shown["certificateAuthority"] = {"data": base64.b64encode(pki.paths(config).ca_cert.read_bytes()).decode()}
    return shown


def group(of: Cluster, kept: NodeGroup, scaling: Mapping[str, int] | None, trouble: tuple[str, str] | None) -> Obj:
    """`scaling` is that of its Auto Scaling group, if there is one. `trouble` is a code and a message."""
    if kept.issue:
        trouble = "NodeCreationFailure", kept.issue
    elif scaling is None and kept.status == ACTIVE:
        trouble = "AutoScalingGroupNotFound", "Couldn't find the Auto Scaling group of this node group."
    issues = [{"code": trouble[0], "message": trouble[1], "resourceIds": [kept.scaling_group]}] if trouble else []
    return {
        **{key: kept.given[key] for key in OF_GROUPS if key in kept.given},
        "nodegroupName": kept.name,
        "nodegroupArn": of.arn_of(kept),
        "clusterName": of.name,
        "version": NODE_VERSION,
        "releaseVersion": KUBERNETES_VERSION.removeprefix("v"),
        "createdAt": _time(kept.created),
        "modifiedAt": _time(kept.modified),
        "status": "DEGRADED" if trouble and kept.status == ACTIVE else kept.status,
        "scalingConfig": dict(scaling or kept.given["scalingConfig"]),
        "resources": {"autoScalingGroups": [{"name": kept.scaling_group}]},
        "health": {"issues": issues},
    }


def update(kept: Update) -> Obj:
    return {
        "id": kept.id,
        "status": kept.status,
        "type": kept.type,
        "params": [{"type": key, "value": value} for key, value in kept.params.items()],
        "createdAt": _time(kept.created),
        "errors": [{"errorCode": "Unknown", "errorMessage": kept.error}] if kept.error else [],
    }


def version(release: str) -> Obj:
    return {
        "clusterVersion": release,
        "clusterType": "eks",
        "defaultPlatformVersion": PLATFORM,
        "defaultVersion": release == releases.DEFAULT,
        "status": "standard-support",
        "versionStatus": "STANDARD_SUPPORT",
        "kubernetesPatchVersion": releases.VERSIONS[release].removeprefix("v"),
    }


def _time(seconds: float) -> datetime:
    return datetime.fromtimestamp(seconds, UTC)
