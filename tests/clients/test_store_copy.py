"""`navarch store copy`, with a real etcd, and with what a real kube-apiserver has stored."""

from __future__ import annotations

import base64
import json
import shutil
from collections.abc import AsyncGenerator, Sequence
from pathlib import Path

import pytest
from tests.support.etcd import etcd
from tests.support.moving import KEYS, MANIFESTS, RECORDED, assert_allocations_hold, served, store_copy, stored
from tests.support.processes import Processes

from navarch.api import scheme
from navarch.cluster.errors import ClusterError
from navarch.cluster.moving import layout
from navarch.cluster.moving.copying import copy, revision_of
from navarch.cluster.moving.translation import Translation
from navarch.machinery.clock import RealWorld
from navarch.machinery.types import Obj
from navarch.store import engines
from navarch.store.encryption import configuration
from navarch.store.etcd.client import EtcdClient
from navarch.store.fill import UPSTREAM_GUARD, FillOptions, fill
from navarch.store.interface import KV, UnavailableError, Write

MANY = {f"/registry/core/configmaps/a/{number}": b"%d" % number for number in range(700)}


async def pages(values: dict[str, bytes]) -> AsyncGenerator[Sequence[KV]]:
    yield [KV(key, value, 0, 0) for key, value in values.items()]


def lasting(objects: dict[str, Obj]) -> dict[str, Obj]:
    """Leaves out events: the recorded one is older than an hour, so the server removes it."""
    return {uid: obj for uid, obj in objects.items() if obj["kind"] != "Event"}


@pytest.fixture
async def client(tmp_path: Path) -> AsyncGenerator[EtcdClient]:
    async with etcd(tmp_path / "etcd") as made:
        yield (found := EtcdClient(made.address))
        await found.close()


async def test_a_store_in_use_goes_to_etcd_and_back(client: EtcdClient, tmp_path: Path) -> None:
    first, last = tmp_path / "first.db", tmp_path / "last.db"
    await fill(first, pages(MANY), 5000)
    store = await engines.open_store(first, RealWorld())
    try:
        await copy(first, client.address)
        for _ in range(20):
            await store.commit([Write("/later", b"x")])
    finally:
        await store.close()
    await copy(client.address, last)
    assert await revision_of(first) < await revision_of(client.address) < await revision_of(last)
    for destination in (client.address, last):
        with pytest.raises(ClusterError, match="is not empty"):
            await copy(first, destination)
        assert await stored(destination) == MANY


async def test_a_copy_that_differs_is_never_served_and_can_be_made_again(client: EtcdClient) -> None:
    async def disturbed() -> AsyncGenerator[Sequence[KV]]:
        async for page in pages(MANY):
            yield page
        await client.call("Put", {"key": next(iter(MANY)).encode(), "value": b"another"})

    options = FillOptions(verify=True, for_upstream=True)
    with pytest.raises(UnavailableError, match="does not hold what was written"):
        await fill(client.address, disturbed(), 0, options)
    with pytest.raises(UnavailableError, match="has not ended"):
        await engines.open_store(client.address, RealWorld())
    assert "kvs" in await client.call("Range", {"key": UPSTREAM_GUARD.encode()})
    await fill(client.address, pages(MANY), 0, options)
    assert await stored(client.address) == MANY


async def test_objects_come_from_a_kube_apiserver_and_go_back(client: EtcdClient, processes: Processes) -> None:
    recorded, file = json.loads(RECORDED.read_text()), processes.directory / "store.db"
    values = {key: base64.b64decode(value) for key, value in recorded["stored"].items()}
    await fill(client.address, pages(values | {"/registry/widgets/a": b"{}"}), 0)
    said = store_copy(client.address, file, f"--source-keys={KEYS}", "--skip-unknown")
    assert "Left out: /registry/widgets/a\nRevision" in said

    keys = configuration.parse(KEYS.read_bytes())
    await copy(file, client.address, Translation(True, keys, keys), overwrite=True)
    back = await stored(client.address)
    assert back.keys() == {key for key in values if "/ranges/" not in key and "/masterleases/" not in key}
    secret = "/registry/secrets/kept/password"
    opened = keys[0][1].decrypt(back[secret], secret.encode())
    assert not opened.stale and json.loads(opened.value) in recorded["served"].values()
    found = await client.call("Range", {"key": b"/", "range_end": b"0"})
    assert [kv["key"] for kv in found["kvs"] if "lease" in kv] == [b"/registry/events/kept/told"]

    shutil.copy(KEYS, processes.directory)
    processes.api_server()
    assert lasting(served(processes, "--ignore-not-found", *MANIFESTS)) == lasting(recorded["served"])
    assert_allocations_hold(processes)


@pytest.mark.parametrize(
    ("key", "value", "words"),
    [
        ("widgets/a", b"{}", "--skip-unknown"),
        ("secrets/a/b", b"k8s:enc:aesgcm:v1:key:swordfish", "--source-keys"),
        ("secrets/a/b", b"k8s\0swordfish", "holds no object"),
        ("secrets/a/b", b'{"apiVersion": "v1", "data": "swordfish"}', "holds no object"),
        ("cronjobs/a/b", b'{"apiVersion": "batch/v2alpha1"}', "write it again as batch/v1"),
    ],
)
async def test_what_cannot_be_translated_leaves_no_copy(key: str, value: bytes, words: str, tmp_path: Path) -> None:
    await fill(tmp_path / "from.db", pages({f"/registry/{key}": value}), 0)
    with pytest.raises(ClusterError, match=f"{key}.*{words}") as refusal:
        await copy(tmp_path / "from.db", tmp_path / "to.db", Translation(to_upstream=False))
    assert "swordfish" not in str(refusal.value) and not (tmp_path / "to.db").exists()


def test_every_version_that_upstream_stores_is_read() -> None:
    for kind in scheme.kinds():
        if kind.storage_version:
            obj = {"apiVersion": kind.storage_version.rpartition("/")[0], "spec": {"versions": []}}
            value = layout.our_value(f"/registry/{kind.hub.group}/{kind.plural}/a", json.dumps(obj).encode())
            assert json.loads(value)["apiVersion"] == kind.hub.api_version
