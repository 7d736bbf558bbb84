"""What the tests of `navarch store copy` share with its suite."""

from __future__ import annotations

import json
import subprocess
import sys
from pathlib import Path

from tests.support.processes import Processes

from navarch.machinery.types import Obj
from navarch.store import engines
from navarch.store.interface import OWN

DATA = Path(__file__).parents[1] / "data"
KEYS = DATA / "format-3" / "encryption.yaml"
RECORDED = DATA / "kube-apiserver-store.json"
"""What a real kube-apiserver stored of the manifests, and what it served."""
MANIFESTS = [f"--filename={DATA / name}.yaml" for name in ("objects", "moving", "ship")]


def store_copy(*words: object) -> str:
    command = [sys.executable, "-m", "navarch.cli.main", "store", "copy", *map(str, words)]
    done = subprocess.run(command, capture_output=True, text=True, timeout=120, check=False)
    assert (done.returncode == 0) == ("copied and verified" in done.stdout)
    return done.stdout + done.stderr


async def stored(address: engines.StoreAddress) -> dict[str, bytes]:
    pages = engines.snapshot(address)
    return {kv.key: kv.value async for page in pages for kv in page.kvs if not kv.key.startswith(OWN)}


def served(server: Processes, *what: str) -> dict[str, Obj]:
    """Returns objects by their UIDs, whole but for the resourceVersion."""
    said = server.kubectl("get", *what, "--show-managed-fields", "-o=json")
    items = json.JSONDecoder().raw_decode(said)[0]["items"]  # warnings may follow
    for each in items:
        del each["metadata"]["resourceVersion"]
    return {each["metadata"]["uid"]: each for each in items}


def assert_allocations_hold(server: Processes) -> None:
    for kind, wish in (("nodeport", "--node-port=30080"), ("clusterip", "--clusterip=10.96.0.80")):
        assert "already allocated" in server.kubectl("create", "service", kind, "twin", "--tcp=80", wish, check=False)
