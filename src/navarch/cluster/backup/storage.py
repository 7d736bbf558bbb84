"""Keeps backups in a folder, or under a prefix in an S3 bucket. All of it blocks, and may run on several threads."""

from __future__ import annotations

import importlib
from collections.abc import Generator
from contextlib import closing, contextmanager
from pathlib import Path
from typing import Any, Protocol

from navarch.cluster.errors import ClusterError
from navarch.host.files import sync_folder, write_atomically

S3 = "s3://"
MAX_BYTES = 64 << 20
"""No more is read of one file."""


class Storage(Protocol):
    """Files with names like `chunks/1f`. Calls raise OSError or ClusterError."""

    writers: int
    """How many write at once: enough to hide the waiting, and no more, since they take cores from the API server."""

    def names(self, folder: str) -> list[str]:
        """Returns the sorted names in a folder, without the folder's."""
        ...

    def read(self, name: str) -> bytes:
        """Raises FileNotFoundError."""
        ...

    def write(self, name: str, data: bytes) -> None:
        """Writes durably, and all or nothing."""
        ...

    def delete(self, name: str) -> None: ...


def at(address: str) -> Storage:
    if address.startswith(S3):
        return Bucket(address)
    if "://" in address:
        raise ClusterError(f"backups lie in a folder, or at {S3}BUCKET/PREFIX")
    return Folder(Path(address))


class Folder:
    writers = 1

    def __init__(self, path: Path) -> None:
        self._path = path.absolute()

    def __str__(self) -> str:
        return str(self._path)

    def names(self, folder: str) -> list[str]:
        try:
            return sorted(each.name for each in (self._path / folder).iterdir())
        except FileNotFoundError:
            return []

    def read(self, name: str) -> bytes:
        with (self._path / name).open("rb") as file:
            return file.read(MAX_BYTES)

    def write(self, name: str, data: bytes) -> None:
        path = self._path / name
        made = [folder for folder in path.parents if not folder.exists()]
        try:
            write_atomically(path, data)
        except OSError as error:
            raise OSError(error.errno, error.strerror, str(self)) from None
        for each in (path, *made):
            sync_folder(each.parent)

    def delete(self, name: str) -> None:
        (self._path / name).unlink(missing_ok=True)
        sync_folder((self._path / name).parent)


class Bucket:
    """Credentials, region and endpoint are found as by every AWS client."""

    writers = 4

    def __init__(self, address: str) -> None:
        self._address = address.rstrip("/")
        self._bucket, _, self._prefix = f"{self._address}/".removeprefix(S3).partition("/")
        try:
            boto3, self._errors = map(importlib.import_module, ("boto3", "botocore.exceptions"))
        except ImportError:
            raise ClusterError("S3 needs another package: pip install 'navarch[s3]'") from None
        with self._explained():
            self._client: Any = boto3.Session().client("s3")

    def __str__(self) -> str:
        return self._address

    def names(self, folder: str) -> list[str]:
        prefix = f"{self._prefix}{folder}/"
        with self._explained():
            pages = self._client.get_paginator("list_objects_v2").paginate(Bucket=self._bucket, Prefix=prefix)
            return sorted(each["Key"].removeprefix(prefix) for page in pages for each in page.get("Contents", ()))

    def read(self, name: str) -> bytes:
        with self._explained():
            try:
                answer = self._client.get_object(Bucket=self._bucket, Key=self._prefix + name)
            except self._client.exceptions.NoSuchKey:
                raise FileNotFoundError(name) from None
            with closing(answer["Body"]) as body:
                return body.read(MAX_BYTES)

    def write(self, name: str, data: bytes) -> None:
        with self._explained():
            self._client.put_object(Bucket=self._bucket, Key=self._prefix + name, Body=data)

    def delete(self, name: str) -> None:
        with self._explained():
            self._client.delete_object(Bucket=self._bucket, Key=self._prefix + name)

    @contextmanager
    def _explained(self) -> Generator[None]:
        try:
            yield
        except (self._errors.BotoCoreError, self._errors.ClientError, ValueError) as error:
            raise ClusterError(f"{self}: {error}") from None
