"""The parts of the box."""

from __future__ import annotations

from navarch.awslocal.eks.part import Eks
from navarch.awslocal.interface import Part
from navarch.awslocal.limits import Limits

PARTS: tuple[type[Part], ...] = (
    Limits,
    Eks,
)
