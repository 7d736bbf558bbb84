"""navarch learn"""

from __future__ import annotations

import click

from navarch.cli.common import explained, printable
from navarch.cli.verbs import VerbGroup
from navarch.cluster import kubeconfig
from navarch.learn import screens
from navarch.learn.course import Course
from navarch.learn.lesson import find


class LearnGroup(VerbGroup):
    """Tells somebody who has left out the word `start`, or who may not use their own files, what to type."""

    def invoke(self, ctx: click.Context) -> object:
        try:
            return super().invoke(ctx)
        except PermissionError as error:
            raise click.ClickException(
                f"no permission: {error.filename or error.strerror}. The lessons need no root, but they write your progress "
                "and your kubeconfig.\n  Make that yours, or name other places: export XDG_STATE_HOME=FOLDER KUBECONFIG=FILE"
            ) from None

    def resolve_command(
        self, ctx: click.Context, args: list[str]
    ) -> tuple[str | None, click.Command | None, list[str]]:
        if not ctx.resilient_parsing and (args[0] == "next" or find(args[0])):
            which = "" if args[0] == "next" else f" {args[0]}"
            raise click.ClickException(f"to begin that lesson, type: navarch learn start{which}")
        return super().resolve_command(ctx, args)


@click.group("learn", cls=LearnGroup, invoke_without_command=True)
@click.pass_context
def command(ctx: click.Context) -> None:
    """Learn Kubernetes by repairing what is broken. Alone, it says where you are and what to type next.

    \b
    navarch learn start       the next lesson; kubectl talks to its cluster from then on
    navarch learn check       is it repaired?
    navarch learn stop        kubectl talks to the cluster that it had before

    It works offline and without root. Lessons that need real containers get a namespace of their own on your cluster.
    """
    if ctx.invoked_subcommand is None:
        course = Course()
        attempt = course.progress().attempt
        if not attempt or attempt.solved:
            _say(screens.welcome(course.progress()))
        elif lost := course.lost():
            _say(screens.lost_screen(course.current()[1], lost))
        else:
            _say(_lesson(course))


@command.command("list")
def list_lessons() -> None:
    """List the lessons, and which are done."""
    _say(screens.listing(Course().progress()))


@command.command("start")
@click.argument("lesson", required=False, default="")
@click.option("--seed", type=click.IntRange(0), help="Picks the fault: the same seed, the same fault. [default: any]")
def start(lesson: str, seed: int | None) -> None:
    """Begin the next lesson, or one by its name or number."""
    course = Course()
    with explained():
        course.start(lesson, seed)
        _say(_lesson(course))


@command.command("check")
def check() -> None:
    """Say what is still wrong. The exit status is 1 while anything is."""
    course = Course()
    with explained():
        wrong = course.check()
        _say(screens.verdict(course.progress(), *course.current(), wrong, _context()))
    if wrong:
        raise SystemExit(1)


@command.command("hint")
def hint() -> None:
    """Give the next hint."""
    course = Course()
    with explained():
        course.hint()
        _say(screens.hint_screen(*course.current()))


@command.command("solution")
def solution() -> None:
    """Show commands that repair it."""
    with explained():
        _say(screens.solution_screen(Course().current()[1]))


@command.command("reset")
def reset() -> None:
    """Begin the same exercise again."""
    course = Course()
    with explained():
        course.reset()
        _say(_lesson(course))


@command.command("stop")
def stop() -> None:
    """Tidy up, and lead kubectl back to the cluster that it had before."""
    with explained():
        Course().stop()
    _say(screens.farewell(_context()))


def _lesson(course: Course) -> str:
    return screens.lesson_screen(course.progress(), *course.current(), _context())


def _context() -> str:
    return kubeconfig.merged_files()["current-context"]


def _say(screen: str) -> None:
    click.echo("\n".join(map(printable, screen.splitlines())))
