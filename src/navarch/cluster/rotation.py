"""Renews, lists and revokes the certificates on a control plane's machine. Those who use one follow its file."""

from __future__ import annotations

import time
import urllib.error
from pathlib import Path

from cryptography import x509
from cryptography.hazmat.primitives.serialization import Encoding

from navarch.client.resources import CONFIG_MAPS
from navarch.cluster import kubeconfig_copies, pki
from navarch.cluster.adminapi import AdminApi
from navarch.cluster.config import ClusterConfig
from navarch.cluster.errors import ClusterError
from navarch.machinery.deny_list import DENY_LIST, is_revoked, user_entry
from navarch.machinery.types import Obj
from navarch.node.identity import IdentityFiles

UNDER_WAY_SECONDS = 60
"""Revoking a user covers what is issued so much later, too: a thief may just have asked for the next certificate."""


def renew(config: ClusterConfig, renewal: pki.Renewal) -> None:
    """Renews what is due, also in the kubeconfigs that `up` wrote to. Raises OSError and ValueError."""
    pki.ensure(config, renewal)
    kubeconfig_copies.renew(config, pki.admin_kubeconfig(config))


def files(config: ClusterConfig) -> dict[str, Path]:
    """Returns the file of each certificate, by a short name."""
    found = {file.stem: file for file in sorted(config.pki.iterdir()) if file.suffix in (".crt", ".pem")}
    for node in config.nodes:
        identity = IdentityFiles(node.layout)
        found |= {f"{node.name}/{file.stem}": file for file in (identity.client, identity.serving) if file.exists()}
    return found


def read(file: Path) -> x509.Certificate:
    return x509.load_pem_x509_certificate(file.read_bytes())


def revoked_files(config: ClusterConfig, deny_list: Obj) -> frozenset[Path]:
    known = files(config).values()
    return frozenset(file for file in known if is_revoked(deny_list, read(file).public_bytes(Encoding.DER)))


def entry_for_user(config: ClusterConfig, user: str) -> dict[str, str]:
    """Returns the entry that revokes all that a user has been given."""
    now = int(time.time())
    entry = user_entry(user, now + UNDER_WAY_SECONDS)
    if not revoked_files(config, {"data": entry}):
        return entry
    time.sleep(1)  # this machine needs a successor at once, and certificates tell whole seconds
    return user_entry(user, now + 1)


def revoke(config: ClusterConfig, entries: dict[str, str]) -> frozenset[Path]:
    """Adds to the deny-list. Certificates that this machine uses are replaced first; returns their files.

    Raises ClusterError and OSError."""
    own = revoked_files(config, {"data": entries})
    if any(read(file).subject == read(file).issuer for file in own):
        raise ClusterError("that is an authority, which cannot be revoked")
    renew(config, pki.Renewal(forced=own))
    api = AdminApi.of(config)
    try:
        api.request("POST", CONFIG_MAPS.path(DENY_LIST.namespace), {"metadata": DENY_LIST._asdict(), "data": entries})
    except urllib.error.HTTPError as error:
        if error.code != 409:
            raise
        error.close()
        api.request("PATCH", CONFIG_MAPS.path(*DENY_LIST), {"data": entries})
    return own
