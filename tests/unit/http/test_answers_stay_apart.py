"""Users share the client's connections. None gets another's answer, or writes headers through a value."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator
from contextlib import closing, suppress

import pytest

from navarch.apiserver.outbound.reverse_proxy import Pools
from navarch.http.client import Pool

HEAD = b"HTTP/1.1 200 OK\r\nContent-Length: 4\r\n\r\n"
ANSWERS = {
    b"/": (HEAD + b"mine", b""),
    b"/continue": (b"HTTP/1.1 100 Continue\r\n\r\n" + HEAD, HEAD + b"evil"),
    b"/hints": (b"HTTP/1.1 103 Early Hints\r\n\r\n" + HEAD, HEAD + b"evil"),
    b"/twice": (HEAD + b"mine" + HEAD, HEAD + b"evil"),
    b"/smuggled": (HEAD + b"mine", HEAD + b"evil"),
    b"/trailers": (
        b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n0\r\na: " + b"b" * (3 << 20) + b"\r\n\r\n",
        b"",
    ),
}
"""What is sent at once, and what only when the connection's next request has come."""


@pytest.fixture
async def pool() -> AsyncIterator[Pool]:
    async def serve(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        late = b""
        with closing(writer), suppress(asyncio.IncompleteReadError, ConnectionError):
            while head := await reader.readuntil(b"\r\n\r\n"):
                now, late = (late, b"") if late else ANSWERS[head.split()[1]]
                writer.write(now)

    async with await asyncio.start_server(serve, "127.0.0.1", 0) as server:
        with closing(Pool("127.0.0.1", server.sockets[0].getsockname()[1], None)) as made:
            yield made


@pytest.mark.parametrize("path", ["/continue", "/hints", "/twice"])
async def test_the_rest_of_an_answer_does_not_reach_the_next_user(pool: Pool, path: str) -> None:
    with closing(await pool.stream("GET", path, {})) as stream:
        assert stream.status == 200
        if path == "/twice":
            assert await stream.read_all() == b"mine"
    assert (await pool.request("GET", "/", {})).body == b"mine"


async def test_users_share_no_connection_to_a_pod(pool: Pool) -> None:
    with closing(Pools(None, lambda address: True)) as pools:
        for path in ("/smuggled", "/"):
            assert (await pools.get(pool.host, pool.port, "").request("GET", path, {})).body == b"mine"


async def test_trailers_are_bounded(pool: Pool) -> None:
    with pytest.raises(ConnectionError):
        await pool.request("GET", "/trailers", {})


@pytest.mark.parametrize(("path", "user"), [("/", "a\nx-remote-group: system:masters"), ("/ HTTP/1.1\r\na:", "a")])
async def test_line_breaks_are_not_sent(pool: Pool, path: str, user: str) -> None:
    with pytest.raises(ConnectionError, match="line break"):
        await pool.request("GET", path, {"x-remote-user": user})
