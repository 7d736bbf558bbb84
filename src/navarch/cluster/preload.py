"""Getting images onto a node without a registry: loading archives, and building the ones a beginner needs first."""

from __future__ import annotations

import bz2
import contextlib
import fcntl
import gzip
import lzma
import os
import shutil
import socket
import tarfile
import tempfile
import threading
import zlib
from collections.abc import Callable, Generator, Mapping
from pathlib import Path
from typing import Any

import orjson

from navarch.cluster.config import ClusterConfig
from navarch.cluster.runtime import PAUSE_IMAGE, ctr
from navarch.host.files import write_atomically
from navarch.images.recipes import build, fingerprint

DEFAULT_REGISTRY = "registry-1.docker.io"
REGISTRY_SECONDS = 2.0
IMPORT_SECONDS = 1800.0
COMPRESSIONS: Mapping[bytes, Callable[..., Any]] = {
    b"\x1f\x8b": gzip.open,
    b"BZh": bz2.open,
    b"\xfd7zXZ\x00": lzma.open,
}
"""First bytes -> how such a file is read."""
EXAMPLE_IMAGES = {"busybox": "busybox:latest", "nginx": "nginx:latest"}
"""Recipe -> image name: what is built where no registry can be reached."""


def archive(config: ClusterConfig, recipe: str, name: str) -> Path:
    """The archive of a built image; built now unless an earlier `up` on this machine did, by the same recipes."""
    path = config.images / f"{recipe}-{fingerprint()}.tar"
    if not path.exists():
        build(recipe, name, path)
    return path


def load(config: ClusterConfig, path: Path) -> list[str]:
    """Imports an OCI or docker archive, compressed or not, into the cluster's runtime; returns its images' whole names.

    The names are remembered: no registry can refresh such an image, so imagePullPolicy Always is content with it.
    Raises RuntimeError and OSError."""
    with _plain(path, config.state) as plain:
        if not tarfile.is_tarfile(plain):
            raise RuntimeError("it is no archive of images, as `docker save IMAGE > FILE` makes one")
        found = _imported(config, plain) or _imported(
            config, plain, "--digests"
        )  # an image without a name has its digest
    names = [_renamed(config, name, digest) for name, digest in found.items()]
    _remember(config, [name for name in names if name != PAUSE_IMAGE])
    return names


def _imported(config: ClusterConfig, path: Path, *options: str) -> dict[str, str]:
    """Name -> digest of what was in an archive."""
    command = ("images", "import", *options, str(path))
    try:  # containerd 2 has two ways; only the older one tells the names
        printed = ctr(config, *command[:2], "--local", *command[2:], timeout=IMPORT_SECONDS)
    except RuntimeError as error:
        if "not defined: -local" not in str(error):
            raise
        printed = ctr(config, *command, timeout=IMPORT_SECONDS)
    lines = [line.split() for line in printed.splitlines() if line.startswith("unpacking ")]
    return {words[1]: words[2].partition(")")[0].strip("(") for words in lines}


@contextlib.contextmanager
def _plain(path: Path, directory: Path) -> Generator[Path]:
    """The archive without its compression, which the runtime does not read. Raises RuntimeError and OSError."""
    with open(path, "rb") as file:
        start = file.read(8)
    opened = next((opener for magic, opener in COMPRESSIONS.items() if start.startswith(magic)), None)
    if opened is None:
        yield path
        return
    with tempfile.NamedTemporaryFile(dir=directory, prefix=".image-") as plain:
        try:
            with opened(path, "rb") as packed:
                shutil.copyfileobj(packed, plain, 1 << 20)
        except (EOFError, zlib.error, lzma.LZMAError) as error:
            raise RuntimeError(f"its compression is broken: {error}") from None
        plain.flush()
        yield Path(plain.name)


def _renamed(config: ClusterConfig, name: str, digest: str) -> str:
    """The image's whole name; its digest is one as well. An OCI archive may call it `app:1`, which the runtime would keep as
    it is, and then find the image by no name at all."""
    from navarch.machinery.image_names import normalised

    try:
        whole = normalised(name)
        by_digest = f"{whole.partition('@')[0].rpartition(':')[0]}@{digest}" if "@" not in whole else whole
    except ValueError:
        return name
    for other in {whole, by_digest} - {name}:
        ctr(config, "images", "tag", "--force", name, other)
    if whole != name:
        ctr(config, "images", "remove", name)
    return whole


def load_pause(config: ClusterConfig) -> None:
    """The sandbox image must be there before the first pod."""
    present = ctr(config, "images", "list", "--quiet", f"name=={PAUSE_IMAGE}")
    if PAUSE_IMAGE not in present.split():
        load(config, archive(config, "pause", PAUSE_IMAGE))


def loaded(config: ClusterConfig) -> list[str]:
    """Names of the images that were loaded by hand."""
    try:
        return orjson.loads(config.loaded_images.read_bytes())
    except FileNotFoundError:
        return []


def _remember(config: ClusterConfig, names: list[str]) -> None:
    with open(config.state / ".images.lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        write_atomically(config.loaded_images, orjson.dumps(sorted({*loaded(config), *names})), 0o644)


def registry_reachable(config: ClusterConfig) -> bool:
    """Whether the default image registry answers: the smallest example image is pulled, which also saves a wait later."""
    import asyncio

    from navarch.kubelet.cri import connect

    if not _other_ways(config) and not _found(DEFAULT_REGISTRY, 443, REGISTRY_SECONDS):
        return False

    async def pull() -> bool:
        async with connect(config.containerd_socket) as cri:
            try:
                await asyncio.wait_for(cri.pull_image("busybox"), 30)
                return True
            except Exception:  # whatever hinders it (no route, no name, refused): it cannot be reached
                return False

    return asyncio.run(pull())


def _other_ways(config: ClusterConfig) -> bool:
    """Whether the runtime was told of mirrors or proxies: the registry itself need not be in sight then."""
    proxies = ("HTTPS_PROXY", "https_proxy", "HTTP_PROXY", "http_proxy")
    return any(name in os.environ for name in proxies) or any((config.state / "registries").glob("*"))


def _found(host: str, port: int, seconds: float) -> bool:
    """Whether a connection comes about in time. A resolver without an answer takes its own, long time: it is not waited for."""
    connected = threading.Event()

    def attempt() -> None:
        with contextlib.suppress(OSError), socket.create_connection((host, port), seconds):
            connected.set()

    thread = threading.Thread(target=attempt, daemon=True)
    thread.start()
    thread.join(seconds)
    return connected.is_set()
