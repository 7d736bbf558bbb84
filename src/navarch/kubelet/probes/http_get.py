"""One HTTP GET as a probe or a lifecycle hook makes it: to the pod, by no proxy, certificates unchecked, redirects followed
while they stay with the host. Source: pkg/probe/http."""

from __future__ import annotations

import asyncio
import os
import re
import ssl
from collections.abc import AsyncIterator, Mapping, Sequence
from functools import cache
from typing import NamedTuple
from urllib.parse import SplitResult, quote, urljoin, urlsplit

from navarch import KUBERNETES_VERSION
from navarch.machinery.go_text import host_port
from navarch.machinery.types import Obj

BODY_LIMIT = 10 << 10
HEADERS_LIMIT = 256
REDIRECTS = 10
INFORMATIONAL_LIMIT, SWITCHING = 32, 101
BODILESS = (SWITCHING, 204, 304)
FOLLOWED = (301, 302, 303, 307, 308)
VERSION = KUBERNETES_VERSION.removeprefix("v").rpartition(".")[0]
AS_THEY_ARE = "%/?:@!$&'()*+,;=~[]"
BAD_HEADER = re.compile(r"[\x00-\x08\x0a-\x1f\x7f]")


class Answer(NamedTuple):
    status: int
    body: bytes
    """Its beginning, up to BODY_LIMIT."""
    location: str
    cut: str = ""
    """Why the body did not come as the headers had promised."""


class FetchError(Exception):
    """There was no answer; the message says why, in the words of Go's client."""


class NotTls(FetchError):
    """An HTTP server answered an HTTPS request."""


def url_of(action: Obj, host: str, port: int) -> str:
    scheme = (action.get("scheme") or "HTTP").lower()
    path = quote((action.get("path") or "/").partition("#")[0], safe=AS_THEY_ARE)
    slash = "" if path.startswith("/") else "/"
    return f"{scheme}://{host_port(host, port)}{slash}{path}"


def request_headers(action: Obj, purpose: str) -> list[tuple[str, str]]:
    """Makes the headers of the request: the action's, and what they leave open. An empty Accept or User-Agent takes it out. Raises FetchError."""
    given = [(h["name"], h.get("value", "")) for h in action.get("httpHeaders") or []]
    for name, value in given:
        if BAD_HEADER.search(value):
            raise FetchError(f'net/http: invalid header field value for "{name}"')
    names = {name.lower() for name, _ in given}
    if "user-agent" not in names:
        given.append(("User-Agent", f"kube-{purpose}/{VERSION}"))
    if "accept" not in names:
        given.append(("Accept", "*/*"))
    return [(n, v) for n, v in given if v or n.lower() not in ("user-agent", "accept", "host")]


async def get(url: str, headers: Sequence[tuple[str, str]], timeout: float) -> Answer:
    """The last answer: one that redirects to another host is not followed. Raises FetchError."""
    ends = asyncio.get_running_loop().time() + timeout
    first, at = urlsplit(url).hostname, url
    try:
        for _ in range(REDIRECTS):
            answer = await _once(at, headers, ends)
            if answer.status not in FOLLOWED or not answer.location:
                return answer
            following = urljoin(at, answer.location)
            if urlsplit(following).hostname != first:
                return answer
            at = following
    except TimeoutError:
        text = "context deadline exceeded (Client.Timeout exceeded while awaiting headers)"
        raise FetchError(f'Get "{at}": {text}') from None
    except FetchError as error:
        raise type(error)(f'Get "{at}": {error}') from None
    raise FetchError(f'Get "{at}": stopped after {REDIRECTS} redirects')


@cache
def _trusting() -> ssl.SSLContext:
    context = ssl.create_default_context()
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    return context


async def _once(url: str, headers: Sequence[tuple[str, str]], ends: float) -> Answer:
    """Raises FetchError, and TimeoutError where there is no answer at the time `ends`."""
    there = urlsplit(url)
    target = there.path + (f"?{there.query}" if there.query else "")
    async with asyncio.timeout_at(ends):
        reader, writer = await _connect(there)
    try:
        async with asyncio.timeout_at(ends):
            writer.write(_request(target, there.netloc, headers))
            status, fields = await _head(reader)
        body, cut = await _body(reader, status, fields, ends)
        return Answer(status, body, fields.get("location", ""), cut)
    except OSError as error:
        if isinstance(error, TimeoutError):
            raise
        raise FetchError(_reason(error)) from None
    except EOFError:
        raise FetchError("EOF") from None
    except ValueError as error:
        raise FetchError(f"net/http: HTTP/1.x transport connection broken: {error}") from None
    finally:
        writer.close()


async def _connect(there: SplitResult) -> tuple[asyncio.StreamReader, asyncio.StreamWriter]:
    """Raises FetchError."""
    host, secure = there.hostname or "", there.scheme == "https"
    port = there.port or (443 if secure else 80)
    try:
        return await asyncio.open_connection(host, port, ssl=_trusting() if secure else None, limit=64 << 10)
    except ssl.SSLError as error:
        if error.reason in ("WRONG_VERSION_NUMBER", "HTTP_REQUEST"):
            raise NotTls("http: server gave HTTP response to HTTPS client") from None
        raise FetchError(f"tls: {error.reason or error}") from None
    except OSError as error:
        raise FetchError(dial_error(host, port, error)) from None


def _request(target: str, host: str, headers: Sequence[tuple[str, str]]) -> bytes:
    named = next((value for name, value in headers if name.lower() == "host"), host)
    rest = "".join(f"{name}: {value}\r\n" for name, value in headers if name.lower() != "host")
    return f"GET {target or '/'} HTTP/1.1\r\nHost: {named}\r\n{rest}Connection: close\r\n\r\n".encode()


async def _head(reader: asyncio.StreamReader) -> tuple[int, dict[str, str]]:
    """The status and headers (names in lower case) of the final answer. Raises OSError, ValueError, EOFError."""
    for _ in range(INFORMATIONAL_LIMIT):
        status, fields = await _one_head(reader)
        if not 100 <= status < 200 or status == SWITCHING:
            return status, fields
    raise ValueError("too many 1xx informational responses")


async def _one_head(reader: asyncio.StreamReader) -> tuple[int, dict[str, str]]:
    line = await reader.readline()
    if not line:
        raise EOFError
    words = line.split(None, 2)
    if len(words) < 2 or not words[0].startswith(b"HTTP/1.") or len(words[1]) != 3 or not words[1].isdigit():
        raise ValueError(f"malformed HTTP response {line[:64].decode(errors='replace').rstrip()!r}")
    fields: dict[str, str] = {}
    for _ in range(HEADERS_LIMIT):
        line = await reader.readline()
        if not line.endswith(b"\n"):
            raise ValueError("unexpected EOF")
        if not line.strip():
            return int(words[1]), fields
        name, colon, value = (part.strip() for part in line.decode("latin-1").partition(":"))
        if not colon:
            raise ValueError(f'malformed MIME header: missing colon: "{name}"')
        if name.lower() == "content-length" and fields.get("content-length", value) != value:
            raise ValueError("http: message cannot contain multiple Content-Length headers")
        fields.setdefault(name.lower(), value)
    raise ValueError("too many headers")


async def _body(reader: asyncio.StreamReader, status: int, fields: Mapping[str, str], ends: float) -> tuple[bytes, str]:
    """(the beginning of the body, why it was cut short). Raises ValueError for lengths that are none."""
    length = fields.get("content-length", "")
    encoding = fields.get("transfer-encoding", "")
    chunked = encoding.lower() == "chunked"
    if encoding and not chunked:
        raise ValueError(f'unsupported transfer encoding: "{encoding}"')
    if length and not chunked and not length.isdecimal():
        raise ValueError(f'bad Content-Length "{length}"')
    if status in BODILESS:
        return b"", ""
    found = bytearray()
    pieces = _chunks(reader) if chunked else _plain(reader, int(length) if length else None)
    try:
        async with asyncio.timeout_at(ends):
            async for piece in pieces:
                found += piece
                if len(found) >= BODY_LIMIT:
                    break
    except TimeoutError:
        return bytes(found), "context deadline exceeded (Client.Timeout or context cancellation while reading body)"
    except EOFError:
        return bytes(found), "unexpected EOF"
    except OSError as error:
        return bytes(found), _reason(error)
    except ValueError as error:
        return bytes(found), str(error)
    return bytes(found[:BODY_LIMIT]), ""


async def _plain(reader: asyncio.StreamReader, length: int | None) -> AsyncIterator[bytes]:
    """Pieces up to a length, or to the connection's end where there is none. Raises EOFError."""
    left = length
    while left is None or left > 0:
        piece = await reader.read(BODY_LIMIT if left is None else min(left, BODY_LIMIT))
        if not piece:
            if left is None:
                return
            raise EOFError
        left = None if left is None else left - len(piece)
        yield piece


async def _chunks(reader: asyncio.StreamReader) -> AsyncIterator[bytes]:
    """Raises EOFError, and ValueError for what is no chunk."""
    while True:
        line = await reader.readline()
        if not line.endswith(b"\n"):
            raise EOFError
        size = line.partition(b";")[0].strip()
        if not re.fullmatch(rb"[0-9A-Fa-f]{1,16}", size):
            raise ValueError("invalid byte in chunk length")
        if not (length := int(size, 16)):
            return
        async for piece in _plain(reader, length):
            yield piece
        if (await reader.readline()).strip():
            raise ValueError("malformed chunked encoding")


def _reason(error: OSError) -> str:
    return os.strerror(error.errno).lower() if error.errno and error.errno > 0 else str(error)


def dial_error(host: str, port: int, error: OSError) -> str:
    return f"dial tcp {host_port(host, port)}: connect: {_reason(error)}"
