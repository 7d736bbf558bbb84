"""Packs the Navarch that is running as a wheel, so that instances get this very code. Source: PEP 427."""

from __future__ import annotations

import base64
import hashlib
import io
import zipfile
from importlib import metadata
from typing import NamedTuple

from navarch.cluster.aws.account.settings import WHEELS
from navarch.cluster.upgrade.stamp import PACKAGE

WHEEL = "Wheel-Version: 1.0\nGenerator: navarch\nRoot-Is-Purelib: true\nTag: py3-none-any\n"


class Wheel(NamedTuple):
    key: str
    """Its place in a cluster's bucket. The same code has the same key."""
    content: bytes


def pack() -> Wheel:
    installed = metadata.distribution("navarch")
    info = f"navarch-{installed.version}.dist-info"
    paths = (path for path in sorted(PACKAGE.rglob("*")) if path.is_file() and "__pycache__" not in path.parts)
    files = {path.relative_to(PACKAGE.parent).as_posix(): path.read_bytes() for path in paths}
    files |= {f"{info}/{name}": (installed.read_text(name) or "").encode() for name in ("METADATA", "entry_points.txt")}
    files[f"{info}/WHEEL"] = WHEEL.encode()
    record = [f"{name},sha256={_hash(content)},{len(content)}\n" for name, content in files.items()]
    files[f"{info}/RECORD"] = "".join([*record, f"{info}/RECORD,,\n"]).encode()
    with zipfile.ZipFile(packed := io.BytesIO(), "w") as archive:
        for name, content in files.items():
            archive.writestr(zipfile.ZipInfo(name), content, zipfile.ZIP_DEFLATED, 1)
    digest = hashlib.sha256(packed.getvalue()).hexdigest()
    return Wheel(f"{WHEELS}/{digest}/navarch-{installed.version}-py3-none-any.whl", packed.getvalue())


def _hash(content: bytes) -> str:
    return base64.urlsafe_b64encode(hashlib.sha256(content).digest()).rstrip(b"=").decode()
