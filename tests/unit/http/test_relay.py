"""Connections that come through a relay."""

from __future__ import annotations

import asyncio
import socket
from contextlib import closing

import pytest

from navarch.http.connection import HttpConnection
from navarch.http.messages import Request, Response
from navarch.http.relay import GREETING_BYTES, Relayed
from navarch.http.server import Limits, Server


def server(name: str) -> Server:
    def answer(request: Request) -> Response:
        return Response(body=f"{name} sees {request.connection.peer_address[0]}".encode())

    return Server(answer, Limits(), Request, lambda status, _: Response(status), None)


@pytest.mark.parametrize("taker", ["first", "sibling"])
async def test_whichever_process_takes_it_gets_its_first_bytes_and_its_client(taker: str) -> None:
    first, sibling = server("first"), server("sibling")
    (giving, taking), (client, accepted) = socket.socketpair(), socket.socketpair()
    first.hand_over = lambda descriptor: taker == "sibling" and socket.send_fds(giving, [b"c"], [descriptor]) > 0
    sibling.take_from(taking)
    client.sendall(b"192.0.2.7 1234".ljust(GREETING_BYTES) + b"GET / HTTP/1.0\r\n\r\n")
    await asyncio.get_running_loop().connect_accepted_socket(lambda: Relayed(HttpConnection(first)), accepted)
    reader, writer = await asyncio.open_connection(sock=client)
    with giving, taking, closing(writer):
        answer = await reader.read()
        await sibling.close()
    assert answer.endswith(f"{taker} sees 192.0.2.7".encode())
