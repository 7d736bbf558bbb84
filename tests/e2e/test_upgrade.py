"""`navarch upgrade` on a cluster that runs."""

from __future__ import annotations

import os
import subprocess
from pathlib import Path

import pytest
from tests.support.harness import BIN, Network, new_cluster, wait_for
from tests.support.planes import run_pod


def test_an_upgrade_is_killed_resumed_and_taken_back(
    own_network: Network, archives: Path, tmp_path_factory: pytest.TempPathFactory
) -> None:
    cluster = new_cluster("upgrade", tmp_path_factory.mktemp("u"), archives)

    def served() -> str:
        return cluster.kubectl("get", "--raw", "/version").stdout

    def container() -> str:
        return cluster.get("pod", "stays")["status"]["containerStatuses"][0]["containerID"]

    try:
        cluster.up()
        run_pod(cluster, "stays", cluster.config.node_name)
        before, node = container(), cluster.process("node")
        assert "Nothing to upgrade" in cluster.navarch("upgrade", "plan").stdout
        assert "upgrade apply" not in cluster.navarch("status").stdout
        os.utime(cluster.place.run / "node.stamp", (0, 0))  # as if the code had changed since
        assert f"navarch upgrade apply --name {cluster.name}" in cluster.navarch("status").stdout
        for stamp in cluster.place.run.glob("*.stamp"):  # as with an older Navarch
            stamp.unlink()
        words = "upgrade", "apply", "--kubernetes-version", "1.37", "--name", cluster.name, *cluster.places
        with subprocess.Popen([BIN / "navarch", *words], env=cluster.environment) as applying:
            try:
                wait_for("it is under way", (cluster.place.run / "supervisor.stamp").exists, 120)
            finally:
                applying.kill()
        print(cluster.navarch("upgrade", "apply").stdout)
        assert "v1.37" in served()
        assert cluster.process("node") != node
        print(cluster.navarch("upgrade", "rollback").stdout)
        assert "v1.36" in served()
        assert container() == before
        assert "no upgrade has changed" in cluster.navarch("upgrade", "rollback", check=False).stderr
    finally:
        cluster.navarch("down", check=False)
