"""How much of a node's time and memory the policies of one namespace may take, in one direction.

The unit is a step: the work for one peer, or for one port of some peers. Fractions are powers of two, so that sums are exact.
"""

from __future__ import annotations

from dataclasses import dataclass

MAX_STEPS = 200_000
CHAIN = 100
"""The steps for a chain, which the kernel is slow to load."""
COMPARISON = 1 / 8
"""For holding one requirement of a selector against one pod."""
OVERLAP = 1 / 64
"""For each rule that covers an interval."""


class OverBudget(Exception):
    pass


@dataclass(slots=True)
class Budget:
    limit: float
    spent: float = 0

    @property
    def left(self) -> float:
        return self.limit - self.spent

    def spend(self, steps: float) -> None:
        """Counts work before it is done. Once this has raised OverBudget, it always does."""
        self.spent += steps
        if self.spent > self.limit:
            raise OverBudget
