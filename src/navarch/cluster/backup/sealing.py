"""The key of backups, and the form of each of their files: a header, a nonce, and compressed data under AES-256-GCM."""

from __future__ import annotations

import hmac
import re
import secrets
import zlib
from contextlib import suppress
from pathlib import Path

from cryptography.exceptions import InvalidTag
from cryptography.hazmat.primitives.ciphers.aead import AESGCM

from navarch.cluster.errors import ClusterError
from navarch.host.files import exclusively, sync_folder, write_atomically

MAGIC = b"navarch backup 1\n"
NONCE_BYTES = 12


class UnreadableError(ClusterError):
    """A file of a backup is missing, damaged, or sealed with another key."""


class WrongKeyError(UnreadableError):
    pass


def make_key(file: Path) -> None:
    with exclusively(file.parent):
        if not file.exists():
            write_atomically(file, secrets.token_hex(32) + "\n")
            sync_folder(file.parent)


class Key:
    def __init__(self, file: Path) -> None:
        """Raises OSError and ClusterError."""
        with file.open("rb") as opened:
            secret = opened.read(100).strip().lower()
        if not re.fullmatch(b"[0-9a-f]{64}", secret):
            raise ClusterError(f"{file} is no key of backups: that is 64 hexadecimal digits")
        self._file = file
        self._cipher = AESGCM(hmac.digest(secret, b"cipher", "sha256"))
        self._naming = hmac.digest(secret, b"names", "sha256")
        self._header = MAGIC + hmac.digest(secret, b"fingerprint", "sha256")[:8]

    def name_of(self, data: bytes) -> str:
        """Returns the same name for the same data. Without the key it tells nothing of it."""
        return hmac.digest(self._naming, data, "sha256")[:20].hex()

    def seal(self, name: str, data: bytes) -> bytes:
        """The result opens only under that name, so no file can pass for another."""
        nonce = secrets.token_bytes(NONCE_BYTES)
        return self._header + nonce + self._cipher.encrypt(nonce, zlib.compress(data, 1), name.encode())

    def unseal(self, name: str, sealed: bytes) -> bytes:
        """Raises UnreadableError. The header only serves to tell a wrong key from damage."""
        header, rest = sealed[: len(self._header)], sealed[len(self._header) :]
        with suppress(InvalidTag, ValueError):
            return zlib.decompress(self._cipher.decrypt(rest[:NONCE_BYTES], rest[NONCE_BYTES:], name.encode()))
        if rest and header.startswith(MAGIC) and header != self._header:
            raise WrongKeyError(f"{self._file} is not the key that these backups were made with")
        raise UnreadableError(f"the backup's file {name} is damaged or cut short")
