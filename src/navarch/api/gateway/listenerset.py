"""ListenerSet: more listeners for a Gateway, which somebody else may own."""

from __future__ import annotations

from navarch.api.apiextensions.builders import AGE, record, root
from navarch.api.gateway.common import GROUP, condition_column, define, pending_status, reference_to
from navarch.api.gateway.listeners import listener_statuses, listeners
from navarch.machinery.types import Obj


def definition() -> Obj:
    gateway = reference_to(GROUP, "Gateway", "The Gateway. Its allowedListeners must let this namespace in.")
    spec = record(
        "The listeners and their Gateway.", ["parentRef", "listeners"], parentRef=gateway, listeners=listeners()
    )
    status = pending_status("Accepted", "Programmed", listeners=listener_statuses())
    schema = root("More listeners for a Gateway.", spec=spec, status=status)
    columns = [condition_column("Accepted"), condition_column("Programmed"), AGE]
    return define("ListenerSet", "listenersets", schema, short="lset", columns=columns)
