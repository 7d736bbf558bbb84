"""The number of a data folder, and the steps from one to the next."""

from __future__ import annotations

from collections.abc import Callable
from pathlib import Path

import pytest

from navarch import __version__
from navarch.cluster import data_format
from navarch.cluster.errors import FormatError
from navarch.store.sqlitefile import exclusive


@pytest.fixture
def third(monkeypatch: pytest.MonkeyPatch) -> None:
    """A Navarch whose format is 3: each step adds a line to a file."""

    def step(name: str) -> Callable[[Path], None]:
        def run(folder: Path) -> None:
            with (folder / "steps").open("a") as file:
                file.write(name)

        return run

    monkeypatch.setattr(data_format, "CURRENT", 3)
    monkeypatch.setattr(data_format, "MIGRATIONS", {1: step("a"), 2: step("b")})


def test_a_new_folder_has_the_current_format(third: None, tmp_path: Path) -> None:
    data_format.prepare(tmp_path / "new")
    assert data_format.check(tmp_path / "new") == 3
    assert not (tmp_path / "new" / "steps").exists()


@pytest.mark.parametrize("file", ["store.db", "cluster.json"])
def test_a_folder_without_a_number_has_the_first(third: None, tmp_path: Path, file: str) -> None:
    (tmp_path / file).touch()
    assert data_format.check(tmp_path) == 1
    data_format.prepare(tmp_path)
    data_format.prepare(tmp_path)
    assert data_format.check(tmp_path) == 3
    assert (tmp_path / "steps").read_text() == "ab"


def test_a_step_that_failed_is_done_again(third: None, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    def fails(folder: Path) -> None:
        raise OSError("the disk is full")

    (tmp_path / "store.db").touch()
    steps = data_format.MIGRATIONS
    monkeypatch.setattr(data_format, "MIGRATIONS", {**steps, 2: fails})
    with pytest.raises(OSError, match="full"):
        data_format.prepare(tmp_path)
    assert data_format.check(tmp_path) == 2
    monkeypatch.setattr(data_format, "MIGRATIONS", steps)
    data_format.prepare(tmp_path)
    assert (tmp_path / "steps").read_text() == "ab"


def test_a_folder_in_use_is_not_changed(third: None, tmp_path: Path) -> None:
    (tmp_path / "store.db").touch()
    with exclusive(tmp_path / "store.db"), pytest.raises(FormatError, match="open in another process; end that first"):
        data_format.prepare(tmp_path)
    assert data_format.check(tmp_path) == 1


def test_a_number_that_cannot_be_read_is_no_number(tmp_path: Path) -> None:
    (tmp_path / "format.json").write_text("{")
    with pytest.raises(FormatError, match=r"format.json cannot be read"):
        data_format.prepare(tmp_path)


@pytest.mark.parametrize("number", ["0", "-1", "1e999", "1.5", "true"])
def test_a_number_that_no_format_can_have_is_refused(tmp_path: Path, number: str) -> None:
    (tmp_path / "format.json").write_text(f'{{"format": {number}, "since": "0.1.0"}}')
    with pytest.raises(FormatError, match=r"format.json cannot be read"):
        data_format.prepare(tmp_path)


def test_nobody_is_sent_to_the_version_that_they_have(tmp_path: Path) -> None:
    (tmp_path / data_format.FILE).write_text(f'{{"format": 99, "since": "{__version__}"}}')
    with pytest.raises(FormatError, match="Use a later build"):
        data_format.check(tmp_path)
