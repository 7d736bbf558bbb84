"""Keeps the administrator's certificate fresh in the kubeconfigs that `up` has written to."""

from __future__ import annotations

import base64
import copy
import hashlib
import json
import logging
from pathlib import Path

from navarch.cluster import kubeconfig
from navarch.cluster.config import ClusterConfig
from navarch.cluster.kubeconfig import AUTHORITY
from navarch.host.files import exclusively, write_if_changed
from navarch.machinery.authorities import with_renewed
from navarch.machinery.types import Obj

log = logging.getLogger(__name__)

COPIES = "kubeconfigs.json"
"""Lists the files that have the administrator's certificate, each with a digest of the key that it was given."""


def remember(config: ClusterConfig, path: Path, admin: Obj) -> None:
    """Notes that the file has got this kubeconfig, so that it gets the next one, too."""
    with exclusively(config.pki):
        _save_copies(config, _copies(config) | {str(path.absolute()): _key_digest(admin["users"][0])})


def renew(config: ClusterConfig, admin: Obj) -> None:
    """Gives the present certificates to the files that `up` wrote to. One that cannot be written is tried again next time."""
    with exclusively(config.pki):
        copies = _copies(config)
        for path, digest in copies.items():
            try:
                if _renew_copy(Path(path), digest, admin):
                    copies[path] = _key_digest(admin["users"][0])
            except (OSError, ValueError, LookupError, TypeError, AttributeError) as error:
                log.warning("%s is not renewed: %s", path, type(error).__name__)  # its text may quote a key
        _save_copies(config, copies)


def _renew_copy(path: Path, digest: str, admin: Obj) -> bool:
    """Only a file that still has the key gets the next one: by now the path may be somebody else's."""
    before: Obj = kubeconfig.read(path) if path.is_file() else {}
    content = copy.deepcopy(before)
    users = [entry for entry in content.get("users") or [] if _key_digest(entry) == digest]
    if not users:
        return False
    for entry in users:
        entry["user"].update(admin["users"][0]["user"])
    authority = base64.b64decode(admin["clusters"][0]["cluster"][AUTHORITY])
    for cluster in (entry["cluster"] for entry in content["clusters"] if entry["cluster"].get(AUTHORITY)):
        cluster[AUTHORITY] = base64.b64encode(with_renewed(base64.b64decode(cluster[AUTHORITY]), authority)).decode()
    if content != before:
        kubeconfig.write(path, content)
    return True


def _key_digest(user: Obj) -> str:
    return hashlib.sha256((user.get("user") or {}).get("client-key-data", "").encode()).hexdigest()


def _copies(config: ClusterConfig) -> dict[str, str]:
    file = config.layout.state / COPIES
    return json.loads(file.read_bytes()) if file.exists() else {}


def _save_copies(config: ClusterConfig, copies: dict[str, str]) -> None:
    write_if_changed(config.layout.state / COPIES, json.dumps(copies).encode())
