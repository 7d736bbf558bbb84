"""Lists the cluster's load balancers now and then: removes those of no Service, and notices what was changed by hand."""

from __future__ import annotations

import logging
import math
from collections.abc import Iterable, Mapping
from dataclasses import replace
from typing import NamedTuple

from navarch.api import objects
from navarch.api.well_known import LOAD_BALANCER_CLEANUP
from navarch.client.interface import Client
from navarch.client.resources import NAMESPACES, SERVICES
from navarch.cloud.aws import tags
from navarch.cloud.aws.api import AwsApi
from navarch.cloud.aws.balancers import classic, reading
from navarch.cloud.aws.balancers.keeper import Keeper, Kept
from navarch.cloud.aws.balancers.shape import (
    BALANCER,
    CLASSIC,
    NETWORK,
    SECURITY_GROUP,
    SERVICE_NAME,
    SERVICE_UID,
    Found,
    Owner,
    covers,
)
from navarch.cloud.aws.security_groups import rules_of
from navarch.controlloop.plan import Action, Caches, Lister, Plan, Run, Watch
from navarch.machinery.clock import World
from navarch.machinery.types import Key, Obj

log = logging.getLogger(__name__)
ALL = Key("", "load-balancers")
LISTING_SECONDS, UNSETTLED_SECONDS = 600.0, 60.0
"""From one listing to the next: at rest, and while something is half made or left behind."""
READING_SECONDS, MAX_READINGS = 1800.0, 10
"""No listing shows listeners, targets and attributes. They are read so often, of so many Services after each listing."""


class Listing(NamedTuple):
    """AWS's descriptions: by ID, by ARN, and of classic load balancers by name."""

    security_groups: Mapping[str, Obj]
    others: Mapping[str, Obj]


class Observed(NamedTuple):
    cluster_uid: str
    kept: Mapping[str, Kept]
    """As it was before the listing."""
    moment: float
    services: Lister
    due: bool
    listing: Listing = Listing({}, {})


def is_as_kept(found: Found, listing: Listing) -> bool:
    (shape, ids), balancer = found, found.shape.balancer
    assert balancer
    group = listing.security_groups.get(ids[SECURITY_GROUP])
    listed = listing.others.get(balancer.name if balancer.kind == CLASSIC else ids[BALANCER])
    if group is None or listed is None or rules_of(group) != shape.rules:
        return False
    if balancer.kind == CLASSIC:
        has = classic.described(listed, reading.groups_of(listed, ids))
        same = (has.listeners.keys(), has.instances) == (balancer.listeners.keys(), balancer.instances)
        return same and (has.subnets, has.security_groups) == (balancer.subnets, balancer.security_groups)
    shown = replace(balancer, listeners={}, attributes={}, tags={}, allocations={})
    return reading.described(listed, ids) == shown and all(
        (each := listing.others.get(ids[name], {})).get("LoadBalancerArns")
        and covers(each, {key: value for key, value in wanted.health.items() if key != "Matcher"})
        for name, wanted in shape.groups.items()
    )


class Sweeper:
    name = "aws-load-balancer-sweeper"

    def __init__(self, api: AwsApi, keeper: Keeper, world: World) -> None:
        self.watches = (Watch(NAMESPACES, _at_the_start), Watch(SERVICES, lambda old, new, caches: ()))
        self._api, self._keeper, self._world = api, keeper, world
        self._listed_at, self._settled = -math.inf, False

    def observe(self, key: Key, caches: Caches) -> Observed:
        uid, moment = tags.cluster_uid(caches[NAMESPACES]), self._world.monotonic()
        due = not self._settled or self._keeper.has_unfinished() or moment - self._listed_at >= LISTING_SECONDS
        return Observed(uid, dict(self._keeper.kept), moment, caches[SERVICES], due)

    async def fetch(self, observed: Observed, client: Client, now: float) -> Observed:
        """Asks only about the kinds that are in use."""
        if not observed.due:
            return observed
        api, others = self._api, dict[str, Obj]()
        ours = {f"tag:{tags.CLUSTER_UID}": observed.cluster_uid, "tag-key": SERVICE_UID}
        groups = {each["GroupId"]: each for each in await reading.security_groups(api, ours)}
        kinds = {kept.found.shape.balancer.kind for kept in observed.kept.values() if kept.found.shape.balancer}
        if NETWORK in kinds:
            others |= {each["LoadBalancerArn"]: each for each in await reading.balancers(api)}
            others |= {each["TargetGroupArn"]: each for each in await reading.target_groups(api)}
        if CLASSIC in kinds:
            others |= {each["LoadBalancerName"]: each for each in await reading.classics(api)}
        return observed._replace(listing=Listing(groups, others))

    def reconcile(self, observed: Observed, now: float) -> Plan:
        """A Service has its finalizer before anything is made for it, and the cache is read after the listing."""
        cluster_uid, kept, moment, services, due, listing = observed
        if not due:
            return Plan(requeue_after=UNSETTLED_SECONDS, reasons=["the last listing is recent enough"])
        doubted = {uid for uid, each in kept.items() if not is_as_kept(each.found, listing)}
        oldest = sorted(kept, key=lambda uid: kept[uid].read_at)[:MAX_READINGS]
        doubted |= {uid for uid in oldest if moment - kept[uid].read_at > READING_SECONDS}
        actions: list[Action] = [Run("doubt", (uid,)) for uid in sorted(doubted)]
        for group in listing.security_groups.values():
            tagged = tags.as_dict(group.get("Tags"))
            key = Key(*tagged.get(SERVICE_NAME, "").partition("/")[::2])
            ours = tagged.get(tags.CLUSTER_UID) == cluster_uid and {SERVICE_NAME, SERVICE_UID} <= tagged.keys()
            if ours and _is_orphan(tagged[SERVICE_UID], services.get(*key)):
                owner = Owner(group["GroupName"], {name: tagged[name] for name in (tags.CLUSTER_UID, SERVICE_UID)})
                actions.append(Run("remove", (owner, key)))
        reasons = [f"of {len(listing.security_groups)} load balancers, {len(actions)} need a closer look"]
        settled = listing.security_groups.keys() <= {each.found.ids[SECURITY_GROUP] for each in kept.values()}
        actions.append(Run("listed", (moment, settled)))
        return Plan(actions, requeue_after=UNSETTLED_SECONDS, reasons=reasons, keep_going=True)

    def listed(self, moment: float, settled: bool) -> None:
        self._listed_at, self._settled = moment, settled

    def doubt(self, uid: str) -> None:
        self._keeper.doubt(uid)

    async def remove(self, owner: Owner, key: Key) -> None:
        """One that fails is found again by the next listing."""
        try:
            await self._keeper.remove(owner, key)
        except OSError as error:
            log.warning("what the Service %s has left in AWS is still there: %s", key, error)


def _is_orphan(uid: str, service: Obj | None) -> bool:
    if service is None or objects.uid_of(service) != uid:
        return True
    guarded = LOAD_BALANCER_CLEANUP in (service["metadata"].get("finalizers") or ())
    return not guarded and service["spec"].get("type") != "LoadBalancer"


def _at_the_start(old: Obj | None, new: Obj | None, caches: Caches) -> Iterable[Key]:
    return [ALL] if old is None and new and new["metadata"]["name"] == "kube-system" else ()
