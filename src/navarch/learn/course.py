"""One person's way through the lessons: what the terminal's commands and the dashboard's buttons do."""

from __future__ import annotations

import os
import shlex
import shutil
import urllib.error
from collections.abc import Generator
from contextlib import contextmanager, suppress
from dataclasses import dataclass, field, replace
from pathlib import Path

from navarch.api.objects import is_deleting
from navarch.client.resources import NAMESPACES
from navarch.cluster import kubeconfig
from navarch.cluster.adminapi import AdminApi, message_of
from navarch.cluster.errors import ClusterError
from navarch.host import config_file
from navarch.host.files import exclusively
from navarch.learn import real, simulated
from navarch.learn.certificates import with_certificates
from navarch.learn.exercise import judge, set_up
from navarch.learn.lesson import Lesson, exercise, files_of, find, lessons
from navarch.learn.place import Place
from navarch.machinery.clock import RealWorld
from navarch.machinery.types import Obj

CONTEXT = kubeconfig.LESSON
PATIENCE = {"simulated": 1.0, "real": 5.0}
"""Seconds that a check gives the cluster to catch up with a repair."""
SEEDS = 1000
NO_CLUSTER = "the lesson's cluster does not answer: it may have been taken down, or the machine was restarted"
NO_NAMESPACE = "the lesson's namespace was deleted, with all that was in it"


@dataclass(frozen=True, slots=True)
class Attempt:
    """The exercise that is under way."""

    lesson: str
    seed: int
    namespace: str = "default"
    uid: str = ""
    """The uid of the namespace, where one was made on a real cluster."""
    hints: int = 0
    solved: bool = False
    half_made: bool = False
    """It is being set up, or that was cut short."""


@dataclass(frozen=True, slots=True)
class Progress:
    done: list[str] = field(default_factory=list[str])
    attempt: Attempt | None = None
    real_context: str = ""
    """The real cluster that the lessons have used, or the context that the user came from."""

    def after(self, name: str = "") -> Lesson | None:
        """Returns the first lesson that is not done: one after the named one, or else one before it."""
        start = next((index + 1 for index, each in enumerate(lessons()) if each.name == name), 0)
        return next((each for each in (*lessons()[start:], *lessons()[:start]) if each.name not in self.done), None)

    def upcoming(self) -> Lesson | None:
        if self.attempt and not self.attempt.solved:
            return find(self.attempt.lesson)
        return self.after(self.attempt.lesson if self.attempt else "")


class Course:
    """Starts, checks and ends a user's lessons. Methods raise ClusterError, whose message says what to type."""

    def __init__(self) -> None:
        state = os.environ.get("XDG_STATE_HOME") or Path.home() / ".local" / "state"
        self.home = Path(state).absolute() / "navarch" / "learn"
        self._file, self._files = self.home / "progress.json", self.home / "files"

    def progress(self) -> Progress:
        found = config_file.read(self._file, Progress) or Progress()
        return found if not found.attempt or find(found.attempt.lesson) else replace(found, attempt=None)

    def current(self) -> tuple[Attempt, Lesson]:
        attempt = self.progress().attempt
        if not attempt or not (lesson := find(attempt.lesson)):
            raise ClusterError("no lesson is under way. Type: navarch learn start")
        given = {"namespace": attempt.namespace, "files": shlex.quote(str(self._files))}
        return attempt, exercise(lesson, attempt.seed, given)

    def access(self) -> Obj:
        """Returns the kubeconfig of the exercise, whichever context is the current one."""
        files = kubeconfig.merged_files()
        if not any(context.name == CONTEXT for context in kubeconfig.contexts(files)):
            raise ClusterError(f"your kubeconfig has no context {CONTEXT}. Type: navarch learn reset")
        return kubeconfig.only(files, CONTEXT)

    def place(self) -> Place:
        attempt, lesson = self.current()
        return Place(AdminApi(self.access()), attempt.namespace, lesson.cluster == "simulated")

    def lost(self) -> str:
        """Says why the exercise under way cannot go on; empty where it can."""
        attempt, lesson = self.current()
        if lesson.cluster == "none":
            return ""
        if attempt.half_made:
            return "the exercise was not set up to its end"
        try:
            namespace = AdminApi(self.access()).get(NAMESPACES.path(name=attempt.namespace))
        except urllib.error.HTTPError as error:
            return NO_NAMESPACE if error.code == 404 else ""
        except (OSError, ClusterError):
            return NO_CLUSTER
        return NO_NAMESPACE if is_deleting(namespace) else ""

    def start(self, word: str = "", seed: int | None = None) -> None:
        """Begins a lesson, by default the next, in place of the one under way."""
        with self._alone():
            progress = self.progress()
            if not (lesson := find(word) if word else progress.upcoming()):
                why = f"there is no lesson {word}" if word else "you have done every lesson"
                raise ClusterError(f"{why}. Type: navarch learn list")
            attempt = Attempt(lesson.name, RealWorld().random().randrange(SEEDS) if seed is None else seed)
            came_from = kubeconfig.merged_files()["current-context"]
            if came_from != CONTEXT:
                progress = replace(progress, real_context=came_from)
            if lesson.cluster == "none":
                self._leave(progress)
                simulated.stop(self.home)
                self._solved(replace(progress, attempt=attempt))
            else:
                self._begin(lesson, attempt, progress)

    def _begin(self, lesson: Lesson, attempt: Attempt, progress: Progress) -> None:
        if lesson.cluster == "simulated":
            access = simulated.fresh(self.home)
        elif access := real.find(progress.real_context, CONTEXT):
            namespace, uid = real.make_namespace(AdminApi(access), lesson.name)
            attempt = replace(attempt, namespace=namespace, uid=uid)
            progress = replace(progress, real_context=access["current-context"])
        else:
            raise ClusterError(_without_containers(lesson, progress))
        self._remove_namespace(progress)
        config_file.write(self._file, replace(progress, attempt=replace(attempt, half_made=True)))
        access = kubeconfig.renamed(access, CONTEXT)
        access["contexts"][0]["context"]["namespace"] = attempt.namespace
        kubeconfig.use_context(access)
        lesson = with_certificates(self.current()[1], RealWorld().now())
        self._files.mkdir(exist_ok=True)
        for name, text in files_of(lesson).items():
            (self._files / name).write_text(text)
        set_up(lesson, self.place())
        config_file.write(self._file, replace(progress, attempt=attempt))

    def reset(self) -> None:
        """Begins the same exercise again, with the same fault."""
        attempt, _ = self.current()
        self.start(attempt.lesson, attempt.seed)

    def check(self) -> list[str]:
        """Returns what is still wrong; where nothing is, the lesson is done."""
        with self._alone():
            _, lesson = self.current()
            if lost := self.lost():
                raise ClusterError(f"{lost}. Type: navarch learn reset")
            wrong = judge(lesson, self.place(), PATIENCE[lesson.cluster]) if lesson.goals else []
            if not wrong:
                self._solved(self.progress())
            return wrong

    def hint(self) -> None:
        """Uncovers one more hint."""
        with self._alone():
            attempt, lesson = self.current()
            attempt = replace(attempt, hints=min(attempt.hints + 1, len(hints(lesson))))
            config_file.write(self._file, replace(self.progress(), attempt=attempt))

    def stop(self) -> None:
        """Takes away all that the lessons have made, but for the list of those that are done."""
        with self._alone():
            progress = self.progress()
            self._leave(progress)
            simulated.stop(self.home)
            config_file.write(self._file, replace(progress, attempt=None))

    def _solved(self, progress: Progress) -> None:
        assert progress.attempt
        done = list(dict.fromkeys([*progress.done, progress.attempt.lesson]))
        config_file.write(self._file, replace(progress, done=done, attempt=replace(progress.attempt, solved=True)))

    def _leave(self, progress: Progress) -> None:
        self._remove_namespace(progress)
        in_use = kubeconfig.merged_files()["current-context"] == CONTEXT
        kubeconfig.remove_context(CONTEXT)
        # The context before the lesson's is forgotten when its cluster is taken down, also if that comes up again.
        nowhere = in_use and not kubeconfig.merged_files()["current-context"]
        if nowhere and (access := real.find(progress.real_context, CONTEXT)):
            kubeconfig.use_context(access)
        shutil.rmtree(self._files, ignore_errors=True)

    def _remove_namespace(self, progress: Progress) -> None:
        if progress.attempt and progress.attempt.uid:
            with suppress(OSError, ClusterError):  # the cluster may be gone, and the namespace with it
                real.remove_namespace(AdminApi(self.access()), progress.attempt.namespace, progress.attempt.uid)

    @contextmanager
    def _alone(self) -> Generator[None]:
        """Keeps terminal and dashboard from acting at once, and puts into words what the cluster refuses."""
        self.home.mkdir(0o700, parents=True, exist_ok=True)
        try:
            with exclusively(self.home):
                yield
        except urllib.error.HTTPError as error:
            raise ClusterError(f"the cluster refuses: {message_of(error)}. Type: navarch learn reset") from None
        except (urllib.error.URLError, TimeoutError, ConnectionError):
            raise ClusterError(f"{NO_CLUSTER}. Type: navarch learn reset") from None


def hints(lesson: Lesson) -> list[str]:
    return [*lesson.hints, *(fault.hint for fault in lesson.faults)]


def _without_containers(lesson: Lesson, progress: Progress) -> str:
    others = [each.name for each in lessons() if each.cluster == "real"]
    other = replace(progress, done=[*progress.done, *others]).after(lesson.name)
    return (
        f"lesson {lesson.name} needs real containers, and kubectl knows no cluster on this machine that runs any.\n"
        f"On Linux, make one with `sudo script/up` (or `navarch up` as root), and then type: navarch learn start {lesson.name}\n"
        f"Or go on without: navarch learn {f'start {other.name}' if other else 'list'}"
    )
