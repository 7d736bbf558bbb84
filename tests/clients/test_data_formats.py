"""Every data folder that a Navarch ever kept is opened by this one, and one of a newer Navarch is left alone."""

from __future__ import annotations

import base64
import hashlib
import shutil
import sqlite3
import subprocess
import sys
from contextlib import closing
from pathlib import Path

import orjson
import pytest
import yaml
from tests.support.harness import wait_for
from tests.support.processes import Processes

from navarch import __version__
from navarch.cli.common import existing
from navarch.cluster import data_format, state
from navarch.cluster.certificates import Authority
from navarch.cluster.errors import FormatError
from navarch.node.layout import MachineLayout

KEPT = sorted((Path(__file__).parents[1] / "data").glob("format-*"))
MANY = "pods,services,deployments,replicasets,cronjobs,hpa,pdb,ingresses,roles,rolebindings,pvc,endpointslices,ships"


def laid_out(kept: Path, folder: Path) -> None:
    """The data folder that is kept as text."""
    for path in kept.glob("*.[jy]*"):
        shutil.copy(path, folder)
    with closing(sqlite3.connect(folder / "store.db")) as database:
        database.executescript((kept / "store.sql").read_text())


@pytest.mark.parametrize("kept", KEPT, ids=lambda path: path.name)
def test_a_folder_of_every_format_is_served(kept: Path, processes: Processes) -> None:
    folder = processes.directory
    laid_out(kept, folder)
    (folder / "pki").mkdir()
    authority = Authority.new("kubernetes")
    (folder / "pki" / "ca.crt").write_bytes(authority.pem)
    (folder / "pki" / "ca.key").write_bytes(authority.key_pem)

    processes.api_server("--controllers", "--scheduler", "--nodes", "1")
    cluster = yaml.safe_load(processes.kubeconfig.read_text())["clusters"][0]["cluster"]
    assert base64.b64decode(cluster["certificate-authority-data"]) == authority.pem  # old kubeconfigs go on working
    found = {each["kind"] for each in processes.get(MANY, "-n", "kept")["items"]}
    assert len(found) == len(MANY.split(","))
    secret = processes.get("secret", "password", "-n", "kept")["data"]["word"]
    assert base64.b64decode(secret) == b"swordfish"
    assert processes.get("configmap", "settings", "-n", "kept")["data"] == {"colour": "blue"}
    assert processes.get("ship", "vasa", "-n", "kept")["spec"] == {"masts": 3}
    assert "NotFound" in processes.kubectl("get", "configmap", "gone", "-n", "kept", check=False)

    processes.kubectl("scale", "deployment", "web", "--replicas=3", "-n", "kept")
    wait_for("it scales", lambda: processes.get("deploy", "web", "-n", "kept")["status"].get("readyReplicas") == 3, 30)
    assert orjson.loads((folder / data_format.FILE).read_bytes())["format"] == data_format.CURRENT


@pytest.mark.parametrize("kept", KEPT, ids=lambda path: path.name)
def test_a_cluster_of_every_format_is_found(kept: Path, tmp_path: Path) -> None:
    (tmp_path / "old").mkdir()
    laid_out(kept, tmp_path / "old")
    config = state.load(MachineLayout(name="old", state_root=tmp_path, run_root=tmp_path / "run"))
    assert config
    assert (config.api_port, *config.spec.pod_cidrs, *config.spec.service_cidrs) == (
        6444,
        "10.80.0.0/16",
        "10.97.0.0/16",
    )


@pytest.mark.parametrize(
    "command", [("apiserver", "--secure-port", "0", "--data-dir"), ("kubeconfig", "--name", "new", "--state-root")]
)
def test_a_newer_folder_is_refused_untouched(command: tuple[str, ...], tmp_path: Path) -> None:
    folder = tmp_path / "new"
    folder.mkdir()
    laid_out(KEPT[0], folder)
    (folder / data_format.FILE).write_text('{"format": 99, "since": "7.1.0"}')
    before = digests(folder)

    root = folder if "--data-dir" in command else tmp_path
    words = [sys.executable, "-m", "navarch.cli.main", *command, str(root)]
    done = subprocess.run(words, capture_output=True, text=True, timeout=30, check=False)
    assert done.returncode == 1
    assert f"has format 99, and Navarch {__version__} knows formats up to {data_format.CURRENT}" in done.stderr
    assert "Use Navarch 7.1.0 or newer" in done.stderr
    assert digests(folder) == before


def test_a_named_cluster_is_found_beside_a_newer_one(tmp_path: Path) -> None:
    for name in ("old", "new"):
        (tmp_path / name).mkdir()
        laid_out(KEPT[0], tmp_path / name)
    (tmp_path / "new" / data_format.FILE).write_text('{"format": 99, "since": "7.1.0"}')
    assert existing("old", tmp_path, tmp_path / "run").name == "old"


def test_a_folder_goes_back_to_the_format_before_as_it_was(tmp_path: Path) -> None:
    def changes() -> list[object]:
        with closing(sqlite3.connect(tmp_path / "store.db")) as database:
            return database.execute(
                "SELECT l.revision, l.key, l.value, l.created, p.revision FROM log l"
                " LEFT JOIN log p ON p.id = l.previous ORDER BY l.id"
            ).fetchall()

    laid_out(KEPT[1], tmp_path)
    before = changes()
    for _ in range(2):
        data_format.prepare(tmp_path)
        data_format.roll_back(tmp_path, 2)
        data_format.roll_back(tmp_path, 2)  # as after a crash
        assert (data_format.check(tmp_path), changes()) == (2, before)
    with pytest.raises(FormatError, match="no way back to format 1"):
        data_format.roll_back(tmp_path, 1)


def digests(folder: Path) -> dict[str, str]:
    return {str(path): hashlib.sha256(path.read_bytes()).hexdigest() for path in folder.rglob("*") if path.is_file()}
