"""The pytest plugin: a cluster for a test.

    def test_settings(cluster):
        cluster.client.create({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "a"}})

    @pytest.mark.cluster(nodes=2)  # what `Cluster` takes
    def test_rollout(cluster): ...

Each test gets its own. A fixture of one's own shares one: `with Cluster(nodes=2) as cluster: yield cluster`.
"""

from __future__ import annotations

import sys
from collections.abc import Iterator, Sequence
from importlib.machinery import ModuleSpec, PathFinder
from types import ModuleType

import pytest

from navarch.testing.cluster import Cluster


class PlainImports:
    """Has Navarch's modules imported as they are.

    pytest would parse and rewrite all of a plugin's package. That is slow, and in Python 3.11 it can fail where two threads
    import at once, as those of a cluster do.
    """

    def find_spec(self, name: str, path: Sequence[str] | None, target: ModuleType | None = None) -> ModuleSpec | None:
        return PathFinder.find_spec(name, path, target) if name.startswith("navarch.") else None


def pytest_load_initial_conftests(early_config: pytest.Config) -> None:
    finder = PlainImports()
    sys.meta_path.insert(0, finder)
    early_config.add_cleanup(lambda: sys.meta_path.remove(finder))


def pytest_configure(config: pytest.Config) -> None:
    config.addinivalue_line(
        "markers",
        "cluster(controllers, scheduler, nodes, subprocess, containers, kubernetes_version): what the fixture `cluster` has",
    )


@pytest.fixture
def cluster(request: pytest.FixtureRequest) -> Iterator[Cluster]:
    """A Kubernetes API server of the test's own (`navarch.testing.Cluster`)."""
    marker = request.node.get_closest_marker("cluster")
    with Cluster(**(marker.kwargs if marker else {})) as running:
        yield running
