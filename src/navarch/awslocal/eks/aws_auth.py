"""The ConfigMap aws-auth, in which EKS names the role of each new node group. People add their users to it."""

from __future__ import annotations

from urllib.error import HTTPError

import yaml

from navarch.cluster.adminapi import AdminApi
from navarch.machinery.decode import parse_yaml
from navarch.machinery.errors import StatusError

CONFIG_MAPS, NAME = "/api/v1/namespaces/kube-system/configmaps", "aws-auth"


def with_node_role(map_roles: str, role: str) -> str:
    """Returns `mapRoles` with the role. Text that has it already, or is no list, stays as it is.

    The item lets nobody in: our nodes have certificates, and a user name with EC2PrivateDNSName is refused. It comes
    first, so that it takes nothing from an item that spells the same role otherwise."""
    try:
        items = parse_yaml(map_roles.encode()) if map_roles.strip() else []
    except StatusError:
        return map_roles
    if not isinstance(items, list) or any(isinstance(each, dict) and role in each.values() for each in items):
        return map_roles
    groups = ["system:bootstrappers", "system:nodes"]
    return yaml.safe_dump(
        [{"groups": groups, "rolearn": role, "username": "system:node:{{EC2PrivateDNSName}}"}, *items]
    )


def add_node_role(api: AdminApi, role: str) -> None:
    """Makes the ConfigMap where there is none. Raises OSError, also where somebody has changed it meanwhile."""
    try:
        found = api.get(f"{CONFIG_MAPS}/{NAME}")
    except HTTPError as error:
        if error.code != 404:
            raise
        found = api.request("POST", CONFIG_MAPS, {"metadata": {"name": NAME}}, timeout=5)
    old = (found.get("data") or {}).get("mapRoles", "")
    if (new := with_node_role(old, role)) != old:
        metadata = {"resourceVersion": found["metadata"]["resourceVersion"]}
        api.request("PATCH", f"{CONFIG_MAPS}/{NAME}", {"metadata": metadata, "data": {"mapRoles": new}}, timeout=5)
