"""The log under restarts, gaps, damage and its budget, and on a store that servers share."""

from __future__ import annotations

import random
from contextlib import AbstractAsyncContextManager
from pathlib import Path

import pytest

from navarch.apiserver.config import ApiServerConfig
from navarch.apiserver.server import ApiServer
from navarch.client.resources import CONFIG_MAPS, SECRETS
from navarch.history.config import PATH, HistoryConfig
from navarch.history.log import Filter, Log, NotKeptError, Span, rollback
from navarch.history.recorder import Recorder
from navarch.machinery.clock import RealWorld
from navarch.machinery.errors import StatusError
from navarch.machinery.types import Obj
from navarch.store.encryption import configuration
from navarch.store.interface import Event, Store, Write
from navarch.store.lagging import LaggingBackend
from navarch.store.memory import MemoryStore
from navarch.store.shared import SharedStore
from navarch.testing.inprocess import api_server, until


def serving(store: Store, file: Path, elder: Path | None = None) -> AbstractAsyncContextManager[ApiServer]:
    rules = configuration.ensure(file.with_name("encryption.yaml"))
    return api_server(store=store, config=ApiServerConfig(history=HistoryConfig(file, elder=elder), encryption=rules))


async def write(server: ApiServer, value: str) -> str:
    obj = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "a"}, "data": {"x": value}}
    made = await server.system.patch(CONFIG_MAPS, "a", obj, "default", type="apply", field_manager="writer")
    return made["metadata"]["resourceVersion"]


async def ask(server: ApiServer, what: str, method: str = "GET", **query: str) -> Obj:
    return await server.system.raw(method, PATH + what, {"kind": "cm", "namespace": "default", "name": "a", **query})


def on_disk(folder: Path) -> bytes:
    return b"".join(file.read_bytes() for file in folder.glob("*.db*"))


async def test_a_server_that_is_added_knows_what_the_first_knows(tmp_path: Path) -> None:
    store, file = MemoryStore(), tmp_path / "history.db"
    async with serving(store, file) as server:
        first = await write(server, "1")
        await write(server, "2")
    for count in (3, 4):  # its second start copies nothing
        async with serving(store, tmp_path / "second.db", elder=file) as server:
            await write(server, str(count))
            assert (await ask(server, "object", at=first))["object"]["data"] == {"x": "1"}
            assert len((await ask(server, "changes", system="true"))["items"]) == count


@pytest.mark.parametrize("compacted", [False, True])
async def test_what_a_server_missed_is_fetched_or_told_as_a_gap(tmp_path: Path, compacted: bool) -> None:
    store, file = MemoryStore(), tmp_path / "history.db"
    async with serving(store, file) as server:
        first = await write(server, "1")
        await write(server, "2")
    async with api_server(store=store) as server:
        missed = await write(server, "3")
        await write(server, "4")
    if compacted:
        await store.compact(store.revision)
    async with serving(store, file) as server:
        assert (await ask(server, "object", at=first))["object"]["data"] == {"x": "1"}
        changes = (await ask(server, "changes", system="true"))["items"]
        assert [change["manager"] for change in changes] == ["writer"] * (2 if compacted else 4)
        assert (await ask(server, "changes"))["gap"] == compacted
        if compacted:
            with pytest.raises(StatusError, match="cannot tell which change was the last"):
                await ask(server, "undo", last="true", user=changes[0]["user"])
            for what in ("object", "diff", "undo"):
                with pytest.raises(StatusError, match="complete only since"):
                    await ask(server, what, at=missed, since=missed)
        else:
            assert (await ask(server, "object", at=missed))["object"]["data"] == {"x": "3"}


async def test_a_damaged_log_and_that_of_a_later_store_begin_anew(tmp_path: Path) -> None:
    file = tmp_path / "history.db"
    file.write_bytes(b"rubbish" * 1000)
    for writes in (1100, 1):
        async with serving(MemoryStore(), file) as server:
            for value in range(writes):
                await write(server, str(value))
            assert len((await ask(server, "changes", system="true", limit="2000"))["items"]) == writes


async def test_bad_questions_are_refused(tmp_path: Path) -> None:
    async with serving(MemoryStore(), tmp_path / "history.db") as server:
        for field, value in (
            ("kind", "nothing"),
            ("kind", "lease"),
            ("name", "a/b"),
            ("since", "soon"),
            ("since", "9" * 30),
            ("until", "999999"),
            ("limit", "-1"),
        ):
            with pytest.raises(StatusError) as refused:
                await ask(server, "changes", **{field: value})
            assert refused.value.code == 400


async def test_secrets_are_sealed_and_a_purge_reaches_every_server(tmp_path: Path) -> None:
    store, world = MemoryStore(), RealWorld()
    shared = [await SharedStore.open(LaggingBackend(store, world, 0.002), world) for _ in range(2)]
    async with serving(shared[0], tmp_path / "one.db") as one, serving(shared[1], tmp_path / "two.db") as two:
        made = await one.system.create(SECRETS, {"metadata": {"name": "a"}, "data": {"x": "aHVzaGh1c2gh"}}, "default")
        sealed, at = await store.get("/registry/core/secrets/default/a"), made["metadata"]["resourceVersion"]
        await one.system.delete(SECRETS, "a", "default")
        assert (await ask(two, "object", kind="secret", at=at))["object"] == made
        assert sealed
        assert sealed.value[-40:] in on_disk(tmp_path)
        assert b"aHVzaGh1c2gh" not in on_disk(tmp_path)
        await ask(one, "values", "DELETE", kind="secret", name="")
        with pytest.raises(StatusError, match="purged"):
            await ask(two, "object", kind="secret", at=at)
        assert sealed.value[-40:] not in on_disk(tmp_path)
    for each in shared:
        await each.close()


async def test_a_secret_that_gets_encrypted_leaves_no_plain_past(tmp_path: Path) -> None:
    store, file = MemoryStore(), tmp_path / "history.db"
    async with api_server(store=store) as server:
        await server.system.create(SECRETS, {"metadata": {"name": "a"}, "data": {"x": "c2VjcmV0"}}, "default")
    async with serving(store, file) as server:

        async def rewritten() -> list[Obj]:
            return (await ask(server, "changes", kind="secret", system="true"))["items"]

        await until("the Secret is encrypted", rewritten)
        assert b"c2VjcmV0" not in on_disk(tmp_path)


async def test_a_guest_of_the_store_leaves_no_past(tmp_path: Path) -> None:
    store = MemoryStore()
    async with serving(store, tmp_path / "history.db"):
        for value in (b"hush-hush", None):
            await store.commit([Write("/real/secrets/default/a", value)])
    assert b"hush-hush" not in on_disk(tmp_path)


async def test_within_its_size_the_log_rolls_back_to_every_kept_revision(tmp_path: Path) -> None:
    store, file, chance = MemoryStore(), tmp_path / "history.db", random.Random(1)
    recorder = Recorder(store, RealWorld(), HistoryConfig(file, megabytes=1))
    await recorder.start()
    for count in range(300):
        keys = chance.sample("abcdef", 2)
        await store.commit(
            [Write(f"/registry/any/{key}", chance.choice([None, chance.randbytes(20_000)])) for key in keys]
        )
        if count % 20 == 0:
            await recorder.flush()
    for _ in range(100):
        await store.commit([Write("/registry/coordination.k8s.io/leases/a/b", bytes(20_000))])
    await recorder.flush()
    span = await recorder.run(Log.span)
    now = {kv.key: kv for kv in (await store.range("/registry/any/")).kvs}
    assert span.last - span.first > 130, "heartbeats push nothing out"
    for revision in range(span.first, span.last):
        then = now | rollback(file, span.last, revision).values
        assert sorted(filter(None, then.values())) == (await store.range("/registry/any/", revision=revision)).kvs
    with pytest.raises(NotKeptError):
        rollback(file, span.last, span.first - 1)
    await recorder.stop()
    assert len(on_disk(tmp_path)) < 1.4 * 2**20


def test_changes_are_found_by_time_until_they_are_too_old(tmp_path: Path) -> None:
    budget = HistoryConfig(tmp_path / "history.db", seconds=250)
    log = Log(budget.file, writable=True)
    for revision in range(2, 7):
        log.append(
            [Event(revision, f"/{revision}", b"", None)], Span(revision - 1, 0, revision), revision * 100, budget
        )
    assert [change.revision for change in log.changes(Filter(), 10)] == [6, 5, 4]
    assert [log.revision_at(time) for time in (300, 399, 400, 999)] == [3, 3, 4, 6]
    with pytest.raises(NotKeptError):
        log.revision_at(299)
    log.close()
