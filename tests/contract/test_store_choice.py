"""What `navarch up --store` says of an etcd."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncGenerator, Generator
from dataclasses import replace
from pathlib import Path

import pytest
from tests.support.etcd import Etcd

from navarch.cluster import store_choice
from navarch.cluster.config import ClusterConfig
from navarch.cluster.errors import ClusterError
from navarch.node.layout import MachineLayout
from navarch.store.etcd.address import EtcdAddress
from navarch.store.fill import fill
from navarch.store.interface import KV


@pytest.fixture(scope="module")
def filled(tmp_path_factory: pytest.TempPathFactory) -> Generator[EtcdAddress]:
    async def objects() -> AsyncGenerator[list[KV]]:
        yield [KV("/registry/a", b"{}", 0, 0)]

    etcd = Etcd(tmp_path_factory.mktemp("etcd"), 1, True, ())
    etcd.start(0)
    try:
        asyncio.run(etcd.leader())
        asyncio.run(fill(etcd.address, objects(), 10))
        yield etcd.address
    finally:
        etcd.kill(0)


def test_only_the_user_says_that_the_old_store_is_gone(filled: EtcdAddress, tmp_path: Path) -> None:
    layout = MachineLayout(state_root=tmp_path, run_root=tmp_path)
    old = ClusterConfig(layout=layout, node_name="a", store="etcd://localhost?ca=/nowhere")
    new = replace(old, store=str(filled))
    with pytest.raises(ClusterError, match="--old-store-is-gone"):
        store_choice.move(old, new, old_is_gone=False)
    store_choice.move(old, new, old_is_gone=True)


def test_missing_certificates_are_named(filled: EtcdAddress, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("navarch.store.etcd.client.PATIENCE_SECONDS", 0)
    for ca in (None, filled.ca):
        with pytest.raises(ClusterError, match="cert=FILE&key=FILE"):
            store_choice.is_empty(replace(filled, ca=ca, cert=None, key=None))
