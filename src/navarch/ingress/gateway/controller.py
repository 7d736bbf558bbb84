"""The controllers of Gateway API. Each has its own queue, so that publishing a route never waits for a write."""

from __future__ import annotations

from collections.abc import Callable, Collection, Mapping, Sequence
from typing import Any, NamedTuple, Protocol

from navarch.api.objects import is_deleting
from navarch.client.resources import GATEWAYS, LISTENER_SETS
from navarch.controlloop.plan import Action, Caches, Controller, Plan, Run, Update, Watch
from navarch.ingress.gateway.attachment import LeftOut, our_gateway
from navarch.ingress.gateway.conditions import with_our_entries
from navarch.ingress.gateway.dependencies import Dependent
from navarch.ingress.gateway.fields import entries, part
from navarch.ingress.gateway.gateway_status import abandoned_status, reach, static_addresses, statuses
from navarch.ingress.gateway.implementation import ENVOY, Implementation
from navarch.ingress.gateway.references import GROUP, RESOURCES, ROUTES, Read, Reader, Ref, targets
from navarch.ingress.gateway.route_status import Entries, policy_entries, route_entries
from navarch.ingress.gateway.translate import Translation, translate
from navarch.ingress.model import Proxies, Proxy
from navarch.machinery.names import label_value, parse_ip
from navarch.machinery.types import Key, Obj, key_of

PUBLISH_PAUSE = 1e-5  # less than Envoy needs to take the round in
WRITE_PAUSE = 3e-4
"""Seconds for each route of a Gateway, in which changes are gathered after a round: it is longer the more there are."""


class Deployer(Protocol):
    """Runs the proxies. What it observes has `addresses` (as a Service's status lists them), `ready` and `problem`."""

    @property
    def reserved_ports(self) -> Collection[int]: ...

    def proxy_key(self, owner: Obj, /) -> Key: ...

    def watches(self, owner_kind: str, /) -> list[Watch]: ...

    def observe(self, owner: Obj, caches: Caches, /) -> Any: ...

    def actions(
        self,
        deployed: Any,
        proxy: Proxy | None,
        labels: Mapping[str, str],
        annotations: Mapping[str, str],
        address: str,
        /,
    ) -> list[Action]: ...


def controllers(proxies: Proxies, deployer: Deployer) -> list[Controller[Any]]:
    """Returns all but `classes.ClassController`, which has work before there is any Gateway."""
    publisher = Publisher(proxies, deployer)
    return [
        publisher,
        ProxyController(publisher, deployer),
        GatewayStatusController(publisher, deployer),
        *(EntriesController(kind, publisher) for kind in (*ROUTES, "BackendTLSPolicy")),
    ]


class Translated(NamedTuple):
    """There is a translation where the Gateway exists and is ours, and a proxy where it is accepted too."""

    key: Key
    reads: set[Read]
    translation: Translation | None = None
    proxy: Proxy | None = None

    def plan(self, actions: Sequence[Action], pause: float) -> Plan:
        routes = len(self.translation.placement.routes) if self.translation else 0
        return Plan([Run("remember", (self.key, self.reads)), *actions], debounce=min(routes * pause, 1.0))


class Publisher(Dependent):
    """Takes each Gateway's model to its proxy."""

    def __init__(self, proxies: Proxies, deployer: Deployer) -> None:
        super().__init__("gateway-controller", "Gateway")
        self._proxies = proxies
        self._deployer = deployer
        self._last: dict[Key, Translated] = {}
        self._changed: dict[Key, set[Read]] = {}
        self.budget_handlers: list[Callable[[set[Ref]], None]] = []
        """They hear of the objects that have gone over budget, or have come back."""

    def left_out(self, key: Key) -> set[Ref]:
        last = self._last.get(key)
        return last.translation.left_out if last and last.translation else set()

    def concerned(self, changed: set[Read]) -> set[Key]:
        keys = super().concerned(changed)
        for key in keys:
            self._changed.setdefault(key, set()).update(changed)
        return keys

    def current(self, key: Key, caches: Caches) -> Translated:
        """Returns the last translation, brought up to date."""
        last, changed = self._last.get(key), self._changed.get(key, set())
        if last and not changed:
            return last
        reader = Reader(caches)
        gateway = our_gateway(reader, Ref("Gateway", *key))
        if gateway is None:
            return Translated(key, reader.reads)
        made = translate(gateway, caches, self._deployer.reserved_ports, last.translation if last else None, changed)
        proxy = None if made.refused else Proxy(key=self._deployer.proxy_key(gateway), listeners=made.listeners)
        return Translated(key, made.reads | reader.reads, made, proxy)

    def observe(self, key: Key, caches: Caches) -> Translated | None:
        return self.current(key, caches) if caches[GATEWAYS].get(*key) else None

    def reconcile(self, observed: Translated, now: float) -> Plan:
        if observed is self._last.get(observed.key):
            return Plan(reasons=["nothing has changed for the proxy"])
        return observed.plan([Run("publish", (observed,))], PUBLISH_PAUSE)

    def publish(self, new: Translated) -> None:
        old = self._last[new.key].proxy if new.key in self._last else None
        if old and (new.proxy is None or new.proxy.key != old.key):
            self._proxies.withdraw(old.key)
        if new.proxy and new.proxy != old:
            self._proxies.publish(new.proxy)
        before = self.left_out(new.key)
        self._last[new.key] = new
        self._changed.pop(new.key, None)
        if crossed := before ^ self.left_out(new.key):
            for handler in self.budget_handlers:
                handler(crossed)

    def forget(self, key: Key) -> None:
        super().forget(key)
        self._changed.pop(key, None)
        if (last := self._last.pop(key, None)) and last.proxy:
            self._proxies.withdraw(last.proxy.key)


class Observed(NamedTuple):
    translated: Translated
    gateway: Obj
    """Empty where only its ListenerSets are left."""
    deployed: Any
    listener_sets: Sequence[Obj] = ()


class ProxyController(Dependent):
    """Gives each Gateway its pods and its Service."""

    def __init__(self, publisher: Publisher, deployer: Deployer) -> None:
        super().__init__("gateway-proxy-controller", "Gateway", *deployer.watches("Gateway"))
        self._publisher = publisher
        self._deployer = deployer

    def observe(self, key: Key, caches: Caches) -> Observed | None:
        gateway = caches[GATEWAYS].get(*key)
        if gateway is None or is_deleting(gateway):
            return None
        return Observed(self._publisher.current(key, caches), gateway, self._deployer.observe(gateway, caches))

    def reconcile(self, observed: Observed, now: float) -> Plan:
        translated, spec = observed.translated, part(observed.gateway, "spec")
        names = {"gateway-name": translated.key.name, "gateway-class-name": str(spec.get("gatewayClassName"))}
        ours = {f"{GROUP}/{label}": name for label, name in names.items() if not label_value(name)}
        labels, annotations = part(spec, "infrastructure", "labels") | ours, part(spec, "infrastructure", "annotations")
        address = next(filter(parse_ip, static_addresses(observed.gateway)), "")
        actions = self._deployer.actions(observed.deployed, translated.proxy, labels, annotations, address)
        return translated.plan(actions, WRITE_PAUSE)


class GatewayStatusController(Dependent):
    """Writes the statuses of a Gateway and of its ListenerSets."""

    def __init__(self, publisher: Publisher, deployer: Deployer) -> None:
        sets = Watch(LISTENER_SETS, _parent_key, optional=True)
        super().__init__("gateway-status-controller", "Gateway", sets, *deployer.watches("Gateway"))
        self._publisher = publisher
        self._deployer = deployer

    def observe(self, key: Key, caches: Caches) -> Observed | None:
        gateway = caches[GATEWAYS].get(*key)
        sets = Reader(caches).referrers("ListenerSet", Ref("Gateway", *key))
        if gateway is None:
            return Observed(Translated(key, set()), {}, None, sets) if sets else None
        return Observed(self._publisher.current(key, caches), gateway, self._deployer.observe(gateway, caches), sets)

    def reconcile(self, observed: Observed, now: float) -> Plan:
        translated, gateway, deployed, sets = observed
        if translated.translation:
            reached = reach(gateway, deployed.addresses, ready=deployed.ready, problem=deployed.problem)
            own, *others = statuses(gateway, sets, translated.translation, reached, now)
        else:
            own, *others = (abandoned_status(each, now) for each in (gateway, *sets))
        actions = _write("Gateway", gateway, own)
        for listener_set, status in zip(sets, others, strict=True):
            actions += _write("ListenerSet", listener_set, status)
        return translated.plan(actions, WRITE_PAUSE)


class Judged(NamedTuple):
    obj: Obj
    ours: Entries
    reads: set[Read]


class EntriesController(Dependent):
    """Writes our entries in the statuses of one kind of route, or of BackendTLSPolicies."""

    def __init__(
        self, kind: str, publisher: Publisher | None, implementation: Implementation = ENVOY, prefix: str = ""
    ) -> None:
        super().__init__(f"{prefix}{kind.lower()}-status-controller", kind)
        self._publisher, self._implementation = publisher, implementation

    def on_change(self, wake: Callable[[Key], None]) -> None:
        def handle(crossed: set[Ref]) -> None:
            own = {Key(each.namespace, each.name) for each in crossed if each.kind == self.kind}
            for key in own | self.concerned({*crossed}):
                wake(key)

        if self._publisher:
            self._publisher.budget_handlers.append(handle)

    def observe(self, key: Key, caches: Caches) -> Judged | None:
        obj, reader = caches[RESOURCES[self.kind]].get(*key), Reader(caches, self._implementation)
        if obj is None:
            return None
        left_out: LeftOut = self._publisher.left_out if self._publisher else lambda gateway: ()
        ours = route_entries(reader, self.kind, obj, left_out) if self.kind in ROUTES else policy_entries(reader, obj)
        return Judged(obj, ours, reader.reads)

    def reconcile(self, observed: Judged, now: float) -> Plan:
        obj, is_route = observed.obj, self.kind in ROUTES
        name, field, limit = ("parents", "parentRef", 32) if is_route else ("ancestors", "ancestorRef", 16)
        old = entries(obj, "status", name)
        new = with_our_entries(old, field, observed.ours, obj, now, self._implementation.controller)[
            : max(limit, len(old))
        ]
        writes = _write(self.kind, obj, part(obj, "status") | {name: new}) if new != old else []
        # A policy reads all routes to its Services, so their changes are gathered.
        return Plan([Run("remember", (key_of(obj), observed.reads)), *writes], debounce=0.0 if is_route else 0.25)


def _write(kind: str, obj: Obj, status: Obj) -> list[Action]:
    return [] if part(obj, "status") == status else [Update(RESOURCES[kind], obj | {"status": status}, "status")]


def _parent_key(old: Obj | None, new: Obj | None, caches: Caches) -> list[Key]:
    return [Key(each.namespace, each.name) for each in targets("ListenerSet", new or old or {})]
