"""Decides what to send to one Envoy next. No input or output.

A proxy is taken to a snapshot in three steps, each acknowledged before the next: new clusters, then listeners and routes,
then the removal of old clusters. Envoy acknowledges clusters only when they have their endpoints, so no route ever names a
cluster that cannot serve. Snapshots that come meanwhile are skipped, but for the last. Source: Envoy's xDS protocol.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from typing import NamedTuple

from navarch.ingress.xds.snapshot import CLUSTER, ENDPOINTS, LISTENER, ROUTES, SECRET, TYPES, Resource, Snapshot
from navarch.ingress.xds.wire import TYPE_PREFIX
from navarch.machinery.types import Obj

MAX_NAMES = 100_000
MAX_NAME_LENGTH = 1024


class Response(NamedTuple):
    type: str
    resources: Mapping[str, Resource]
    removed: Sequence[str]
    nonce: str


@dataclass(slots=True)
class _Subscription:
    versions: dict[str, str] = field(default_factory=dict)
    """What Envoy has, by name; "" for what it has asked for and not got."""
    opened: bool = False
    answered: bool = False
    awaited: str = ""
    """The nonce of the response that is not acknowledged yet."""
    sent: Collection[str] = ()
    """The names in that response."""
    refused: set[str] = field(default_factory=set)
    """The names whose last version was in a response that Envoy refused. It goes on with the one before."""
    complete: Mapping[str, Resource] | None = None
    """A snapshot's resources that are all in `versions`, and so need not be compared again until that changes."""

    @property
    def idle(self) -> bool:
        return self.opened and not self.awaited

    def has(self, wanted: Mapping[str, Resource]) -> bool:
        return not self.awaited and not self.lacking(wanted) and wanted.keys().isdisjoint(self.refused)

    def note(self, versions: Mapping[str, str], removed: Collection[str] = ()) -> None:
        """The one way to change `versions`."""
        for name in removed:
            self.versions.pop(name, None)
        self.versions.update(versions)
        if versions or removed:
            self.complete = None

    def lacking(self, wanted: Mapping[str, Resource]) -> dict[str, Resource]:
        if wanted is self.complete:
            return {}
        found = {name: each for name, each in wanted.items() if self.versions.get(name) != each.version}
        if not found:
            self.complete = wanted
        return found


class DeltaStream:
    def __init__(self) -> None:
        self._subscriptions = {kind: _Subscription() for kind in TYPES}
        self._target: Snapshot | None = None
        """The snapshot whose clusters are on their way, while its routes wait for them."""
        self._nonce = 0

    def receive(self, request: Obj) -> str:
        """Takes a request, and returns why Envoy has refused a response, if it has. Raises ValueError."""
        kind = request.get("type_url", "").removeprefix(TYPE_PREFIX)
        if (subscription := self._subscriptions.get(kind)) is None:
            raise ValueError("no such type is served")
        added = dict.fromkeys(request.get("resource_names_subscribe", ()), "")
        added |= request.get("initial_resource_versions", {})
        too_long = any(len(name) + len(version) > MAX_NAME_LENGTH for name, version in added.items())
        if too_long or len(added) + len(subscription.versions) > MAX_NAMES:
            raise ValueError("too many resources, or too long a name")
        added.pop("*", None)
        subscription.note(added, request.get("resource_names_unsubscribe", ()))
        subscription.opened = True
        if not subscription.awaited or request.get("response_nonce") != subscription.awaited:
            return ""
        subscription.awaited = ""
        subscription.refused.intersection_update(subscription.versions)
        if "error_detail" not in request:
            subscription.refused.difference_update(subscription.sent)
            return ""
        subscription.refused.update(subscription.sent)
        if kind == SECRET and len(subscription.sent) > 1:  # Envoy stops at the bad one, so each is sent again, alone.
            subscription.note(dict.fromkeys(subscription.versions.keys() & subscription.sent, ""))
        return _refusal(kind, request["error_detail"])

    def has(self, snapshot: Snapshot) -> bool:
        """Whether Envoy has accepted all of a snapshot, and has no other clusters or listeners."""
        extra = any(self._subscriptions[kind].versions.keys() - snapshot[kind].keys() for kind in (CLUSTER, LISTENER))
        return not extra and all(each.has(snapshot[kind]) for kind, each in self._subscriptions.items())

    def respond(self, latest: Snapshot) -> Iterator[Response]:
        """Yields what is due. It is to be called after every request, and with every new snapshot."""
        clusters, listeners = self._subscriptions[CLUSTER], self._subscriptions[LISTENER]
        if self._target is not None:
            yield from self._advance(self._target, latest)
        if self._target is None:
            yield from self._advance(latest, latest)
        # Old listeners and routes serve while their successors are warming or refused, and need their clusters.
        if listeners.idle and all(self._subscriptions[kind].has(latest[kind]) for kind in (LISTENER, ROUTES, SECRET)):
            yield from self._send(CLUSTER, {}, sorted(clusters.versions.keys() - latest[CLUSTER].keys()))

    def _advance(self, target: Snapshot, latest: Snapshot) -> Iterator[Response]:
        clusters, endpoints, listeners, routes, _ = self._subscriptions.values()
        for response in self._send(CLUSTER, target[CLUSTER]):
            self._target = target
            # A cluster that is replaced waits for its endpoints, without asking for them again.
            endpoints.note(dict.fromkeys(response.resources.keys() & endpoints.versions.keys(), ""))
            yield response
        for kind in (ENDPOINTS, SECRET):  # these never wait for anything else
            yield from self._send(kind, latest[kind] if target is latest else {**target[kind], **latest[kind]})
        if clusters.idle and not listeners.awaited and not routes.awaited:
            gone = sorted(listeners.versions.keys() - target[LISTENER].keys())
            yield from self._send(LISTENER, target[LISTENER], gone)
            yield from self._send(ROUTES, target[ROUTES])
            self._target = None

    def _send(self, kind: str, wanted: Mapping[str, Resource], removed: Sequence[str] = ()) -> Iterator[Response]:
        """Yields a response where Envoy lacks something. It wants all clusters and listeners, and the rest by name."""
        subscription, wants_all = self._subscriptions[kind], kind in (CLUSTER, LISTENER)
        if not subscription.idle:
            return
        due = lacking = subscription.lacking(wanted)
        if not wants_all:
            due = {name: each for name, each in due.items() if name in subscription.versions}
        if kind == SECRET and (suspects := subscription.refused & due.keys()):
            due = {min(suspects): due[min(suspects)]}
        if due or removed or (wants_all and not subscription.answered):
            subscription.note({name: each.version for name, each in due.items()}, removed)
            if len(due) == len(lacking):
                subscription.complete = wanted
            self._nonce += 1
            subscription.awaited, subscription.answered, subscription.sent = str(self._nonce), True, list(due)
            yield Response(kind, due, removed, subscription.awaited)


def _refusal(kind: str, status: Obj) -> str:
    """Envoy's message may go on to quote the resource, so only its beginning is told, and nothing of a secret."""
    why = "" if kind == SECRET else ": " + status.get("message", "").partition("\n")[0][:200]
    return f"Envoy refused a {kind.rpartition('.')[2]}{why}"
