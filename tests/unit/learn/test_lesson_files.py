"""The lessons' files are complete, and those for a real cluster keep to their namespace."""

from __future__ import annotations

import re

import msgspec
import pytest

from navarch.learn.certificates import with_certificates
from navarch.learn.lesson import BLANK, Lesson, exercise, lessons, repeated
from navarch.learn.place import KINDS
from navarch.learn.screens import blocks
from navarch.machinery.yaml_text import parse_documents

EXERCISES = [lesson for lesson in lessons() if lesson.cluster != "none"]
GIVEN = {"namespace": "learn-x", "files": "/files"}


def begun(lesson: Lesson, seed: int) -> Lesson:
    return with_certificates(exercise(lesson, seed, GIVEN), 1.8e9)


@pytest.mark.parametrize("lesson", EXERCISES, ids=lambda lesson: lesson.name)
def test_seeds_reach_every_fault_and_leave_no_blank(lesson: Lesson) -> None:
    made = [begun(lesson, seed) for seed in range(len(lesson.faults))]
    assert len({each.faults[0].name for each in made}) >= 3
    for each in made:
        assert each.task and each.goals and each.hints
        parts = [*each.setup, *each.faults[0].later, *each.goals]
        rest = msgspec.structs.replace(each, setup=[], goals=[])
        assert not BLANK.search(repr([rest, [repeated(part, part.each) for part in parts]]))


@pytest.mark.parametrize("lesson", EXERCISES, ids=lambda lesson: lesson.name)
def test_a_last_hint_that_names_a_command_shows_how_to_type_it(lesson: Lesson) -> None:
    for fault in lesson.faults:
        for command in re.findall(r"`(kubectl (?:set \w+|rollout \w+|create \w+|\w+))`", fault.hint):
            assert any(f"`{command} " in block.text for block in blocks(fault.hint)), fault.hint


@pytest.mark.parametrize("lesson", [each for each in EXERCISES if each.cluster == "real"], ids=lambda each: each.name)
def test_a_lesson_on_a_real_cluster_keeps_to_its_namespace(lesson: Lesson) -> None:
    for seed in range(len(lesson.faults)):
        made = begun(lesson, seed)
        for step in (*made.setup, *made.faults[0].later):
            for obj in filter(None, parse_documents(step.create.encode())):
                assert KINDS[obj["kind"].lower()].namespaced and "namespace" not in obj["metadata"]
