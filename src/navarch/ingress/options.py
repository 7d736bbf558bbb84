"""Reads what annotations of a Gateway, or of an IngressClass, turn on for its whole proxy."""

from __future__ import annotations

from typing import NamedTuple

from navarch.api.objects import annotations_of
from navarch.machinery.types import Obj


class Options(NamedTuple):
    http3: bool = False
    keep_escaped_slashes: bool = False


def options_of(owner: Obj) -> Options:
    annotations = annotations_of(owner)
    return Options(
        http3=annotations.get("navarch.io/http3") == "true",
        keep_escaped_slashes=annotations.get("navarch.io/keep-escaped-slashes") == "true",
    )
