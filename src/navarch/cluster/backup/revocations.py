"""Carries revocations over a restore, which would else make a stolen certificate valid again."""

from __future__ import annotations

from collections.abc import Callable
from contextlib import suppress
from itertools import chain
from pathlib import Path

import orjson
from cryptography.hazmat.primitives.serialization import Encoding

from navarch.cluster import rotation
from navarch.cluster.backup.create import KUBE_SYSTEM
from navarch.cluster.backup.repository import Manifest, Repository
from navarch.cluster.backup.sealing import UnreadableError
from navarch.machinery import deny_list
from navarch.machinery.types import Obj
from navarch.store import engines, sqlitefile
from navarch.store.interface import UnavailableError

KEY = "/registry/core/configmaps/{}/{}".format(*deny_list.DENY_LIST)


def later_lists(repository: Repository, backup: Manifest, replaced: Path) -> dict[str, bytes | None]:
    """Returns the stored deny-lists of the newest backup that can be read and of the replaced store, by where they are from.

    A store that is older than that backup, as the one that a move to etcd has left behind, does not count."""
    newest = 0
    found: dict[str, bytes | None] = {}
    for each in reversed(repository.readable()):
        with suppress(UnreadableError):
            records = chain.from_iterable(repository.records(each.objects))
            found[f"backup {each.id}"] = next((value for key, value in records if key == KEY), None)
            newest = each.revision
            break
    if replaced.exists():
        with suppress(UnavailableError):  # damage may be the reason for the restore
            pages = (page for page in sqlitefile.snapshot(replaced, engines.PAGE) if page.revision >= newest)
            values = {kv.key: kv.value for page in pages for kv in page.kvs if kv.key in (KEY, KUBE_SYSTEM)}
            if backup.cluster.encode() in values.get(KUBE_SYSTEM, b""):
                found[str(replaced)] = values.get(KEY)
    return found


def carry_over(
    restored: bytes | None, later: dict[str, bytes | None], pki: Path, say: Callable[[str], None]
) -> bytes | None:
    """Returns the deny-list to store. What it revokes is removed from `pki`, so that a start makes it anew."""
    try:
        lists: list[Obj] = [orjson.loads(value) for value in (restored, *later.values()) if value]
    except orjson.JSONDecodeError:
        say("Warning: the deny-list is encrypted, so later revocations are lost. Revoke those certificates again.")
        return restored
    entries: dict[str, str] = {}
    for each in lists:
        entries = deny_list.merged(entries, each.get("data") or {})
    say(f"Revocations of certificates are kept as of {' and '.join(later)}: {len(entries)}. Repeat any later ones.")
    if not entries:
        return restored
    whole = {**lists[0], "data": entries}
    for file in list(pki.glob("*.crt")):
        found = rotation.read(file)
        if found.subject != found.issuer and deny_list.is_revoked(whole, found.public_bytes(Encoding.DER)):
            file.unlink()
            file.with_suffix(".key").unlink(missing_ok=True)
    return orjson.dumps(whole)
