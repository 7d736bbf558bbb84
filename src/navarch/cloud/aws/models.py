"""Reads botocore's descriptions of AWS without their documentation, and leaves packed what nobody asks for.

EC2's has thousands of shapes, of which a process uses a few hundred. As objects they would take tens of megabytes.
"""

from __future__ import annotations

import gzip
import os
import re
from collections.abc import Callable, Iterator, MutableMapping
from contextlib import suppress
from typing import Any

import msgspec
import orjson

from navarch.machinery.types import Obj

_DOCUMENTATION = re.compile(rb'"documentation":"[^"\\]*(?:\\.[^"\\]*)*"')
_OPENERS: dict[str, Callable[..., Any]] = {".json": open, ".json.gz": gzip.open}


class Packed(dict[str, Any]):
    """A JSON object whose values are text until they are asked for. botocore merges only into what is a dict."""

    def __init__(self, text: msgspec.Raw) -> None:
        super().__init__((name, bytes(each)) for name, each in _fields(text).items())
        self.keeps = True
        """Whether a value stays unpacked, as it must while somebody may change it."""

    def __getitem__(self, name: str) -> Any:
        value = super().__getitem__(name)
        if isinstance(value, bytes):
            value = orjson.loads(value)
            if self.keeps:
                self[name] = value
        return value

    def __iter__(self) -> Iterator[str]:
        """Has a copy ask for each value: of a dict that iterates as usual, Python takes them as they are stored."""
        return super().__iter__()

    get: Any = MutableMapping.get
    items: Any = MutableMapping.items
    values: Any = MutableMapping.values


def _fields(text: bytes | msgspec.Raw) -> dict[str, msgspec.Raw]:
    return msgspec.json.decode(text, type=dict[str, msgspec.Raw])


def _unpacked(text: bytes | msgspec.Raw, but: str, read: Callable[[msgspec.Raw], Any]) -> Obj:
    return {name: (read if name == but else msgspec.json.decode)(each) for name, each in _fields(text).items()}


def _partitions(text: msgspec.Raw) -> list[Obj]:
    return [_unpacked(each, "services", Packed) for each in msgspec.json.decode(text, type=list[msgspec.Raw])]


def text_of(path: str) -> bytes | None:
    """Returns the text of a JSON file, compressed or not, that is named without its suffix."""
    for suffix, opened in _OPENERS.items():
        with suppress(FileNotFoundError, NotADirectoryError), opened(path + suffix, "rb") as file:
            return file.read()
    return None


class Files:
    """A file loader for botocore's Loader."""

    def exists(self, file_path: str) -> bool:
        return any(os.path.isfile(file_path + suffix) for suffix in _OPENERS)

    def load_file(self, file_path: str) -> Any:
        if (text := text_of(file_path)) is None:
            return None
        text = _DOCUMENTATION.sub(b'"documentation":""', msgspec.json.format(text, indent=-1))
        match os.path.basename(file_path):
            case "service-2":
                return _unpacked(text, "shapes", Packed)
            case "endpoints":
                return _unpacked(text, "partitions", _partitions)
            case _:
                return orjson.loads(text)


def sparing(load_service_model: Callable[..., Obj]) -> Callable[..., Obj]:
    """Wraps a Loader's method, so that shapes stay packed once their extras are merged. A client's first error reads all."""

    def load(*arguments: Any, **named: Any) -> Obj:
        model = load_service_model(*arguments, **named)
        if isinstance(shapes := model.get("shapes"), Packed):
            shapes.keeps = False
        return model

    return load


def read_lean(loader: Any) -> None:
    """Has one of botocore's Loaders read in this way."""
    loader.file_loader, loader.load_service_model = Files(), sparing(loader.load_service_model)
