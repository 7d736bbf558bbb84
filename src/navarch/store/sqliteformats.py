"""Converts the SQLite file between formats. Each step is one transaction, and does nothing where it was done before."""

from __future__ import annotations

from contextlib import closing
from pathlib import Path

from navarch.store import sqlitefile
from navarch.store.sqlitefile import ROWS_PER_REVISION, Row

_NEW_IDS = f"""
INSERT INTO ids SELECT id, revision * {ROWS_PER_REVISION} + row_number() OVER (PARTITION BY revision ORDER BY id) - 1 FROM old
"""
_OLD_ROWS = """
SELECT own.new, key, created, coalesce(other.new, 0), X'', value
FROM old JOIN ids own USING (id) LEFT JOIN ids other ON other.id = previous ORDER BY old.id
"""
_BACK_TO_2 = f"""
BEGIN IMMEDIATE;
ALTER TABLE log RENAME TO newer;
CREATE TABLE log (
    id INTEGER PRIMARY KEY, revision INTEGER NOT NULL, key TEXT NOT NULL, value BLOB,
    created INTEGER NOT NULL, previous INTEGER NOT NULL
);
CREATE TABLE meta (name TEXT PRIMARY KEY, value INTEGER NOT NULL) WITHOUT ROWID;
INSERT INTO log SELECT id, id / {ROWS_PER_REVISION}, key, value, created, previous FROM newer;
INSERT INTO meta SELECT 'revision', revision FROM state UNION SELECT 'compacted', compacted FROM state;
DROP TABLE newer;
DROP TABLE state;
PRAGMA user_version = 0;
COMMIT;
"""
"""A Navarch of format 2 makes its indexes when it opens the file."""


def add_checksums(path: Path) -> None:
    """Converts from format 2 to 3. Raises UnavailableError."""
    with sqlitefile.explained(path), closing(sqlitefile.connect(path)) as connection:
        if sqlitefile.format_of(connection) != 2:
            return
        with sqlitefile.writing(connection):
            meta = dict(connection.execute("SELECT name, value FROM meta").fetchall())
            connection.execute("ALTER TABLE log RENAME TO old")
            for index in ("log_by_key", "log_of_deletes"):
                connection.execute(f"DROP INDEX IF EXISTS {index}")
            sqlitefile.create(connection, meta.get("revision", 1), meta.get("compacted", 1))
            connection.execute("CREATE TABLE ids (id INTEGER PRIMARY KEY, new INTEGER)")
            connection.execute(_NEW_IDS)
            old = connection.execute(_OLD_ROWS)
            while rows := old.fetchmany(sqlitefile.ROWS_PER_STATEMENT):
                sqlitefile.insert(connection, [Row(*row) for row in rows])
            for table in ("old", "ids", "meta"):
                connection.execute(f"DROP TABLE {table}")
        sqlitefile.shrink(connection)


def drop_checksums(path: Path) -> None:
    """Converts from format 3 to 2, which has no notes. Raises UnavailableError, also for damage that format 2 would hide."""
    with sqlitefile.explained(path), closing(sqlitefile.connect(path)) as connection:
        if sqlitefile.format_of(connection) not in (0, 2):
            sqlitefile.summary(path)
            sqlitefile.mark_of(path).unlink(missing_ok=True)
            connection.executescript(_BACK_TO_2)
            sqlitefile.shrink(connection)
