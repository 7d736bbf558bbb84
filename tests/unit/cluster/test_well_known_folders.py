"""The well-known folders of a node's parts, shown for several clusters that come and go.

Run as a program, this file is the machine, or a cluster on it: each has a mount namespace of its own.
"""

from __future__ import annotations

import os
import shutil
import subprocess
import sys
import time
from concurrent.futures import ProcessPoolExecutor
from pathlib import Path

import pytest

from navarch.cluster import processes
from navarch.kubelet.volumes.mounting import unmount_below
from navarch.node import node_paths
from navarch.node.layout import MachineLayout

ROUNDS = 60
pytestmark = pytest.mark.skipif(os.geteuid() != 0, reason="mounts need root")


def program(propagation: str, *words: str) -> list[str]:
    return ["unshare", "--mount", "--propagation", propagation, sys.executable, __file__, *words]


@pytest.mark.parametrize("what", ["many at once, shared", "the first goes, private", "the first goes, shared"])
def test_clusters_keep_their_own_folders(what: str, tmp_path: Path) -> None:
    """Each has a state root of its own, as tests' clusters have. Where a machine's mounts are private (in containers, and
    without systemd), clusters do not hear of what is unmounted there."""
    done = subprocess.run(program("private", what, str(tmp_path)), capture_output=True, text=True, check=False)
    assert (done.returncode, done.stderr) == (0, "")


def cluster(root: Path) -> MachineLayout:
    config = MachineLayout(state_root=root / "state", run_root=root / "run")
    (config.state / "kubelet" / "pods").mkdir(parents=True)
    return config


def come_and_go(root: Path) -> None:
    for _ in range(ROUNDS):
        config = cluster(root)
        node_paths.show_on_machine(config)
        if node_paths.KUBELET.samefile(config.state / "kubelet"):
            time.sleep(0.001)  # others come and go meanwhile
            assert (node_paths.KUBELET / "pods").exists()
        node_paths.hide_on_machine(config)
        shutil.rmtree(config.state)


def first_goes(root: Path) -> None:
    first = cluster(root / "first")
    node_paths.show_on_machine(first)
    second = subprocess.Popen(
        program("slave", "second", str(root / "second")), stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True
    )
    assert second.stdout and second.stdout.readline() == "shown\n"
    node_paths.hide_on_machine(first)
    shutil.rmtree(first.state)
    assert second.communicate()[0] == "['pods']\n"


def stay(root: Path) -> None:
    processes.prepare_mounts(cluster(root))
    print("shown", flush=True)
    sys.stdin.read()
    print(os.listdir(node_paths.KUBELET))


if __name__ == "__main__":
    what, folder = sys.argv[1], Path(sys.argv[2])
    if what == "second":
        stay(folder)
        sys.exit()
    for place in (
        node_paths.KUBELET,
        node_paths.POD_LOGS,
        node_paths.CONTAINER_LOGS,
    ):  # of a cluster that the tests' machine has
        unmount_below(place)
    subprocess.run(["mount", f"--make-r{what.split()[-1]}", "/"], check=True)
    if what.startswith("the first goes"):
        first_goes(folder)
    else:
        with ProcessPoolExecutor(4) as clusters:
            list(clusters.map(come_and_go, [folder / name for name in "abcd"]))
