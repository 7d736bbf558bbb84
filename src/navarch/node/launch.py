"""The settings of a node that is launched as a cloud's instance, as user data would give them."""

from __future__ import annotations

from dataclasses import dataclass
from typing import NamedTuple

from navarch.machinery.types import Obj


class Taint(NamedTuple):
    key: str
    value: str
    effect: str

    def as_object(self) -> Obj:
        return {"key": self.key, "effect": self.effect} | ({"value": self.value} if self.value else {})


@dataclass(frozen=True, slots=True, kw_only=True)
class Launch:
    number: int
    """That of the node on its machine."""
    name: str = ""
    """Empty: the usual one."""
    provider_id: str = ""
    labels: tuple[tuple[str, str], ...] = ()
    taints: tuple[Taint, ...] = ()
    cpus: int = 0
    memory: int = 0
    """The capacity that it reports, the second in bytes; 0: the machine's."""
