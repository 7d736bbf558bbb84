"""Temporary credentials. The session token says all about a session, under the box's seal, so the box keeps nothing of it."""

from __future__ import annotations

import base64
import hmac
import secrets
from dataclasses import dataclass, field
from pathlib import Path
from typing import NamedTuple

import msgspec

from navarch.host.files import exclusively, private_folder, write_atomically


@dataclass(frozen=True, slots=True, kw_only=True)
class Session:
    principal: str
    """The ARN of the role, or of a user who has asked for a session token."""
    principal_id: str
    """A role that is deleted and made again is another one."""
    name: str = ""
    end: float
    policies: tuple[str, ...] = ()
    """Documents that narrow the principal's rights."""
    tags: dict[str, str] = field(default_factory=dict[str, str])


class Credentials(NamedTuple):
    key_id: str
    secret: str
    token: str


class Seal:
    def __init__(self, key: bytes) -> None:
        self._key = key

    @staticmethod
    def of_box(folder: Path) -> Seal:
        """Makes the key where the box's folder has none."""
        path = folder / "identity" / "sessions.key"
        private_folder(path.parent)
        with exclusively(path.parent):
            if not path.exists():
                write_atomically(path, secrets.token_bytes(32))
        return Seal(path.read_bytes())

    def issue(self, session: Session, key_id: str = "") -> Credentials:
        key_id = key_id or "ASIA" + base64.b32encode(secrets.token_bytes(10)).decode()
        content = msgspec.json.encode(session)
        token = base64.b64encode(self._mark(b"token", key_id, content) + content).decode()
        return Credentials(key_id, self.secret(key_id), token)

    def secret(self, key_id: str) -> str:
        return base64.b64encode(self._mark(b"secret", key_id)[:30]).decode()

    def open(self, key_id: str, token: str) -> Session | None:
        """Returns None unless the box has issued this token with this key."""
        try:
            sealed = base64.b64decode(token, validate=True)
        except ValueError:
            return None
        if not hmac.compare_digest(sealed[:32], self._mark(b"token", key_id, sealed[32:])):
            return None
        return msgspec.json.decode(sealed[32:], type=Session)

    def _mark(self, purpose: bytes, key_id: str, content: bytes = b"") -> bytes:
        return hmac.digest(self._key, b"\0".join((purpose, key_id.encode().hex().encode(), content)), "sha256")
