"""Keeps a dataclass as a JSON file, and checks its types when it is read again."""

from __future__ import annotations

from pathlib import Path
from typing import TypeVar

import msgspec

from navarch.host.files import write_atomically

T = TypeVar("T")


class DamagedError(OSError):
    """A file that Navarch wrote is not what it was; the message says which, and what to do."""


def encode(value: object) -> str:
    return msgspec.json.format(msgspec.json.encode(value, enc_hook=str)).decode() + "\n"


def decode(text: str | bytes, kind: type[T]) -> T:
    """Raises ValueError, which names the field."""
    try:
        return msgspec.json.decode(text, type=kind, dec_hook=lambda _, path: Path(path))
    except msgspec.DecodeError as error:
        raise ValueError(str(error)) from None


def write(path: Path, value: object) -> None:
    write_atomically(path, encode(value))


def read(path: Path, kind: type[T]) -> T | None:
    """Returns None where there is no such file. Raises DamagedError."""
    try:
        return decode(path.read_bytes(), kind)
    except FileNotFoundError:
        return None
    except ValueError as error:
        raise DamagedError(f"{path} cannot be read ({error}); mend it, or restore it from a copy") from None
