"""A test's cluster with real containers: `navarch up` before the test, `navarch down` after it. Needs root and Linux."""

from __future__ import annotations

import itertools
import os
import subprocess
import sys
from pathlib import Path

from navarch.cluster import pki, state
from navarch.node.layout import MachineLayout
from navarch.testing.files import keep_pair, write, write_kubeconfig

PATIENCE = 600.0
"""Seconds that a slow machine may take to come up, images included."""
_numbers = itertools.count()


class ContainerCluster:
    """A cluster of this machine, called after the test's process; its credentials are in `directory`."""

    def __init__(self, directory: Path, kubernetes_version: str) -> None:
        self._directory = directory
        self._version = kubernetes_version
        self.name = f"test-{os.getpid()}-{next(_numbers)}"

    def start(self) -> None:
        """Returns when its node takes pods. Raises RuntimeError with what `navarch up` said."""
        try:
            self._navarch("up", "--kubernetes-version", self._version)
        except RuntimeError:
            self.stop()
            raise
        config = state.load(MachineLayout(name=self.name))
        assert config
        files, url = pki.paths(config), f"https://127.0.0.1:{config.api_port}"
        authority, admin = files.authority(), (files.admin.cert.read_bytes(), files.admin.key.read_bytes())
        keep_pair(self._directory, "ca", authority)
        keep_pair(self._directory, "admin", admin)
        write(self._directory / "url", url.encode())
        write_kubeconfig(self._directory / "kubeconfig", url, authority[0], admin)

    def stop(self) -> None:
        if state.load(MachineLayout(name=self.name)):
            self._navarch("down")

    def _navarch(self, command: str, *options: str) -> None:
        """The user's own kubeconfig is left alone."""
        words = [sys.executable, "-m", "navarch.cli.main", command, "--name", self.name, *options]
        environment = {**os.environ, "KUBECONFIG": str(self._directory / "contexts")}
        done = subprocess.run(words, capture_output=True, text=True, env=environment, timeout=PATIENCE, check=False)
        if done.returncode:
            raise RuntimeError(f"navarch {command}: {done.stderr or done.stdout}")
