"""Keeps moto's backends on the disk: a pickle for each group of services, written before a write is answered.

Reading a pickle runs what it says, so the folder is its owner's alone. The contents of S3's objects are files of their own,
written once, and not held in memory. Everything here runs on moto's thread.
"""

from __future__ import annotations

import hashlib
import importlib
import io
import pickle
import sys
import threading
import uuid
from collections import defaultdict
from collections.abc import Iterable
from functools import partial
from pathlib import Path
from typing import Any

import moto
from moto.core.base_backend import BaseBackend
from moto.core.model_instances import reset_model_data

from navarch.awslocal.core.services import SERVICES
from navarch.host.config_file import DamagedError
from navarch.host.files import sync_folder, write_atomically

SUFFIX = ".pickle"
_LOCKS: dict[type, Any] = {type(make()): make for make in (threading.RLock, threading.Condition)}
_VIEWS = {type(view) for view in ({}.keys(), {}.values(), {}.items())}
_LOCK = type(threading.Lock())


class Keeper:
    def __init__(self, folder: Path) -> None:
        self._folder, self._objects = folder, folder / "objects"
        self._digests: dict[str, bytes] = {}
        self._counts: dict[str, int] = {}
        """How many backends each group had when it was kept."""
        self._contents: set[str] = set()

    def load(self) -> None:
        """Gives moto what was kept. Raises DamagedError."""
        self._objects.mkdir(parents=True, exist_ok=True)
        for unfinished in self._folder.glob(f".*{SUFFIX}.*"):
            unfinished.unlink()
        self._contents = {path.name for path in self._objects.iterdir()}
        for path in sorted(self._folder.glob(f"*{SUFFIX}")):
            self._load(path)
        self._counts = {group: len(found) for group, found in _backends().items()}

    def _load(self, path: Path) -> None:
        try:
            with path.open("rb") as file:
                _restore(*_Unpickler(file, self._objects).load())
        except Exception as error:
            raise DamagedError(
                f"{path} cannot be read with moto {moto.__version__} ({error!r}); install the moto that wrote it, "
                "or remove the file and lose what it has"
            ) from None

    def save(self, services: Iterable[str]) -> None:
        """Keeps these services, and those that have come to a new region: even a read makes its default VPC."""
        written = {SERVICES[service].group for service in services}
        for group, found in _backends().items():
            if group in written or len(found) != self._counts.get(group):
                try:
                    self._save(group, found)
                except Exception:  # the disk is full, or moto has made what cannot be pickled
                    self._undo(group, found)
                    raise
        if written:
            reset_model_data()  # or moto holds on to every object that it has ever made

    def _undo(self, group: str, backends: list[Any]) -> None:
        """Goes back to what is on the disk, so that nobody sees what was not kept, and later writes do not fail for it."""
        for backend in backends:
            backend.reset()
        self._digests.pop(group, None)
        if (path := self._folder / f"{group}{SUFFIX}").exists():
            self._load(path)

    def _save(self, group: str, backends: list[Any]) -> None:
        data = io.BytesIO()
        pickler = _Pickler(data, self._objects)
        buckets = _of("s3").bucket_accounts if group == "s3" else {}
        pickler.dump(([(backend, vars(backend)) for backend in backends], buckets))
        digest = hashlib.sha256(data.getbuffer()).digest()
        if digest != self._digests.get(group):
            if pickler.contents - self._contents:
                sync_folder(self._objects)
            write_atomically(self._folder / f"{group}{SUFFIX}", data.getvalue())
            sync_folder(self._folder)
        self._digests[group], self._counts[group] = digest, len(backends)
        if group == "s3":
            for name in self._contents - pickler.contents:
                (self._objects / name).unlink(missing_ok=True)
            self._contents = pickler.contents


def _of(service: str) -> Any:
    return getattr(importlib.import_module(f"moto.{service}.models"), f"{service}_backends")


def _backends() -> dict[str, list[Any]]:
    """Returns those that are in use, by group."""
    found: dict[str, list[Any]] = {}
    for name, service in SERVICES.items():
        if f"moto.{name}.models" in sys.modules:
            for *_, backend in _of(name).iter_backends():
                found.setdefault(service.group, []).append(backend)
    return found


def _restore(backends: list[tuple[Any, dict[str, Any]]], buckets: dict[str, Any]) -> None:
    for backend, state in backends:
        vars(backend).update(state)
    if buckets:
        _of("s3").bucket_accounts.update(buckets)


class Content:
    """Stands in for the buffer of an object of S3, which moto only reads once it is made."""

    def __init__(self, path: Path) -> None:
        self.path, self._position = path, 0

    def seek(self, position: int) -> None:
        self._position = position

    def read(self, size: int = -1) -> bytes:
        with self.path.open("rb") as file:
            file.seek(self._position)
            data = file.read(size)
        self._position += len(data)
        return data

    def close(self) -> None:
        """The file goes when nothing that is kept names it."""


class _Pickler(pickle.Pickler):
    """Writes what `pickle` by itself cannot. The functions that it names are part of the files' format."""

    def __init__(self, file: io.BytesIO, objects: Path) -> None:
        super().__init__(file, 5)
        self._objects = objects
        self.contents: set[str] = set()

    def reducer_override(self, obj: Any) -> Any:
        kind: Any = type(obj)
        module: str = kind.__module__
        if module.startswith("moto."):
            return self._of_moto(obj, kind)
        if kind is Content:
            self.contents.add(obj.path.name)
            return _content, (obj.path.name,)
        if kind in _VIEWS:
            return list, (list(obj),)
        if kind is _LOCK:
            return _lock, ()
        if kind in _LOCKS:
            return _LOCKS[kind], ()
        if kind is defaultdict and getattr(obj.default_factory, "__name__", "") == "<lambda>":
            empty = obj.default_factory()
            if isinstance(empty, defaultdict):
                return defaultdict, (partial(defaultdict, empty.default_factory),), None, None, iter(obj.items())
        return _of_cryptography(obj) if module.startswith("cryptography.") else NotImplemented

    def _of_moto(self, obj: Any, kind: Any) -> Any:
        if isinstance(obj, BaseBackend):  # by name, so that all files mean the same one
            return _backend, (kind.__module__.split(".")[1], obj.account_id, obj.region_name)
        if isinstance(obj, dict):  # moto's own kinds have constructors with arguments, and count or version what is set
            state = vars(obj), list(_base(kind).items(obj)), getattr(obj, "default_factory", None)
            return _empty, (kind,), state, None, None, _fill
        if kind.__name__ == "FakeKey":
            if not isinstance(obj._value_buffer, Content):
                path = self._objects / uuid.uuid4().hex
                write_atomically(path, b"" if obj.disposed else obj.value)
                obj._value_buffer.close()
                obj._value_buffer = Content(path)
            return _empty, (kind,), (vars(obj), [], None), None, None, _fill
        return NotImplemented


class _Unpickler(pickle.Unpickler):
    def __init__(self, file: Any, objects: Path) -> None:
        super().__init__(file)
        self._objects = objects

    def find_class(self, module: str, name: str) -> Any:
        found = super().find_class(module, name)
        return partial(found, folder=self._objects) if found is _content else found


def _content(name: str, folder: Path) -> Content:
    return Content(folder / name)


def _backend(service: str, account: str, region: str) -> Any:
    return _of(service)[account][region]


def _lock() -> Any:
    return threading.Lock()


def _base(kind: type) -> Any:
    return next(each for each in kind.__mro__ if each.__module__ in ("builtins", "collections"))


def _empty(kind: type) -> Any:
    return _base(kind).__new__(kind)


def _fill(obj: Any, state: tuple[dict[str, Any], list[tuple[Any, Any]], Any]) -> None:
    attributes, items, factory = state
    vars(obj).update(attributes)
    if factory:
        obj.default_factory = factory
    for key, value in items:
        _base(type(obj)).__setitem__(obj, key, value)


def _of_cryptography(obj: Any) -> Any:
    from cryptography import x509
    from cryptography.hazmat.primitives.serialization import Encoding, NoEncryption, PrivateFormat

    if isinstance(obj, x509.ObjectIdentifier):
        return _from_text, ("identifier", obj.dotted_string)
    if isinstance(obj, x509.Certificate):
        return _from_text, ("certificate", obj.public_bytes(Encoding.PEM).decode())
    if hasattr(obj, "private_bytes"):
        return _from_text, ("key", obj.private_bytes(Encoding.PEM, PrivateFormat.PKCS8, NoEncryption()).decode())
    return NotImplemented


def _from_text(what: str, text: str) -> Any:
    from cryptography import x509
    from cryptography.hazmat.primitives.serialization import load_pem_private_key

    if what == "key":
        return load_pem_private_key(text.encode(), None, unsafe_skip_rsa_key_validation=True)
    return x509.load_pem_x509_certificate(text.encode()) if what == "certificate" else x509.ObjectIdentifier(text)
