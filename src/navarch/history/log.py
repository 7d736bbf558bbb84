"""The log's file: for each change, who made it, and the value that it replaced.

It is an undo log. A key's value at some revision is what the next change replaced, or else what the store still has. Values are
as they lay in the store, so sealed ones stay sealed. Everything here blocks; any number of processes may use one file.
"""

from __future__ import annotations

import sqlite3
from collections.abc import Iterable, Sequence
from contextlib import closing
from pathlib import Path
from typing import Any, Literal, NamedTuple

import orjson

from navarch.history.config import HistoryConfig
from navarch.machinery.clock import rfc3339
from navarch.store.interface import KV, PURGE, Event

OBJECTS = "/registry/"
"""Only keys below it have a past. Others are the store's own, or a guest's at its socket, whose Secrets no purge would find."""
UNLOGGED = ("/registry/coordination.k8s.io/leases/", "/registry/core/events/")
"""Prefixes of keys without a past. Heartbeats would push out what people look for."""
SECRETS = "/registry/core/secrets/"
NEWEST = 2**63 - 1
ROWS_AT_ONCE = 256
"""Each statement waits for the interpreter's lock once, so it takes many rows."""
SCHEMA = """
PRAGMA auto_vacuum = INCREMENTAL;
PRAGMA journal_mode = WAL;
PRAGMA synchronous = NORMAL;
PRAGMA secure_delete = ON;
PRAGMA journal_size_limit = 4194304;
CREATE TABLE IF NOT EXISTS span (first INTEGER, time REAL, last INTEGER);
CREATE TABLE IF NOT EXISTS changes (
    revision INTEGER, key TEXT, action TEXT, time REAL, user TEXT, manager TEXT, session TEXT,
    old_created INTEGER, old_modified INTEGER, old_value BLOB
);
CREATE INDEX IF NOT EXISTS by_key ON changes (key, revision);
"""
"""Rows are added in the order of their revisions, so `rowid` sorts by revision."""


class NotKeptError(Exception):
    """The log cannot tell what was asked; the message says why."""


class Span(NamedTuple):
    """The log has every change after revision `first`, which was current at `time`, up to `last`. Older ones lie before a gap."""

    first: int
    time: float
    last: int

    def too_old(self) -> NotKeptError:
        return NotKeptError(
            f"history is complete only since {rfc3339(self.time)} (revision {self.first}); `start` names that moment"
        )


class Change(NamedTuple):
    row: int
    """Its place in the file."""
    revision: int
    key: str
    action: Literal["create", "update", "terminate", "delete"]
    """`terminate` is a deletion that has to wait, for finalizers or for a pod's end."""
    time: float
    user: str
    """Empty where the server wrote by itself."""
    manager: str
    session: str


class Filter(NamedTuple):
    """Selects changes. What is empty selects all."""

    keys: str = "/"
    """A key, or a prefix that ends in a slash."""
    after: int = 0
    until: int = NEWEST
    user: str = ""
    session: str = ""
    """Its beginning is enough."""


class Replaced(NamedTuple):
    """A key's state before a change. The revisions are 0 if there was none; otherwise a missing value was purged."""

    created: int
    modified: int
    value: bytes | None


class Rollback(NamedTuple):
    """The values that turn a store's content into that of an earlier revision."""

    values: dict[str, KV | None]
    """By key; None where it did not exist."""
    purged: list[str]
    """Keys that existed, with values that are forgotten."""


class Log:
    """An open file. Raises sqlite3.Error and OSError."""

    def __init__(self, file: Path, *, writable: bool = False) -> None:
        if writable and not file.exists():
            file.touch(0o600)
        self._db = sqlite3.connect(f"{file.absolute().as_uri()}?mode={'rw' if writable else 'ro'}", uri=True)
        try:
            self._db.executescript(SCHEMA if writable else "BEGIN")  # a reader sees one moment
        except sqlite3.Error:
            self.close()
            raise

    def close(self) -> None:
        self._db.close()

    # -- reading

    def span(self) -> Span:
        return Span._make(self._db.execute("SELECT * FROM span").fetchone() or (0, 0.0, 0))

    def has_gap(self) -> bool:
        """Whether some of its changes lie before a time that it has missed."""
        (oldest,) = self._db.execute("SELECT revision FROM changes ORDER BY rowid LIMIT 1").fetchone() or (NEWEST,)
        return oldest < self.span().first

    def revision_at(self, time: float) -> int:
        """Returns the revision that was current at a time. Raises NotKeptError."""
        span = self.span()
        if time < span.time:
            raise span.too_old()
        query = "SELECT revision FROM changes WHERE time <= ? ORDER BY rowid DESC LIMIT 1"
        (revision,) = self._db.execute(query, (time,)).fetchone() or (0,)
        return max(revision, span.first)

    def changes(self, wanted: Filter, limit: int, before_row: int = NEWEST) -> list[Change]:
        """Returns the newest changes that a filter selects, newest first."""
        query = f"""
            SELECT rowid AS row, revision, key, action, time, user, manager, session FROM changes
            WHERE {_matching(wanted.keys)} AND rowid < :row AND revision > :after AND revision <= :until
                AND :user IN ('', user) AND substr(session, 1, length(:session)) = :session
            ORDER BY rowid DESC LIMIT :limit"""
        # As one row, for the reason given at ROWS_AT_ONCE
        whole = f"SELECT json_group_array(json_array({', '.join(Change._fields)})) FROM ({query})"
        (rows,) = self._db.execute(whole, {**wanted._asdict(), "limit": limit, "row": before_row}).fetchone()
        return sorted(map(Change._make, orjson.loads(rows)), reverse=True)

    def replaced(self, key: str, after: int) -> Replaced | None:
        """Returns what the first change of a key after a revision replaced; None where there is no such change."""
        query = """
            SELECT old_created, old_modified, old_value FROM changes
            WHERE key = ? AND revision > ? ORDER BY revision LIMIT 1"""
        row = self._db.execute(query, (key, after)).fetchone()
        return Replaced(*row) if row else None

    def changed_keys(self, after: int, until: int) -> list[str]:
        query = "SELECT DISTINCT key FROM changes WHERE revision > ? AND revision <= ?"
        return [key for (key,) in self._db.execute(query, (after, until))]

    def rows(self, span: Span) -> Iterable[tuple[Any, ...]]:
        """Returns all that is kept of the changes in a span, for `load`."""
        query = "SELECT * FROM changes WHERE revision > ? AND revision <= ? ORDER BY rowid"
        return self._db.execute(query, (span.first, span.last))

    # -- writing

    def load(self, span: Span, rows: Iterable[tuple[Any, ...]]) -> None:
        """Fills a new log with the rows of another."""
        with self._db:
            self._db.executemany("INSERT INTO changes VALUES (?,?,?,?,?,?,?,?,?,?)", rows)
            self._db.execute("INSERT INTO span VALUES (?, ?, ?)", span)

    def start_from(self, file: Path) -> None:
        """Fills this log from another, which may be in use, unless it has begun already."""
        if not self.span().last and file.exists():
            with closing(Log(file)) as elder:
                self.load(span := elder.span(), elder.rows(span._replace(first=0)))

    def append(self, events: Sequence[Event], covered: Span, now: float, budget: HistoryConfig) -> None:
        """Adds the events of a span, and forgets what exceeds the budget. A span that does not join the log's leaves a gap."""
        purges: list[tuple[str, int]] = []
        with self._db:
            self._db.execute("BEGIN IMMEDIATE")
            span = self.span()
            if covered.first > span.last:
                purges.append((SECRETS, covered.first))  # somebody may have asked for it during the gap
                span = Span(covered.first, covered.time, covered.first)
            events = [event for event in events if event.revision > span.last]
            self._insert([event for event in events if event.key != PURGE], now)
            purges += [(e.value.decode(errors="replace"), e.revision) for e in events if e.key == PURGE and e.value]
            purged = sum(self._purge(keys, until) for keys, until in purges)
            span = self._trim(span, now - budget.seconds, budget.megabytes << 20)
            self._db.execute("DELETE FROM span")
            self._db.execute("INSERT INTO span VALUES (?, ?, ?)", span._replace(last=max(span.last, covered.last)))
        if self._pragma("freelist_count") * 4 > self._pragma("page_count"):
            self._db.executescript("PRAGMA incremental_vacuum")
        if purged:
            self._pragma("wal_checkpoint(TRUNCATE)")

    def clear(self) -> None:
        self._db.executescript("BEGIN; DELETE FROM changes; DELETE FROM span; COMMIT")

    def _insert(self, events: Sequence[Event], now: float) -> None:
        start, count = 0, ROWS_AT_ONCE
        while start < len(events):
            while start + count > len(events):
                count //= 4  # few sizes, since each is a statement to compile and keep
            values: list[Any] = []
            for event in events[start : start + count]:
                values += _row(event, now)
            self._db.execute(
                "INSERT OR FAIL INTO changes VALUES " + ",".join(["(?,?,?,?,?,?,?,?,?,?)"] * count), values
            )
            start += count

    def _purge(self, keys: str, until: int) -> int:
        where = f"{_matching(keys)} AND revision <= :until AND old_value IS NOT NULL"
        return self._db.execute(
            f"UPDATE changes SET old_value = NULL WHERE {where}", {"keys": keys, "until": until}
        ).rowcount

    def _trim(self, span: Span, oldest: float, size: int) -> Span:
        query = "SELECT rowid FROM changes WHERE time >= ? ORDER BY rowid LIMIT 1"
        (young,) = self._db.execute(query, (oldest,)).fetchone() or (NEWEST,)
        span = self._forget(span, young)
        while (self._pragma("page_count") - self._pragma("freelist_count")) * self._pragma("page_size") > size:
            query = "SELECT (SELECT min(rowid) FROM changes), (SELECT max(rowid) FROM changes)"
            first, last = self._db.execute(query).fetchone()
            if first is None:
                break
            span = self._forget(span, first + 1 + (last - first) // 50)
        return span

    def _forget(self, span: Span, before_row: int) -> Span:
        query = "SELECT revision, time FROM changes WHERE rowid < ? ORDER BY rowid DESC LIMIT 1"
        revision, time = self._db.execute(query, (before_row,)).fetchone() or (0, 0.0)
        self._db.execute("DELETE FROM changes WHERE rowid < ?", (before_row,))
        return Span(revision, time, span.last) if revision > span.first else span

    def _pragma(self, name: str) -> int:
        return self._db.execute(f"PRAGMA {name}").fetchone()[0]


def _matching(keys: str) -> str:
    return "substr(key, 1, length(:keys)) = :keys" if keys.endswith("/") else "key = :keys"


def _row(event: Event, now: float) -> tuple[Any, ...]:
    """Makes a row of an event, whose note is the JSON list of time, user, manager and session."""
    revision, key, value, old, note = event
    try:
        time, user, manager, session = orjson.loads(note)
    except (ValueError, TypeError):
        time, user, manager, session = now, "", "", ""
    if old is None:
        return revision, key, "create", time, user, manager, session, 0, 0, None
    action = "delete" if value is None else "update"
    if value and _is_terminating(value) and not _is_terminating(old.value):
        action = "terminate"
    return revision, key, action, time, user, manager, session, old.create_revision, old.mod_revision, old.value


def _is_terminating(value: bytes) -> bool:
    """Whether an object is being deleted. A sealed one does not show it."""
    try:
        return b'"deletionTimestamp"' in value and "deletionTimestamp" in orjson.loads(value)["metadata"]
    except (ValueError, LookupError, TypeError):
        return False


def rollback(file: Path, snapshot: int, revision: int) -> Rollback:
    """Returns what takes a store from the revision `snapshot` back to an earlier one, for all OBJECTS but the UNLOGGED.

    Raises NotKeptError; the log of a running server is up to a second behind its store."""
    with closing(Log(file)) as log:
        span = log.span()
        if revision < span.first:
            raise span.too_old()
        if snapshot > span.last:
            raise NotKeptError(f"history ends at revision {span.last}, before {snapshot}")
        found = Rollback({}, [])
        for key in log.changed_keys(revision, snapshot):
            old = log.replaced(key, revision)
            if old is None or not old.modified:
                found.values[key] = None
            elif old.value is None:
                found.purged.append(key)
            else:
                found.values[key] = KV(key, old.value, old.created, old.modified)
        return found
