"""Sets an exercise up in its place, and judges it."""

from __future__ import annotations

import time
from collections.abc import Callable, Iterable

from navarch.api.objects import is_ready
from navarch.cluster.errors import ClusterError
from navarch.learn.goals import Runs
from navarch.learn.lesson import Lesson, Step, repeated
from navarch.learn.place import Place
from navarch.machinery.yaml_text import parse_documents, parse_yaml

SETUP_SECONDS = 60.0


def set_up(exercise: Lesson, place: Place) -> None:
    """Makes the application, and breaks it. Raises ClusterError and OSError."""
    _wait(lambda: [] if place.anew().get("serviceaccount", "default") else ["The namespace has no service account."])
    _take(exercise.setup, place)
    for fault in exercise.faults:
        if fault.later:
            _wait(lambda: _unsettled(place.anew()))
            _take(fault.later, place)


def judge(exercise: Lesson, place: Place, patience: float = 0.0) -> list[str]:
    """Returns what is still wrong, after giving the cluster so many seconds to catch up with a repair."""

    def wrong() -> list[str]:
        now = place.anew()
        goals = (each for goal in exercise.goals for each in repeated(goal, goal.each))
        return list(dict.fromkeys(sentence for goal in goals for sentence in goal.wrong(now)))

    return _patiently(wrong, patience)


def _take(steps: Iterable[Step], place: Place) -> None:
    for step in (each for given in steps for each in repeated(given, given.each)):
        if step.delete:
            place.api.request("DELETE", place.path(step.delete), {"gracePeriodSeconds": 0})
        for obj in filter(None, parse_documents(step.create.encode())):
            place.api.request("POST", place.path(obj["kind"]), obj)
        if step.patch:
            place.api.request("PATCH", place.path(step.patch), parse_yaml(step.merge.encode()))


def _unsettled(place: Place) -> list[str]:
    goals = [Runs(each["metadata"]["name"]) for each in place.all("deployment")]
    waiting = [f"Pod {pod['metadata']['name']} is not ready." for pod in place.all("pod") if not is_ready(pod)]
    return [sentence for goal in goals for sentence in goal.wrong(place)] or waiting


def _wait(wrong: Callable[[], list[str]]) -> None:
    if left := _patiently(wrong, SETUP_SECONDS):
        raise ClusterError(f"the exercise could not be set up. {left[0]} Try again: navarch learn reset")


def _patiently(wrong: Callable[[], list[str]], seconds: float) -> list[str]:
    deadline, pause = time.monotonic() + seconds, 0.03
    while (left := wrong()) and time.monotonic() < deadline:
        time.sleep(pause)
        pause = min(pause * 1.5, 0.5)
    return left
