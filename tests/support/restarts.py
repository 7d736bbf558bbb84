"""An API server as a process on a durable store, that is killed and started again."""

from __future__ import annotations

import asyncio
import multiprocessing
import subprocess
import sys
from multiprocessing.process import BaseProcess
from pathlib import Path

from tests.support import warm_server
from tests.support.ports import free_port

from navarch.client.http import HttpClient
from navarch.machinery.errors import StatusError

Failure = (StatusError, ConnectionError, OSError)
_FORKS = multiprocessing.get_context("forkserver")
_FORKS.set_forkserver_preload([warm_server.__name__])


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
        self.process: subprocess.Popen[bytes] | BaseProcess | None = None

    async def start(self, warm: bool = False) -> None:
        """Returns when it is ready. A warm one is forked from a process that has done the imports and nothing else."""
        words = ["apiserver", "--secure-port", str(self.port), "--data-dir", self._data, *self._options]
        if warm:
            self.process = _FORKS.Process(target=warm_server.serve, args=(words, self.directory / "log"), daemon=True)
            self.process.start()
        else:
            with open(self.directory / "log", "ab") as log:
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
        self.process.kill()
        if isinstance(self.process, BaseProcess):
            self.process.join()
        else:
            self.process.wait()
