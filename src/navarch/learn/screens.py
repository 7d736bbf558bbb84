"""The words that the learner sees. Every screen ends with what to type next."""

from __future__ import annotations

import re
import textwrap
from collections.abc import Iterator, Sequence
from itertools import groupby
from typing import NamedTuple

from navarch.learn.course import CONTEXT, Attempt, Progress, hints
from navarch.learn.lesson import Lesson, lessons

WIDTH = 78
WELCOME = """\
Learn Kubernetes by repairing it. Each lesson explains one thing, breaks an application, and checks your repair.
You need to know nothing yet. The lessons work offline, and leave your own applications alone."""
CHECK = ("navarch learn check", "when you think that it works")
HINT = ("navarch learn hint", "when you are stuck")
SOLUTION = ("navarch learn solution", "the commands that repair it")
RESET = ("navarch learn reset", "the same exercise from its beginning")
LIST = ("navarch learn list", "all lessons")
STOP = ("navarch learn stop", "tidy up; kubectl leaves the lesson's cluster")
EDITOR = (
    "`kubectl edit` opens a text editor. If that is vi: press i, make your change, press Esc, and type `:wq` and Enter. "
    "`:q!` instead leaves without a change."
)
FORMS = {
    "kubectl create rolebinding": "NAME --role=ROLE --user=USER",
    "kubectl rollout restart": "deployment NAME",
    "kubectl rollout resume": "deployment NAME",
    "kubectl set env": "deployment NAME VARIABLE=VALUE",
    "kubectl set image": "deployment NAME CONTAINER=IMAGE",
    "kubectl set resources": "deployment NAME --requests=RESOURCE=AMOUNT",
    "kubectl set selector": "service NAME LABEL=VALUE",
    "kubectl set serviceaccount": "deployment NAME ACCOUNT",
    "kubectl uncordon": "NODE",
}
"""A command that a text may name -> the rest of it. Typed alone, these give errors that tell a beginner nothing."""


class Block(NamedTuple):
    """A paragraph, or some lines to type."""

    text: str
    commands: bool = False


def blocks(text: str) -> list[Block]:
    """Splits a text. It adds how to type a command that is only named, and how to get out of an editor."""
    found: list[Block] = []
    for kind, group in groupby(text.splitlines(), lambda line: line.startswith("  ") if line.strip() else None):
        lines = list(group)
        if kind is not None:
            found.append(Block(textwrap.dedent("\n".join(lines)), True) if kind else Block(" ".join(lines)))
    found += [
        Block(f"Type it like this, with your own words for those in capitals: `{command} {rest}`")
        for command, rest in FORMS.items()
        if f"`{command}`" in text
    ]
    return [*found, Block(EDITOR)] if "kubectl edit" in text else found


def where(attempt: Attempt, lesson: Lesson, current_context: str) -> str:
    """Says which cluster kubectl talks to."""
    if lesson.cluster == "none":
        return ""
    if current_context != CONTEXT:
        talks = f"talks to {current_context}" if current_context else "talks to no cluster"
        return (
            f"Careful: kubectl {talks} now. This leads it back to the lesson:\n  kubectl config use-context {CONTEXT}"
        )
    if lesson.cluster == "real":
        return (
            f"kubectl now talks to your real cluster, in the lesson's own namespace {attempt.namespace}. "
            "A namespace is like a folder: it keeps the lesson apart from all else."
        )
    return (
        "kubectl now talks to a practice cluster, in all your terminals. Its six machines are simulated: "
        "Kubernetes itself is real there, but pods have no containers, logs or traffic."
    )


def heading(lesson: Lesson) -> str:
    number = [each.name for each in lessons()].index(lesson.name) + 1
    return f"Lesson {number} of {len(lessons())}: {lesson.title}"


def welcome(progress: Progress) -> str:
    done = f"You have done {len(progress.done)} of {len(lessons())} lessons." if progress.done else WELCOME
    return _screen([done], _onwards(progress))


def lesson_screen(progress: Progress, attempt: Attempt, lesson: Lesson, current_context: str) -> str:
    title = heading(lesson)
    parts = [lesson.text, where(attempt, lesson, current_context), lesson.task and f"YOUR TASK: {lesson.task}"]
    if attempt.solved:
        return f"{title} (done)\n\n" + _screen(parts, _onwards(progress))
    return f"{title}\n\n" + _screen(parts, [CHECK, HINT, RESET, STOP])


def lost_screen(lesson: Lesson, why: str) -> str:
    return _screen([f"You were at {heading(lesson)}. But {why}. Your progress is kept."], [RESET, LIST, STOP])


def listing(progress: Progress) -> str:
    lines: list[str] = []
    for chapter, members in groupby(enumerate(lessons(), 1), lambda numbered: numbered[1].chapter):
        lines.append(chapter)
        for number, lesson in members:
            here = progress.attempt and progress.attempt.lesson == lesson.name
            mark = "done" if lesson.name in progress.done else "now" if here else ""
            lines.append(
                f"  {mark:<4} {number:>2}  {lesson.name:<16} {lesson.title}{' *' * (lesson.cluster == 'real')}"
            )
    note = "* needs real containers, and so a cluster from `navarch up`. The others need neither root nor Linux."
    now = progress.attempt
    same = (
        f"This gives somebody else your very exercise: `navarch learn start {now.lesson} --seed {now.seed}`"
        if now and any(each.name == now.lesson and each.faults for each in lessons())
        else ""
    )
    onwards = [*_onwards(progress)[:1], ("navarch learn start 6", "any lesson")]
    return "\n".join(lines) + "\n\n" + _screen([note, same], onwards)


def verdict(progress: Progress, attempt: Attempt, lesson: Lesson, wrong: Sequence[str], current_context: str) -> str:
    if not wrong:
        return _screen([f"Solved. {lesson.afterwards}"], _onwards(progress))
    shown = [*wrong[:5], *([f"And {len(wrong) - 5} more."] if wrong[5:] else [])]
    said = "Not yet:\n" + "\n".join(f"  - {sentence}" for sentence in shown)
    astray = where(attempt, lesson, current_context) if current_context != CONTEXT else ""
    return _screen([said, astray], [HINT, (CHECK[0], "again; a change may take some seconds"), RESET])


def hint_screen(attempt: Attempt, lesson: Lesson) -> str:
    all_hints = hints(lesson)
    if not all_hints:
        return _screen(["This lesson has no exercise."], [LIST])
    more = (HINT[0], "one more") if attempt.hints < len(all_hints) else SOLUTION
    return _screen([f"Hint {attempt.hints} of {len(all_hints)}: {all_hints[attempt.hints - 1]}"], [CHECK, more])


def solution(lesson: Lesson) -> str:
    """Returns the lines that repair the fault."""
    return "\n".join(line.rstrip() for fault in lesson.faults for line in fault.solution)


def solution_screen(lesson: Lesson) -> str:
    if not lesson.faults:
        return _screen(["This lesson has no exercise."], [LIST])
    lines = textwrap.indent(solution(lesson), "  ")
    return _screen([f"One way to repair it, from the exercise as it began:\n{lines}"], [CHECK, RESET])


def farewell(current_context: str) -> str:
    talks = f"kubectl talks to {current_context} again." if current_context else "kubectl talks to no cluster now."
    return _screen([f"The exercise is gone, and your progress is kept. {talks}"], [("navarch learn start", "go on")])


def _onwards(progress: Progress) -> list[tuple[str, str]]:
    lesson = progress.upcoming()
    under_way = progress.attempt and not progress.attempt.solved
    first = [("navarch learn" if under_way else "navarch learn start", heading(lesson))] if lesson else []
    return [*first, LIST, *([STOP] if progress.attempt else [])]


def _screen(parts: Sequence[str], next_commands: Sequence[tuple[str, str]]) -> str:
    typed = "\n".join(f"  {command:<23} # {comment}" for command, comment in next_commands)
    return "\n\n".join([*_laid_out(parts), f"Type next:\n{typed}"])


def _laid_out(parts: Sequence[str]) -> Iterator[str]:
    for text, commands in (block for part in parts for block in blocks(part)):
        yield textwrap.indent(text, "  ") if commands else _wrapped(text)


def _wrapped(paragraph: str) -> str:
    """Breaks a paragraph into lines, but never a command in backticks."""
    joined = re.sub("`[^`]*`", lambda command: command[0].replace(" ", "\0"), paragraph)
    return textwrap.fill(joined, WIDTH, break_on_hyphens=False, break_long_words=False).replace("\0", " ")
