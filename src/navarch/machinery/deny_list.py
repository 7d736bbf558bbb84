"""The deny-list: a ConfigMap that names the client certificates which are revoked.

`serial.HEX` revokes one certificate; its value is a note. `user.DIGEST` revokes all that a user was given before a time; its
value is that time, in seconds since the epoch, and the user's name. A certificate's own digest would not do: whoever has an
ECDSA signature can make a second one of it.
"""

from __future__ import annotations

import hashlib
import math
from collections.abc import Mapping
from functools import lru_cache

from navarch.machinery.types import Key, Obj

DENY_LIST = Key("kube-system", "navarch-revoked-certificates")
BACKDATE_SECONDS = 300
"""Certificates begin so long before they are issued."""


def serial_entry(serial: int, note: str) -> dict[str, str]:
    return {_serial_key(serial): note}


def user_entry(user: str, issued_before: int) -> dict[str, str]:
    return {_user_key(user): f"{issued_before} {user}"}


def is_revoked(deny_list: Obj | None, der: bytes) -> bool:
    """Whether the ConfigMap names a certificate, which has been verified."""
    entries: Mapping[str, str] | None = deny_list.get("data") if deny_list else None
    if not entries:
        return False
    serial, users, issued = _read(der)
    return serial in entries or any(issued < _cutoff(entries[user]) for user in users if user in entries)


def merged(old: Mapping[str, str], new: Mapping[str, str]) -> dict[str, str]:
    """Returns the entries that revoke all that either does."""
    return {**old, **{key: max(old.get(key, value), value, key=_cutoff) for key, value in new.items()}}


def _serial_key(serial: int) -> str:
    return f"serial.{serial:x}"


def _user_key(user: str) -> str:
    return f"user.{hashlib.sha256(user.encode()).hexdigest()[:32]}"


def _cutoff(value: str) -> float:
    """An entry without a time holds for ever."""
    try:
        return int(value.partition(" ")[0])
    except ValueError:
        return math.inf


@lru_cache(maxsize=8192)
def _read(der: bytes) -> tuple[str, list[str], float]:
    """Returns the keys that would revoke a certificate, and when it was issued."""
    from cryptography import x509

    found = x509.load_der_x509_certificate(der)
    users = [_user_key(str(name.value)) for name in found.subject.get_attributes_for_oid(x509.NameOID.COMMON_NAME)]
    return _serial_key(found.serial_number), users, found.not_valid_before_utc.timestamp() + BACKDATE_SECONDS
