"""Keeps the load balancers of Services, and remembers what it has made: a change costs only the calls that it needs."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Mapping, Sequence
from functools import reduce
from operator import getitem
from typing import Any, NamedTuple
from weakref import WeakValueDictionary

from navarch.client.backends import Backends, by_port
from navarch.client.informer import InformerFactory
from navarch.client.resources import NAMESPACES
from navarch.cloud.aws import tags
from navarch.cloud.aws.api import THROTTLED, AwsApi, AwsError
from navarch.cloud.aws.balancers import reading
from navarch.cloud.aws.balancers.annotations import PREFIX, InvalidError, warning_of
from navarch.cloud.aws.balancers.changes import changes
from navarch.cloud.aws.balancers.rules import with_priorities
from navarch.cloud.aws.balancers.shape import BALANCER, HOSTNAME, SECURITY_GROUP, Call, Found, Owner, Shape, resolved
from navarch.cloud.aws.balancers.wanted import CLASSES, Surroundings, wanted
from navarch.cloud.aws.instances import Ec2Instances
from navarch.cloud.aws.security_groups import guarding
from navarch.cloud.aws.subnets import Subnets
from navarch.cloud.balanced import ingress_of
from navarch.cloud.provider import LoadBalancer
from navarch.machinery.clock import World
from navarch.machinery.types import Key, Obj, key_of

RECHECK_SECONDS = 60.0
OUT_OF_DATE = ("NotFound", "Duplicate", "InvalidTarget")
"""Parts of the codes by which AWS says that things are not as they were remembered."""
PLACING = frozenset(("create_load_balancer", "set_subnets"))
"""The calls that name elastic addresses."""


class Kept(NamedTuple):
    """A Service's resources in AWS, as of its last successful call."""

    key: Key
    found: Found
    read_at: float
    doubted: bool = False


def is_quota(error: AwsError) -> bool:
    return error.code not in THROTTLED and (error.code.startswith("TooMany") or error.code.endswith("LimitExceeded"))


def _allocations(shape: Shape) -> Mapping[str, str]:
    return shape.balancer.allocations if shape.balancer else {}


class Keeper:
    """The provider's load balancers. `proxy_health_port` is where every node's service proxy tells its health."""

    classes = CLASSES

    def __init__(
        self, api: AwsApi, instances: Ec2Instances, informers: InformerFactory, world: World, proxy_health_port: int
    ) -> None:
        self._api, self._instances, self._world, self._proxy_health_port = api, instances, world, proxy_health_port
        self._namespaces, self._backends, self._subnets = (
            informers[NAMESPACES],
            Backends(informers),
            Subnets(api, world),
        )
        self.kept: dict[str, Kept] = {}
        """By the Service's uid."""
        self._begun: dict[Key, bool] = {}
        """The Services for which something may have been made, and whether their targets are pods."""
        self._node_groups: dict[str, Obj] = {}
        self._locks: WeakValueDictionary[str, asyncio.Lock] = WeakValueDictionary()
        self._stale: Callable[[Key], None] = lambda key: None

    def on_stale(self, tell: Callable[[Key], None]) -> None:
        self._stale = tell
        self._backends.on_change(lambda key: tell(key) if self._begun.get(key) else None)

    def doubt(self, uid: str) -> None:
        """Has everything of a Service read again, and put right."""
        if kept := self.kept.get(uid):
            self.kept[uid] = kept._replace(doubted=True)
            self._stale(kept.key)

    def has_unfinished(self) -> bool:
        """Whether something may have been made that is not in `kept`."""
        return not self._begun.keys() <= {each.key for each in self.kept.values()}

    async def ensure(self, service: Obj, nodes: Sequence[Obj]) -> LoadBalancer:
        try:
            return await self._ensure(service, nodes)
        except (InvalidError, AwsError) as error:
            if isinstance(error, AwsError) and not is_quota(error):
                raise
            return LoadBalancer(ingress_of(service), str(error), RECHECK_SECONDS)

    async def delete(self, service: Obj) -> None:
        await self.become(self._owner(service), key_of(service), Shape(), is_new=False)
        self._begun.pop(key_of(service), None)

    async def remove(self, owner: Owner, key: Key) -> None:
        """Deletes what a Service has left behind."""
        await self.become(owner, key, Shape(), is_new=False)
        if self._begun.pop(key, None) is not None:  # a Service of that name may want a load balancer by now
            self._stale(key)

    def _owner(self, service: Obj) -> Owner:
        return Owner.of(service, self._api.spec.cluster, tags.cluster_uid(self._namespaces))

    async def _ensure(self, service: Obj, nodes: Sequence[Obj]) -> LoadBalancer:
        key, owner, instances = key_of(service), self._owner(service), await self._instances.of(nodes)
        if not instances:
            raise InvalidError("no node that takes traffic has an instance yet")
        around = await self.surroundings(key, instances)
        try:
            shape, not_taken = wanted(service, owner, around)
        except InvalidError:
            self._subnets.forget()  # the remedy may be a tag
            raise
        is_new = key not in self._begun and not ingress_of(service)
        self._begun[key] = any(group.target_type == "ip" for group in shape.groups.values())
        before = self.kept.get(owner.uid)
        ids, done = await self.become(owner, key, shape, is_new=is_new)
        warnings: list[tuple[str, str]] = []
        if before and _allocations(before.found.shape) != _allocations(shape) and not PLACING.intersection(done):
            not_taken = [*not_taken, f"{PREFIX}eip-allocations (a change counts only for a new load balancer)"]
        if not_taken:
            warnings.append(warning_of(not_taken))
        if done and before and before.found.shape == shape:
            warnings.append(("LoadBalancerRestored", f"It was changed in AWS, and is put right by {', '.join(done)}"))
        recheck = RECHECK_SECONDS if len(around.instances) < len(instances) else None  # some are stopped
        return LoadBalancer([{"hostname": ids[HOSTNAME]}], recheck_after=recheck, warnings=warnings)

    async def surroundings(self, key: Key, instances: Sequence[Obj]) -> Surroundings:
        cluster, vpc = self._api.spec.cluster, instances[0].get("VpcId", "")
        several = [groups for each in instances if len(groups := each.get("SecurityGroups") or ()) > 1]
        if unknown := sorted({each["GroupId"] for groups in several for each in groups} - self._node_groups.keys()):
            found = await reading.security_groups(self._api, {"group-id": unknown})
            self._node_groups.update({each["GroupId"]: each for each in found})
        return Surroundings(
            cluster=cluster,
            vpc=vpc,
            subnets=await self._subnets.of(vpc),
            instances=frozenset(each["InstanceId"] for each in instances if each["State"]["Name"] == "running"),
            node_groups=frozenset(guarding(instances, [*self._node_groups.values()], cluster)),
            endpoints=by_port(self._backends.slices_of(key)),
            proxy_health_port=self._proxy_health_port,
        )

    async def become(
        self, owner: Owner, key: Key, shape: Shape, *, is_new: bool
    ) -> tuple[Mapping[str, str], list[str]]:
        """Returns the IDs, and the operations that it took.

        Of a Service that seems new nothing is read: if it is not, AWS refuses the first call, for the security group."""
        async with self._locks.setdefault(owner.uid, asyncio.Lock()):
            kept, now = self.kept.get(owner.uid), self._world.monotonic()
            assumed = kept or (Kept(key, Found(Shape(), {}), now) if is_new else None)
            try:
                if assumed and not assumed.doubted:
                    try:
                        return await self._change(owner, assumed, shape)
                    except AwsError as error:
                        if not any(part in error.code for part in OUT_OF_DATE):
                            raise
                found = await reading.read(self._api, owner, shape.balancer.name if shape.balancer else "")
                return await self._change(owner, Kept(key, found, now), shape)
            except AwsError as error:
                if error.status < 500 and error.code not in THROTTLED and shape.balancer:
                    self.forget_surroundings()
                raise

    async def _change(self, owner: Owner, kept: Kept, shape: Shape) -> tuple[Mapping[str, str], list[str]]:
        """While calls are under way nothing is remembered: after a failure, everything is read."""
        shape = with_priorities(kept.found.shape, shape)
        calls, ids = changes(owner, kept.found.shape, shape), dict(kept.found.ids)
        self.kept.pop(owner.uid, None)
        for call in calls:
            ids |= await self._make(call, ids)
        if shape.balancer:
            used = {SECURITY_GROUP, BALANCER, HOSTNAME, *shape.groups, *map(str, shape.balancer.listeners)}
            used.update(name for each in shape.balancer.listeners.values() for name in each.rules)
            ids = {name: each for name, each in ids.items() if name in used}
            self.kept[owner.uid] = kept._replace(found=Found(shape, ids))
        return ids, [*dict.fromkeys(call.operation for call in calls)]

    async def _make(self, call: Call, ids: Mapping[str, str]) -> dict[str, str]:
        """Returns the IDs that the call brings."""
        try:
            answer: Any = await self._api.call(call.service, call.operation, **resolved(call.params, ids))
        except AwsError as error:
            if call.done_if and error.code == call.done_if:
                return {}
            raise
        try:
            return {name: reduce(getitem, place, answer) for name, place in call.brings}
        except LookupError:
            raise AwsError("IncompleteAnswer", f"{call.operation} has not said what it made", 502) from None

    def forget_surroundings(self) -> None:
        self._instances.forget()
        self._subnets.forget()
        self._node_groups.clear()
