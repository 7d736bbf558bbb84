"""How a store is: its size, and its alarms. The same for every engine."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Literal, Protocol

AlarmName = Literal["UNAVAILABLE", "CORRUPT", "NOSPACE", "LOWSPACE", "MEMBER"]
"""CORRUPT and NOSPACE are etcd's names. The last two are warnings."""
SLACK_BYTES = 64 << 20
"""Room for recent revisions and the write-ahead log, whatever the amount of data."""


@dataclass(frozen=True, slots=True)
class Alarm:
    name: AlarmName
    message: str
    """What is wrong, and what to do."""

    @property
    def needs_repair(self) -> bool:
        """Whether the store is unfit for writes until somebody acts."""
        return self.name in ("CORRUPT", "NOSPACE")


@dataclass(frozen=True, slots=True)
class Replica:
    """The file of the embedded store, or a member of etcd."""

    name: str
    revision: int
    size: int
    used: int
    leader: bool = False

    @property
    def objective(self) -> int:
        """The size above which it is defragmented."""
        return 2 * self.used + SLACK_BYTES


@dataclass(frozen=True, slots=True)
class Health:
    replicas: Sequence[Replica] = ()
    alarms: Sequence[Alarm] = ()

    def next_to_defragment(self) -> Replica | None:
        """Followers come first. Nobody comes during an alarm: there may be no member or no space to spare."""
        large = [replica for replica in self.replicas if replica.size > replica.objective]
        return None if self.alarms else min(large, key=lambda replica: replica.leader, default=None)


class Maintenance(Protocol):
    """The checks and upkeep that an engine can do while it serves."""

    async def health(self) -> Health:
        """Reads no data."""
        ...

    async def verify(self) -> Sequence[Alarm]:
        """Reads all data, and returns the alarms that `health` cannot know of. Raises UnavailableError."""
        ...

    async def defragment(self, replica: Replica) -> None:
        """Writes a replica anew; its writes wait meanwhile. Raises UnavailableError."""
        ...
