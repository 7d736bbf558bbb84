"""Images on a real node: loading archives, the names they are found by, and what a node needs and never loses."""

from __future__ import annotations

import gzip
import hashlib
import io
import json
import tarfile
from pathlib import Path
from typing import Any

import pytest
from tests.support.harness import Cluster, wait_for
from tests.support.registries import runs

from navarch.node.preload import archive
from navarch.node.runtime import PAUSE_IMAGE, ctr


def oci_archive(docker: Path, target: Path, name: str) -> None:
    """The docker archive's image as an OCI archive whose image is called as `skopeo copy` and `buildah push` do it."""
    blobs: dict[str, bytes] = {}

    def blob(data: bytes, kind: str) -> dict[str, Any]:
        digest = hashlib.sha256(data).hexdigest()
        blobs[f"blobs/sha256/{digest}"] = data
        return {"mediaType": f"application/vnd.oci.image.{kind}", "digest": f"sha256:{digest}", "size": len(data)}

    with tarfile.open(docker) as source:

        def read(path: str) -> bytes:
            file = source.extractfile(path)
            assert file
            return file.read()

        listed = json.loads(read("manifest.json"))[0]
        config = blob(read(listed["Config"]), "config.v1+json")
        layers = [blob(read(layer), "layer.v1.tar") for layer in listed["Layers"]]
    manifest = blob(json.dumps({"schemaVersion": 2, "config": config, "layers": layers}).encode(), "manifest.v1+json")
    manifest["annotations"] = {"org.opencontainers.image.ref.name": name}
    blobs["oci-layout"] = b'{"imageLayoutVersion": "1.0.0"}'
    blobs["index.json"] = json.dumps({"schemaVersion": 2, "manifests": [manifest]}).encode()
    with tarfile.open(target, "w") as out:
        for path, data in blobs.items():
            entry = tarfile.TarInfo(path)
            entry.size = len(data)
            out.addfile(entry, io.BytesIO(data))


@pytest.fixture(scope="module")
def busybox(cluster: Cluster) -> Path:
    return archive(cluster.config.layout, "busybox", "busybox:latest")


def test_a_loaded_image_is_found_by_all_its_names(
    cluster: Cluster, namespace: str, busybox: Path, tmp_path: Path
) -> None:
    oci_archive(busybox, tmp_path / "short.tar", "short-name:1")
    assert (
        "loaded docker.io/library/short-name:1\n"
        in cluster.navarch("image", "load", str(tmp_path / "short.tar")).stdout
    )
    (tmp_path / "packed.tar.gz").write_bytes(gzip.compress(busybox.read_bytes(), 1))
    assert "loaded docker.io/library/busybox:latest\n" in cluster.navarch(
        "image", "load", str(tmp_path / "packed.tar.gz")
    ).stdout  # fmt: skip
    listed = ctr(cluster.config.layout, "images", "list", "--quiet").split()
    by_digest = next(name for name in listed if name.startswith("docker.io/library/short-name@"))
    names = ["short-name:1", "docker.io/busybox", "index.docker.io/library/busybox:latest", by_digest]
    for number, name in enumerate(names):
        runs(cluster, namespace, f"p{number}", name)


def test_a_broken_archive_is_refused(cluster: Cluster, tmp_path: Path, busybox: Path) -> None:
    broken = tmp_path / "broken.tar.gz"
    broken.write_bytes(gzip.compress(busybox.read_bytes(), 1)[:1000])
    done = cluster.navarch("image", "load", str(broken), check=False)
    assert done.returncode == 1 and "could not be loaded: its compression is broken" in done.stderr


def test_an_archive_with_a_hostile_name_is_refused(cluster: Cluster, tmp_path: Path, busybox: Path) -> None:
    oci_archive(busybox, tmp_path / "odd.tar", "--odd:\x1b[2J\nunpacking \n1")
    done = cluster.navarch("image", "load", str(tmp_path / "odd.tar"), check=False)
    assert done.returncode == 1 and "no name that a pod could use" in done.stderr and "\x1b" not in done.stderr
    assert "--odd" not in ctr(cluster.config.layout, "images", "list", "--quiet")


def test_the_sandbox_image_comes_back(cluster: Cluster, namespace: str) -> None:
    ctr(cluster.config.layout, "images", "remove", "--sync", PAUSE_IMAGE)
    runs(cluster, namespace, "after", "busybox")


def test_a_missing_image_is_waited_for_longer_and_longer(cluster: Cluster, namespace: str) -> None:
    """ErrImagePull, then ImagePullBackOff, as the events tell too. The registry is a port where nobody listens."""
    cluster.kubectl("run", "missing", "-n", namespace, "--image=localhost:1/missing")

    def reason() -> str:
        status = cluster.get("pod", "missing", "-n", namespace)["status"]
        return status["containerStatuses"][0]["state"]["waiting"]["reason"]

    wait_for("the pull has failed", lambda: reason() in ("ErrImagePull", "ImagePullBackOff"))
    wait_for("the pod waits", lambda: reason() == "ImagePullBackOff")

    def told() -> bool:
        events = cluster.get("events", "-n", namespace, "--field-selector", "involvedObject.name=missing")["items"]
        messages = {(event["type"], event["reason"], event["message"].partition(":")[0]) for event in events}
        wanted = {
            ("Normal", "Pulling", 'Pulling image "localhost'),
            ("Warning", "Failed", 'Failed to pull image "localhost'),
            ("Normal", "BackOff", 'Back-off pulling image "localhost'),
        }
        errors = {event["message"] for event in events if event["reason"] == "Failed"}
        return wanted <= messages and {"Error: ErrImagePull", "Error: ImagePullBackOff"} <= errors

    wait_for("the events tell of it", told)
