"""The SQLite file: a log with a row for each change, found by key or by revision. Everything here works on a connection and
blocks; `sqlite.SqliteStore` calls it on its threads."""

from __future__ import annotations

import fcntl
import sqlite3
from collections.abc import Generator, Sequence
from contextlib import closing
from io import TextIOWrapper
from pathlib import Path
from typing import NamedTuple

from navarch.store.interface import KV, ClosedError, Event, Page

SCHEMA = """
CREATE TABLE IF NOT EXISTS log (
    id INTEGER PRIMARY KEY,
    revision INTEGER NOT NULL,
    key TEXT NOT NULL,
    value BLOB,
    created INTEGER NOT NULL,
    previous INTEGER NOT NULL
);
CREATE INDEX IF NOT EXISTS log_by_key ON log (key, id);
CREATE INDEX IF NOT EXISTS log_by_revision ON log (revision);
CREATE INDEX IF NOT EXISTS log_of_deletes ON log (id) WHERE value IS NULL;
CREATE TABLE IF NOT EXISTS meta (name TEXT PRIMARY KEY, value INTEGER NOT NULL) WITHOUT ROWID;
"""
NEWEST_ROW = "SELECT id FROM log WHERE revision <= ? ORDER BY revision DESC, id DESC LIMIT 1"
NEWEST_ROWS = "SELECT key, max(id) FROM log WHERE key >= ? AND key < ? AND id <= ? GROUP BY key ORDER BY key"
"""Answered by the index alone, in its order: a page costs what is in it, not what is in the table."""
ROW = "SELECT key, value, created, revision FROM log WHERE id = ? AND value IS NOT NULL"
COUNT = """
SELECT count(*) - coalesce(sum(newest IN (SELECT id FROM log WHERE value IS NULL)), 0)
FROM (SELECT max(id) AS newest FROM log WHERE key >= ? AND key < ? AND id <= ? GROUP BY key)
"""
REVISION = """
SELECT max(coalesce((SELECT max(revision) FROM log), 1), coalesce((SELECT value FROM meta WHERE name = 'revision'), 1))
"""
TOTAL = "SELECT coalesce(sum(length(value) + length(key)), 0) FROM log"
PROBE = "INSERT INTO meta VALUES ('probe', 1) ON CONFLICT (name) DO UPDATE SET value = value + 1"


class Head(NamedTuple):
    """The newest accepted state of a key that exists: durable or about to be."""

    row: int
    created: int
    revision: int
    size: int


class Row(NamedTuple):
    """A log row to insert."""

    id: int
    revision: int
    key: str
    value: bytes | None
    created: int
    previous: int
    note: bytes


class Summary(NamedTuple):
    """A file's content, as far as writes are judged by it."""

    revision: int
    compacted: int
    next_row: int
    heads: dict[str, Head]
    live_bytes: int
    history_bytes: int


def connect(path: Path) -> sqlite3.Connection:
    connection = sqlite3.connect(path, isolation_level=None, check_same_thread=False, cached_statements=64)
    connection.executescript(
        "PRAGMA page_size = 8192; PRAGMA auto_vacuum = INCREMENTAL; PRAGMA journal_mode = WAL;"
        "PRAGMA synchronous = FULL; PRAGMA busy_timeout = 10000; PRAGMA journal_size_limit = 16777216;"
        "PRAGMA cache_size = -8000;"
    )
    return connection


def exclusive(path: Path) -> TextIOWrapper:
    """Holds the file for this process. Raises ClosedError where another has it."""
    lock = open(path.with_name(path.name + ".lock"), "w")  # noqa: SIM115 - held as long as the store
    try:
        fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except OSError:
        lock.close()
        raise ClosedError(f"{path} is open in another process") from None
    return lock


def summary(connection: sqlite3.Connection) -> Summary:
    """Reads every key, and no value."""
    meta = dict(connection.execute("SELECT name, value FROM meta").fetchall())
    row = connection.execute("SELECT max(id) FROM log").fetchone()[0]
    heads: dict[str, Head] = {}
    live_bytes = 0
    live = connection.execute(
        "SELECT key, id, created, revision, length(value) FROM log"
        " WHERE id IN (SELECT max(id) FROM log GROUP BY key) AND value IS NOT NULL"
    )
    for key, row_id, created, revision, size in live:
        heads[key] = Head(row_id, created, revision, size)
        live_bytes += size + len(key)
    total: int = connection.execute(TOTAL).fetchone()[0]
    return Summary(
        revision=connection.execute(REVISION).fetchone()[0],
        compacted=meta.get("compacted", 1),
        next_row=max(row or 0, meta.get("row", 0)) + 1,
        heads=heads,
        live_bytes=live_bytes,
        history_bytes=max(total - live_bytes, 0),
    )


def read(
    connection: sqlite3.Connection, first: str, end: str, at: int, limit: int, counted: bool
) -> tuple[list[KV], int]:
    """Keys from `first` to before `end` as of revision `at`, and how many follow them."""
    last = connection.execute(NEWEST_ROW, (at,)).fetchone()
    if last is None:
        return [], 0
    kvs: list[KV] = []
    start, wanted = first, limit + 1 if limit else -1
    while True:
        newest = connection.execute(f"{NEWEST_ROWS} LIMIT {wanted}", (start, end, *last)).fetchall()
        for _, row_id in newest:
            if row := connection.execute(ROW, (row_id,)).fetchone():
                kvs.append(KV(*row))
        if not limit or len(kvs) > limit or len(newest) < wanted:
            break
        start = newest[-1][0] + "\0"
    if not limit or len(kvs) <= limit:
        return kvs, 0
    if not counted:
        return kvs[:limit], 1
    rest = connection.execute(COUNT, (kvs[limit].key, end, *last)).fetchone()[0]
    return kvs[:limit], rest


def snapshot(path: Path, limit: int) -> Generator[Page]:
    """Yields everything at the newest revision, in pages, while another process may write and compact the file."""
    address = f"{path.absolute().as_uri()}?mode=ro"
    with closing(sqlite3.connect(address, uri=True, isolation_level=None, check_same_thread=False)) as connection:
        connection.execute("BEGIN")
        revision, start = connection.execute(REVISION).fetchone()[0], ""
        while True:
            page = Page(revision, *read(connection, start, after(""), revision, limit, counted=False))
            yield page
            if not page.remaining:
                return
            start = page.kvs[-1].key + "\0"


def past(connection: sqlite3.Connection, prefix: str, first: int, last: int) -> list[Event]:
    """The events of revisions `first` to `last`."""
    rows = connection.execute(
        "SELECT l.revision, l.key, l.value, p.key, p.value, p.created, p.revision FROM log l"
        " LEFT JOIN log p ON p.id = l.previous"
        " WHERE l.revision BETWEEN ? AND ? AND l.key >= ? AND l.key < ? ORDER BY l.id",
        (first, last, prefix, after(prefix)),
    )
    return [Event(r[0], r[1], r[2], KV(*r[3:]) if r[3] is not None else None) for r in rows]


def append(connection: sqlite3.Connection, groups: Sequence[Sequence[Row]]) -> list[Event]:
    """Writes all rows durably, or none. Returns their events."""
    connection.execute("BEGIN IMMEDIATE")
    try:
        events = [_insert(connection, row) for rows in groups for row in rows]
        connection.execute("COMMIT")
    except BaseException:
        connection.rollback()
        raise
    return events


def _insert(connection: sqlite3.Connection, row: Row) -> Event:
    previous: KV | None = None
    if row.previous:
        found = connection.execute("SELECT key, value, created, revision FROM log WHERE id = ?", (row.previous,))
        previous = KV(*found.fetchone())
    connection.execute("INSERT INTO log VALUES (?, ?, ?, ?, ?, ?)", row[:6])
    return Event(row.revision, row.key, row.value, previous, row.note)


def compact(connection: sqlite3.Connection, revision: int, newest: int) -> int:
    """Deletes what was superseded or deleted at `revision`, and gives the space back. Returns the bytes that are left."""
    connection.execute("BEGIN IMMEDIATE")
    try:
        connection.execute(
            "INSERT INTO meta VALUES ('compacted', ?1), ('revision', ?2), ('row', (SELECT max(id) FROM log))"
            " ON CONFLICT (name) DO UPDATE SET value = excluded.value",
            (revision, newest),
        )
        superseded = connection.execute(
            "DELETE FROM log WHERE id IN (SELECT previous FROM log WHERE revision <= ? AND previous > 0)", (revision,)
        ).rowcount
        tombstones = connection.execute("DELETE FROM log WHERE revision <= ? AND value IS NULL", (revision,)).rowcount
        connection.execute("COMMIT")
    except BaseException:
        connection.rollback()
        raise
    if superseded + tombstones:
        connection.executescript("PRAGMA incremental_vacuum; PRAGMA wal_checkpoint(TRUNCATE);")
    return connection.execute(TOTAL).fetchone()[0]


def after(prefix: str) -> str:
    """The first key that sorts after every key with the prefix."""
    return prefix[:-1] + chr(ord(prefix[-1]) + 1) if prefix else "\U0010ffff"
