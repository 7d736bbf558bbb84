"""What is taken out of npm's archives."""

from __future__ import annotations

import tarfile
from pathlib import Path

import pytest

from navarch.dashboard.packages import PACKAGES, FetchError, Package, are_there, integrity_of, unpack


@pytest.fixture
def package(tmp_path: Path) -> Package:
    (tmp_path / "hooks.mjs").write_text('import{h}from"preact";\n//# sourceMappingURL=hooks.mjs.map\n')
    with tarfile.open(tmp_path / "hooks.tgz", "w:gz") as archive:
        archive.add(tmp_path / "hooks.mjs", "package/hooks.mjs")
    return Package("hooks@1", integrity_of(tmp_path / "hooks.tgz"), {"hooks.mjs": "hooks.js"})


def test_files_are_made_fit_for_a_browser_and_count_until_the_pins_change(package: Package, tmp_path: Path) -> None:
    unpack([package], tmp_path, tmp_path / "out")
    assert (tmp_path / "out" / "hooks.js").read_text() == 'import{h}from"./preact.js";\n'
    assert are_there([package], tmp_path / "out")
    assert not are_there([package._replace(name="hooks@2")], tmp_path / "out")


def test_nothing_is_taken_from_an_archive_with_another_hash(package: Package, tmp_path: Path) -> None:
    with pytest.raises(FetchError, match="hooks@1"):
        unpack([package._replace(integrity="sha512-other")], tmp_path, tmp_path / "out")
    assert not (tmp_path / "out").exists()


def test_every_package_comes_with_its_licence() -> None:
    assert all("LICENSE" in package.files for package in PACKAGES)
