"""How a leader steps down."""

from __future__ import annotations

import asyncio

import pytest

from navarch.apiserver.inprocess.transport import InProcessTransport
from navarch.apiserver.request import Request, Response, User
from navarch.client.http import HttpClient
from navarch.cluster.leadership import LostError, loss_ungrouped
from navarch.controlloop.leader_election import Election, Elector
from navarch.testing.inprocess import api_server


async def test_a_renewal_that_gets_no_answer_ends_the_lead() -> None:
    async def for_ever() -> None:
        await asyncio.Event().wait()

    async with api_server() as server:

        async def cut_off(request: Request) -> Response:
            if elector.leading:
                await for_ever()
            answer = server.handle_as(request)
            return answer if isinstance(answer, Response) else await answer

        client = HttpClient("", transport=InProcessTransport(cut_off, User("a", groups=("system:masters",))))
        elector = Elector(
            client, server.world, Election(name="a", identity="a", renew_seconds=0.05, retry_seconds=0.01)
        )
        await asyncio.wait_for(elector.run(for_ever), 25)
        assert not elector.leading


async def test_a_lost_lead_is_one_plain_error() -> None:
    with pytest.raises(LostError), loss_ungrouped():
        async with asyncio.TaskGroup():
            raise LostError("lost")
