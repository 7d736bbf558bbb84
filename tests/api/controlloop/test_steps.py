"""The steps of a controller, each called when it is to be: one that copies what config maps say into others."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator, Callable, Iterable
from dataclasses import dataclass, replace
from typing import Any

import pytest
from tests.support.apiserver import api_server

from navarch.apiserver.server import ApiServer
from navarch.client.informer import InformerFactory
from navarch.client.interface import Client
from navarch.client.resources import CONFIG_MAPS, SECRETS
from navarch.controlloop.loop import ControllerLoop
from navarch.controlloop.plan import Action, Caches, Create, Delete, Plan, Run, Watch
from navarch.machinery.errors import StatusError
from navarch.machinery.types import Key, Obj, key_of

NS = "default"


@dataclass(frozen=True, slots=True)
class Observed:
    source: Obj
    copies: int
    """How many the controller remembers to have made of it."""
    password: str = ""


class Copier:
    """Makes a config map `NAME-copy` with the password of a secret, which no cache has."""

    name = "copier"

    def __init__(self) -> None:
        self.copied: dict[Key, int] = {}
        self.watches = (Watch(CONFIG_MAPS, self._keys),)

    def _keys(self, old: Obj | None, new: Obj | None, caches: Caches) -> Iterable[Key]:
        return [key_of(obj) for obj in (new or old,) if obj is not None and "of" in (obj.get("data") or {})]

    def observe(self, key: Key, caches: Caches) -> Observed | None:
        source = caches[CONFIG_MAPS].get(*key)
        return None if source is None else Observed(source, self.copied.get(key, 0))

    async def fetch(self, observed: Observed, client: Client, now: float) -> Observed:
        secret = await client.get(SECRETS, observed.source["data"]["of"], NS)
        return replace(observed, password=secret["data"]["password"])

    def reconcile(self, observed: Observed, now: float) -> Plan:
        if observed.copies:
            return Plan(reasons=["it is copied"])
        key = key_of(observed.source)
        names = observed.source["data"].get("names", f"{key.name}-copy").split()
        made: list[Action] = [
            Create(CONFIG_MAPS, {"metadata": {"name": name, "namespace": NS}, "data": {"is": observed.password}})
            for name in names
        ]
        return Plan([*made, Run("remember", (key, len(names)))], keep_going="names" in observed.source["data"])

    def failed(self, observed: Observed, plan: Plan, error: Exception, now: float) -> Plan:
        told = {"metadata": {"name": "told", "namespace": NS}, "data": {"error": repr(error)}}
        return Plan([Create(CONFIG_MAPS, told, exists_ok=True)])

    def remember(self, key: Key, copies: int) -> None:
        self.copied[key] = copies

    def forget(self, key: Key) -> None:
        self.copied.pop(key, None)


@pytest.fixture
async def running() -> AsyncIterator[tuple[ApiServer, Copier]]:
    async with api_server() as server:
        informers, copier = InformerFactory(server.system, server.world), Copier()
        loop = ControllerLoop(copier, server.system, informers, server.world)
        informers.start()
        await loop.start()
        await server.system.create(SECRETS, {"metadata": {"name": "s"}, "data": {"password": "eA=="}}, NS)
        yield server, copier
        await loop.stop()
        await informers.stop()


async def found(client: Client, name: str) -> Obj:
    """The data of a config map, once it is there."""
    async with asyncio.timeout(10):
        while True:
            try:
                return (await client.get(CONFIG_MAPS, name, NS))["data"]
            except StatusError:
                await asyncio.sleep(0.01)


async def holds(what: Callable[[], Any]) -> None:
    async with asyncio.timeout(10):
        while not what():
            await asyncio.sleep(0.01)


async def test_what_no_cache_has_is_asked_for_and_memory_ends_with_its_object(
    running: tuple[ApiServer, Copier],
) -> None:
    client, copier = running[0].system, running[1]
    await client.create(CONFIG_MAPS, {"metadata": {"name": "a"}, "data": {"of": "s"}}, NS)
    assert await found(client, "a-copy") == {"is": "eA=="}
    await holds(lambda: copier.copied == {Key(NS, "a"): 1})
    await client.delete(CONFIG_MAPS, "a", NS)
    await holds(lambda: not copier.copied)


async def test_a_failure_is_told_and_what_follows_it_is_not_done(
    running: tuple[ApiServer, Copier], caplog: pytest.LogCaptureFixture
) -> None:
    client, copier = running[0].system, running[1]
    await client.create(CONFIG_MAPS, {"metadata": {"name": "b-copy"}}, NS)
    await client.create(CONFIG_MAPS, {"metadata": {"name": "b"}, "data": {"of": "s"}}, NS)
    assert "already exists" in (await found(client, "told"))["error"]
    assert not copier.copied
    await holds(
        lambda: 'default/b: create configmaps default/b-copy: configmaps "b-copy" already exists' in caplog.text
    )


async def test_a_plan_that_keeps_going_tries_everything(
    running: tuple[ApiServer, Copier], caplog: pytest.LogCaptureFixture
) -> None:
    client, copier = running[0].system, running[1]
    await client.create(CONFIG_MAPS, {"metadata": {"name": "x"}}, NS)
    await client.create(CONFIG_MAPS, {"metadata": {"name": "c"}, "data": {"of": "s", "names": "x y BAD z"}}, NS)
    assert await found(client, "z") == {"is": "eA=="}
    assert (await found(client, "told"))["error"].startswith("ExceptionGroup(")
    assert copier.copied == {Key(NS, "c"): 4}
    both = 'default/c: create configmaps default/x: configmaps "x" already exists; create configmaps default/BAD: '
    await holds(lambda: both in caplog.text)
    assert "eA==" not in caplog.text


def test_a_plan_can_be_printed_and_compared() -> None:
    plan = Plan([Delete(CONFIG_MAPS, Key(NS, "a"), "uid")], reasons=["nobody wants it"])
    assert plan == Plan([Delete(CONFIG_MAPS, Key(NS, "a"), "uid")], reasons=["nobody wants it"])
    assert "Delete(resource=" in repr(plan) and "nobody wants it" in repr(plan)
