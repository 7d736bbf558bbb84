"""The filters that both HTTPRoute and GRPCRoute have."""

from __future__ import annotations

from navarch.api.apiextensions.builders import SET, TEXT, array, checked, default, number, record, text
from navarch.api.gateway.common import reference, union
from navarch.api.gateway.routes import HEADER_NAME, backend
from navarch.machinery.types import Obj


def _header_changes(description: str) -> Obj:
    header = record("A header.", ["name", "value"], name=HEADER_NAME, value=text("The value.", 4096))
    return record(
        description,
        set=array("These replace the values that are there.", header, 16, key="name"),
        add=array("These come after the values that are there.", header, 16, key="name"),
        remove=array("These are taken out.", TEXT, 16) | SET,
    )


def _mirror() -> Obj:
    fraction = record(
        "The share that is copied.",
        ["numerator"],
        numerator=number("So many requests.", 0),
        denominator=default(100, number("Out of so many.", 1)),
    )
    mirror = record(
        "Sends copies of requests to a backend, and drops its answers.",
        ["backendRef"],
        backendRef=backend(),
        percent=number("How many of a hundred are copied.", 0, 100),
        fraction=checked(fraction, "self.denominator >= self.numerator", "cannot be more than one"),
    )
    return checked(mirror, "!has(self.percent) || !has(self.fraction)", "give percent or fraction, not both")


def filters(**more: tuple[str, Obj]) -> Obj:
    one = union(
        "A filter.",
        RequestHeaderModifier=("requestHeaderModifier", _header_changes("Changes the request's headers.")),
        ResponseHeaderModifier=("responseHeaderModifier", _header_changes("Changes the response's headers.")),
        RequestMirror=("requestMirror", _mirror()),
        ExtensionRef=("extensionRef", reference("A filter that only some controllers know.")),
        **more,
    )
    return checked(
        array("What is done to requests and responses on their way.", one, 16),
        "self.all(a, a.type in ['RequestMirror', 'ExtensionRef'] || self.exists_one(b, a.type == b.type))",
        "only RequestMirror and ExtensionRef may be there more than once",
    )
