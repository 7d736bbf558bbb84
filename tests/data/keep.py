"""Keeps a data folder as text: `python tests/data/keep.py FOLDER tests/data/format-N`, once the folder's server has ended.

What every server makes anew at its start (roles, priority levels, API services), and events, are left out.
"""

from __future__ import annotations

import shutil
import sqlite3
import sys
from pathlib import Path

FILES = ("format.json", "cluster.json", "encryption.yaml")
MADE_ANEW = ("rbac.authorization.k8s.io/cluster", "flowcontrol.", "apiregistration.", "coordination.", "core/events")


def literal(value: object) -> str:
    """A value in SQL, readable where it is text."""
    if value is None or isinstance(value, int):
        return "NULL" if value is None else str(value)
    if isinstance(value, str):
        return "'" + value.replace("'", "''") + "'"
    assert isinstance(value, bytes)
    try:
        text = value.decode()
    except UnicodeDecodeError:
        text = ""
    return f"CAST({literal(text)} AS BLOB)" if text.isprintable() and text else f"X'{value.hex()}'"


def dump(database: Path) -> str:
    """The script that makes the database again."""
    connection = sqlite3.connect(database)
    lines = [f"{sql};" for (sql,) in connection.execute("SELECT sql FROM sqlite_master WHERE sql IS NOT NULL")]
    anew = tuple(f"/registry/{prefix}" for prefix in MADE_ANEW)
    lines.append(f"PRAGMA user_version = {connection.execute('PRAGMA user_version').fetchone()[0]};")
    rows = [("log", row) for row in connection.execute("SELECT * FROM log ORDER BY id") if not row[2].startswith(anew)]
    revisions = connection.execute("SELECT revision, compacted FROM state").fetchone()
    rows.append(("state", (*revisions, sum(revisions) + sum(row[1] for _, row in rows))))
    lines += [f"INSERT INTO {table} VALUES ({', '.join(map(literal, row))});" for table, row in rows]
    return "\n".join(lines) + "\n"


if __name__ == "__main__":
    source, target = map(Path, sys.argv[1:])
    target.mkdir(parents=True, exist_ok=True)
    (target / "store.sql").write_text(dump(source / "store.db"))
    for name in FILES:
        if (source / name).exists():
            shutil.copy(source / name, target)
