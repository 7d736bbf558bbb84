"""The supervisor outlives what goes wrong on its machine."""

from __future__ import annotations

import subprocess
import sys
from pathlib import Path

from tests.support.harness import wait_for

from navarch.host.supervisor import LOG_BYTES, Process, rotate

SUPERVISOR = """
import sys
from pathlib import Path
from navarch.host.supervisor import Child, supervise

here = Path(sys.argv[1])
supervise(lambda: [Child("sleeper", ["sleep", "60"], here / "run", here / "logs")], here / "supervisor.pid")
"""


def test_a_child_whose_files_cannot_be_written_is_started_later(tmp_path: Path) -> None:
    run = tmp_path / "run"
    run.write_text("in the way")
    with (tmp_path / "output").open("wb") as output:
        supervisor = subprocess.Popen([sys.executable, "-c", SUPERVISOR, str(tmp_path)], stdout=output, stderr=output)
    try:
        wait_for("an attempt", lambda: "sleeper cannot be started" in (tmp_path / "output").read_text(), 20)
        assert supervisor.poll() is None
        run.unlink()
        wait_for("the child", lambda: Process.read(run / "sleeper.pid"), 30)
    finally:
        supervisor.terminate()
        assert supervisor.wait(20) == 0


def test_a_long_log_begins_anew_under_the_process_that_writes_it(tmp_path: Path) -> None:
    log = tmp_path / "child.log"
    with log.open("ab") as output, subprocess.Popen(["cat"], stdin=subprocess.PIPE, stdout=output) as child:
        assert child.stdin
        child.stdin.write(b"x" * (LOG_BYTES + 1))
        child.stdin.flush()
        wait_for("a long log", lambda: log.stat().st_size > LOG_BYTES)
        rotate(log)
        child.stdin.write(b"next\n")
        child.stdin.close()
        child.wait(20)
    rotate(log)
    assert log.read_bytes() == b"next\n"
    assert (tmp_path / "child.log.1").stat().st_size == LOG_BYTES + 1
    assert len(list(tmp_path.iterdir())) == 2
