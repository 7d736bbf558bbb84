"""The client uses a connection again, unless the server says otherwise."""

from __future__ import annotations

import asyncio
from contextlib import closing, suppress

import pytest

from navarch.http.client import Pool


@pytest.mark.parametrize(("header", "connections"), [(b"", 1), (b"Connection: close\r\n", 3)])
async def test_connections_for_three_requests(header: bytes, connections: int) -> None:
    accepted: list[asyncio.StreamWriter] = []

    async def answer(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        accepted.append(writer)
        with closing(writer), suppress(asyncio.IncompleteReadError, ConnectionError):
            while await reader.readuntil(b"\r\n\r\n"):
                writer.write(b"HTTP/1.1 200 OK\r\n" + header + b"Content-Length: 2\r\n\r\nok")

    async with await asyncio.start_server(answer, "127.0.0.1", 0) as server:
        with closing(Pool("127.0.0.1", server.sockets[0].getsockname()[1], None)) as pool:
            for _ in range(3):
                assert (await pool.request("GET", "/", {})).body == b"ok"
            assert len(accepted) == connections
            with closing(await pool.stream("GET", "/", {})) as stream:
                await stream.read_all()
                pool.close()  # as for a new certificate
            before = len(accepted)
            await pool.request("GET", "/", {})
            assert len(accepted) == before + 1
