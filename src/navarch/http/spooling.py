"""A server for bodies that are too large for memory: they go to the disk, and handlers get them as mapped files."""

from __future__ import annotations

import mmap
import tempfile
from collections.abc import Callable, Mapping
from pathlib import Path
from typing import IO, cast

from navarch.http.connection import HttpConnection
from navarch.http.messages import Connection, Handler, Request
from navarch.http.server import Limits, Server, plain_error

IN_MEMORY = 4 << 20
"""A body of up to so many bytes is handed on as bytes, and a larger one as a memoryview."""
Objection = Callable[[Connection, Mapping[str, str]], str]
"""Says why a request with these headers may not use the disk; empty where it may. A handler sees it only when all is there."""


class SpoolingConnection(HttpConnection):
    _file: IO[bytes] | None = None

    def _keep(self, piece: bytes) -> None:
        if self._body_bytes <= IN_MEMORY:
            super()._keep(piece)
            return
        server = cast("SpoolingServer", self.server)
        if self._file is None and (why := server.objection(self, self._head.headers)):
            self._refuse(403, why)
            return
        try:
            if self._file is None:
                self._file = tempfile.TemporaryFile(dir=server.folder)  # noqa: SIM115
                self._file.writelines(self._body)
            self._file.write(piece)
            self._file.flush()
        except OSError as error:
            self._refuse(507, f"the body cannot be kept: {error.strerror}")
            return
        if not self.busy:
            self._expect(self.server.limits.body_seconds)  # it may take long, as long as it goes on

    def _whole_body(self) -> bytes:
        if self._file is None:
            return super()._whole_body()
        with self._file as file:
            self._file = None
            return cast("bytes", memoryview(mmap.mmap(file.fileno(), 0, prot=mmap.PROT_READ)))

    def connection_lost(self, exc: Exception | None) -> None:
        super().connection_lost(exc)
        if self._file:
            self._file.close()


class SpoolingServer(Server):
    connection_type = SpoolingConnection

    def __init__(self, handler: Handler, limits: Limits, folder: Path, objection: Objection) -> None:
        super().__init__(handler, limits, Request, plain_error, None)
        self.folder, self.objection = folder, objection
