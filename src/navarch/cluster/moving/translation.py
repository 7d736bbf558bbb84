"""Brings stored values into the other layout. Encryption binds a value to its key, so each is decrypted and encrypted again."""

from __future__ import annotations

from collections.abc import AsyncGenerator, AsyncIterable, Callable, Sequence
from contextlib import AsyncExitStack
from dataclasses import dataclass

from navarch.apiserver.storage.watchcache import MALFORMED
from navarch.cluster.errors import ClusterError
from navarch.cluster.moving import layout
from navarch.machinery.errors import StatusError
from navarch.store.encryption.configuration import Rules, transformer_of
from navarch.store.encryption.kms import KmsError
from navarch.store.encryption.transformers import DecryptionError
from navarch.store.interface import KV, OWN


@dataclass(frozen=True, slots=True)
class Translation:
    to_upstream: bool
    source_keys: Rules = ()
    destination_keys: Rules = ()
    skip: Callable[[str], None] | None = None
    """Is told each key of a resource that we do not serve. Without it, such a key ends the copy."""

    async def apply(self, pages: AsyncIterable[Sequence[KV]]) -> AsyncGenerator[Sequence[KV]]:
        """Raises ClusterError, which names a key and never shows a value."""
        try:
            async with AsyncExitStack() as stack:
                for transformer in {each for _, each in (*self.source_keys, *self.destination_keys)}:
                    stack.push_async_callback(transformer.close)
                    await transformer.prepare()
                async for page in pages:
                    yield [KV(key, await self._value(kv, key), 0, 0) for kv in page if (key := self._key(kv.key))]
        except KmsError as error:
            raise ClusterError(str(error)) from None
        except DecryptionError as error:
            raise ClusterError(f"{error}; name the source's EncryptionConfiguration with --source-keys") from None

    def _key(self, key: str) -> str | None:
        if key.startswith((OWN, *layout.REBUILT)):
            return None
        other = layout.translate_key(key, self.to_upstream)
        if other is None:
            if self.skip is None:
                raise ClusterError(f"{key} is of no resource that Navarch serves; --skip-unknown leaves such keys out")
            self.skip(key)
        return other

    async def _value(self, kv: KV, new_key: str) -> bytes:
        our_key = kv.key if self.to_upstream else new_key
        reader = transformer_of(self.source_keys, our_key)
        await reader.learn(kv.value)
        plain = reader.decrypt(kv.value, kv.key.encode()).value
        try:
            value = layout.upstream_value(plain) if self.to_upstream else layout.our_value(our_key, plain)
        except layout.VersionError as error:
            raise ClusterError(f"{kv.key}: {error}") from None
        except (*MALFORMED, StatusError):
            raise ClusterError(f"{kv.key} holds no object of its kind in JSON or protobuf") from None
        return transformer_of(self.destination_keys, our_key).encrypt(value, new_key.encode())
