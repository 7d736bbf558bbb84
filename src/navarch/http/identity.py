"""A client certificate with its key, in memory: the text of a private key is never left in a file of ours."""

from __future__ import annotations

import os
import ssl
from collections.abc import Generator
from contextlib import contextmanager
from pathlib import Path
from typing import NamedTuple


class Identity(NamedTuple):
    """The certificate and key of a client, as PEM."""

    certificate: bytes
    key: bytes

    def load_into(self, context: ssl.SSLContext) -> None:
        """Makes the context show it. Raises ssl.SSLError."""
        with _file(self.certificate + b"\n" + self.key) as path:  # the binding to OpenSSL takes files only
            context.load_cert_chain(path)


@contextmanager
def _file(data: bytes) -> Generator[str]:
    """A path of the data: in memory where the system has such files, else private and removed at once."""
    if hasattr(os, "memfd_create"):
        with os.fdopen(os.memfd_create("identity"), "wb") as file:
            file.write(data)
            file.flush()
            yield f"/proc/self/fd/{file.fileno()}"
    else:
        import tempfile

        with tempfile.TemporaryDirectory() as folder:
            path = Path(folder, "identity.pem")
            path.write_bytes(data)
            yield str(path)
