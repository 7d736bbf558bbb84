"""The lessons as the dashboard's gateway serves them, below `/navarch/local/learn`.

A gateway never changes its cluster, or a tab could act on another than it shows. The lesson's cluster gets a gateway of its own.
"""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from contextlib import suppress
from functools import partial

import orjson

from navarch.cluster import kubeconfig
from navarch.cluster.errors import ClusterError
from navarch.dashboard.gateway import DATA_ONLY, LOCAL, Gateway
from navarch.http.messages import Request, Response
from navarch.learn import screens
from navarch.learn.course import CONTEXT, Course, hints
from navarch.learn.lesson import lessons
from navarch.machinery.errors import StatusError
from navarch.machinery.types import Obj

NAME = "learn"
KEPT = 4
"""Further gateways; the oldest is closed for a new one."""
Start = Callable[[Obj, int], Awaitable[Gateway]]


class Routes:
    """GET answers how things are. POST to `start/LESSON`, `check`, `hint`, `reset` or `open` acts first."""

    def __init__(self, first: Gateway, start: Start) -> None:
        self._first, self._start = first, start
        self._further: list[Gateway] = []
        self._opening = asyncio.Lock()
        first.local[NAME] = partial(self._handle, first)

    async def _handle(self, gateway: Gateway, request: Request) -> Response:
        action, _, word = request.path.removeprefix(LOCAL + NAME).strip("/").partition("/")
        if request.method != ("POST" if action else "GET"):
            raise StatusError(405, "MethodNotAllowed", "the lessons are read with GET, and changed with POST")
        course = Course()
        deeds = {"start": partial(course.start, word), "hint": course.hint, "reset": course.reset}
        more: Obj = {}
        try:
            if action in deeds:
                await asyncio.to_thread(deeds[action])
            elif action == "check":
                more = {"wrong": await asyncio.to_thread(course.check)}
            elif action == "open":
                more = {"url": (await self._gateway(course)).url_for_once()}
            elif action:
                raise StatusError(404, "NotFound", "the lessons have no such route")
            told = await asyncio.to_thread(_state, course, gateway.kubeconfig)
        except (ClusterError, OSError, ValueError) as error:
            raise StatusError(409, "Conflict", str(error)) from None
        return Response(200, orjson.dumps(told | more), headers=DATA_ONLY)

    async def _gateway(self, course: Course) -> Gateway:
        """Returns a gateway to the lesson's cluster. Raises ClusterError."""
        access, simulated = course.access(), course.current()[1].cluster == "simulated"
        async with self._opening:
            for gateway in (self._first, *self._further):
                if _same_cluster(gateway.kubeconfig, access):
                    return gateway
            if not simulated and self._first.kubeconfig["current-context"] != CONTEXT:
                raise ClusterError("this dashboard is of another cluster. For the lesson's, type: navarch dashboard")
            if not self._further:
                self._first.closing.push_async_callback(self._close)
            made = await self._start(access, 0)
            made.local[NAME] = partial(self._handle, made)
            self._further.append(made)
            if len(self._further) > KEPT:
                await self._further.pop(0).close()
            return made

    async def _close(self) -> None:
        for gateway in self._further:
            await gateway.close()


def _same_cluster(one: Obj, other: Obj) -> bool:
    return one["clusters"][0]["cluster"] == other["clusters"][0]["cluster"]


def _state(course: Course, shown: Obj) -> Obj:
    progress = course.progress()
    upcoming = progress.upcoming()
    listed = [
        {"name": each.name, "chapter": each.chapter, "title": each.title, "done": each.name in progress.done}
        for each in lessons()
    ]
    told: Obj = {"welcome": screens.WELCOME, "lessons": listed, "next": upcoming and upcoming.name, "lesson": None}
    if not progress.attempt:
        return told
    attempt, lesson = course.current()
    here = False
    with suppress(ClusterError):
        here = _same_cluster(shown, course.access())
    told["lesson"] = {
        "name": lesson.name,
        "seed": attempt.seed,
        "heading": screens.heading(lesson),
        "namespace": attempt.namespace,
        "here": here,
        "solved": attempt.solved,
        "text": _blocks(lesson.text),
        "where": _blocks(screens.where(attempt, lesson, kubeconfig.merged_files()["current-context"])),
        "task": lesson.task,
        "afterwards": _blocks(lesson.afterwards),
        "hints": [_blocks(hint) for hint in hints(lesson)[: attempt.hints]],
        "hintsLeft": len(hints(lesson)) - attempt.hints,
        "solution": screens.solution(lesson).splitlines(),
    }
    return told


def _blocks(text: str) -> list[Obj]:
    return [block._asdict() for block in screens.blocks(text)]
