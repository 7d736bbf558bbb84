"""Makes the README's picture of the dashboard: `python -m tools.dashboard_picture`.

It shows a small shop on hollow nodes, of which some parts are broken. The picture is in the font Inter (Debian's fonts-inter).
"""

from __future__ import annotations

from pathlib import Path

from playwright.sync_api import expect
from tests.support.browser import chromium, gateway_of, viewing
from tests.support.shop import open_shop

from navarch.testing import Cluster

PICTURE = Path(__file__).parents[1] / "docs" / "dashboard.png"


def main() -> None:
    with Cluster(nodes=3) as cluster, gateway_of(cluster) as gateway, chromium() as browser:
        open_shop(cluster.client)
        with viewing(browser, gateway.url, device_scale_factor=1.5) as page:
            page.get_by_label("Namespace", exact=True).select_option("shop")
            expect(page.get_by_role("link", name="kubernetes", exact=True)).to_be_hidden()
            expect(page.locator(".cause > p:first-child")).to_have_count(3)
            page.get_by_role("button", name="of Ingress www").click()
            page.screenshot(path=PICTURE)


if __name__ == "__main__":
    main()
