"""The API server's disk fails for a while: it says so, answers reads, loses nothing, and goes on when the disk does."""

from __future__ import annotations

import asyncio
import os
import resource
import subprocess
import sys
from collections.abc import Callable, Generator
from pathlib import Path

import pytest
import yaml
from tests.support.harness import wait_for
from tests.support.restarts import Server

from navarch.client.http import HttpClient
from navarch.client.resources import CONFIG_MAPS
from navarch.cluster import lifecycle
from navarch.cluster.adminapi import AdminApi
from navarch.machinery.errors import StatusError

NS = "default"
BODY = "x" * 20_000


@pytest.fixture
def small_disk(tmp_path: Path) -> Generator[int]:
    """The process that holds a mount namespace in which `tmp_path` is a file system of 24 MB."""
    script = f"mount -t tmpfs -o size=24m none {tmp_path} && touch {tmp_path}/mounted && exec sleep 600"
    holder = subprocess.Popen(["unshare", "--mount", "sh", "-c", script])
    try:
        wait_for("the file system", Path(f"/proc/{holder.pid}/root{tmp_path}/mounted").exists, 10)
        yield holder.pid
    finally:
        holder.kill()
        holder.wait()


def fill(filler: Path, but: int = 0) -> None:
    """Leaves so many bytes of its disk free."""
    with filler.open("wb", buffering=0) as file:
        try:
            while True:
                file.write(bytes(1 << 20))
        except OSError:
            file.truncate(file.tell() - but)


async def create(client: HttpClient, name: str) -> None:
    await client.create(CONFIG_MAPS, {"metadata": {"name": name}, "data": {"a": BODY}}, NS)


async def names(client: HttpClient) -> set[str]:
    return {item["metadata"]["name"] for item in (await client.list(CONFIG_MAPS, NS)).items}


async def is_ready(client: HttpClient) -> bool:
    try:
        return await client.raw("GET", "/readyz") == "ok"
    except StatusError:
        return False


async def ride_out(server: Server, fail: Callable[[], None], heal: Callable[[], None]) -> None:
    """Writes before, while and after the disk takes nothing, and looks once more when the server was killed."""
    await server.start()
    client = HttpClient.from_kubeconfig(server.kubeconfig)
    await create(client, "before")
    made = {"before"}
    fail()
    async with asyncio.timeout(30):
        while True:
            name = f"during-{len(made)}"
            try:
                await create(client, name)
            except StatusError as error:
                assert (error.code, error.reason) == (500, "ServerTimeout")
                break
            made.add(name)
    for check in ("/readyz/etcd", "/livez/etcd"):
        with pytest.raises(StatusError):
            await client.raw("GET", check)
    assert made <= await names(client)
    told = await asyncio.to_thread(lifecycle.served, AdminApi(yaml.safe_load(server.kubeconfig.read_text())))
    assert "check its disk" in told["store"] or "free some space" in told["store"]
    heal()
    async with asyncio.timeout(30):
        while not await is_ready(client):
            await asyncio.sleep(0.05)
    await create(client, "after")
    made.add("after")
    if name not in await names(client):
        await create(client, name)
    made.add(name)
    await client.close()
    server.kill()
    await server.start()
    client = HttpClient.from_kubeconfig(server.kubeconfig)
    assert made <= await names(client)
    await client.close()
    server.kill()


async def test_a_disk_that_fails_for_a_while(tmp_path: Path) -> None:
    server = Server(tmp_path)

    def limit(size: int) -> None:
        assert server.process and server.process.pid
        resource.prlimit(server.process.pid, resource.RLIMIT_FSIZE, (size, resource.RLIM_INFINITY))

    await ride_out(server, lambda: limit(0), lambda: limit(resource.RLIM_INFINITY))


@pytest.mark.skipif(os.getuid() != 0, reason="mounts a file system")
async def test_a_disk_that_is_full_for_a_while(tmp_path: Path, small_disk: int) -> None:
    server = Server(tmp_path, namespace=small_disk)
    filler = server.directory / "filler"
    await ride_out(server, lambda: fill(filler), filler.unlink)


@pytest.mark.slow
@pytest.mark.skipif(os.getuid() != 0, reason="mounts a file system")
async def test_backups_and_copies_onto_a_full_disk(tmp_path: Path, small_disk: int) -> None:
    server = Server(tmp_path / "data", namespace=small_disk)
    server.directory.mkdir()
    filler, data = server.directory.with_name("filler"), "--data-dir=data"
    backups = "backups", "--key-file=key"

    def navarch(*words: str) -> subprocess.CompletedProcess[str]:
        within = "nsenter", f"--mount=/proc/{small_disk}/ns/mnt", "env", f"--chdir={tmp_path}"
        command = [*within, sys.executable, "-m", "navarch.cli.main", *words]
        return subprocess.run(command, capture_output=True, text=True, check=False, timeout=200)

    async def start_and_create(name: str) -> set[str]:
        try:
            await server.start()
            await create(client := HttpClient.from_kubeconfig(server.kubeconfig), name)
            found = await names(client)
            await client.close()
            return found
        finally:
            server.kill()

    await start_and_create("before")
    navarch("backup", "create", *backups, data).check_returncode()
    await start_and_create("since")
    for words, free in (
        (("backup", "create", *backups, data, "--full", "--keep=1"), 8_000),
        (("backup", "restore", *backups, data, "--replace"), 100_000),
        (("store", "copy", "data/store.db", "copy.db"), 100_000),
    ):
        fill(filler, but=free)
        done = navarch(*words)
        assert done.returncode == 1 and done.stderr.count("\n") == 1 and "free some space" in done.stderr, done
    filler.unlink()
    assert "whole" in navarch("backup", "verify", *backups).stdout
    assert await start_and_create("after") == {"before", "since", "after"}
