"""What the runtime's shims leave on the machine."""

from __future__ import annotations

import socket
from pathlib import Path

import pytest

from navarch.node import shims


def test_sockets_of_killed_shims_go_and_others_stay(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    def listening(name: str) -> socket.socket:
        made = socket.socket(socket.AF_UNIX)
        made.bind(str(tmp_path / name))
        made.listen()
        return made

    with listening("alive"):
        listening("killed").close()
        shims.remove_dead(tmp_path)
        assert {path.name for path in tmp_path.iterdir()} == {"alive", "killed"}  # it may be about to listen
        monkeypatch.setattr(shims, "LISTEN_SECONDS", 0.0)
        shims.remove_dead(tmp_path)
        assert [path.name for path in tmp_path.iterdir()] == ["alive"]
