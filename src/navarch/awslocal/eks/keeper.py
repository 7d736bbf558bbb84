"""Keeps clusters, node groups and nodes as EKS's records and EC2's instances say. It looks at how things are, never at what
has happened, so it may be killed at any point."""

from __future__ import annotations

import asyncio
import logging
import os
import sys
from contextlib import suppress
from dataclasses import dataclass
from functools import cached_property
from typing import TYPE_CHECKING

from navarch.api import objects
from navarch.awslocal.eks import aws_auth, builder, plan, resources
from navarch.awslocal.eks.plan import Action, Machine, Order, Seating
from navarch.awslocal.eks.records import (
    ACTIVE,
    CREATE_FAILED,
    CREATING,
    DELETING,
    FAILED,
    MAX_NODES,
    UPDATING,
    Cluster,
    NodeGroup,
    Records,
)
from navarch.awslocal.interface import Box
from navarch.cloud.nodes import UNINITIALIZED
from navarch.cluster import processes, state
from navarch.cluster.adminapi import AdminApi, hindrance_of
from navarch.cluster.aws.identity import access
from navarch.cluster.config import ClusterConfig
from navarch.host import config_file
from navarch.node.layout import MachineLayout

if TYPE_CHECKING:
    from navarch.awslocal.eks.instances import Survey

log = logging.getLogger(__name__)

TICK_SECONDS, REST_SECONDS = 0.5, 15.0
"""How soon it looks again while something is under way, and while nothing is."""
ORDER_SECONDS, GROUP_SECONDS = 900.0, 600.0
"""How long the builder may take, and the nodes of a group."""
ATTEMPTS, LONGEST_PAUSE = 3, 60.0


@dataclass(slots=True)
class Work:
    """How the orders for one cluster go."""

    task: asyncio.Task[None] | None = None
    failures: int = 0
    error: str = ""
    nodes: int = 0
    """How many its node groups have."""


class Keeper:
    def __init__(self, box: Box) -> None:
        self._box = box
        self.lock = asyncio.Lock()
        """Held by whoever changes a record."""
        self.due = asyncio.Event()
        self._work: dict[tuple[str, str], Work] = {}
        self._addresses: dict[tuple[str, str], tuple[str, ...]] = {}

    @cached_property
    def records(self) -> Records:
        return Records(self._box.folder / "eks")

    def place_of(self, cluster: Cluster) -> MachineLayout:
        home = self._box.place
        assert home
        if not cluster.place:
            return home
        return MachineLayout(name=cluster.place, state_root=home.state_root, run_root=home.run_root)

    def config_of(self, cluster: Cluster) -> ClusterConfig | None:
        return state.load(self.place_of(cluster))

    def work_of(self, cluster: Cluster) -> Work:
        return self._work.setdefault(cluster.key, Work())

    @property
    def room(self) -> int:
        """How many more nodes the node groups of all clusters may have."""
        return max(MAX_NODES - sum(work.nodes for work in self._work.values()), 0)

    async def survey(self, cluster: Cluster) -> Survey:
        groups = {name: group.scaling_group for name, group in cluster.groups.items()}
        return await self._box.in_moto(lambda: _survey(cluster.region, cluster.name, groups))

    async def enrol_own(self) -> None:
        """Makes the record of the cluster that the box came with."""
        if self._box.place is None or any(not each.place for each in self.records.clusters.values()):
            return
        if (config := state.load(self._box.place)) and (aws := config.spec.aws):
            vpc, subnets = await resources.network(self._box.api_in(aws.region), ())
            own = Cluster(
                name=aws.cluster,
                region=aws.region,
                place="",
                version=config.kubernetes_version,
                created=self._box.world.now(),
                status=ACTIVE,
                vpc=vpc,
                subnets=subnets,
            )
            self.records.save(own)

    async def run(self) -> None:
        self.due = self._box.changes("ec2", "autoscaling")
        world, seen, rested = self._box.world, None, 0.0
        try:
            while True:
                if world.monotonic() - rested > REST_SECONDS:
                    rested = world.monotonic()
                    self._addresses.clear()
                    self.due.set()
                stamps = self._stamps()
                if self.due.is_set() or stamps != seen or any(map(_is_busy, self.records.clusters.values())):
                    self.due.clear()
                    seen = stamps
                    await self._keep_all()
                with suppress(TimeoutError):
                    await asyncio.wait_for(self.due.wait(), TICK_SECONDS)
        finally:
            tasks = [work.task for work in self._work.values() if work.task]
            for task in tasks:
                task.cancel()
            await asyncio.gather(*tasks, return_exceptions=True)
            self._work.clear()

    def _stamps(self) -> list[int]:
        """Returns what changes when `navarch up` or a builder gives a cluster another node."""
        files = (self.place_of(cluster).state / state.FILE for cluster in self.records.clusters.values())
        found: list[int] = []
        for file in files:
            with suppress(FileNotFoundError):
                found.append(file.stat().st_mtime_ns)
        return found

    async def _keep_all(self) -> None:
        async with self.lock:
            await self.enrol_own()
        for cluster in list(self.records.clusters.values()):
            async with self.lock:
                try:
                    if cluster.key in self.records.clusters:
                        await self._keep(cluster)
                except OSError as error:  # one cluster's trouble is not the others'
                    log.warning("EKS cluster %s is not as it should be: %s", cluster.name, error)
                    if cluster.place and cluster.status == CREATING and not cluster.security_group:
                        self._fail(cluster, str(error))

    async def _keep(self, cluster: Cluster) -> None:
        work, config = self.work_of(cluster), self.config_of(cluster)
        if cluster.place and config is None and cluster.status in (ACTIVE, UPDATING):
            self._fail(cluster, f"it was taken off the machine: navarch down --name {cluster.place}")
        if not cluster.security_group and cluster.status not in (DELETING, FAILED):
            cluster.security_group = await resources.prepare(self._box.api_in(cluster.region), cluster)
            self.records.save(cluster)
        survey = await self.survey(cluster)
        for group in list(cluster.groups.values()):
            await self._keep_group(cluster, group, survey)
        machines = await self._seat(cluster, config)
        if config and cluster.status == ACTIVE:
            await self._settle(cluster, config, machines)
        if work.task is None:
            layouts = [node.layout for node in config.nodes] if config else []
            supervised = {each.number for each in layouts if processes.process(each, processes.SUPERVISOR)}
            present = {each.number for each in layouts if each.run.exists()}
            if order := plan.order(cluster, config, machines, supervised, present):
                work.task = asyncio.create_task(self._build(cluster, order))
            else:
                work.failures, work.error = 0, ""

    async def _keep_group(self, cluster: Cluster, group: NodeGroup, survey: Survey) -> None:
        api, found = self._box.api_in(cluster.region), survey.groups.get(group.name)
        if group.status == DELETING:
            machines = [each for each in survey.machines if each.group == group.name]
            if found or not machines:
                await resources.delete_group(api, group, exists=bool(found))
            if living := [each.id for each in machines if each.state != plan.TERMINATED]:
                await api.call("ec2", "terminate_instances", InstanceIds=living)  # protected or detached ones
            if not machines:
                del cluster.groups[group.name]
                cluster.updates = [each for each in cluster.updates if each.group != group.name]
                self.records.save(cluster)
        elif found:
            await resources.retag(api, cluster, group, found.tags)
        elif group.status == CREATING:
            try:
                await resources.create_group(api, cluster, group)
            except OSError as error:
                group.status, group.issue = CREATE_FAILED, str(error)
                self.records.save(cluster)

    async def _seat(self, cluster: Cluster, config: ClusterConfig | None) -> list[Machine]:
        """Returns the cluster's instances, after they and its nodes have found each other."""
        machines = (await self.survey(cluster)).machines
        self.work_of(cluster).nodes = sum(1 for each in machines if each.group and each.number)
        if config is None or not cluster.security_group:
            seating = Seating(released=[each.id for each in machines if each.number and not each.group])
            seating.released.extend(each.id for each in machines if each.group and each.state == plan.TERMINATED)
        else:
            if cluster.key not in self._addresses:
                self._addresses[cluster.key] = await asyncio.to_thread(config.nodes[0].addresses)
            seating = plan.seating(cluster, config, self._addresses[cluster.key], machines, self.room)
        if seating == Seating():
            return machines
        if numbers := [seat.number for seat in seating.seats if seat.group]:
            self.work_of(cluster).nodes += len(numbers)
            cluster.last_number = numbers[-1]
            self.records.save(cluster)
        if config is None:  # its provider is gone, and cannot
            await resources.remove_routes(self._box.api_in(cluster.region), cluster, seating.released)
        await self._box.in_moto(lambda: _carry_out(cluster, seating), "ec2", "autoscaling")
        return (await self.survey(cluster)).machines

    async def _settle(self, cluster: Cluster, config: ClusterConfig, machines: list[Machine]) -> None:
        """Ends the creation or update of node groups whose nodes are ready, or have taken too long."""
        waiting = [group for group in cluster.groups.values() if group.status in (CREATING, UPDATING)]
        ready = await asyncio.to_thread(_ready_nodes, config) if waiting else ()
        for group in waiting:
            if plan.is_settled(group, config, machines, ready) and await self._is_mapped(cluster, config, group):
                group.status = ACTIVE
                cluster.end_update(group.name)
            elif self._box.world.now() - group.modified > GROUP_SECONDS:
                why = self.work_of(cluster).error or "Instances failed to join the kubernetes cluster"
                group.status, group.issue = (CREATE_FAILED, why) if group.status == CREATING else (ACTIVE, "")
                cluster.end_update(group.name, why)
            else:
                continue
            self.records.save(cluster)

    async def _is_mapped(self, cluster: Cluster, config: ClusterConfig, group: NodeGroup) -> bool:
        """Whether a new group's role is in aws-auth now, or need not be."""
        if group.status == CREATING and cluster.given.get("accessConfig", {}).get("authenticationMode") != access.API:
            try:
                await asyncio.to_thread(lambda: aws_auth.add_node_role(AdminApi.of(config), group.given["nodeRole"]))
            except OSError as error:
                self.work_of(cluster).error = f"its role cannot be added to aws-auth: {error}"
                return False
        return True

    def _fail(self, cluster: Cluster, why: str) -> None:
        cluster.status, cluster.issue = FAILED, why
        cluster.end_update(error=why)
        self.records.save(cluster)

    async def _build(self, cluster: Cluster, order: Order) -> None:
        assert self._box.place
        work = self.work_of(cluster)
        try:
            try:
                code, said = await _run(
                    builder.Job(order, self.place_of(cluster), self._box.place, os.getpid(), cluster)
                )
            except OSError as error:
                code, said = 1, str(error) or "it took too long"
            work.failures, work.error = (work.failures + 1, said) if code else (0, "")
            if code:
                log.warning("EKS cluster %s: %s has failed: %s", cluster.name, order.action.value, said)
            if code in (0, builder.REFUSED) or work.failures >= ATTEMPTS:
                async with self.lock:
                    await self._conclude(cluster, order, work.error)
            if code:
                await self._box.world.sleep(min(2.0 ** min(work.failures - 2, 10), LONGEST_PAUSE))
        except OSError as error:
            log.warning("EKS cluster %s: the end of %s is not noted: %s", cluster.name, order.action.value, error)
            await self._box.world.sleep(REST_SECONDS)
        finally:
            work.task = None
            self.due.set()

    async def _conclude(self, cluster: Cluster, order: Order, error: str) -> None:
        """Notes how an order has ended. The cluster may have been deleted meanwhile."""
        if order.action is Action.DELETE and not error:
            await self._seat(cluster, None)
            await resources.clear(self._box.api_in(cluster.region), cluster)
            self.records.forget(cluster)
            del self._work[cluster.key]
        elif order.action is Action.CREATE and cluster.status == CREATING:
            cluster.status, cluster.issue = FAILED if error else ACTIVE, error
            self.records.save(cluster)
        elif order.action is Action.UPGRADE and cluster.status == UPDATING:
            cluster.status = ACTIVE
            cluster.end_update(error=error)
            self.records.save(cluster)


def _survey(region: str, cluster: str, groups: dict[str, str]) -> Survey:
    from navarch.awslocal.eks import instances  # lazily, and on moto's thread

    return instances.survey(region, cluster, groups)


def _carry_out(cluster: Cluster, seating: Seating) -> None:
    from navarch.awslocal.eks import instances

    instances.carry_out(cluster, seating)


def _is_busy(cluster: Cluster) -> bool:
    return any(group.status in (CREATING, UPDATING, DELETING) for group in cluster.groups.values())


def _ready_nodes(config: ClusterConfig) -> set[str]:
    try:
        nodes = AdminApi.of(config).get("/api/v1/nodes")["items"]
    except OSError:
        return set()
    return {
        each["metadata"]["name"] for each in nodes if not (hindrance_of(each) or objects.has_taint(each, UNINITIALIZED))
    }


async def _run(job: builder.Job) -> tuple[int, str]:
    """Returns the builder's exit code, and why it has failed. Raises OSError."""
    foreign = "AWS_", "MOTO_"  # moto's settings
    environment = {name: value for name, value in os.environ.items() if not name.startswith(foreign)}
    process = await asyncio.create_subprocess_exec(
        sys.executable,
        "-m",
        builder.__name__,
        stdin=asyncio.subprocess.PIPE,
        stdout=asyncio.subprocess.PIPE,
        env=environment | {"AWS_EC2_METADATA_DISABLED": "true"},
        cwd="/",
    )
    try:
        said, _ = await asyncio.wait_for(process.communicate(config_file.encode(job).encode()), ORDER_SECONDS)
    finally:
        with suppress(ProcessLookupError):
            process.kill()
        code = await process.wait()
    return code, said.decode(errors="replace").strip() or f"the builder ended with {code}; see the box's log"
