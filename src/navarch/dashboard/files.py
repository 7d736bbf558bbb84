"""Serves the files of `page/`. Each is read and compressed when it is first asked for, and kept."""

from __future__ import annotations

import asyncio
import base64
import gzip
import hashlib
from functools import cache
from pathlib import Path
from typing import NamedTuple

from navarch.dashboard import PATH, packages
from navarch.http.messages import Request, Response
from navarch.http.server import plain_error

PAGE = Path(__file__).with_name("page")
MEDIA = {
    ".html": "text/html",
    ".js": "text/javascript",
    ".css": "text/css",
    ".svg": "image/svg+xml",
    ".txt": "text/plain",
}
POLICY = "; ".join(
    (
        "default-src 'none'",
        "script-src 'self' '{inline}'",
        "style-src 'self' 'unsafe-inline'",  # xterm.js writes style elements
        "img-src 'self'",
        "connect-src 'self'",
        "base-uri 'none'",
        "form-action 'none'",
        "frame-ancestors 'none'",
        "require-trusted-types-for 'script'",  # the browser refuses every string that would become HTML
    )
)
HEADERS = (
    ("X-Content-Type-Options", "nosniff"),
    ("Referrer-Policy", "no-referrer"),
    ("Cross-Origin-Opener-Policy", "same-origin"),
    ("Cache-Control", "no-cache"),
    ("Vary", "Accept-Encoding"),
)


class File(NamedTuple):
    media: str
    compressed: bytes
    tag: str


async def answer(request: Request) -> Response:
    if request.method not in ("GET", "HEAD"):
        return plain_error(405, "the dashboard's files can only be read")
    if request.path == PATH:
        return Response(308, content_type="text/plain", headers=[("Location", f"{PATH}/")])
    name = request.path.removeprefix(f"{PATH}/") or "index.html"
    if not _is_whole():
        return plain_error(503, packages.REMEDY)
    if name not in _names():
        return plain_error(404, "the dashboard has no such file")
    file = await asyncio.to_thread(_read, name)
    headers = [("Content-Security-Policy", _policy()), *HEADERS, ("ETag", file.tag)]
    if file.tag in request.headers.get("if-none-match", ""):
        return Response(304, content_type=file.media, headers=headers)
    if "gzip" in request.headers.get("accept-encoding", ""):
        return Response(200, file.compressed, file.media, [*headers, ("Content-Encoding", "gzip")], compress=False)
    return Response(200, gzip.decompress(file.compressed), file.media, headers)


@cache
def _policy() -> str:
    """Returns the policy with the hash of the one script that is written into index.html."""
    script = (PAGE / "index.html").read_text().partition("<script>")[2].partition("</script>")[0]
    return POLICY.format(inline=f"sha256-{base64.b64encode(hashlib.sha256(script.encode()).digest()).decode()}")


def _is_whole() -> bool:
    """Looks for the packages until the first file is served."""
    return bool(_names.cache_info().currsize) or packages.are_there()


@cache
def _names() -> frozenset[str]:
    """Returns all that is served, so that no path of a request gets to the file system."""
    return frozenset(path.relative_to(PAGE).as_posix() for path in PAGE.rglob("*") if path.suffix in MEDIA)


@cache
def _read(name: str) -> File:
    data = (PAGE / name).read_bytes()
    tag = f'W/"{hashlib.sha256(data).hexdigest()[:20]}"'
    return File(f"{MEDIA[Path(name).suffix]}; charset=utf-8", gzip.compress(data, mtime=0), tag)
