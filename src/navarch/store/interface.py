"""The store's interface: etcd's model, whatever the engine.

Keys are text, values bytes. Every commit that changes a key gets the next revision; a KV remembers the revision that made it and the
one that last changed it. Promises, checked by tests/contract/test_store.py against every engine:

- strictly serializable; a read, an answer to a write and a watch event never show what is not yet durable;
- watches are ordered, unique, reliable, atomic per revision and resumable from any revision that is not compacted;
- when a commit returns or meets a conflict, the sinks of this process have had the events that explain it;
- reads and watches below the compacted revision raise `CompactedError`; reads above the current one `FutureError`.

Everything is called on the event loop's thread, and watch sinks are called on it.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import NamedTuple, Protocol

from navarch.machinery.errors import StatusError

OWN = "/navarch/"
"""The prefix of keys that are about one store and its servers. They are no objects, and copies leave them out."""
PURGE = f"{OWN}history/purge"
"""Writing a key, or a prefix that ends in a slash, to this key has every server's log of changes forget those values."""
HISTORY_SECONDS = 300.0
"""As long as upstream has etcd keep it: what was listed in pages goes on for five minutes, then with what is current."""
COMPACT_EVERY_SECONDS = 120.0


class Unreadable(bytes):
    """A stored value that cannot be decrypted: as it lies in the store."""

    why: str


class KV(NamedTuple):
    key: str
    value: bytes
    create_revision: int
    mod_revision: int


class Event(NamedTuple):
    """A change. `value` is None for a delete; `previous` is None for a create."""

    revision: int
    key: str
    value: bytes | None
    previous: KV | None
    note: bytes = b""
    """What the writer said of its commit."""

    @property
    def create_revision(self) -> int:
        return self.revision if self.previous is None else self.previous.create_revision


class Write(NamedTuple):
    """One key's change in a transaction. `value` None deletes. `expect` is the mod_revision the key must have now:
    0 that it must not exist, None that anything goes."""

    key: str
    value: bytes | None
    expect: int | None = None
    only_checks: bool = False
    """The key must be as expected, and stays as it is."""


class Page(NamedTuple):
    """A range read. `revision` is the one it was read at; `remaining` counts what lies after the last KV."""

    revision: int
    kvs: Sequence[KV]
    remaining: int


class Committed(NamedTuple):
    revision: int


class ConflictError(Exception):
    """A write's expectation did not hold: nothing of the transaction happened. `current` is the key's KV, or None."""

    def __init__(self, key: str, current: KV | None) -> None:
        super().__init__(key)
        self.key = key
        self.current = current


class CompactedError(Exception):
    """The revision asked for is below the compacted one."""

    def __init__(self, compacted: int) -> None:
        super().__init__(f"compacted at {compacted}")
        self.compacted = compacted


class FutureError(Exception):
    """The revision asked for has not happened yet."""

    def __init__(self, current: int) -> None:
        super().__init__(f"current revision is {current}")
        self.current = current


class ClosedError(Exception):
    """The store is closed: nothing more is acknowledged."""


class UnavailableError(StatusError):
    """The store cannot serve a call: its disk failed or is full, or it is out of reach. Whoever asked may try again soon; as with any failed
    commit, it may still turn out that the write was made."""

    def __init__(self, why: str) -> None:
        message = f"the store is unavailable, please try again: {why}"
        super().__init__(500, "ServerTimeout", message, {"retryAfterSeconds": 1}, [("Retry-After", "1")])
        self.why = why


class FullError(UnavailableError):
    """The store takes nothing more, but can be read, and keys can be deleted."""


class DamagedError(UnavailableError):
    """The store does not hold what was written to it."""

    def __init__(self, store: str, how: str) -> None:
        super().__init__(f"{store} is damaged: {how}; keep a copy of it, check its disk, and restore a backup")


Sink = Callable[[Sequence[Event]], None]
"""Gets the events of one or more whole revisions, in order. Must not block or raise."""


class WatchHandle(Protocol):
    def cancel(self) -> None: ...


class Store(Protocol):
    @property
    def revision(self) -> int:
        """The newest durable revision. A fresh store is at 1."""
        ...

    @property
    def compacted(self) -> int:
        """Reads and watches work from this revision on."""
        ...

    @property
    def failure(self) -> str:
        """Returns why writes are refused at present (`UnavailableError`); "" while they are taken."""
        ...

    @property
    def is_fresh(self) -> bool:
        """Whether `fresh` is known to have nothing to wait for, as in a store that nobody else writes."""
        ...

    async def get(self, key: str, revision: int = 0) -> KV | None:
        """The key as of `revision` (0: now)."""
        ...

    async def range(
        self, prefix: str, *, start: str = "", limit: int = 0, revision: int = 0, counted: bool = True
    ) -> Page:
        """Keys with the prefix, in byte order of UTF-8, from `start` on (inclusive; "" from the first). Not `counted`,
        what remains is 1 for any number: counting reads all of it."""
        ...

    async def commit(self, writes: Sequence[Write], note: bytes = b"") -> Committed:
        """All writes in one revision, or none (`ConflictError`). Returns when durable. A key may occur once.
        The note comes with the events, in every process."""
        ...

    def watch(self, prefix: str, start_revision: int, sink: Sink) -> WatchHandle:
        """Calls `sink` with every event at `start_revision` or later under the prefix (0: from now on). Events that
        already happened are delivered before this returns where the engine can, else soon after."""
        ...

    async def fresh(self) -> int:
        """Waits until the sinks have had all that was acknowledged anywhere before the call, and returns their revision."""
        ...

    async def compact(self, revision: int) -> None:
        """Forgets history before `revision`."""
        ...

    async def close(self) -> None:
        """Finishes what was accepted, then releases everything."""
        ...
