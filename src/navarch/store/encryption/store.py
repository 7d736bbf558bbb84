"""A store whose values under some prefixes are encrypted: everything above it sees plain values."""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Sequence
from contextlib import suppress

from navarch.machinery.clock import World
from navarch.store.encryption.configuration import Rules
from navarch.store.encryption.transformers import SEALED, DecryptionError, Transformer
from navarch.store.interface import (
    KV,
    PURGE,
    Committed,
    ConflictError,
    Event,
    Page,
    Sink,
    Store,
    UnavailableError,
    Unreadable,
    WatchHandle,
    Write,
)
from navarch.store.shared import SharedStore

log = logging.getLogger(__name__)

REWRITE_PAGE = 200
RETRY_SECONDS = 10.0


class EncryptedStore:
    """Passes on what is not confidential, untouched. What no key opens raises DecryptionError where it is asked for by
    name, and is `Unreadable` among others: one such value does not hide the rest."""

    def __init__(self, inner: Store, rules: Rules) -> None:
        self._inner = inner
        self._rules = tuple(rules)
        self._prefixes = tuple(prefix for prefix, _ in rules)
        self._asking = list(dict.fromkeys(transformer for _, transformer in rules if transformer.asks))
        self._prepared = not self._asking
        self._plain: dict[bytes, bytes] = {}
        """Of what is being committed: its event needs no decryption."""
        if self._asking and isinstance(inner, SharedStore):
            inner.before_delivery = self._learn_events

    @property
    def revision(self) -> int:
        return self._inner.revision

    @property
    def compacted(self) -> int:
        return self._inner.compacted

    @property
    def is_fresh(self) -> bool:
        return self._inner.is_fresh

    @property
    def failure(self) -> str:
        return self._inner.failure

    # -- reads

    async def get(self, key: str, revision: int = 0) -> KV | None:
        kv = await self._inner.get(key, revision)
        return None if kv is None else await self.unseal(kv)

    async def unseal(self, kv: KV) -> KV:
        """Opens a value of the store below. Raises DecryptionError."""
        await self._learn(kv)
        return self._opened(kv)

    async def range(
        self, prefix: str, *, start: str = "", limit: int = 0, revision: int = 0, counted: bool = True
    ) -> Page:
        page = await self._inner.range(prefix, start=start, limit=limit, revision=revision, counted=counted)
        await self._learn_all(page.kvs)
        return page._replace(kvs=[self._seen(kv) for kv in page.kvs])

    def watch(self, prefix: str, start_revision: int, sink: Sink) -> WatchHandle:
        def opened(events: Sequence[Event]) -> None:
            if any(event.key.startswith(self._prefixes) for event in events):
                events = [self._opened_event(event) for event in events]
            sink(events)

        return self._inner.watch(prefix, start_revision, opened)

    async def fresh(self) -> int:
        return await self._inner.fresh()

    # -- writes

    async def commit(self, writes: Sequence[Write], note: bytes = b"") -> Committed:
        if not any(write.key.startswith(self._prefixes) for write in writes):
            try:
                return await self._inner.commit(writes, note)
            except ConflictError as err:
                raise self._opened_conflict(err) from None
        await self._prepare()
        sealed = [self._sealed(write) for write in writes]
        try:
            return await self._inner.commit(sealed, note)
        except ConflictError as err:
            raise self._opened_conflict(err) from None
        finally:
            for write in sealed:
                self._plain.pop(write.value or b"", None)

    async def compact(self, revision: int) -> None:
        await self._inner.compact(revision)

    async def release(self) -> None:
        """Lets go of the services that keep keys; the store below stays open."""
        for transformer in self._asking:
            await transformer.close()

    async def close(self) -> None:
        await self.release()
        await self._inner.close()

    # -- keys that are kept elsewhere

    async def _prepare(self) -> None:
        if not self._prepared:
            for transformer in self._asking:
                await transformer.prepare()
            self._prepared = True

    async def _learn(self, kv: KV) -> None:
        if not self._asking:
            return
        await self._prepare()
        transformer = self._transformer(kv.key)
        if transformer is not None and transformer.asks:
            await transformer.learn(kv.value)

    async def _learn_all(self, kvs: Sequence[KV]) -> None:
        for kv in kvs if self._asking else ():
            with suppress(DecryptionError):  # reading it says so
                await self._learn(kv)

    async def _learn_events(self, events: Sequence[Event]) -> None:
        """Asks for the keys that other servers have encrypted with."""
        from navarch.store.encryption.kms import KmsError

        try:
            await self._learn_all([KV(event.key, event.value, 0, 0) for event in events if event.value])
        except KmsError as error:
            raise UnavailableError(str(error)) from None

    # -- rotation

    async def rewrite_until_done(self, world: World) -> int:
        """Rewrites, and begins again after an outage: what keeps an old key is lost when that key is removed."""
        from navarch.store.encryption.kms import KmsError

        while True:
            try:
                return await self.rewrite()
            except UnavailableError as error:
                log.warning("stored values may still need their old keys: %s", error.why)
            except KmsError as error:
                log.warning("stored values may still need their old keys: %s", error)
            await world.sleep(RETRY_SECONDS)

    async def rewrite(self) -> int:
        """Writes anew what was written with another key than today's, or with none. Returns how many values; what changes
        meanwhile is left to its writer."""
        count = 0
        for prefix, transformer in self._rules:
            start = ""
            while True:
                page = await self._inner.range(prefix, start=start, limit=REWRITE_PAGE, counted=False)
                await self._learn_all(page.kvs)
                for kv in page.kvs:
                    if self._transformer(kv.key) is transformer:
                        count += await self._rewrite(kv, transformer)
                if not page.remaining:
                    break
                start = page.kvs[-1].key + "\0"
                await asyncio.sleep(0)
        if count:
            log.info("%d stored values were encrypted anew", count)
        return count

    async def _rewrite(self, kv: KV, transformer: Transformer) -> bool:
        try:
            value, stale = transformer.decrypt(kv.value, kv.key.encode())
        except DecryptionError as err:
            log.error("a stored value cannot be encrypted anew: %s", err)
            return False
        if not stale:
            return False
        writes = [Write(kv.key, value, kv.mod_revision)]
        if not kv.value.startswith(SEALED):  # history would keep the plain value
            writes.append(Write(PURGE, kv.key.encode()))
        try:
            await self.commit(writes)
        except ConflictError:
            return False
        return True

    # -- one value

    def _transformer(self, key: str) -> Transformer | None:
        for prefix, transformer in self._rules:
            if key.startswith(prefix):
                return transformer
        return None

    def _sealed(self, write: Write) -> Write:
        transformer = self._transformer(write.key) if write.value is not None else None
        if transformer is None or write.value is None:
            return write
        data = transformer.encrypt(write.value, write.key.encode())
        self._plain[data] = write.value
        return write._replace(value=data)

    def _opened(self, kv: KV) -> KV:
        transformer = self._transformer(kv.key)
        return kv if transformer is None else kv._replace(value=transformer.decrypt(kv.value, kv.key.encode()).value)

    def _seen(self, kv: KV) -> KV:
        """The value, or that it cannot be read."""
        try:
            return self._opened(kv)
        except DecryptionError as err:
            value = Unreadable(kv.value)
            value.why = str(err)
            return kv._replace(value=value)

    def _opened_event(self, event: Event) -> Event:
        transformer = self._transformer(event.key)
        if transformer is None:
            return event
        value, previous = event.value, event.previous
        if value is not None:
            known = self._plain.get(value)
            value = known if known is not None else self._seen(KV(event.key, value, 0, 0)).value
        if previous is not None:
            previous = self._seen(previous)
        return event._replace(value=value, previous=previous)

    def _opened_conflict(self, err: ConflictError) -> ConflictError:
        return ConflictError(err.key, self._seen(err.current) if err.current is not None else None)
