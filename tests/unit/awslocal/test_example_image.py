"""The image of examples/aws is made without a network."""

from __future__ import annotations

import runpy
import subprocess
import sys
from pathlib import Path

GATHER = Path(__file__).parents[3] / "examples" / "aws" / "gather.py"


def test_a_package_comes_with_what_it_requires_and_without_its_extras(tmp_path: Path) -> None:
    runpy.run_path(str(GATHER))["copy_packages"](tmp_path, ["flask"])
    subprocess.run([sys.executable, "-S", "-c", "import flask"], env={"PYTHONPATH": str(tmp_path)}, check=True)
    assert not (tmp_path / "dotenv").exists() and not (tmp_path / "boto3").exists()
