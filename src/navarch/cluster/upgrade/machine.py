"""Looks at a cluster from this machine, and carries out single steps of an upgrade."""

from __future__ import annotations

import time
from collections.abc import Callable, Iterable
from contextlib import suppress
from dataclasses import replace

from navarch import __version__
from navarch.cluster import data_format, lifecycle, plane_machines, planes, processes, state
from navarch.cluster.adminapi import AdminApi, hindrance_of
from navarch.cluster.aws import box
from navarch.cluster.errors import ClusterError
from navarch.cluster.progress import Progress
from navarch.cluster.upgrade import stamp
from navarch.cluster.upgrade.nodes import Draining, drained, is_held, refuse_to_lose_pods
from navarch.cluster.upgrade.plan import Action, Observed, Part, Step
from navarch.machinery.trees import get
from navarch.machinery.types import Obj
from navarch.node.config import INDEX, VERSION, NodeConfig
from navarch.node.layout import MachineLayout


class Machine:
    """The part of a cluster that is on this machine. A machine that has joined has no `config`, and may not drain."""

    def __init__(self, place: MachineLayout, progress: Progress, draining: Draining = Draining()) -> None:
        nodes = state.nodes(place)
        self.layout, self.progress = nodes[0].layout, progress
        self.config = config = state.load(place)
        if config and config.is_isolated:
            raise ClusterError("this is an isolated copy; run `navarch backup activate` first")
        self.api = AdminApi.of(config) if config else AdminApi.of_node(nodes[0])
        self.servers: dict[str, AdminApi] = {processes.CONTROL_PLANE: self.api} if config else {}
        if config and config.is_balanced:
            each = (plane_machines.api_of(config, plane) for plane in planes.here(config))
            self.servers = dict(zip(processes.PLANES, each, strict=False))
        self._nodes = {node.name: node for node in nodes}
        self._draining, self._installed = draining, stamp.installed_at()

    def observe(self) -> Observed:
        """Other machines are seen only while a control plane answers. Raises ClusterError and OSError."""
        layout, parts = self.layout, processes.parts_of(self.layout)
        if not any(processes.process(layout, part) for part in parts):
            raise ClusterError(f"cluster {layout.name} does not run; it is upgraded when it starts: navarch up")
        servers = [Part(part, _release(api), self._is_old(layout, part)) for part, api in self.servers.items()]
        nodes = {name: Part(name, "", self._is_old(node.layout, processes.NODE)) for name, node in self._nodes.items()}
        api = next((self.servers[server.name] for server in servers if server.release), None)
        for node in api.request("GET", "/api/v1/nodes")["items"] if api else ():
            name, release = node["metadata"]["name"], get(node, "status", "nodeInfo", "kubeletVersion") or ""
            known = nodes.get(name) or Part(name, "", _runs_other_version(node), is_here=False)
            nodes[name] = replace(known, release=release, is_held=is_held(node))
        if api and self.config and self.config.peer_address:
            for plane in planes.elsewhere(api.get(planes.PATH).get("data") or {}, self.config.node_name):
                host = nodes.get(plane.name.rpartition("_")[0])
                release = _release(plane_machines.api_of(self.config, plane))
                servers.append(Part(plane.name, release, bool(host and host.is_old), is_here=False))
        return Observed(
            servers,
            list(nodes.values()),
            [name for name, node in self._nodes.items() if self._is_old(node.layout, processes.SUPERVISOR)],
            processes.BALANCER in parts and self._is_old(layout, processes.BALANCER),
            data_format.check(layout.state),
            processes.BOX in parts and self._is_old(layout, processes.BOX),
        )

    def foresee(self, steps: Iterable[Step]) -> None:
        """Raises ClusterError where a drain among the steps would be refused, so that no upgrade stops half-way for that."""
        names = [step.name for step in steps if step.action in (Action.NODE, Action.JOINED_NODE)]
        if self.config and names:
            with suppress(OSError):  # an upgrade may be what brings the API back
                refuse_to_lose_pods(self.api, names, self._draining)

    def take(self, step: Step) -> None:
        """Returns when what the step has touched is well again. Raises ClusterError and OSError."""
        name = step.name
        match step.action:
            case Action.SUPERVISOR:
                layout = self._nodes[name].layout
                processes.replace_supervisor(layout)
                self._wait(layout, processes.SUPERVISOR, lambda: True)
            case Action.PLANE:
                processes.restart(self.layout, name)
                self._wait(self.layout, name, self.servers[name].ready)
            case Action.DATA:  # a control plane does it as it starts
                data_format.prepare(self.layout.state)
            case Action.BALANCER:
                processes.restart(self.layout, processes.BALANCER)
                self._wait(self.layout, processes.BALANCER, self.api.ready)
            case Action.BOX:
                processes.restart(self.layout, processes.BOX)
                self._wait(self.layout, processes.BOX, lambda: bool(self.config and box.is_ready(self.config)))
            case Action.NODE if not self.config:
                self._restart_node(self._nodes[name])
            case Action.NODE:
                with drained(self.api, name, self._draining, self.progress):
                    self._restart_node(self._nodes[name])
            case Action.JOINED_NODE:
                with drained(self.api, name, self._draining, self.progress):
                    self.progress.say(f"On {name}, install Navarch {__version__} and run: navarch upgrade apply")
                    self._wait_for_node(name)
            case Action.UNCORDON:
                with drained(self.api, name, Draining(enabled=False), self.progress):
                    self._wait_for_node(name)

    def _is_old(self, layout: MachineLayout, part: str) -> bool:
        return not stamp.is_current(layout, part, self._installed)

    def _wait(self, layout: MachineLayout, part: str, is_ready: Callable[[], bool]) -> None:
        def hindrance() -> str:
            return f"the {part} to start" if self._is_old(layout, part) or not is_ready() else ""

        with self.progress.step(f"{part} restarted") as step:
            lifecycle.wait_until_ready(hindrance, layout, step, part)

    def _restart_node(self, node: NodeConfig) -> None:
        lifecycle.configure(node)
        processes.restart(node.layout, processes.NODE)
        self._wait_for_node(node.name)

    def _wait_for_node(self, name: str) -> None:
        if name in self._nodes:
            lifecycle.wait_for_nodes([self._nodes[name]], self.api, self.progress)
            return
        deadline = time.monotonic() + self._draining.seconds
        with self.progress.step(f"node {name} upgraded", f"`navarch upgrade apply` on {name}"):
            while _runs_other_version(node := self.api.get(f"/api/v1/nodes/{name}")) or hindrance_of(node):
                if time.monotonic() > deadline:
                    raise ClusterError(f"--timeout: {name} is not ready with Navarch {__version__}; run this again")
                time.sleep(1.0)


def _release(api: AdminApi) -> str:
    with suppress(OSError):
        return api.get("/version")["gitVersion"] if api.ready() else ""
    return ""


def _runs_other_version(node: Obj) -> bool:
    """Whether it is a node of Navarch's, and not of this one."""
    annotations = node["metadata"].get("annotations") or {}
    return INDEX in annotations and annotations.get(VERSION) != __version__
