"""What a machine may lack, and what is said of it."""

from __future__ import annotations

import re
import subprocess
import sys
from pathlib import Path
from typing import Any

import pytest

from navarch.cluster.preflight import TRIALS, Machine, dropping_chains, judge
from navarch.host import platform


def test_a_machine_that_lacks_nothing_is_told_nothing() -> None:
    assert judge(Machine()) == []


@pytest.mark.parametrize(
    ("lack", "problem", "remedy"),
    [
        ({"system": "Darwin"}, "needs Linux", "navarch apiserver"),
        ({"root": False, "free_bytes": 0}, "needs root", "sudo"),
        ({"capabilities": 0xA80425FB}, "CAP_NET_ADMIN, CAP_SYS_ADMIN", "docker run --privileged"),
        ({"missing_packages": ("crun", "e2fsprogs")}, "crun e2fsprogs", "apt-get install crun e2fsprogs"),
        ({"kernel": "4.19.0-5"}, "kernel is 4.19.0-5", "upgrade"),
        ({"containerd": "1.4.13"}, "containerd is 1.4.13", "apt-get install containerd"),
        ({"cgroup_writable": False}, "/sys/fs/cgroup is read-only", "--privileged"),
        ({"controllers": frozenset({"cpu", "pids"})}, "controllers are missing: memory", "cgroup_enable=memory"),
        ({"trials": {"overlay": "invalid argument"}}, "overlayfs.*invalid argument", "NAVARCH_STATE_ROOT"),
        ({"trials": {"nftables": "not supported"}}, "nftables.*not supported", "modprobe nf_tables"),
        ({"forwarding": False}, "does not forward IPv4", "sysctl -w net.ipv4.ip_forward=1"),
        ({"free_bytes": 100 << 20}, "has 100 MiB free", "free some space"),
    ],
)
def test_what_hinders_a_node_is_named_with_its_remedy(lack: dict[str, Any], problem: str, remedy: str) -> None:
    (found,) = judge(Machine(**lack))
    assert found.fatal
    assert re.search(problem, found.problem) and remedy in found.remedy


@pytest.mark.parametrize(
    "lack",
    [{"free_share": 0.02}, {"memory": 512 << 20}, {"swap": 1 << 30}, {"dropping_chains": ("ip filter FORWARD",)}],
)
def test_what_only_makes_it_worse_is_a_warning(lack: dict[str, Any]) -> None:
    (found,) = judge(Machine(**lack))
    assert not found.fatal and found.remedy


def test_everything_is_named_at_once_the_worst_first() -> None:
    found = judge(Machine(swap=1, free_bytes=0, trials=dict.fromkeys(TRIALS, "no")))
    assert [finding.fatal for finding in found] == [True] * (len(TRIALS) + 1) + [False]


def test_chains_of_a_firewall_that_drop_are_found() -> None:
    listed = """table ip filter {
	chain FORWARD {
		type filter hook forward priority filter; policy drop;
	}
	chain INPUT {
		type filter hook input priority filter; policy accept;
	}
}
table inet other {
	chain f {
		type filter hook forward priority filter; policy accept;
	}
	chain i {
		type filter hook input priority filter; policy drop;
	}
	chain o {
		type filter hook output priority filter; policy drop;
	}
}
"""
    assert list(dropping_chains(listed)) == ["ip filter FORWARD", "inet other i"]


def test_it_is_told_before_anything_is_installed() -> None:
    """`script/setup` asks first of all; -S leaves out every package but Python's own."""
    environment = {"PYTHONPATH": str(Path(__file__).parents[3] / "src")}
    command = [sys.executable, "-S", "-c", "import navarch.cluster.preflight, navarch.host.platform"]
    subprocess.run(command, env=environment, check=True)


def test_profiles_need_their_parser(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(platform, "SEARCH_PATH", str(tmp_path))
    monkeypatch.setattr(platform, "APPARMOR", tmp_path / "apparmor")
    assert "apparmor" not in platform.missing_packages()
    (tmp_path / "apparmor").mkdir()
    assert "apparmor" in platform.missing_packages()
