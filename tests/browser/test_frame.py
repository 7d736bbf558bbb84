"""The frame around every view."""

from __future__ import annotations

from collections.abc import Callable, Iterator

import pytest
from playwright.sync_api import Page, expect

from navarch.testing import Cluster


@pytest.fixture(scope="module")
def cluster() -> Iterator[Cluster]:
    with Cluster() as running:
        yield running


def test_the_page_says_who_looks_and_keeps_the_secret_out_of_the_address(
    cluster: Cluster, visit: Callable[..., Page]
) -> None:
    page = visit(cluster, kubeconfig=cluster.kubeconfig_for("ann"))
    expect(page.get_by_role("banner")).to_contain_text("ann")
    assert "token" not in page.url
