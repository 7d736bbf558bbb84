"""The SQLite file: a log with a row for each change, found by key or by revision. Everything here blocks;
`sqlite.SqliteStore` calls it on its threads.

SQLite believes what the disk returns, so three things are added. Each row has a checksum, which every read verifies. The one row
of `state` has the sum of them all, which shows rows that are lost. And a file beside the database names the last acknowledged
revision, since SQLite takes a damaged write-ahead log for one that ends there.
"""

from __future__ import annotations

import fcntl
import os
import sqlite3
import struct
from collections.abc import Generator, Sequence
from contextlib import closing, contextmanager, suppress
from io import TextIOWrapper
from pathlib import Path
from typing import Any, NamedTuple
from zlib import crc32

from navarch.store.interface import KV, ClosedError, DamagedError, Event, Page, UnavailableError

FORMAT = 3
SCHEMA = (
    "CREATE TABLE log (id INTEGER PRIMARY KEY, checksum INTEGER, key TEXT, created INTEGER, previous INTEGER,"
    " note BLOB, value BLOB)",
    "CREATE INDEX log_by_key ON log (key)",
    "CREATE INDEX log_of_deletes ON log (id) WHERE value IS NULL",
    "CREATE TABLE state (revision INTEGER, compacted INTEGER, total INTEGER)",
)
"""`total` is the sum of `revision`, `compacted` and all checksums."""
ROWS_PER_REVISION = 1 << 20
"""A row's id is its revision times this, plus its place in the commit: revisions need no index."""
ROWS_PER_STATEMENT = 32
ROW_OVERHEAD = 40
NEWEST = "SELECT key, max(id) AS id FROM log WHERE key >= ? AND key < ? AND id < ? GROUP BY key"
"""Answered by the index alone, in its order: a page costs what is in it, not what is in the table."""
PAGE = f"SELECT newest.key, log.* FROM ({NEWEST} ORDER BY key LIMIT ?) AS newest LEFT JOIN log USING (id)"
COUNT = f"SELECT count(*) FROM ({NEWEST}) WHERE id NOT IN (SELECT id FROM log WHERE value IS NULL)"
SIZE = f"{ROW_OVERHEAD} + 2 * length(key) + length(note) + coalesce(length(value), 0)"
PROBE = f"PRAGMA user_version = {FORMAT}"
"""Writes a page and changes nothing."""
DISK_ERRORS = ("IOERR", "CANTOPEN", "READONLY", "BUSY", "LOCKED", "PERM", "PROTOCOL")
_NUMBERS = struct.Struct("<5q")
_TWICE = struct.Struct("<2q")


class Head(NamedTuple):
    """The newest accepted state of a key that exists: durable or about to be."""

    row: int
    created: int
    revision: int
    size: int


class Row(NamedTuple):
    """One key's change. `previous` is the id of the row that it supersedes, or 0."""

    id: int
    key: str
    created: int
    previous: int
    note: bytes
    value: bytes | None

    @property
    def revision(self) -> int:
        return self.id // ROWS_PER_REVISION

    @property
    def size(self) -> int:
        """About what it takes in table and index, as `SIZE` counts."""
        return ROW_OVERHEAD + 2 * len(self.key) + len(self.note) + len(self.value or b"")

    def checksum(self) -> int:
        row_id, key, created, previous, note, value = self
        numbers = _NUMBERS.pack(row_id, created, previous, len(note), -1 if value is None else len(value))
        return crc32(b"" if value is None else value, crc32(numbers + note + key.encode()))

    def kv(self) -> KV | None:
        return None if self.value is None else KV(self.key, self.value, self.created, self.revision)


class Summary(NamedTuple):
    """A file's content, as far as writes are judged by it."""

    revision: int
    compacted: int
    heads: dict[str, Head]
    live_bytes: int
    history_bytes: int


class DiskFullError(UnavailableError):
    """The disk is full."""


class MismatchError(Exception):
    """The file does not hold what was written to it."""


# -- opening


def connect(path: Path) -> sqlite3.Connection:
    connection = sqlite3.connect(path, isolation_level=None, check_same_thread=False)
    connection.executescript(
        "PRAGMA page_size = 8192; PRAGMA auto_vacuum = INCREMENTAL; PRAGMA journal_mode = WAL;"
        "PRAGMA synchronous = FULL; PRAGMA busy_timeout = 10000; PRAGMA journal_size_limit = 16777216;"
        "PRAGMA cache_size = -8000; PRAGMA cell_size_check = ON;"
    )
    return connection


def connect_to_read(path: Path) -> sqlite3.Connection:
    address = f"{path.absolute().as_uri()}?mode=ro"
    return sqlite3.connect(address, uri=True, isolation_level=None, check_same_thread=False)


@contextmanager
def reading(path: Path) -> Generator[sqlite3.Connection]:
    """Shows the file as it is at one moment, while others may write. Raises UnavailableError."""
    with explained(path), closing(connect_to_read(path)) as connection:
        connection.execute("BEGIN")
        yield connection


@contextmanager
def writing(connection: sqlite3.Connection) -> Generator[None]:
    """A transaction, which is durable when the block has ended."""
    connection.execute("BEGIN IMMEDIATE")
    with connection:
        yield


@contextmanager
def explained(path: Path) -> Generator[None]:
    """Turns what goes wrong with the file into UnavailableError or DamagedError, which say what to do."""
    try:
        yield
    except MismatchError as error:
        raise DamagedError(str(path), str(error)) from None
    except (sqlite3.Error, UnicodeDecodeError) as error:
        code = getattr(error, "sqlite_errorname", "").removeprefix("SQLITE_")
        if code == "FULL":
            raise DiskFullError(f"the disk of {path} is full; free some space there") from None
        if code.startswith(DISK_ERRORS):
            raise UnavailableError(f"{path}: {error}; check its disk (df, dmesg) and its permissions") from None
        raise DamagedError(str(path), "SQLite cannot read it") from None  # its own words may quote a secret


def exclusive(path: Path) -> TextIOWrapper:
    """Holds the file for this process. Raises ClosedError where another has it."""
    lock = open(path.with_name(path.name + ".lock"), "w")  # noqa: SIM115 - held as long as the store
    try:
        fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except OSError:
        lock.close()
        raise ClosedError(f"{path} is open in another process") from None
    return lock


def format_of(connection: sqlite3.Connection) -> int:
    """Returns 0 for a new file, and 2 for one from before files had a number."""
    if connection.execute("SELECT 1 FROM sqlite_master WHERE name = 'meta'").fetchone():
        return 2
    return connection.execute("PRAGMA user_version").fetchone()[0]


def create(connection: sqlite3.Connection, revision: int = 1, compacted: int = 1) -> None:
    """Makes the tables, in the caller's transaction."""
    for statement in (*SCHEMA, PROBE):
        connection.execute(statement)
    connection.execute("INSERT INTO state VALUES (?, ?, ?)", (revision, compacted, revision + compacted))


def prepare(connection: sqlite3.Connection, path: Path) -> None:
    """Gives a new file its tables. In an old one, syncs what a killed process has written: it is about to be shown."""
    if not format_of(connection):
        with writing(connection):
            create(connection)
    with suppress(FileNotFoundError), open(f"{path}-wal", "rb") as wal:
        os.fsync(wal)


# -- the last acknowledged revision


def mark_of(path: Path) -> Path:
    """Names the file that has the last acknowledged revision, until the store is closed. It is never synced, so it may lag."""
    return path.with_name(path.name + "-acknowledged")


def write_mark(descriptor: int, revision: int) -> None:
    with suppress(OSError):
        os.pwrite(descriptor, _TWICE.pack(revision, revision), 0)


def _read_mark(path: Path) -> int:
    with suppress(FileNotFoundError, struct.error):
        return min(_TWICE.unpack(mark_of(path).read_bytes()))
    return 0


# -- verifying


def _verified(columns: Sequence[Any]) -> Row:
    row = Row(columns[0], *columns[2:])
    try:
        if row.checksum() == columns[1]:
            return row
    except (TypeError, AttributeError, struct.error):  # a column has changed its type, or a join found nothing
        pass
    raise MismatchError(f"revision {row.revision} fails its checksum" if row.id else "a row is missing")


def verify_structure(connection: sqlite3.Connection, path: Path) -> tuple[int, int]:
    """Verifies all but the content of rows, as a transaction's first read. Returns the newest and the compacted revision."""
    acknowledged = _read_mark(path)
    if not (number := format_of(connection)):
        raise MismatchError("it is empty, or no store of Navarch's")
    if number != FORMAT:
        raise UnavailableError(
            f"{path} has format {number}, and this Navarch reads {FORMAT}; starting its cluster converts an older one"
        )
    if not {sql for (sql,) in connection.execute("SELECT sql FROM sqlite_master")} >= set(SCHEMA):
        raise MismatchError("its tables have changed")
    if connection.execute("PRAGMA integrity_check(1)").fetchall() != [("ok",)]:
        raise MismatchError("its pages or indexes contradict each other")
    balanced = "total = revision + compacted + (SELECT coalesce(sum(checksum), 0) FROM log)"
    match connection.execute(f"SELECT revision, compacted FROM state WHERE {balanced}").fetchall():
        case [(int(revision), int(compacted))] if revision >= acknowledged:
            return revision, compacted
        case [(int(revision), int())]:
            lost = f"the acknowledged revisions {revision + 1} to {acknowledged} are lost"
            raise MismatchError(f"{lost} (to go on without them, remove {mark_of(path)})")
        case _:
            raise MismatchError("its checksums do not add up, so rows are lost or changed")


def rows_after(connection: sqlite3.Connection, row_id: int, limit: int) -> list[Row]:
    found = connection.execute("SELECT * FROM log WHERE id > ? ORDER BY id LIMIT ?", (row_id, limit))
    return list(map(_verified, found.fetchall()))


def summary(path: Path) -> Summary:
    """Reads and verifies the whole file, which may be in use. Raises UnavailableError."""
    heads: dict[str, Head] = {}
    total = 0
    with reading(path) as connection:
        revision, compacted = verify_structure(connection, path)
        for row in map(_verified, connection.execute("SELECT * FROM log ORDER BY id")):
            total += (size := row.size)
            if row.value is None:
                heads.pop(row.key, None)
            else:
                heads[row.key] = Head(row.id, row.created, row.revision, size)
    live = sum(head.size for head in heads.values())
    return Summary(revision, compacted, heads, live, total - live)


# -- reading


def read(
    connection: sqlite3.Connection, first: str, end: str, at: int, limit: int, counted: bool
) -> tuple[list[KV], int]:
    """Keys from `first` to before `end` as of revision `at`, and how many follow them."""
    kvs: list[KV] = []
    start, wanted = first, limit + 1 if limit else -1
    while True:
        newest = connection.execute(PAGE, (start, end, first_row(at + 1), wanted)).fetchall()
        for key, *columns in newest:
            row = _verified(columns)
            if row.key != key or key < start:
                raise MismatchError("its index contradicts its rows")
            start = key + "\0"
            if kv := row.kv():
                kvs.append(kv)
        if not limit or len(kvs) > limit or len(newest) < wanted:
            break
    if not limit or len(kvs) <= limit:
        return kvs, 0
    if not counted:
        return kvs[:limit], 1
    return kvs[:limit], connection.execute(COUNT, (kvs[limit].key, end, first_row(at + 1))).fetchone()[0]


def snapshot(path: Path, limit: int) -> Generator[Page]:
    """Yields everything at the newest revision, verified and in pages, while another process may write and compact the file."""
    with reading(path) as connection:
        revision, start = verify_structure(connection, path)[0], ""
        while True:
            page = Page(revision, *read(connection, start, after(""), revision, limit, counted=False))
            yield page
            if not page.remaining:
                return
            start = page.kvs[-1].key + "\0"


def past(connection: sqlite3.Connection, prefix: str, first: int, last: int) -> list[Event]:
    """The events of revisions `first` to `last`."""
    found = connection.execute(
        "SELECT * FROM log NOT INDEXED WHERE id >= ? AND id < ? AND key >= ? AND key < ? ORDER BY id",
        (first_row(first), first_row(last + 1), prefix, after(prefix)),
    )
    return _events(connection, list(map(_verified, found.fetchall())))


def _events(connection: sqlite3.Connection, rows: Sequence[Row]) -> list[Event]:
    previous: dict[int, KV | None] = {}
    if wanted := [row.previous for row in rows if row.previous]:
        found = connection.execute("SELECT * FROM log WHERE id IN (SELECT value FROM json_each(?))", (str(wanted),))
        previous = {row.id: row.kv() for row in map(_verified, found.fetchall())}
        if len(previous) != len(wanted):
            raise MismatchError("a row is missing")
    return [Event(row.revision, row.key, row.value, previous.get(row.previous), row.note) for row in rows]


# -- writing


def append(connection: sqlite3.Connection, groups: Sequence[Sequence[Row]]) -> list[Event]:
    """Writes all rows durably, or none. Returns their events."""
    rows = [row for group in groups for row in group]
    if not rows:
        return []
    with writing(connection):
        insert(connection, rows)
        return _events(connection, rows)


def insert(connection: sqlite3.Connection, rows: Sequence[Row]) -> None:
    """Adds rows in the caller's transaction, many with one statement: each makes the thread wait for the interpreter."""
    total = 0
    for start in range(0, len(rows), ROWS_PER_STATEMENT):
        some = rows[start : start + ROWS_PER_STATEMENT]
        values: list[object] = []
        for row in some:
            total += (checksum := row.checksum())
            values += (row.id, checksum, *row[1:])
        # OR FAIL spares SQLite a journal for the statement; the whole transaction is rolled back anyway.
        connection.execute("INSERT OR FAIL INTO log VALUES " + ",".join(["(?,?,?,?,?,?,?)"] * len(some)), values)
    connection.execute(
        "UPDATE state SET revision = max(revision, :new), total = total + :added + max(:new - revision, 0)",
        {"new": rows[-1].revision, "added": total},
    )


def compact(connection: sqlite3.Connection, revision: int) -> int:
    """Deletes what was superseded or deleted at `revision`, and gives the space back. Returns the size of those rows."""
    span = "new.id >= :first AND new.id < :end"
    dead = (
        f"log WHERE id IN (SELECT previous FROM log new WHERE {span}"
        f" UNION ALL SELECT id FROM log new WHERE {span} AND value IS NULL)"
    )
    astray = (
        "SELECT 1 FROM log new LEFT JOIN log old ON old.id = new.previous AND old.id < new.id"
        f" WHERE {span} AND new.previous AND old.key IS NOT new.key"
    )
    with writing(connection):
        (before,) = connection.execute("SELECT compacted FROM state").fetchone()
        ends = {"first": first_row(before + 1), "end": first_row(revision + 1)}
        if connection.execute(astray, ends).fetchall():
            raise MismatchError("a row is missing")
        total, size = connection.execute(f"SELECT sum(checksum), sum({SIZE}) FROM {dead}", ends).fetchone()
        connection.execute(f"DELETE FROM {dead}", ends)
        change = revision - before - (total or 0)
        connection.execute("UPDATE state SET compacted = ?, total = total + ?", (revision, change))
    if size:
        shrink(connection)
    return size or 0


def shrink(connection: sqlite3.Connection) -> None:
    """Gives free pages and the write-ahead log back to the disk. It waits for no long reader, since writes wait for it."""
    connection.executescript(
        "PRAGMA incremental_vacuum; PRAGMA busy_timeout = 20; PRAGMA wal_checkpoint(TRUNCATE); PRAGMA busy_timeout = 10000;"
    )


def first_row(revision: int) -> int:
    return revision * ROWS_PER_REVISION


def after(prefix: str) -> str:
    """The first key that sorts after every key with the prefix."""
    return prefix[:-1] + chr(ord(prefix[-1]) + 1) if prefix else "\U0010ffff"
