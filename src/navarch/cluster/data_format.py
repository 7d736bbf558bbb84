"""The format of a data folder: one number for all that Navarch keeps there (objects, keys, certificates, configuration).

A new number is due when an older Navarch would misread what this one writes. Then raise `CURRENT`, add the steps to
`MIGRATIONS` and `ROLLBACKS`, and keep a folder of the new format beside those in tests/data. `format.json` says which number a folder
has, and since which Navarch; folders from before there were numbers have format 1.
"""

from __future__ import annotations

import json  # what judges a machine before anything is installed imports this
from collections.abc import Callable, Generator, Mapping
from contextlib import contextmanager
from pathlib import Path
from typing import Any

from navarch import __version__
from navarch.cluster.errors import FormatError
from navarch.host.files import write_atomically

CURRENT = 3
FILE = "format.json"
DATABASE = "store.db"
BOX = "box"
"""The folder of AWS in a box."""
ETCD_VOTERS = "etcd-voters.json"
"""How many members of etcd on this machine have got their vote, where there are several."""
RESTORING = "restore-unfinished"
"""A file that is there while a folder may be half old and half restored."""
STORE_ELSEWHERE = "store-elsewhere"
"""A file that is there if `navarch apiserver` was last started on another store than the folder's own."""
WITHHELD = "withheld-pki"
"""Where an isolated copy keeps the authorities of its cluster, while it works with new ones."""


def _separate_nodes(folder: Path) -> None:
    """In format 2 a node has one identity, in a folder of its own, and the administrator is a bound group. The certificates that
    change are removed here, and made at the next start. `state.py` reads cluster.json in both forms."""
    if (folder / "cluster.json").exists():
        for name in (
            "admin",
            "apiserver",
            "apiserver-kubelet-client",
            "node",
            "kubelet",
            "kube-proxy",
            "local-volumes",
        ):
            for ending in ("crt", "key"):
                (folder / "pki" / f"{name}.{ending}").unlink(missing_ok=True)


def _add_checksums(folder: Path) -> None:
    """In format 3 each row of the store has a checksum, and the note of its commit."""
    from navarch.store import sqliteformats

    if (folder / DATABASE).exists():
        sqliteformats.add_checksums(folder / DATABASE)


def _drop_checksums(folder: Path) -> None:
    from navarch.store import sqliteformats

    if (folder / DATABASE).exists():
        sqliteformats.drop_checksums(folder / DATABASE)


ROLLBACKS: Mapping[int, Callable[[Path], None]] = {2: _drop_checksums}
"""Format -> brings a folder back to it from the next one."""
MIGRATIONS: Mapping[int, Callable[[Path], None]] = {1: _separate_nodes, 2: _add_checksums}
"""Format -> brings a folder from it to the next one. After a crash a step runs again, on what it has changed already."""


def check(folder: Path) -> int:
    """Returns the folder's format, and changes nothing. Raises FormatError where it is newer than this Navarch."""
    try:
        kept: Any = json.loads((folder / FILE).read_bytes())
        number, since = kept["format"], str(kept["since"])
        if type(number) is not int or number < 1:
            raise ValueError(number)
    except FileNotFoundError:
        return 1 if any((folder / name).exists() for name in (DATABASE, "cluster.json")) else CURRENT
    except (ValueError, KeyError, TypeError):
        raise FormatError(f"{folder / FILE} cannot be read; restore it, or the whole folder, from a copy") from None
    if number > CURRENT:
        raise FormatError(
            f"the data in {folder} has format {number}, and Navarch {__version__} knows formats up to {CURRENT}; nothing "
            f"was changed. Use {newer_navarch(since)} for it, or let that run `navarch upgrade rollback --data-format {CURRENT}`"
        )
    return number


def newer_navarch(since: str) -> str:
    """Names the Navarch that newer data needs. Between releases, two builds have the same number."""
    return "a later build of Navarch" if since == __version__ else f"Navarch {since} or newer"


def is_isolated(folder: Path) -> bool:
    """Whether the folder was restored, and nobody has said yet that the old cluster is gone."""
    return (folder / WITHHELD).exists()


def note_store(folder: Path, is_elsewhere: bool) -> None:
    if is_elsewhere:
        (folder / STORE_ELSEWHERE).touch()
    else:
        (folder / STORE_ELSEWHERE).unlink(missing_ok=True)


def refuse_half_restored(folder: Path) -> None:
    if (folder / RESTORING).exists():
        raise FormatError(f"a restore into {folder} has not ended; run `navarch backup restore` again")


def prepare(folder: Path) -> None:
    """Brings the folder to the current format, and notes that in it: before anything else there is read or written.

    Raises FormatError where it is newer, or where another process uses it while it has to change."""
    refuse_half_restored(folder)
    number = check(folder)
    if number < CURRENT:
        _migrate(folder, number)
    elif not (folder / FILE).exists():
        _note(folder, CURRENT)


def roll_back(folder: Path, target: int) -> None:
    """Brings the folder back to an older format, for an older Navarch. Raises FormatError.

    The number is lowered first, so after a crash this can be called again, and `prepare` can go forward instead."""
    if target == CURRENT:
        return
    if target not in ROLLBACKS:
        raise FormatError(f"there is no way back to format {target}; restore a copy of {folder} from that time")
    number = check(folder)
    with _changing(folder, target):
        for step in range(min(number, CURRENT - 1), target - 1, -1):
            _note(folder, step)
            ROLLBACKS[step](folder)


def _migrate(folder: Path, number: int) -> None:
    with _changing(folder, CURRENT):
        for step in range(number, CURRENT):
            MIGRATIONS[step](folder)
            _note(folder, step + 1)


@contextmanager
def _changing(folder: Path, target: int) -> Generator[None]:
    from navarch.store.interface import ClosedError, UnavailableError
    from navarch.store.sqlitefile import exclusive  # lazily: seldom needed

    try:
        with exclusive(folder / DATABASE):
            yield
    except ClosedError as error:
        raise FormatError(
            f"{error}; end that first (`navarch down --keep-data` does): the data has to change to format {target}"
        ) from None
    except UnavailableError as error:
        raise FormatError(f"the data cannot change to format {target}: {error.why}") from None


def _note(folder: Path, number: int) -> None:
    write_atomically(folder / FILE, json.dumps({"format": number, "since": __version__}) + "\n", 0o644)
