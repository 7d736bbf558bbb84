"""Fixtures of the tests that send real packets through network namespaces, without containers."""

from __future__ import annotations

import os
from collections.abc import Callable, Generator

import pytest
from tests.support.hosts import Host


def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    for item in items:
        if "/packets/" in str(item.path):
            item.add_marker(pytest.mark.node)
            item.add_marker(pytest.mark.skipif(os.geteuid() != 0, reason="needs root: network namespaces"))


@pytest.fixture
def new_host() -> Generator[Callable[[str], Host]]:
    """Makes hosts by name; they are gone after the test."""
    made: list[Host] = []

    def make(name: str) -> Host:
        made.append(Host(name))
        return made[-1]

    yield make
    for host in made:
        host.close()
