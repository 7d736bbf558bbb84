"""Routes to the nodes' pods, in those tables of the VPC that have the cluster's tag. Source: cloud-provider-aws, aws_routes.go.

A route has no tags. So its instance gets the cluster's uid first, and a route to another living instance is left alone.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence

from navarch.cloud.aws import tags
from navarch.cloud.aws.api import AwsApi, AwsError
from navarch.cloud.aws.instances import instance_id
from navarch.cloud.provider import Route
from navarch.controlloop.plan import Lister
from navarch.machinery.types import Obj, key_of


def _field(destination: str) -> str:
    return "DestinationIpv6CidrBlock" if ":" in destination else "DestinationCidrBlock"


def entries(table: Obj) -> dict[str, str]:
    """Returns the instance that each destination leads to; empty where it is gone. Routes to gateways are left out."""
    found: dict[str, str] = {}
    for route in table.get("Routes") or ():
        destination = route.get("DestinationCidrBlock") or route.get("DestinationIpv6CidrBlock")
        if destination and (route.get("InstanceId") or route.get("State") == "blackhole"):
            found[destination] = route.get("InstanceId", "")
    return found


def routes_in(tables: Sequence[Mapping[str, str]], nodes: Mapping[str, str]) -> list[Route]:
    """`nodes` has the node's name for each instance of ours. A node has its route when all tables have it."""
    found = [{Route(to, nodes[each]) for to, each in table.items() if each in nodes} for table in tables]
    return sorted({route for table in found for route in table if not route.node or all(route in t for t in found)})


class VpcRoutes:
    def __init__(self, api: AwsApi, nodes: Lister, namespaces: Lister) -> None:
        self._api, self._nodes, self._namespaces = api, nodes, namespaces
        self._tables: dict[str, dict[str, str]] = {}
        self._names: dict[str, str] = {}
        """As of the last listing: the entries of each table, and the node of each instance of ours."""

    async def list(self) -> Sequence[Route] | None:
        tagged = tags.filters({"tag-key": tags.cluster_tag(self._api.spec.cluster)})
        found = await self._api.paginate("ec2", "describe_route_tables", "RouteTables", Filters=tagged)
        tables = {table["RouteTableId"]: entries(table) for table in found}
        names = {instance_id(node): key_of(node).name for node in self._nodes.list()} | {"": ""}
        if strangers := {each for table in tables.values() for each in table.values()} - names.keys():
            marked = {"instance-id": sorted(strangers), f"tag:{tags.CLUSTER_UID}": tags.cluster_uid(self._namespaces)}
            left = await self._api.paginate("ec2", "describe_instances", "Reservations", Filters=tags.filters(marked))
            names |= {each["InstanceId"]: "" for reservation in left for each in reservation["Instances"]}
        self._tables, self._names = tables, names
        return routes_in([*tables.values()], names) if tables else None

    async def create(self, destination: str, node: Obj) -> None:
        if not (instance := instance_id(node)):
            raise OSError("it is no instance of EC2")
        call, mark = self._api.call, tags.as_list({tags.CLUSTER_UID: tags.cluster_uid(self._namespaces)})
        await call("ec2", "create_tags", Resources=[instance], Tags=mark)
        await call("ec2", "modify_instance_attribute", InstanceId=instance, SourceDestCheck={"Value": False})
        for table, found in self._tables.items():
            other = found.get(destination)
            if other == instance:
                continue
            if other is not None and other not in self._names:
                raise OSError(f"in {table} it leads to {other}, which is not of this cluster")
            operation = "create_route" if other is None else "replace_route"
            await call("ec2", operation, RouteTableId=table, InstanceId=instance, **{_field(destination): destination})

    async def delete(self, route: Route) -> None:
        destination = route.destination
        for table, found in self._tables.items():
            if destination in found and self._names.get(found[destination]) == route.node:
                try:
                    await self._api.call(
                        "ec2", "delete_route", RouteTableId=table, **{_field(destination): destination}
                    )
                except AwsError as error:
                    if error.code != "InvalidRoute.NotFound":
                        raise
                del found[destination]
