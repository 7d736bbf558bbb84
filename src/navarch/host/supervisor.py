"""One small process per cluster that keeps the others running.

It lives in the node's mount namespace (its children inherit it, and the mounts of all containers vanish with it), starts
containerd, the control plane and the node agent, and starts again what dies. Children are sessions of their own: they
outlive the supervisor, and a new supervisor finds them by their pid files. Every child is watched through a pidfd; once a
minute their logs are kept within bounds.
"""

from __future__ import annotations

import contextlib
import os
import select
import shutil
import signal
import subprocess
import time
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path

from navarch.host.files import write_atomically
from navarch.host.part_logs import stamp

FIRST_BACKOFF, MAX_BACKOFF = 0.2, 10.0
STABLE_SECONDS = 10.0
"""A child that ran this long starts again at once when it dies."""
LOG_SECONDS, LOG_BYTES = 60.0, 10 << 20
"""How often logs are looked at, and how long they may be then."""
URGENT_NICENESS = -10
"""Added to the supervisor's own: such a process gets as much of a busy processor as nine others."""


@dataclass(frozen=True, slots=True)
class Process:
    """A process by pid and start time, so that a reused pid is never taken for it."""

    pid: int
    start_time: str

    @staticmethod
    def of(pid: int) -> Process | None:
        try:
            stat = Path(f"/proc/{pid}/stat").read_text()
        except OSError:
            return None
        state, *rest = stat.rpartition(")")[2].split()
        return None if state in "ZX" else Process(pid, rest[18])

    @staticmethod
    def read(pid_file: Path) -> Process | None:
        """The process a pid file names, if it still runs."""
        try:
            pid, start_time = pid_file.read_text().split()
        except (OSError, ValueError):
            return None
        process = Process.of(int(pid))
        return process if process and process.start_time == start_time else None

    def is_stopped(self) -> bool:
        """Whether a signal or a debugger holds it."""
        with contextlib.suppress(OSError):
            return Path(f"/proc/{self.pid}/stat").read_text().rpartition(")")[2].split()[0] in "Tt"
        return False

    def age(self) -> float:
        """Returns the seconds since it started."""
        return time.clock_gettime(time.CLOCK_BOOTTIME) - int(self.start_time) / os.sysconf("SC_CLK_TCK")

    def write(self, pid_file: Path) -> None:
        write_atomically(pid_file, f"{self.pid} {self.start_time}", 0o644)

    def stop(self, grace: float, first: int = signal.SIGTERM) -> None:
        """Sends a signal, then SIGKILL after `grace` seconds. Returns when the process is gone."""
        try:
            pidfd = os.pidfd_open(self.pid)
        except ProcessLookupError:
            return
        try:
            if Process.of(self.pid) != self:
                return
            for number in (first, signal.SIGKILL):
                with contextlib.suppress(ProcessLookupError):
                    signal.pidfd_send_signal(pidfd, number)
                if _wait(pidfd, grace):
                    return
        finally:
            os.close(pidfd)


def _wait(pidfd: int, seconds: float) -> bool:
    poll = select.poll()
    poll.register(pidfd, select.POLLIN)
    return bool(poll.poll(seconds * 1000))


class Child:
    """One supervised process. An `urgent` one comes before the others on a busy machine, where the supervisor may see to that."""

    def __init__(
        self,
        name: str,
        command: Sequence[str],
        run: Path,
        logs: Path,
        environment: Mapping[str, str] | None = None,
        urgent: bool = False,
    ) -> None:
        self.name = name
        self.command = list(command)
        self.pid_file = run / f"{name}.pid"
        self.log = logs / f"{name}.log"
        self.environment = environment
        self.urgent = urgent
        self.pidfd = -1
        self.started = 0.0
        self.backoff = 0.0
        self.next_start = 0.0

    def adopt_or_start(self) -> None:
        process = Process.read(self.pid_file) or self._start()
        self.pidfd = os.pidfd_open(process.pid)
        self.started = time.monotonic()
        _say("I", f"{self.name} runs as process {process.pid}")

    def died(self) -> None:
        """Schedules the next start."""
        _say("W", f"{self.name} has ended after {time.monotonic() - self.started:.0f} s")
        os.close(self.pidfd)
        self.pidfd = -1
        if time.monotonic() - self.started > STABLE_SECONDS:
            self.backoff, self.next_start = 0.0, time.monotonic()
        else:
            self._wait_longer()

    def failed(self, error: OSError) -> None:
        """Schedules another attempt at what could not be started."""
        _say("E", f"{self.name} cannot be started: {error}")
        self._wait_longer()

    def _wait_longer(self) -> None:
        self.backoff = min(max(self.backoff * 2, FIRST_BACKOFF), MAX_BACKOFF)
        self.next_start = time.monotonic() + self.backoff

    def stop(self, grace: float) -> None:
        if process := Process.read(self.pid_file):
            process.stop(grace)
        self.pid_file.unlink(missing_ok=True)

    def _start(self) -> Process:
        self.log.parent.mkdir(parents=True, exist_ok=True)
        with open(self.log, "ab") as log:
            popen = subprocess.Popen(
                self.command,
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=log,
                start_new_session=True,
                env=self.environment,
            )
        if self.urgent:
            with contextlib.suppress(PermissionError, ProcessLookupError):  # by its group, which has all its threads
                os.setpriority(os.PRIO_PGRP, popen.pid, os.getpriority(os.PRIO_PROCESS, 0) + URGENT_NICENESS)
        process = Process.of(popen.pid)
        if process is None:  # gone already: a stand-in that is never alive, so that it is started again
            process = Process(popen.pid, "")
        try:
            process.write(self.pid_file)
        except OSError:  # nobody would find it
            popen.kill()
            popen.wait()
            raise
        return process


def _say(level: str, text: str) -> None:
    """Writes a line of the supervisor's own log. A full disk must not end it."""
    with contextlib.suppress(OSError):
        print(stamp(time.time()), level, "supervisor", text, flush=True)


def rotate(log: Path) -> None:
    """Moves what a log holds to `<log>.1` where it is too long. Its process has the file itself open, to append to it: it
    begins anew."""
    with contextlib.suppress(OSError):
        if log.stat().st_size > LOG_BYTES:
            shutil.copyfile(log, f"{log}.new")
            os.truncate(log, 0)
            os.replace(f"{log}.new", f"{log}.1")


def supervise(wanted: Callable[[], Sequence[Child]], own_pid_file: Path) -> None:
    """Runs until SIGTERM, then stops the children in reverse order. It asks which are wanted whenever it wakes, as at SIGCHLD."""
    me = Process.of(os.getpid())
    assert me
    me.write(own_pid_file)
    wake_read, wake_write = os.pipe()
    os.set_blocking(wake_write, False)
    signal.set_wakeup_fd(wake_write)
    stopping: list[int] = []
    signal.signal(signal.SIGTERM, lambda number, _: stopping.append(number))
    signal.signal(signal.SIGINT, lambda number, _: stopping.append(number))
    signal.signal(signal.SIGCHLD, lambda *_: None)
    children = wanted()
    while not stopping:
        _step(children, wake_read)
        for log in (children[0].log.with_name(f"{own_pid_file.stem}.log"), *(child.log for child in children)):
            rotate(log)
        children = _follow(children, wanted)
    for child in reversed(children):
        child.stop(10.0)
    own_pid_file.unlink(missing_ok=True)


def _follow(children: Sequence[Child], wanted: Callable[[], Sequence[Child]]) -> Sequence[Child]:
    """Returns the children from now on, and stops the others."""
    known = {child.name: child for child in children}
    try:
        fresh = wanted()
    except Exception as error:  # a damaged file must not end what runs
        _say("E", f"the processes stay as they are: {error}")
        return children
    now = [known.pop(child.name, child) for child in fresh]
    for child, newer in zip(now, fresh, strict=True):
        child.environment = newer.environment  # for its next start
    for child in known.values():
        child.stop(10.0)
        if child.pidfd >= 0:
            child.died()
    return now


def _step(children: Sequence[Child], wake: int) -> None:
    """Starts what is due, then sleeps until a child dies, a start is due, or a signal arrives."""
    now = time.monotonic()
    due: list[float] = []
    poll = select.poll()
    poll.register(wake, select.POLLIN)
    watched: dict[int, Child] = {}
    for child in children:
        if child.pidfd < 0 and child.next_start <= now:
            try:
                child.adopt_or_start()
            except OSError as error:  # it ended at once; or there is no room for its files, or for one more process
                child.failed(error)
        if child.pidfd < 0:
            due.append(child.next_start)
        else:
            poll.register(child.pidfd, select.POLLIN)
            watched[child.pidfd] = child
    timeout = min([LOG_SECONDS, *(max(at - now, 0.0) for at in due)]) * 1000
    for descriptor, _ in poll.poll(timeout):
        if descriptor == wake:
            os.read(wake, 512)
        elif descriptor in watched:
            with contextlib.suppress(ChildProcessError):
                os.waitpid(-1, os.WNOHANG)
            watched[descriptor].died()
