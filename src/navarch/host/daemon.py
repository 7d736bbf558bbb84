"""The main loop of a process that serves until it is told to stop."""

from __future__ import annotations

import asyncio
import contextlib
import logging
import signal
from collections.abc import Awaitable, Callable, Coroutine
from typing import Any, Protocol

from navarch.host.gc_tuning import collect_rarely, give_back
from navarch.host.part_logs import Formatter

log = logging.getLogger(__name__)


class Agent(Protocol):
    async def start(self) -> None: ...

    async def stop(self) -> None: ...


async def run_agent(stop_event: asyncio.Event, make: Callable[[], tuple[Agent, Callable[[], Awaitable[Any]]]]) -> None:
    """Runs an agent until told to stop; `make` answers it and how to close what it uses."""
    agent, close = make()
    starting, stopping = asyncio.ensure_future(agent.start()), asyncio.ensure_future(stop_event.wait())
    await asyncio.wait({starting, stopping}, return_when=asyncio.FIRST_COMPLETED)
    if starting.done():
        starting.result()
        log.info("started")
        await stopping
    starting.cancel()
    await agent.stop()
    await close()


def run_until_stopped(main: Callable[[asyncio.Event], Coroutine[Any, Any, None]], part: str = "navarch") -> None:
    """Runs `main` on a fresh event loop; SIGTERM and SIGINT set the event it is given.

    The log names `part` in the lines that are no other part's."""
    import uvloop

    collect_rarely()
    give_back()
    handler = logging.StreamHandler()
    handler.setFormatter(Formatter(part))
    logging.basicConfig(level=logging.INFO, handlers=[handler])

    async def run() -> None:
        stop_event = asyncio.Event()
        loop = asyncio.get_running_loop()
        for number in (signal.SIGTERM, signal.SIGINT):
            loop.add_signal_handler(number, stop_event.set)
        await main(stop_event)

    with contextlib.suppress(KeyboardInterrupt):
        uvloop.run(run())
