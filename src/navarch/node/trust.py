"""Keeps up with whom a node believes: the cluster's authority when it is renewed, and the deny-list."""

from __future__ import annotations

import asyncio
import logging
from pathlib import Path

from navarch.client.http import HttpClient
from navarch.client.informer import InformerFactory
from navarch.client.resources import CONFIG_MAPS
from navarch.host.files import write_if_changed
from navarch.machinery.authorities import with_renewed
from navarch.machinery.deny_list import DENY_LIST, is_revoked
from navarch.machinery.types import Key, Obj

log = logging.getLogger(__name__)
ROOT_CA = Key("kube-system", "kube-root-ca.crt")


class Trust:
    def __init__(self, ca_file: Path, client: HttpClient, informers: InformerFactory) -> None:
        self._file, self._client, self._authority = ca_file, client, ca_file.read_bytes()
        self._denied, published = (
            informers.informer(CONFIG_MAPS, "", f"metadata.name={key.name}", key.namespace)
            for key in (DENY_LIST, ROOT_CA)
        )
        published.add_handler(self._follow)

    async def wait_synced(self) -> None:
        """Returns once the deny-list is known. No visitor is to be let in before."""
        await asyncio.shield(self._denied.synced)

    def is_revoked(self, der: bytes) -> bool:
        return is_revoked(self._denied.get(*DENY_LIST), der)

    def _follow(self, old: Obj | None, new: Obj | None) -> None:
        offered: str = ((new or {}).get("data") or {}).get("ca.crt", "")
        renewed = with_renewed(self._authority, offered.encode())
        if renewed != self._authority:
            self._authority = renewed
            self._client.trust(renewed)
            try:
                write_if_changed(self._file, renewed)
            except OSError as error:
                log.warning("the renewed authority is used, and will be saved at the next start: %s", error)
