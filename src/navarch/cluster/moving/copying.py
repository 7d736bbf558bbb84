"""Copies one revision of a store into another store, which counts as whole only after it was read back."""

from __future__ import annotations

from collections.abc import AsyncGenerator, Generator, Sequence
from contextlib import aclosing, contextmanager
from pathlib import Path
from typing import TYPE_CHECKING

from navarch.cluster.errors import ClusterError
from navarch.cluster.own_store import OF_UPSTREAM
from navarch.machinery.errors import StatusError
from navarch.machinery.types import Obj
from navarch.store import engines
from navarch.store.engines import StoreAddress
from navarch.store.etcd.client import EtcdClient
from navarch.store.fill import FillOptions, NotEmptyError, fill
from navarch.store.interface import KV, ClosedError, CompactedError, ConflictError, UnavailableError

if TYPE_CHECKING:
    from navarch.cluster.moving.translation import Translation

HEADROOM = 1_000_000_000
"""So far above its source a copy begins: the source may go on, and its clients remember revisions."""
HEADROOM_IF_STOPPED = 100_000
"""Enough where nobody writes to the source. A restore takes its revisions from the clock, which needs 28 hours to outrun HEADROOM."""


async def copy(
    source: StoreAddress,
    destination: StoreAddress,
    translation: Translation | None = None,
    overwrite: bool = False,
    headroom: int = HEADROOM,
) -> int:
    """Returns the revision of the source that was copied. Raises ClusterError."""
    to_upstream = translation is not None and translation.to_upstream
    if to_upstream and isinstance(destination, Path):
        raise ClusterError("a kube-apiserver needs an etcd, and the destination is a file")
    options = FillOptions(verify=True, overwrite=overwrite, for_upstream=to_upstream)
    with _explained():
        async with aclosing(engines.snapshot(source)) as snapshot:
            first = await anext(snapshot)

            async def stored() -> AsyncGenerator[Sequence[KV]]:
                yield first.kvs
                async for page in snapshot:
                    yield page.kvs

            async with aclosing(translation.apply(stored()) if translation else stored()) as pages:
                await fill(destination, pages, first.revision + headroom, options)
    return first.revision


async def revision_of(address: StoreAddress) -> int:
    with _explained():
        async with aclosing(engines.snapshot(address)) as pages:
            return (await anext(pages)).revision


async def is_upstreams(address: StoreAddress) -> bool:
    """Whether a store has the layout of a kube-apiserver."""
    return "kvs" in await _ask_etcd(address)


async def is_same_etcd(one: StoreAddress, other: StoreAddress) -> bool:
    """Whether both addresses show the same id and revision. All etcds with default options have the same id."""
    if isinstance(one, Path) or isinstance(other, Path):
        return False
    before, found, after = [(await _ask_etcd(each))["header"] for each in (one, other, one)]
    return before["cluster_id"] == found["cluster_id"] and before["revision"] <= found["revision"] <= after["revision"]


async def _ask_etcd(address: StoreAddress) -> Obj:
    """Asks for the key that every kube-apiserver writes. The answer of a file is empty."""
    if isinstance(address, Path):
        return {}
    client = EtcdClient(address)
    try:
        with _explained():
            return await client.read("Range", {"key": OF_UPSTREAM.encode()})
    finally:
        await client.close()


@contextmanager
def _explained() -> Generator[None]:
    try:
        yield
    except UnavailableError as error:
        raise ClusterError(error.why) from None
    except CompactedError:
        raise ClusterError("the source was compacted while it was read; run this again") from None
    except ConflictError:
        raise ClusterError("another copy or restore has taken the destination") from None
    except (NotEmptyError, ClosedError, StatusError, OSError) as error:
        raise ClusterError(str(error)) from None
