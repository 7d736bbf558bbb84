"""The controllers of Ingresses. Their keys are IngressClasses; each has its own queue, so publishing waits for no write."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from typing import Any, NamedTuple

from navarch.api.objects import annotations_of
from navarch.client.ingress_classes import class_name, default_class
from navarch.client.resources import INGRESS_CLASSES, INGRESSES, SECRETS, SERVICES
from navarch.controlloop.plan import Action, Caches, Controller, Plan, RecordEvent, Run, Update, Watch
from navarch.ingress.gateway.controller import PUBLISH_PAUSE, WRITE_PAUSE, Deployer
from navarch.ingress.gateway.fields import Problem, entries, part
from navarch.ingress.ingresses.annotations import PREFIX
from navarch.ingress.ingresses.reading import ISSUING, paths_of, substance
from navarch.ingress.ingresses.translate import Translation, translate
from navarch.ingress.model import CONTROLLER, Proxies, Proxy
from navarch.ingress.options import options_of
from navarch.machinery.types import Key, Obj, key_of

MAX_EVENTS = 10
REMIND_SECONDS = 1800.0
"""Events expire after an hour."""
_BY_REFERENCE = "ingress-references"


def controllers(proxies: Proxies, deployer: Deployer) -> list[Controller[Any]]:
    publisher = Publisher(proxies, deployer)
    return [publisher, ProxyController(publisher, deployer), StatusController(publisher, deployer)]


def ingresses_of(ingress_class: Obj, caches: Caches, among: Iterable[Key] | None = None) -> list[Obj]:
    """Returns the Ingresses that we serve for a class. Those that name none belong to the newest default class."""
    if part(ingress_class, "spec").get("controller") != CONTROLLER:
        return []
    name, default_name = key_of(ingress_class).name, default_class(caches[INGRESS_CLASSES].list())
    found = caches[INGRESSES].list() if among is None else [caches[INGRESSES].get(*key) for key in among]
    return [each for each in found if each and (class_name(each) or default_name) == name]


class Translated(NamedTuple):
    key: Key
    translation: Translation
    proxy: Proxy | None

    def pause(self, for_each: float) -> float:
        return min(len(self.translation.readings) * for_each, 1.0)


class Publisher:
    """Takes each class's model to its proxy."""

    name = "ingress-controller"

    def __init__(self, proxies: Proxies, deployer: Deployer) -> None:
        self.watches: Sequence[Watch] = (
            Watch(INGRESS_CLASSES, self._class_changed),
            Watch(INGRESSES, self._ingress_changed, {_BY_REFERENCE: _references}),
            Watch(SERVICES, self._reference_changed),
            Watch(SECRETS, self._reference_changed),
        )
        self._proxies, self._deployer = proxies, deployer
        self._last: dict[Key, Translated] = {}
        self._changed: dict[Key, set[Key]] = {}
        """For each class of `_last` that is out of date, the Ingresses to read again."""

    def observe(self, key: Key, caches: Caches) -> Translated | None:
        found = caches[INGRESS_CLASSES].get(*key)
        if found is None:
            return None
        last, changed = self._last.get(key), self._changed.get(key)
        if last and changed is None:
            return last
        ingresses = ingresses_of(found, caches, changed)
        made = translate(
            key.name, ingresses, caches, last.translation if last else None, options_of(found), changed or ()
        )
        proxy = Proxy(key=self._deployer.proxy_key(found), listeners=made.listeners) if made.readings else None
        return Translated(key, made, proxy)

    def reconcile(self, observed: Translated, now: float) -> Plan:
        if observed is self._last.get(observed.key):
            return Plan(reasons=["nothing has changed for the proxy"])
        return Plan([Run("publish", (observed,))], debounce=observed.pause(PUBLISH_PAUSE))

    def publish(self, new: Translated) -> None:
        old = self._last.get(new.key)
        if new.proxy is None or (old and old.proxy and old.proxy.key != new.proxy.key):
            self.forget(new.key)
        if new.proxy:
            self._proxies.publish(new.proxy)
            self._last[new.key] = new
            self._changed.pop(new.key, None)

    def forget(self, key: Key) -> None:
        self._changed.pop(key, None)
        if (last := self._last.pop(key, None)) and last.proxy:
            self._proxies.withdraw(last.proxy.key)

    def _class_changed(self, old: Obj | None, new: Obj | None, caches: Caches) -> list[Key]:
        self._outdate(caches[INGRESSES].list())
        return [key_of(new or old or {}), *_our_classes(caches)]

    def _ingress_changed(self, old: Obj | None, new: Obj | None, caches: Caches) -> list[Key]:
        if not (old and new and substance(old) == substance(new)):
            self._outdate([new or old or {}])
        return _our_classes(caches)

    def _reference_changed(self, old: Obj | None, new: Obj | None, caches: Caches) -> list[Key]:
        naming = caches[INGRESSES].by_index(_BY_REFERENCE, str(key_of(new or old or {})))
        self._outdate(naming)
        return _our_classes(caches) if naming else []

    def _outdate(self, ingresses: Iterable[Obj]) -> None:
        if keys := set(map(key_of, ingresses)):
            for each in self._last:
                self._changed.setdefault(each, set()).update(keys)


class Observed(NamedTuple):
    translated: Translated
    deployed: Any
    ingresses: list[Obj]
    """Of all classes."""


class _Writer:
    def __init__(self, publisher: Publisher, deployer: Deployer) -> None:
        self.watches: Sequence[Watch] = (*publisher.watches, *deployer.watches("IngressClass"))
        self._publisher, self._deployer = publisher, deployer

    def observe(self, key: Key, caches: Caches) -> Observed | None:
        found, translated = caches[INGRESS_CLASSES].get(*key), self._publisher.observe(key, caches)
        if found is None or translated is None:
            return None
        return Observed(translated, self._deployer.observe(found, caches), list(caches[INGRESSES].list()))


class ProxyController(_Writer):
    """Gives each class that has Ingresses its pods and its Service."""

    name = "ingress-proxy-controller"

    def reconcile(self, observed: Observed, now: float) -> Plan:
        actions = self._deployer.actions(observed.deployed, observed.translated.proxy, {}, {}, "")
        return Plan(actions, debounce=observed.translated.pause(WRITE_PAUSE))


class Told(NamedTuple):
    """The last report to the Ingresses of a class: their addresses, and when each uid heard of each problem."""

    addresses: list[Obj]
    problems: dict[tuple[str, Problem], float]


class StatusController(_Writer):
    """Writes the addresses of Ingresses, takes them from those that leave, and tells of problems in events."""

    name = "ingress-status-controller"

    def __init__(self, publisher: Publisher, deployer: Deployer) -> None:
        super().__init__(publisher, deployer)
        self._told: dict[Key, Told] = {}

    def observe(self, key: Key, caches: Caches) -> Observed | None:
        found = super().observe(key, caches)
        if found is None and key in self._told:
            return Observed(Translated(key, Translation(), None), None, list(caches[INGRESSES].list()))
        return found

    def reconcile(self, observed: Observed, now: float) -> Plan:
        translated, deployed, ingresses = observed
        problems, before = translated.translation.problems(), self._told.get(translated.key, Told([], {}))
        addresses = deployed.addresses if deployed else ()
        told = Told([{name: each[name] for name in ("ip", "hostname") if name in each} for each in addresses], {})
        shared = [Problem("NoProxy", deployed.problem)] if deployed and deployed.problem else []
        writes, events = list[Action](), list[Action]()
        for ingress in ingresses:
            key, has = key_of(ingress), entries(ingress, "status", "loadBalancer", "ingress")
            if key not in problems:
                writes += [_set_addresses(ingress, [])] if has and has == before.addresses else []
                continue
            writes += [_set_addresses(ingress, told.addresses)] if has != told.addresses else []
            for problem in (shared + problems[key])[:MAX_EVENTS]:
                what = ingress["metadata"]["uid"], problem
                told.problems[what] = before.problems.get(what, 0.0)
                if now - told.problems[what] >= REMIND_SECONDS:
                    told.problems[what] = now
                    level = "Normal" if problem.reason == ISSUING else "Warning"
                    events.append(RecordEvent(ingress, level, problem.reason, problem.message[:1024]))
        memory = Run("remember", (translated.key, told)) if problems else Run("forget", (translated.key,))
        remind = REMIND_SECONDS if told.problems else None
        return Plan([*writes, *events, memory], remind, debounce=translated.pause(WRITE_PAUSE), keep_going=True)

    def remember(self, key: Key, told: Told) -> None:
        self._told[key] = told

    def forget(self, key: Key) -> None:
        self._told.pop(key, None)


def _set_addresses(ingress: Obj, addresses: list[Obj]) -> Update:
    return Update(INGRESSES, ingress | {"status": {"loadBalancer": {"ingress": addresses}}}, "status")


def _our_classes(caches: Caches) -> list[Key]:
    return [key_of(each) for each in caches[INGRESS_CLASSES].list() if each["spec"].get("controller") == CONTROLLER]


def _references(ingress: Obj) -> set[str]:
    names = [part(path, "backend", "service").get("name") for _, path in paths_of(ingress)]
    names += [each.get("secretName") for each in entries(ingress, "spec", "tls")]
    names.append(annotations_of(ingress).get(f"{PREFIX}auth-secret", "").strip().rpartition("/")[2])
    return {str(Key(key_of(ingress).namespace, name)) for name in names if name}
