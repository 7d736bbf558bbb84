"""One browser for all tests of this folder."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import ExitStack
from pathlib import Path
from typing import Any

import pytest
from playwright.sync_api import Browser, Page
from tests.support.browser import chromium, gateway_of, viewing

from navarch.testing import Cluster


@pytest.fixture(scope="package")
def browser() -> Iterator[Browser]:
    with chromium() as running:
        yield running


@pytest.fixture
def visit(browser: Browser) -> Iterator[Callable[..., Page]]:
    """`visit(cluster, "/list/pods")` opens the dashboard through a gateway; further options are those of `viewing`."""
    with ExitStack() as stack:

        def open_page(cluster: Cluster, route: str = "", kubeconfig: Path | None = None, **options: Any) -> Page:
            gateway = stack.enter_context(gateway_of(cluster, kubeconfig))
            return stack.enter_context(viewing(browser, gateway.url, route, **options))

        yield open_page
