"""What an older Navarch has left in the kernel."""

from __future__ import annotations

import os
import shutil
from collections.abc import Callable
from pathlib import Path

from tests.support.harness import ROOT
from tests.support.hosts import Host

from navarch.cluster import lifecycle, state
from navarch.cluster.progress import Progress
from navarch.node.layout import MachineLayout


def test_down_removes_the_routes_of_format_1(new_host: Callable[[str], Host], tmp_path: Path) -> None:
    place = MachineLayout(name=f"old-{os.getpid()}", state_root=tmp_path / "state", run_root=tmp_path / "run")
    shutil.copytree(ROOT / "tests/data/format-1", place.state)
    host, spec = new_host("machine"), state.nodes(place)[0].spec
    host.ip(f"route add unreachable {spec.pod_cidrs[0]} metric 4096", f"route add {spec.service_cidrs[0]} dev lo")
    with host.entered():
        lifecycle.down(place, Progress(), keep_data=True)
    assert not host.run("ip", "route").stdout
