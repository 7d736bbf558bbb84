"""An API server as a process on a durable store, that is killed and started again."""

from __future__ import annotations

import asyncio
import signal
import subprocess
import sys
from pathlib import Path

from tests.support.ports import free_port

from navarch.client.http import HttpClient
from navarch.machinery.errors import StatusError

Failure = (StatusError, ConnectionError, OSError)


class Server:
    def __init__(self, directory: Path, namespace: int = 0, options: tuple[str, ...] = ()) -> None:
        """`namespace`: a process in whose mount namespace it runs, and has its directory."""
        self.port = free_port()
        self._options = options
        self._data = str(directory)
        self._within = ["nsenter", f"--mount=/proc/{namespace}/ns/mnt"] if namespace else []
        self.directory = Path(f"/proc/{namespace}/root{directory}") if namespace else directory
        """As it is seen from here."""
        self.kubeconfig = self.directory / "admin.kubeconfig"
        self.process: subprocess.Popen[bytes] | None = None

    async def start(self) -> None:
        words = ["apiserver", "--secure-port", str(self.port), "--data-dir", self._data, *self._options]
        log = open(self.directory / "log", "ab")  # noqa: SIM115
        command = [*self._within, sys.executable, "-m", "navarch.cli.main", *words]
        self.process = subprocess.Popen(command, stdout=log, stderr=log)
        async with asyncio.timeout(90):
            while True:
                try:
                    client = HttpClient.from_kubeconfig(self.kubeconfig)
                    try:
                        if await client.raw("GET", "/readyz") == "ok":
                            return
                    finally:
                        await client.close()
                except (*Failure, FileNotFoundError):
                    await asyncio.sleep(0.05)

    def kill(self) -> None:
        assert self.process
        self.process.send_signal(signal.SIGKILL)
        self.process.wait()
