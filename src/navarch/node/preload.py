"""Getting images onto a node without a registry: loading archives, and building the ones a beginner needs first."""

from __future__ import annotations

import bz2
import contextlib
import fcntl
import gzip
import lzma
import os
import re
import shutil
import socket
import tarfile
import tempfile
import threading
import zlib
from collections.abc import Callable, Collection, Generator, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

import orjson

from navarch.host.files import write_atomically
from navarch.images import envoy
from navarch.images.recipes import build, fingerprint
from navarch.node.layout import MachineLayout
from navarch.node.runtime import PAUSE_IMAGE, ctr

DEFAULT_REGISTRY = "registry-1.docker.io"
REGISTRY_SECONDS = 2.0
IMPORT_SECONDS = 1800.0
COMPRESSIONS: Mapping[bytes, Callable[..., Any]] = {
    b"\x1f\x8b": gzip.open,
    b"BZh": bz2.open,
    b"\xfd7zXZ\x00": lzma.open,
}
"""First bytes -> how such a file is read."""
UNPACKED = re.compile(r"^unpacking (.*?) \((\w+:[0-9a-f]{64,})\)", re.MULTILINE | re.DOTALL)
"""The runtime's line about an imported image. It takes any text as a name."""
EXAMPLE_IMAGES = {"busybox": "busybox:latest", "nginx": "nginx:latest"}
"""Recipe -> image name: what is built where no registry can be reached."""


def archive(layout: MachineLayout, recipe: str, name: str) -> Path:
    """The archive of a built image; built now unless an earlier `up` on this machine did, by the same recipes."""
    path = layout.images / f"{recipe}-{fingerprint()}.tar"
    if not path.exists():
        build(recipe, name, path)
    return path


def load(layout: MachineLayout, path: Path, origin: str = "") -> list[str]:
    """Imports an OCI or docker archive, compressed or not, into the cluster's runtime; returns its images' whole names.

    The names are remembered: no registry can refresh such an image, so imagePullPolicy Always is content with it.
    Raises RuntimeError and OSError."""
    with _plain(path, layout.state) as plain:
        if not tarfile.is_tarfile(plain):
            raise RuntimeError("it is no archive of images, as `docker save IMAGE > FILE` makes one")
        found = _imported(layout, plain) or _imported(
            layout, plain, "--digests"
        )  # an image without a name has its digest
    renamed = {name: _renamed(layout, name, digest) for name, digest in found.items()}
    names = [whole for whole in renamed.values() if whole]
    remember(layout, {name: origin for name in names if name != PAUSE_IMAGE})
    if odd := [name for name, whole in renamed.items() if not whole]:
        ctr(layout, "images", "remove", "--", *odd)
        raise RuntimeError(f"it calls an image {odd[0][:200]!r}, which is no name that a pod could use")
    return names


def load_into_all(layouts: Sequence[MachineLayout], path: Path, origin: str) -> list[str]:
    """Loads an archive into several nodes at once, as `load` does."""
    with _plain(path, layouts[0].state) as plain, ThreadPoolExecutor(4) as threads:
        return [*threads.map(lambda layout: load(layout, plain, origin), layouts)].pop()


def copy_loaded(source: MachineLayout, target: MachineLayout) -> None:
    """Gives a node the images that were loaded into another by hand, and that it lacks. Raises RuntimeError and OSError."""
    if missing := sorted({*loaded(source)} - {*loaded(target)}):
        with tempfile.NamedTemporaryFile(dir=target.state, prefix=".image-") as file:
            ctr(source, "images", "export", file.name, *missing, timeout=IMPORT_SECONDS)
            load(target, Path(file.name))


def _imported(layout: MachineLayout, path: Path, *options: str) -> dict[str, str]:
    """Name -> digest of what was in an archive."""
    command = ("images", "import", *options, str(path))
    try:  # containerd 2 has two ways; only the older one tells the names
        printed = ctr(layout, *command[:2], "--local", *command[2:], timeout=IMPORT_SECONDS)
    except RuntimeError as error:
        if "not defined: -local" not in str(error):
            raise
        printed = ctr(layout, *command, timeout=IMPORT_SECONDS)
    return dict(UNPACKED.findall(printed))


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


def _renamed(layout: MachineLayout, name: str, digest: str) -> str:
    """Gives an image its whole name, and one with its digest. Returns the first; empty where `name` is none of an image.

    An OCI archive may call it `app:1`, which the runtime would keep as it is, and then find the image by no name at all."""
    from navarch.machinery.image_names import normalised

    try:
        whole = normalised(name)
        by_digest = f"{whole.partition('@')[0].rpartition(':')[0]}@{digest}" if "@" not in whole else whole
    except ValueError:
        return ""
    for other in {whole, by_digest} - {name}:
        ctr(layout, "images", "tag", "--force", name, other)
    if whole != name:
        ctr(layout, "images", "remove", name)
    return whole


def load_pause(layout: MachineLayout) -> None:
    """The sandbox image must be there before the first pod."""
    present = ctr(layout, "images", "list", "--quiet", f"name=={PAUSE_IMAGE}")
    if PAUSE_IMAGE not in present.split():
        load(layout, archive(layout, "pause", PAUSE_IMAGE))


def load_envoy(layout: MachineLayout, present: bool) -> None:
    """Makes the image of proxies, unless the one that is `present` has this Envoy. Raises RuntimeError and OSError."""
    program, record = envoy.find(layout.envoy), layout.state / "envoy-image"
    stamp = f"{program} {program.stat().st_size} {program.stat().st_mtime_ns}"
    if present and record.exists() and record.read_text() == stamp:
        return
    path = record.with_suffix(".tar")
    try:
        envoy.build(program, path)
        _imported(layout, path)
    finally:
        path.unlink(missing_ok=True)
    write_atomically(record, stamp)


def loaded(layout: MachineLayout) -> list[str]:
    """Names of the images that were loaded by hand."""
    try:
        return orjson.loads(layout.loaded_images.read_bytes())
    except FileNotFoundError:
        return []


def origins(layout: MachineLayout) -> dict[str, str]:
    """Returns where each image came from that was loaded by hand; empty where that is not known."""
    known: dict[str, str] = {}
    with contextlib.suppress(FileNotFoundError):
        known = orjson.loads(layout.image_origins.read_bytes())
    return {name: known.get(name, "") for name in loaded(layout)}


def remember(layout: MachineLayout, added: Mapping[str, str], removed: Collection[str] = ()) -> None:
    """Changes the record of images that were loaded by hand; `added` has their origins."""
    with open(layout.state / ".images.lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        now = {name: origin for name, origin in {**origins(layout), **added}.items() if name not in removed}
        write_atomically(layout.image_origins, orjson.dumps(now), 0o644)
        write_atomically(layout.loaded_images, orjson.dumps(sorted(now)), 0o644)


def registry_reachable(layout: MachineLayout) -> bool:
    """Whether the default image registry answers: the smallest example image is pulled, which also saves a wait later."""
    import asyncio

    from navarch.kubelet.cri import connect

    if not _other_ways(layout) and not _found(DEFAULT_REGISTRY, 443, REGISTRY_SECONDS):
        return False

    async def pull() -> bool:
        async with connect(layout.containerd_socket) as cri:
            try:
                await asyncio.wait_for(cri.pull_image("busybox"), 30)
                return True
            except Exception:  # whatever hinders it (no route, no name, refused): it cannot be reached
                return False

    return asyncio.run(pull())


def _other_ways(layout: MachineLayout) -> bool:
    """Whether the runtime was told of mirrors or proxies: the registry itself need not be in sight then."""
    proxies = ("HTTPS_PROXY", "https_proxy", "HTTP_PROXY", "http_proxy")
    mirrored = any((layout.registries / name).exists() for name in ("docker.io", "_default"))
    return mirrored or layout.registry_proxy.exists() or any(name in os.environ for name in proxies)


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
