"""Opens a cluster's store, and refuses an etcd that belongs to another cluster or to a newer Navarch."""

from __future__ import annotations

from contextlib import suppress
from pathlib import Path

from navarch import __version__
from navarch.cluster.data_format import CURRENT
from navarch.machinery.clock import World
from navarch.store.engines import StoreAddress, open_store
from navarch.store.interface import OWN, ConflictError, Store, UnavailableError, Write

OWNER = f"{OWN}cluster"
"""The key that names the cluster, by the key of its authority."""
FORMAT = f"{OWN}format"
"""The key with the newest data format that any server has used here."""
OF_UPSTREAM = "/registry/namespaces/kube-system"


async def open_own(address: StoreAddress, ca_pem: bytes, world: World, isolated: bool = False) -> Store:
    """An isolated copy leaves its etcd unclaimed, since its authority will change.

    Raises ConnectionError, with one sentence for the user."""
    try:
        store = await open_store(address, world)
        if isinstance(address, Path):
            return store
        try:
            await _claim(store, ca_pem, isolated)
        except BaseException:
            await store.close()
            raise
    except UnavailableError as error:
        raise ConnectionError(error.why) from None
    return store


async def _claim(store: Store, ca_pem: bytes, isolated: bool) -> None:
    from cryptography import x509  # lazily: most servers start without

    if await store.get(OF_UPSTREAM):
        raise ConnectionError(
            "this etcd is a kube-apiserver's; `navarch store copy` carries its objects over to another"
        )
    owner = await store.get(OWNER)
    if isolated and owner is None:
        return
    authorities = x509.load_pem_x509_certificates(ca_pem)
    ours = [x509.SubjectKeyIdentifier.from_public_key(each.public_key()).digest.hex().encode() for each in authorities]
    if owner is None:  # a full etcd refuses even a write that would change nothing
        with suppress(ConflictError):
            await store.commit([Write(OWNER, ours[0], 0)])
        owner = await store.get(OWNER)
    if owner is None or owner.value not in ours:
        raise ConnectionError(
            "this etcd belongs to a cluster with another certificate authority; nothing was changed. "
            "Use an empty etcd, or that cluster's keys"
        )
    await _note_format(store)


async def _note_format(store: Store) -> None:
    while (kept := await store.get(FORMAT)) is None or (kept.value.isdigit() and int(kept.value) < CURRENT):
        with suppress(ConflictError):  # another server was first
            await store.commit([Write(FORMAT, b"%d" % CURRENT, kept.mod_revision if kept else 0)])
    if kept.value != b"%d" % CURRENT:
        raise ConnectionError(
            f"the data in this etcd has format {kept.value.decode(errors='replace')}, and Navarch {__version__} knows "
            f"formats up to {CURRENT}; use the newer Navarch that wrote it"
        )
