"""The parts of the box."""

from __future__ import annotations

from navarch.awslocal.interface import Part

PARTS: tuple[type[Part], ...] = ()
