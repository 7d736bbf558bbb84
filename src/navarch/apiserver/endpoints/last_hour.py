"""GET /navarch/usage: the last hour of CPU and memory, which the kubelets keep, for those who may read metrics.k8s.io.

`node=NAME` asks about a node, `namespace=N&pod=NAME` about a pod, and `namespace=N&labelSelector=S` about several.
"""

from __future__ import annotations

import asyncio
from urllib.parse import urlencode

import orjson

from navarch.api.metrics.samples import GROUP
from navarch.api.objects import created_at
from navarch.apiserver.auth.interface import Attributes
from navarch.apiserver.core import Core
from navarch.apiserver.negotiate import dump
from navarch.apiserver.outbound.reverse_proxy import Pools, node_address
from navarch.apiserver.request import Request, Response
from navarch.apiserver.usage.scraper import AT_ONCE, LONGEST, speaks
from navarch.machinery import errors
from navarch.machinery.selectors import parse_label_selector
from navarch.machinery.types import GroupResource, Obj

PATH = "/navarch/usage"
PODS, NODES, NAMESPACES = (GroupResource("", plural) for plural in ("pods", "nodes", "namespaces"))
ANSWER_SECONDS = 3.0
MOST_SERIES = 200


class LastHour:
    def __init__(self, core: Core, pools: Pools) -> None:
        self._core, self._pools = core, pools
        self._room = asyncio.Semaphore(AT_ONCE)

    async def handle(self, request: Request) -> Response:
        """Answers `series`, how many `more` there are, and the nodes that were `silent`. Raises StatusError."""
        if request.method != "GET":
            raise errors.method_not_allowed()
        nodes, query = self._question(request)
        answers = await asyncio.gather(*(self._ask(node, query) for node in nodes))
        series = [each for answer in answers for each in answer or ()]
        series.sort(key=lambda each: (not each["running"], each["name"]))
        silent = [node["metadata"]["name"] for node, answer in zip(nodes, answers, strict=True) if answer is None]
        more = max(len(series) - MOST_SERIES, 0)
        now = self._core.world.now()
        return Response(200, dump({"time": now, "series": series[:MOST_SERIES], "more": more, "silent": silent}))

    def _question(self, request: Request) -> tuple[list[Obj], dict[str, str]]:
        """Authorizes a request; returns the nodes to ask, and what to ask them."""
        core = self._core
        node, namespace, pod, selector = map(request.param, ("node", "namespace", "pod", "labelSelector"))
        if bool(node) == bool(namespace):
            raise errors.bad_request("name a node or a namespace")
        resource, name = ("nodes", node) if node else ("pods", pod)
        verb = "get" if name else "list"
        core.authorize(
            Attributes(request.user, verb, True, group=GROUP, resource=resource, namespace=namespace, name=name)
        )
        if node:
            return [self._found(NODES, "", node)], {}
        # Rights in a namespace do not reach into an earlier one of the same name.
        query = {"namespace": namespace, "since": str(created_at(self._found(NAMESPACES, "", namespace)))}
        if pod:
            its_node = core.lookup(NODES, "", self._found(PODS, namespace, pod)["spec"].get("nodeName", ""))
            return [its_node] if its_node else [], {**query, "pod": pod}
        try:
            parse_label_selector(selector)
        except ValueError as error:
            raise errors.bad_request(str(error)) from None
        # Pods that have ended may have been on any node.
        return [entry.obj for entry in core.caches[NODES].range()], {**query, "labelSelector": selector}

    def _found(self, resource: GroupResource, namespace: str, name: str) -> Obj:
        found = self._core.lookup(resource, namespace, name)
        if found is None:
            raise errors.not_found(resource, name)
        return found

    async def _ask(self, node: Obj, query: dict[str, str]) -> list[Obj] | None:
        """Asks a node for its series; None where its kubelet is lost, hollow, not Navarch's, or says something else."""
        if not speaks(node):
            return None
        try:
            pool = self._pools.get(*node_address(node), "kubelet")
            async with self._room:
                answer = await pool.request("GET", f"/stats/history?{urlencode(query)}", {}, timeout=ANSWER_SECONDS)
            if answer.status != 200 or len(answer.body) > LONGEST:
                return None
            return [
                {"name": str(each["name"]), "running": bool(each["running"]), "points": each["points"]}
                for each in orjson.loads(answer.body)
            ]
        except (OSError, errors.StatusError, ValueError, LookupError, TypeError):
            return None
