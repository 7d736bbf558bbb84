"""What an API server imports. A process that is forked after this was imported need not do it again, which is most of a start."""

from __future__ import annotations

import importlib
import os
from pathlib import Path

from navarch.api import scheme
from navarch.cli.main import cli

for name in ("cli.apiserver", "cluster.controlplane", "testing.inprocess", "store.sqlite", "store.etcd.client"):
    importlib.import_module(f"navarch.{name}")
scheme.kinds()


def serve(words: list[str], log: Path) -> None:
    with open(log, "ab") as file:
        os.dup2(file.fileno(), 1)
        os.dup2(file.fileno(), 2)
    cli(words, prog_name="navarch")
