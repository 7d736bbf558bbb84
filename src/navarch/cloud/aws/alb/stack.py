"""Makes an Application Load Balancer what it is to be, with the calls and the memory that those of Services use."""

from __future__ import annotations

from navarch.client.resources import NAMESPACES
from navarch.cloud.aws import tags
from navarch.cloud.aws.alb.model import Wanted
from navarch.cloud.aws.alb.shapes import STACK, owner_of, shape_of
from navarch.cloud.aws.balancers import reading
from navarch.cloud.aws.balancers.keeper import Keeper
from navarch.cloud.aws.balancers.shape import HOSTNAME, Owner, Shape
from navarch.cloud.aws.controllers import Context
from navarch.cloud.aws.instances import Ec2Instances
from navarch.machinery.types import Key


class Stacks:
    """The load balancers of one kind of owner, each with its listeners, target groups and security group."""

    def __init__(self, kind: str, context: Context) -> None:
        self._kind, self._api, self._namespaces = kind, context.api, context.informers[NAMESPACES]
        self._instances = Ec2Instances(context.api)
        self._keeper = Keeper(context.api, self._instances, context.informers, context.world, 0)
        self._known: set[Key] = set()
        """The owners for which something may have been made."""
        self._listed = False

    def has(self, key: Key) -> bool:
        return key in self._known

    async def keys(self) -> set[Key]:
        """Asks AWS. The security group is made first and deleted last, so it tells of whatever a crash has left."""
        uid = tags.cluster_uid(self._namespaces)
        for group in await reading.security_groups(self._api, {f"tag:{tags.CLUSTER_UID}": uid, "tag-key": STACK}):
            kind, *key = tags.as_dict(group.get("Tags")).get(STACK, "").split("/")
            if kind == self._kind and len(key) == 2:
                self._known.add(Key(*key))
        self._listed = True
        return set(self._known)

    async def ensure(self, key: Key, wanted: Wanted, *, afresh: bool) -> str:
        """Returns its host name. `afresh`: what is remembered of AWS is read again."""
        owner, instances = self._owner(key), await self._instances.of(wanted.nodes)
        if not instances:
            raise OSError("no node has an instance yet")
        try:
            shape = shape_of(wanted, owner, await self._keeper.surroundings(key, instances))
        except ValueError as error:
            self._keeper.forget_surroundings()  # the remedy may be a tag
            raise OSError(str(error)) from None
        if afresh:
            self._keeper.doubt(owner.uid)
        is_new = self._listed and key not in self._known
        self._known.add(key)
        ids, _ = await self._keeper.become(owner, key, shape, is_new=is_new)
        return ids[HOSTNAME]

    async def delete(self, key: Key) -> None:
        await self._keeper.become(self._owner(key), key, Shape(), is_new=False)
        self._known.discard(key)

    def _owner(self, key: Key) -> Owner:
        return owner_of(self._kind, key, self._api.spec.cluster, tags.cluster_uid(self._namespaces))
