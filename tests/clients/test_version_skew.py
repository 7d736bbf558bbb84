"""A server of 1.36 and one of 1.37 share an etcd, as they do during an upgrade."""

from __future__ import annotations

import shutil
from collections.abc import Callable, Generator
from pathlib import Path

import orjson
import pytest
import yaml
from tests.support.custom import GROUP, definition, version, widget
from tests.support.etcd import etcd
from tests.support.harness import wait_for
from tests.support.processes import Processes

from navarch.cluster.adminapi import AdminApi
from navarch.cluster.certificates import Authority
from navarch.cluster.own_store import FORMAT, open_own
from navarch.cluster.upgrade import storage
from navarch.machinery.clock import RealWorld
from navarch.store.engines import open_store
from navarch.store.interface import Store, Write

Start = Callable[[str, str], AdminApi]
DEFINITIONS = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions"


@pytest.fixture
def start(tmp_path: Path) -> Generator[Start]:
    started: list[Processes] = []

    def server(member: str, release: str) -> AdminApi:
        folder = tmp_path / str(len(started))
        folder.mkdir()
        if started:
            shutil.copytree(started[0].directory / "pki", folder / "pki")
        started.append(Processes(folder))
        started[-1].api_server("--store", f"etcd://{member}", "--kubernetes-version", release)
        return AdminApi(yaml.safe_load(started[-1].kubeconfig.read_text()))

    yield server
    for process in (process for each in started for process in each.running):
        process.kill()
        process.wait()


async def test_two_releases_share_a_store(tmp_path: Path, start: Start) -> None:
    async with etcd(tmp_path / "etcd") as running:
        member = running.address.members[0]
        old, new = start(member, "1.36"), start(member, "1.37")
        store = await open_store(running.address, RealWorld())
        try:
            rule = {"metadata": {"name": "of-137"}, "spec": {"taint": {"key": "a", "effect": "NoSchedule"}}}
            new.request("POST", "/apis/resource.k8s.io/v1/devicetaintrules", rule)
            before = await _contents(store)
            start(member, "1.36")  # a start looks at every object of the system
            for api in (old, new):  # and this wakes all keepers
                api.request("DELETE", "/api/v1/namespaces/default/services/kubernetes")
                wait_for("it is back", lambda api=api: api.get("/api/v1/namespaces/default/services/kubernetes"))
            assert await _contents(store) == before
            await _migrates_each_way(old, new, store)
        finally:
            await store.close()


async def _contents(store: Store) -> dict[str, int]:
    """Returns key -> when it last changed. The status of a FlowSchema comes in its own time, and does not count."""
    return {
        kv.key: orjson.loads(kv.value)["metadata"]["generation"] if "/flowschemas/" in kv.key else kv.mod_revision
        for kv in (await store.range("/registry/")).kvs
        if kv.key.split("/")[3] not in ("services", "ipaddresses")
    }


async def _migrates_each_way(old: AdminApi, new: AdminApi, store: Store) -> None:
    name, widgets = f"widgets.{GROUP}", f"/apis/{GROUP}/v1/namespaces/default/widgets"
    old.request("POST", DEFINITIONS, definition(version("v1"), version("v2", storage=False)))
    made = wait_for("it is served", lambda: new.request("POST", widgets, widget("w")))
    before = {name: wait_for("it is listed", lambda: storage.versions(new).get(name))[1]}
    for wanted in ("v2", "v1"):
        versions = [version(each, storage=each == wanted) for each in ("v1", "v2")]
        old.request("PATCH", f"{DEFINITIONS}/{name}", {"spec": {"versions": versions}})
        assert wait_for("it is migrated", lambda: storage.migrate(new, before)) == [name]
        (kv,) = (await store.range(f"/registry/{GROUP}/")).kvs
        assert orjson.loads(kv.value)["apiVersion"] == f"{GROUP}/{wanted}"
        before[name] = storage.versions(new)[name][1]
    assert wait_for("both serve it", lambda: old.get(f"{widgets}/w"))["spec"] == made["spec"]


async def test_the_etcd_of_a_newer_navarch_is_refused(tmp_path: Path) -> None:
    authority = Authority.new("ca").pem
    async with etcd(tmp_path) as running:
        store = await open_own(running.address, authority, RealWorld())
        assert await store.get(FORMAT)
        await store.commit([Write(FORMAT, b"99")])
        await store.close()
        with pytest.raises(ConnectionError, match="has format 99"):
            await open_own(running.address, authority, RealWorld())
