"""Types the README's first five minutes into a shell, as a person would: `python first_minutes.py README.md CLUSTER`.

Ends with an error where a command fails or does not show what its reader expects. Python's own library is enough.
"""

from __future__ import annotations

import os
import pty
import re
import select
import signal
import sys
import time
from collections.abc import Sequence
from pathlib import Path

HEADING = "## The first five minutes"
OWN_APPLICATION, ROLLED_OUT = "## Your own application", "kubectl rollout status deployment/hello"
PROMPT = "<<ready %d>>"
PATIENCE = 180.0
CTRL_C = "\x03"
WELCOME = "Welcome to nginx"
EXPECTED = {
    "kubectl get nodes": "Running",
    "curl ": WELCOME,
    "kubectl rollout undo": "rolled back",
    "navarch learn": "navarch learn start",
    "navarch why deployment": "nginx:1.0-missing",
    "navarch trace": "scheduler",
    "navarch status": "Ready",
    "navarch down": "is down",
}
"""How a command begins -> what its reader sees."""
TYPED: dict[str, Sequence[tuple[str, str]]] = {
    "navarch dashboard": (("http://127.0.0.1:", CTRL_C),),
    "kubectl run -it": (("/ #", "wget -qO- ngx"), (WELCOME, "exit")),
    "kubectl exec -it": (("#", "nginx -v"), ("nginx version", "exit")),
    "kubectl logs -f": (("", CTRL_C),),
    "kubectl port-forward": (("Forwarding from", CTRL_C),),
}
"""How a command begins -> what is typed, each once something is seen."""


def commands(readme: str, heading: str = HEADING) -> list[str]:
    """The lines of the section's code block, without their comments."""
    section = readme.partition(heading)[2].partition("\n## ")[0]
    block = re.search(r"(?:^(?: {4}.*)?\n)+", section.strip("\n") + "\n", re.MULTILINE)
    lines = block[0].splitlines() if block else []
    return [bare for line in lines if (bare := re.sub(r"\s+#\s.*", "", line).strip())]


class Shell:
    """An interactive bash, and what it has shown since the last command."""

    def __init__(self) -> None:
        self.pid, self._terminal = pty.fork()
        if not self.pid:
            os.execvpe("bash", ["bash", "--norc", "--noprofile", "-i"], {**os.environ, "TERM": "dumb", "PS1": ""})
        self.shown = ""
        self.type("PS1='<<ready $?>>'")
        self.wait(PROMPT % 0)

    def type(self, text: str) -> None:
        os.write(self._terminal, (text if text == CTRL_C else f"{text}\n").encode())

    def wait(self, pattern: str, literal: bool = True) -> re.Match[str]:
        """Returns once this is shown, and forgets everything up to it."""
        found, end = None, time.monotonic() + PATIENCE
        while not (found := re.search(re.escape(pattern) if literal else pattern, self.shown)):
            if time.monotonic() > end:
                raise SystemExit(f"\nfirst_minutes: {pattern!r} was not shown within {PATIENCE:.0f} s")
            if select.select([self._terminal], [], [], 1)[0]:
                read = os.read(self._terminal, 65536).decode(errors="replace")
                sys.stdout.write(read)
                sys.stdout.flush()
                self.shown += read
        self.shown = self.shown[found.end() :]
        return found


def run(shell: Shell, command: str) -> None:
    """One command, to its end. Raises SystemExit where it fails."""
    shell.type(command)
    shell.wait(r"\n", literal=False)  # what was typed is shown as well
    stopped = False
    for seen, answer in next((steps for begin, steps in TYPED.items() if command.startswith(begin)), ()):
        shell.wait(seen)
        time.sleep(1)
        shell.type(answer)
        stopped |= answer == CTRL_C
    if expected := next((text for begin, text in EXPECTED.items() if command.startswith(begin)), ""):
        shell.wait(expected)
    code = int(shell.wait(r"<<ready (\d+)>>", literal=False)[1])
    if code and not stopped:
        raise SystemExit(f"\nfirst_minutes: {command!r} ended with {code}")


def main() -> None:
    readme, cluster = sys.argv[1:]
    shell = Shell()
    try:
        text = Path(readme).read_text()
        *first, down = commands(text)
        for command in (*first, *commands(text, OWN_APPLICATION)[:-1], ROLLED_OUT, down):  # the last needs Docker
            if command.startswith("navarch why deployment"):  # a person needs a moment, in which the pull fails
                run(shell, "until kubectl get pods | grep -q Pull; do sleep 1; done")
            run(shell, command.replace("navarch down", f"navarch down --name {cluster}"))
    finally:
        os.kill(shell.pid, signal.SIGHUP)
    print("\nThe first five minutes work as written.")


if __name__ == "__main__":
    main()
