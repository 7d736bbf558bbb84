"""The embedded store under power cuts, failing system calls and flipped bits. `script/suite durability` has the full counts."""

from __future__ import annotations

import asyncio
import os
import random
import re
import shutil
import sqlite3
import subprocess
import sys
from collections import Counter
from contextlib import closing
from pathlib import Path

import pytest
from tests.support import workload
from tests.support.power_cuts import RECORD, Call, Disk, calls_in
from tests.support.workload import FULL, figure, verify

from navarch.machinery.clock import RealWorld
from navarch.store import sqlitefile
from navarch.store.interface import DamagedError, UnavailableError, Write
from navarch.store.sqlite import SqliteStore
from navarch.store.sqlitemaintenance import SqliteMaintenance

pytestmark = pytest.mark.slow
WORKLOAD = (sys.executable, "-P", workload.__file__)
LAST = 150


def emptied(folder: Path) -> Path:
    shutil.rmtree(folder, ignore_errors=True)
    folder.mkdir()
    return folder


async def cut_power(calls: list[Call], folder: Path, cuts: int) -> None:
    chance = random.Random(1)
    moments = Counter(chance.choices(range(len(calls)), k=cuts))
    disk, acknowledged = Disk(folder / "live", chance), 0
    for moment, call in enumerate(calls):
        disk.apply(call)
        if call.name == "write" and call.data.startswith(b"revision "):
            acknowledged = int(call.data.split()[1])
        for _ in range(moments[moment]):
            disk.cut(emptied(folder / "cut"))
            await verify(folder / "cut/s.db", acknowledged)
    assert acknowledged == LAST


@pytest.mark.skipif(sys.platform != "linux", reason="needs strace")
async def test_power_cuts_lose_nothing(tmp_path: Path) -> None:
    command = [*RECORD, "-o", tmp_path / "trace", *WORKLOAD, tmp_path / "live/s.db", str(LAST)]
    subprocess.run(command, input=b"\n", stdout=subprocess.DEVNULL, check=True)
    calls, cuts = calls_in(tmp_path / "trace"), 600 if FULL else 60
    await cut_power(calls, tmp_path, cuts)
    with pytest.raises((AssertionError, DamagedError), match=r"lost|damaged"):  # the disk does forget
        await cut_power([call for call in calls if "sync" not in call.name], tmp_path, cuts)
    figure(f"{cuts} power cuts among {len(calls)} system calls: nothing lost, nothing damaged")


def traced(folder: Path, *options: str) -> tuple[int, str]:
    """Runs a commit, a compaction and a commit with strace on the writer thread. Returns what was acknowledged, and the trace."""
    pipe, trace = subprocess.PIPE, emptied(folder) / "trace"
    with subprocess.Popen([*WORKLOAD, folder / "s.db", "9"], stdin=pipe, stdout=pipe, text=True) as process:
        assert process.stdout
        thread = process.stdout.readline().split()[1]
        command = ["strace", "-p", thread, "-o", trace, "-etrace=%desc", *options]
        with subprocess.Popen(command, stderr=pipe, text=True) as tracer:
            try:
                assert tracer.stderr and "attached" in tracer.stderr.readline()
                said, _ = process.communicate("\n", timeout=60)
            finally:
                process.kill()
            tracer.communicate()
    return int(said.split()[-1]) if said else 0, trace.read_text()


@pytest.mark.skipif(sys.platform != "linux" or os.getuid() != 0, reason="attaches strace")
@pytest.mark.parametrize("fault", ["signal=KILL", "error=EIO", "error=ENOSPC"])
async def test_a_fault_at_each_of_the_syscalls(tmp_path: Path, fault: str) -> None:
    kills, folder = fault == "signal=KILL", tmp_path / "run"
    names = "pwrite64|pread64|ftruncate|fsync|fdatasync" + ("|fcntl|fstat|newfstatat|openat|close" if kills else "")
    counts = Counter(re.findall(rf"^({names})\(", traced(folder)[1], re.MULTILINE))
    points = [(name, number + 1) for name, count in counts.items() for number in range(count)]
    for name, number in points if FULL else random.Random(fault).sample(points, 6):
        acknowledged, trace = traced(folder, f"-einject={name}:{fault}:when={number}")
        assert ("killed by SIGKILL" if kills else "INJECTED") in trace
        assert kills or acknowledged == 9, "it has not healed"
        await verify(folder / "s.db", acknowledged)
    figure(f"{fault} at each of {len(points)} system calls: nothing lost, nothing damaged")


@pytest.fixture(scope="module")
def killed(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """The folder of a store that was not closed."""
    folder = tmp_path_factory.mktemp("killed")
    subprocess.run([*WORKLOAD, folder / "s.db", str(LAST)], input=b"\n", stdout=subprocess.DEVNULL, check=True)
    return folder


@pytest.mark.parametrize("where", ["database", "page headers", "write-ahead log"])
async def test_no_bit_flips_silently(killed: Path, tmp_path: Path, where: str) -> None:
    sound = shutil.copytree(killed, tmp_path / "sound")
    name = "s.db-wal" if where == "write-ahead log" else "s.db"
    if name == "s.db":
        await (await SqliteStore.open(sound / name, RealWorld())).close()
    content = (sound / name).read_bytes()
    places = [
        n
        for n, byte in enumerate(content)
        if (n % 8192 < (16 if n >= 8192 else 116) if where == "page headers" else byte)
    ]
    chance, flips, refused = random.Random(where), 800 if FULL else 60, 0
    for place in chance.choices(places, k=flips):
        folder = shutil.copytree(sound, emptied(tmp_path / "flipped"), dirs_exist_ok=True)
        flipped = bytearray(content)
        flipped[place] ^= 1 << chance.randrange(8)
        (folder / name).write_bytes(flipped)
        try:
            await verify(folder / "s.db", LAST)
        except UnavailableError as error:
            assert "s.db" in error.why
            refused += 1
    assert refused
    figure(f"{flips} bits flipped in the {where}: {refused} refused, {flips - refused} harmless, 0 silent")


@pytest.mark.parametrize(
    "damage",
    [
        "DELETE FROM log WHERE id = (SELECT min(id) FROM log)",
        "DELETE FROM log WHERE id = (SELECT max(id) FROM log)",
        "UPDATE log SET key = 'other' WHERE id = (SELECT min(id) FROM log)",
        "UPDATE log SET value = X'' WHERE value IS NULL",
        "UPDATE state SET compacted = 2",
        "DROP INDEX log_by_key",
    ],
)
async def test_rows_that_are_lost_or_changed_are_found(killed: Path, tmp_path: Path, damage: str) -> None:
    path = shutil.copytree(killed, tmp_path / "copy") / "s.db"
    store = await SqliteStore.open(path, RealWorld())
    await SqliteMaintenance(store).verify()
    with closing(sqlite3.connect(path)) as connection:
        connection.executescript(damage)
    with pytest.raises(DamagedError):
        await SqliteMaintenance(store).verify()
    with pytest.raises(UnavailableError, match="restore a backup"):
        await store.commit([Write("/a", b"1")])
    await store.close()
    with pytest.raises(DamagedError):
        await SqliteStore.open(path, RealWorld())


async def test_a_lost_write_ahead_log_is_refused_until_the_loss_is_accepted(killed: Path, tmp_path: Path) -> None:
    path = shutil.copytree(killed, tmp_path / "copy", ignore=shutil.ignore_patterns("*-wal")) / "s.db"
    for _ in range(2):
        with pytest.raises(DamagedError, match=f"to {LAST} are lost"):
            await verify(path, LAST)
    sqlitefile.mark_of(path).unlink()
    await verify(path, 2)


async def test_size_stays_within_the_objective(tmp_path: Path) -> None:
    objects, updates, length = (10_000, 1_000_000, 2000) if FULL else (100, 2000, 50_000)
    store = await SqliteStore.open(tmp_path / "s.db", RealWorld())
    chance, largest = random.Random(1), 0
    for _ in range(updates // 100):
        keys = [f"/registry/core/pods/default/pod-{chance.randrange(objects)}" for _ in range(100)]
        await asyncio.gather(
            *(store.commit([Write(key, bytes(int(length * chance.uniform(0.5, 1.5))))]) for key in keys)
        )
        largest = max(largest, sum(file.stat().st_size for file in tmp_path.iterdir()))
    await store.compact(store.revision)
    await store.commit([])
    (file,) = (await SqliteMaintenance(store).health()).replicas
    await store.close()
    sizes = f"{file.used >> 20} MiB live, {largest >> 20} MiB on disk at most, {file.size >> 20} MiB once compacted"
    figure(f"{updates:,} updates of {objects:,} objects: {sizes}; the objective is {file.objective >> 20} MiB")
    assert file.size < 2 * file.used and largest <= file.objective
