"""How long `up` waits for a cluster's parts, and what it refuses."""

from __future__ import annotations

import os
import threading
from pathlib import Path

import pytest

from navarch.cluster import lifecycle, progress, state
from navarch.cluster.config import ClusterConfig
from navarch.cluster.errors import ClusterError
from navarch.cluster.lifecycle import wait_until_ready
from navarch.cluster.options import Options
from navarch.cluster.processes import NODE, SUPERVISOR
from navarch.cluster.progress import Step
from navarch.host import config_file
from navarch.host.supervisor import Process
from navarch.node.layout import MachineLayout


@pytest.fixture
def config(tmp_path: Path) -> MachineLayout:
    made = MachineLayout(state_root=tmp_path / "state", run_root=tmp_path / "run")
    for folder in (made.run, made.logs):
        folder.mkdir(parents=True)
    (made.logs / f"{NODE}.log").write_text("no such disk\n")
    if supervisor := Process.of(os.getpid()):
        supervisor.write(made.run / f"{SUPERVISOR}.pid")
    return made


def test_a_part_that_dies_again_and_again_is_given_up_with_its_log(config: MachineLayout) -> None:
    starts = iter(range(100))

    def hindrance() -> str:
        (config.run / f"{NODE}.pid").write_text(f"{next(starts)} 1")
        return "its disk"

    with pytest.raises(ClusterError, match=r"the node died 5 times \(waited for its disk\)(.|\n)*no such disk"):
        wait_until_ready(hindrance, config, Step(""), NODE)
    assert next(starts) < 10


def test_a_slow_part_is_waited_for_and_says_for_what(config: MachineLayout, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(progress, "PATIENCE", 0.0)
    said, reminded = list[str](), threading.Event()

    def say(line: str) -> None:
        said.append(line)
        reminded.set()

    with progress.Progress(say).step("node ready", "the kubelet") as step:
        wait_until_ready(lambda: "" if reminded.is_set() else "the kubelet", config, step, NODE)
    assert "node ready: waiting for the kubelet" in said[0]
    assert said[-1].startswith("  * node ready (")


def test_nobody_waits_for_parts_that_nobody_starts(config: MachineLayout) -> None:
    (config.run / f"{SUPERVISOR}.pid").unlink()
    with pytest.raises(ClusterError, match="the supervisor is not there any more"):
        wait_until_ready(lambda: "the kubelet", config, Step(""), NODE)


def test_another_release_is_left_to_upgrade(config: MachineLayout) -> None:
    config_file.write(config.state / state.FILE, ClusterConfig(layout=config, node_name="a"))
    with pytest.raises(ClusterError, match="navarch upgrade apply"):
        lifecycle.ensure(config, Options(kubernetes_version="1.37"), progress.Progress())
