"""The dashboard: a page that the API server serves, and the gateway by which a browser reaches it.

Every API server imports this file and no other of the room, until somebody asks for the page.
"""

from __future__ import annotations

from collections.abc import Awaitable

from navarch.http.messages import Handler, Request, Response

PATH = "/navarch/dashboard"


def with_dashboard(handler: Handler) -> Handler:
    """Answers requests for the page's files before anybody is asked who they are: the files hold nothing of a cluster."""

    def run(request: Request) -> Response | Awaitable[Response]:
        if not request.path.startswith(PATH):
            return handler(request)
        from navarch.dashboard.files import answer

        return answer(request)

    return run
