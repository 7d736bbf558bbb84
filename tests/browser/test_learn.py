"""The lessons in the dashboard: the buttons, the lesson's own cluster, and the terminal beside it."""

from __future__ import annotations

import tempfile
from collections.abc import Iterator
from pathlib import Path

import pytest
from playwright.sync_api import Browser, expect
from tests.support.browser import barriers, gateway_of, viewing
from tests.support.lessons import Learner

from navarch.testing import Cluster


@pytest.fixture
def learner() -> Iterator[Learner]:
    with tempfile.TemporaryDirectory(prefix="learn-") as home, (made := Learner(Path(home))).course():
        yield made
        made.learn("stop")


def test_a_lesson_is_begun_in_the_browser_and_repaired_in_the_terminal(browser: Browser, learner: Learner) -> None:
    with Cluster() as own, gateway_of(own) as gateway, browser.new_context() as context:
        page = context.new_page()
        page.goto(f"{gateway.url}&route=/learn")
        page.get_by_role("button", name="Pods, and why they crash").click()
        expect(page.get_by_role("alert")).to_contain_text("needs real containers")
        page.get_by_role("button", name="How the scheduler picks a node").click()
        expect(page.get_by_role("cell", name="Pending")).to_have_count(1)
        assert f":{gateway.port}/" not in page.url and not own.client.list("pods")
        lesson_url = f"{page.url.partition('#')[0]}#token={page.evaluate('sessionStorage.token')}"
        page.close()

        with viewing(browser, lesson_url, "/learn") as page:
            task = page.get_by_role("region", name="Your task")
            task.get_by_role("button", name="Check").click()
            expect(task).to_contain_text("no node takes it")
            task.get_by_role("button", name="Hint").click()
            expect(task).to_contain_text("kubectl describe node")
            assert "Hint 2 of 3" in learner.learn("hint")
            assert not barriers(page)
            task.get_by_role("button", name="Solution").click()
            learner.shell(task.locator(".command code").last.inner_text())
            expect(page.get_by_role("cell", name="Running")).to_have_count(6)
            task.get_by_role("button", name="Check").click()
            expect(task).to_contain_text("Solved.")
            task.get_by_role("button", name="Reset").click()
            expect(page.get_by_role("cell", name="Pending")).to_have_count(1)
            expect(page.get_by_role("cell", name="Running")).to_have_count(5)
