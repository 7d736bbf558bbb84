"""The call that every registry operation gets: who asks for what, and how, whichever edge the request came in at."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, field
from typing import NamedTuple

import orjson

from navarch.api.kind import Version
from navarch.apiserver.admission.interface import Body, Note
from navarch.apiserver.request import User
from navarch.machinery.clock import World
from navarch.machinery.types import Obj

IGNORE_ERRORS = "ignoreStoreReadErrorWithClusterBreakingPotential"
"""The name of DeleteOptions' field."""


class SubresourceView(NamedTuple):
    """The view that admission has of an update through a subresource of another kind."""

    subresource: str
    body: Body
    show: Callable[[Obj], Obj]
    """From the stored object to what the subresource shows of it."""


@dataclass(slots=True, kw_only=True)
class Call:
    """One request to a registry. Objects travel in the hub version; `version` is what the client speaks."""

    user: User
    version: Version
    namespace: str = ""
    name: str = ""
    subresource: str = ""
    manager: str = ""
    """The field manager: what the client named, else the first word of its user agent."""
    session: str = ""
    """What the client calls the command that this request is part of."""
    dry_run: bool = False
    options: Obj = field(default_factory=dict)
    """The CreateOptions, UpdateOptions, PatchOptions or DeleteOptions, for admission."""
    warnings: list[str] = field(default_factory=list)
    """Texts for the answer's Warning headers."""
    note: Note | None = None
    """Takes annotations for the audit log; None: nobody reads them."""
    face: SubresourceView | None = None
    heavy: bool = False
    """What it brings is large, and judged on a thread (offload.py)."""

    def commit_note(self, world: World) -> bytes:
        """Says who writes, and when, as history/log.py reads it."""
        return orjson.dumps((world.now(), self.user.name, self.manager, self.session))


@dataclass(slots=True, kw_only=True)
class ListOptions:
    """metav1.ListOptions, already checked for contradictions."""

    label_selector: str = ""
    field_selector: str = ""
    resource_version: str = ""
    match: str = ""
    """resourceVersionMatch: `Exact`, `NotOlderThan` or empty."""
    limit: int = 0
    continue_token: str = ""
    timeout_seconds: int = 0
    bookmarks: bool = False
    send_initial_events: bool | None = None


@dataclass(slots=True, kw_only=True)
class DeleteOptions:
    """metav1.DeleteOptions, already checked."""

    grace_period_seconds: int | None = None
    uid: str | None = None
    resource_version: str | None = None
    propagation: str = ""
    """`Background`, `Foreground`, `Orphan` or empty."""
    orphan_dependents: bool | None = None
    """The field that propagationPolicy has replaced."""
    ignore_store_read_error: bool = False
