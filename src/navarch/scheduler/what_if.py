"""Tries out where pods would go if nodes came or went, with the scheduler's own plugins. Nothing is written."""

from __future__ import annotations

import random
from collections.abc import Callable, Collection, Generator
from contextlib import contextmanager
from dataclasses import replace

import numpy as np

from navarch.client.informer import InformerFactory
from navarch.machinery.types import Obj
from navarch.scheduler.cycle.cycle import Cycle
from navarch.scheduler.event_handlers import ClusterState, EventHandlers
from navarch.scheduler.framework.interface import PluginFailed
from navarch.scheduler.state.pod_info import PodInfo


class WhatIf:
    """A picture of the cluster, which follows the informers from the first trial on."""

    def __init__(self, informers: InformerFactory) -> None:
        state = ClusterState.empty()
        self._nodes = state.nodes
        self._handlers: EventHandlers | None = EventHandlers(informers, state, lambda _: None, lambda old, new: None)
        self._cycle = Cycle(state.nodes, random.Random(0), surroundings=state.around)
        self._undo: list[Callable[[], object]] = []

    @contextmanager
    def trial(self) -> Generator[None]:
        """Takes back at its end what was changed within it. Nothing may be awaited meanwhile."""
        if self._handlers:
            self._handlers.begin()
            self._handlers = None
        start = len(self._undo)
        if not start:
            self._cycle.randomness.seed(0)  # the same question gets the same answer
        try:
            yield
        finally:
            while len(self._undo) > start:
                self._undo.pop()()

    def add_node(self, node: Obj) -> None:
        self._nodes.set_node(node)
        self._undo.append(lambda: self._nodes.remove_node(node["metadata"]["name"]))

    def remove_node(self, name: str) -> None:
        """Its pods count nowhere then."""
        if (slot := self._nodes.slot(name)) is None or (node := self._nodes.objects[slot]) is None:
            return
        for info in list(self._nodes.pods_on(slot)):
            self._nodes.remove_pod(info.key)
            self._undo.append(lambda info=info: self._nodes.set_pod(info, name))
        self._nodes.remove_node(name)
        self._undo.append(lambda: self._nodes.set_node(node))

    def place(self, pod: Obj, among: Collection[str] | None = None) -> tuple[str, str]:
        """Puts a pod that counts nowhere on the best node. Returns that node, or "" and why there is none."""
        info = replace(PodInfo.of({**pod, "spec": {**pod["spec"], "nodeName": ""}}), nominated="")
        within = None
        if among is not None:
            within = np.zeros(len(self._nodes.alive), bool)
            within[[slot for name in among if (slot := self._nodes.slot(name)) is not None]] = True
        try:
            decision = self._cycle.decide(info, within)
        except PluginFailed as error:
            return "", str(error)
        if decision.node:
            self._nodes.set_pod(info, decision.node)
            self._undo.append(lambda: self._nodes.remove_pod(info.key))
        return decision.node, decision.message

    def share(self, node: str, resource: str) -> float:
        """Returns the share of a node's resource that its pods request."""
        if (slot := self._nodes.slot(node)) is None or not (whole := int(self._nodes.capacity(resource)[slot])):
            return 0.0
        return int(self._nodes.used(resource)[slot]) / whole
