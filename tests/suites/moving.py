"""Objects go from a real kube-apiserver to ours, and from there to another real one."""

from __future__ import annotations

import asyncio
import base64
import json
import shutil
import sys
import tempfile
from pathlib import Path

from tests.support.etcd import etcd
from tests.support.moving import KEYS, MANIFESTS, RECORDED, assert_allocations_hold, served, store_copy, stored
from tests.support.processes import Processes
from tests.support.real_apiserver import real_apiserver

from navarch.machinery.types import Obj

ENCRYPTED = f"--encryption-provider-config={KEYS}"


def record(values: dict[str, bytes], objects: dict[str, Obj]) -> None:
    words = ("kept", "example.com", "/namespaces/", "/ranges/", "/masterleases/", "/ipaddresses/")
    kept = {key: base64.b64encode(value).decode() for key, value in values.items() if any(w in key for w in words)}
    RECORDED.write_text(json.dumps({"stored": kept, "served": objects}) + "\n")


def copy(*words: object) -> None:
    said = store_copy(*words, f"--source-keys={KEYS}")
    assert "copied and verified" in said, said


def compare(server: Processes, objects: dict[str, Obj]) -> None:
    found = served(server, *MANIFESTS)
    assert found == objects, [(each, found.get(uid)) for uid, each in objects.items() if found.get(uid) != each]
    assert_allocations_hold(server)


async def main(program: Path, home: Path) -> None:
    ours = Processes(home)
    async with etcd(home / "first") as first, etcd(home / "second") as second:
        with real_apiserver(program, home / "from", f"http://{first.address.members[0]}", ENCRYPTED) as real:
            for manifest in MANIFESTS:
                real.kubectl("create", manifest)
                real.kubectl("wait", "--for=condition=Established", "crds", "--all")
            objects, values = served(real, *MANIFESTS), await stored(first.address)
            if "--record" in sys.argv:
                record(values, objects)
            copy(first.address, home / "store.db")
            version = json.loads(real.kubectl("get", "--raw", "/version"))["gitVersion"]
            print(f"- a store of {len(values)} keys is copied from a running kube-apiserver {version}")
        shutil.copy(KEYS, home)
        try:
            ours.api_server()
            compare(ours, objects)
            print(f"- we serve {len(objects)} objects as it did, field by field; their port and address stay taken")
            ours.kubectl("create", "secret", "generic", "ours", "--from-literal=a=b")
            copy(home / "store.db", second.address, "--for-kube-apiserver")
        finally:
            ours.stop()
        with real_apiserver(program, home / "to", f"http://{second.address.members[0]}", ENCRYPTED) as real:
            compare(real, objects)
            assert real.get("secret", "ours")["data"] == {"a": "Yg=="}
            real.kubectl("label", *MANIFESTS, "moved=twice")
            resources = real.kubectl("api-resources", "--verbs=list", "-o=name").split()
            real.kubectl("get", "-A", ",".join(resources))
            print(
                f"- copied back, so does another kube-apiserver; it updates them, and lists {len(resources)} resources"
            )


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as folder:
        asyncio.run(main(Path(sys.argv[1]), Path(folder)))
