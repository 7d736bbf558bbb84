"""The dashboard in a real headless Chromium. `tests/browser/conftest.py` has the fixtures: `browser`, and `visit`.

Playwright's blocking API keeps an event loop running in its thread, so the browser ends with the last test of that folder.
"""

from __future__ import annotations

import shutil
import sys
from collections.abc import Generator
from contextlib import contextmanager
from pathlib import Path
from typing import Any
from urllib.parse import urlsplit

import yaml
from playwright.sync_api import Browser, ConsoleMessage, Dialog, Page, expect, sync_playwright

from navarch.cli.dashboard import start
from navarch.dashboard import packages
from navarch.dashboard.gateway import Gateway
from navarch.testing import Cluster

AXE = Path(sys.prefix, "javascript", "node_modules", "axe-core", "axe.min.js")
PATIENCE_MS = 60_000
QUIET = (
    "--disable-gpu",
    "--disable-quic",
    "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1, EXCLUDE localhost",
)
HOSTILE = "<img src=x onerror=alert(1)><script>alert(2)</script>"
"""Text that shows if it ever becomes HTML: `viewing` then fails."""


@contextmanager
def chromium() -> Generator[Browser]:
    expect.set_options(timeout=PATIENCE_MS)
    assert packages.are_there(), packages.REMEDY
    program = shutil.which("chromium")
    assert program, "the package chromium is missing; script/setup node dev installs it"
    with sync_playwright() as playwright, playwright.chromium.launch(executable_path=program, args=QUIET) as browser:
        yield browser


@contextmanager
def gateway_of(cluster: Cluster, kubeconfig: Path | None = None) -> Generator[Gateway]:
    """Runs the gateway of `navarch dashboard` on the cluster's event loop, for its administrator unless told another."""
    gateway = cluster.ask(start(yaml.safe_load((kubeconfig or cluster.kubeconfig).read_text()), 0))
    try:
        yield gateway
    finally:
        cluster.ask(gateway.close())


@contextmanager
def viewing(browser: Browser, url: str, route: str = "", width: int = 1280, **options: Any) -> Generator[Page]:
    """Opens the dashboard at a route, such as `/list/pods`. At the end it fails if the page has thrown an error, broken its
    content security policy, opened a dialog of the browser's, or asked another host."""
    wrong: list[str] = []

    def said(message: ConsoleMessage) -> None:
        if any(words in message.text for words in ("Content Security Policy", "TrustedHTML", "TrustedScript")):
            wrong.append(message.text)

    def opened(dialog: Dialog) -> None:
        wrong.append(f"dialog {dialog.message}")
        dialog.dismiss()

    def asked(address: str) -> None:
        if urlsplit(address).netloc != urlsplit(url).netloc and not address.startswith("blob:"):
            wrong.append(f"asked {address}")

    with browser.new_context(viewport={"width": width, "height": 800}, ignore_https_errors=True, **options) as context:
        page = context.new_page()
        page.set_default_timeout(PATIENCE_MS)
        page.on("console", said)
        page.on("pageerror", lambda error: wrong.append(f"{error.message}\n{error.stack}"))
        page.on("dialog", opened)
        page.on("request", lambda request: asked(request.url))
        page.on("websocket", lambda socket: asked(socket.url))
        page.goto(f"{url}&route={route}" if route else url)
        try:
            yield page
        finally:
            assert not wrong


def go(page: Page, route: str) -> None:
    page.evaluate("route => { location.hash = route }", route)


def barriers(page: Page) -> list[str]:
    """Returns what axe-core finds wrong with the page as it is now."""
    if not page.evaluate("'axe' in window"):
        assert AXE.exists(), "axe-core is missing; run: python tests/support/javascript.py .venv/javascript"
        page.evaluate(AXE.read_text() + ";0")
    found = page.evaluate("axe.run({resultTypes: ['violations'], preload: false}).then(result => result.violations)")
    return [f"{rule['id']}: {node['html']}: {node['failureSummary']}" for rule in found for node in rule["nodes"]]
