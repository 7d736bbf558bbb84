"""Services: cluster addresses and node ports are taken with the write that wants them, and given back with the one
that does not. What is taken is known from the services that there are; an address has an object of its own as well."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from contextlib import suppress
from functools import partial
from typing import TypeVar

from navarch.api.kind import Kind
from navarch.apiserver.call import Call
from navarch.apiserver.core import Core
from navarch.apiserver.registry import allocators, ip_families
from navarch.apiserver.registry.addresses import ServiceRanges, canonical, parent
from navarch.apiserver.registry.allocators import CLAIMS, NodePorts, RangeFullError, node_ports
from navarch.apiserver.registry.generic import Finish, Make, Registry
from navarch.apiserver.registry.ip_families import HEADLESS
from navarch.apiserver.storage.watchcache import Entry, ResourceCache
from navarch.machinery import errors, trees
from navarch.machinery.errors import FieldErrors
from navarch.machinery.types import Obj
from navarch.store.interface import ConflictError, UnavailableError, Write

PORTED = ("LoadBalancer", "NodePort")
CLAIM_ATTEMPTS = 8
T = TypeVar("T")


class _ClaimLost(errors.StatusError):
    """Another server has given the address or the port away first."""

    def __init__(self, why: str) -> None:
        super().__init__(500, "InternalError", f"Internal error occurred: {why}", {"causes": [{"message": why}]})


async def _until_claimed(write: Callable[[], Awaitable[T]]) -> T:
    """Writes again after a lost claim. The caches know of it by then, so another is chosen, or the user's own is refused."""
    for _ in range(CLAIM_ATTEMPTS - 1):
        with suppress(_ClaimLost):
            return await write()
    return await write()


class _Taken:
    """Remembers what one write has taken, until it is known whether it happened."""

    def __init__(self, registry: ServiceRegistry) -> None:
        self._registry = registry
        self.addresses: list[str] = []
        self.ports: list[int] = []

    def finish(self, done: bool) -> None:
        self._registry.addresses.settle(self.addresses)
        self._registry.ports.settle(self.ports)


class ServiceRegistry(Registry):
    def __init__(
        self,
        kind: Kind,
        cache: ResourceCache,
        core: Core,
        ranges: ServiceRanges,
        addresses: ResourceCache,
        ports: NodePorts,
    ) -> None:
        super().__init__(kind, cache, core)
        self.addresses = ranges
        self.ports = ports
        cache.on_change(self.ports.service_changed)
        cache.on_change(self._service_changed)
        self._repairs: set[asyncio.Task[None]] = set()
        addresses.on_change(self._address_changed)

    def _service_changed(self, entry: Entry | None, previous: Entry | None) -> None:
        self.addresses.service_changed(*(_addresses(e.obj) if e is not None else [] for e in (entry, previous)))

    async def create(self, call: Call, obj: Obj) -> Entry:
        create = super().create
        return await _until_claimed(lambda: create(call, trees.copy(obj)))

    async def update(self, call: Call, make: Make, *, create: bool = False) -> tuple[Entry, bool]:
        return await _until_claimed(partial(super().update, call, make, create=create))

    async def begin_create(self, call: Call, obj: Obj) -> Finish:
        taken = _Taken(self)
        try:
            self._complete(obj, None, taken)
        except BaseException:
            taken.finish(False)
            raise
        return taken.finish

    async def begin_update(self, call: Call, obj: Obj, old: Obj) -> Finish:
        taken = _Taken(self)
        if call.subresource:
            return taken.finish
        try:
            self._complete(obj, old, taken)
        except BaseException:
            taken.finish(False)
            raise
        return taken.finish

    def extra_writes(self, new: Obj | None, old: Obj | None) -> tuple[Write, ...]:
        has, had = (_addresses(obj) if obj is not None else [] for obj in (new, old))
        service = new if new is not None else old
        assert service is not None
        ports, before = (node_ports(obj) if obj is not None else [] for obj in (new, old))
        gone, taken = [p for p in before if p not in ports], [p for p in ports if p not in before]
        return (
            *self.addresses.writes([a for a in had if a not in has], [a for a in has if a not in had], service),
            *allocators.claims(gone, taken, service),
        )

    async def _commit(self, call: Call, key: str, obj: Obj, expect: int) -> Entry:
        try:
            return await super()._commit(call, key, obj, expect)
        except ConflictError as error:
            if error.key == key:
                raise
            if error.key.startswith(CLAIMS):
                raise _ClaimLost("failed to allocate a nodePort: provided port is already allocated") from None
            raise _ClaimLost("failed to allocate a serviceIP: provided IP is already allocated") from None

    # -- what was not made here

    async def repair(self) -> None:
        """Makes the address objects and the claims of ports that services lack, and deletes those of services that are gone."""
        ports = await self.core.store.range(CLAIMS)
        held = {canonical(address): e.obj for e in self.cache.range() for address in _addresses(e.obj)}
        writes = allocators.mending(ports.kvs, [entry.obj for entry in self.cache.range()])
        await asyncio.gather(*map(self._write, [*self.addresses.mending(held), *writes]))

    async def _write(self, write: Write) -> None:
        try:
            await self.core.store.commit((write,))
        except (ConflictError, UnavailableError):
            pass  # somebody else has mended it, or the next repair does

    def _address_changed(self, entry: Entry | None, previous: Entry | None) -> None:
        """An address object that was deleted by hand is made again while its service has the address."""
        if entry is not None or previous is None:
            return
        reference, name = parent(previous.obj), previous.obj["metadata"]["name"]
        if reference.get("resource") != "services" or reference.get("group"):
            return
        service = self.cache.get(reference.get("namespace", ""), reference.get("name", ""))
        if service is None or name not in map(canonical, _addresses(service.obj)):
            return
        task = asyncio.get_running_loop().create_task(self._write(self.addresses.write(name, service.obj)))
        self._repairs.add(task)
        task.add_done_callback(self._repairs.discard)

    # -- allocation

    def _complete(self, obj: Obj, old: Obj | None, taken: _Taken) -> None:
        spec, before = obj.setdefault("spec", {}), (old or {}).get("spec") or {}
        if old is not None:
            _carry_allocated(spec, before)
        _one_address(spec, before)
        errs = FieldErrors()
        if spec.get("type") == "ExternalName":
            for field in ("clusterIP", "clusterIPs", "ipFamilies", "ipFamilyPolicy"):
                if old is not None and before.get("type") != "ExternalName":
                    spec.pop(field, None)
        else:
            ip_families.complete(spec, before, self.addresses.families, errs)
            if not errs:
                self._cluster_ips(spec, len(before.get("clusterIPs") or ()), taken, errs)
        kept = set(node_ports(old)) if old else set[int]()
        if not errs and spec.get("type") in PORTED:
            self._node_ports(spec, kept, taken, errs)
        if not errs and _wants_health_check_port(spec):
            self._health_check_port(spec, kept, taken, errs)
        if errs:
            raise errors.invalid(self.kind.group_kind, obj["metadata"].get("name", ""), errs)

    def _cluster_ips(self, spec: Obj, had: int, taken: _Taken, errs: FieldErrors) -> None:
        """Takes an address for each family but the first `had`, whose addresses validation keeps as they were."""
        addresses = [*(spec.get("clusterIPs") or ())]
        if addresses == [HEADLESS]:
            return
        for index, family in enumerate(spec["ipFamilies"][had:], had):
            if index >= len(addresses):
                try:
                    addresses.append(self.addresses.take_any(family))
                except RangeFullError:
                    raise errors.internal("failed to allocate a serviceIP: range is full") from None
            elif why := self.addresses.take(addresses[index]):
                errs.invalid("spec.clusterIPs", addresses, f"failed to allocate IP {addresses[index]}: {why}")
                return
            taken.addresses.append(addresses[index])
        spec["clusterIP"], spec["clusterIPs"] = addresses[0], addresses

    def _node_ports(self, spec: Obj, kept: set[int], taken: _Taken, errs: FieldErrors) -> None:
        ports: list[Obj] = spec.get("ports") or []
        by_port: dict[int, dict[str, int]] = {}
        for index, port in enumerate(ports):
            number, protocol = port.get("nodePort") or 0, port.get("protocol", "TCP")
            if not number:
                continue
            mine = number in kept or any(number in others.values() for others in by_port.values())
            if not mine:
                if why := self.ports.take(number):
                    errs.invalid(f"spec.ports[{index}].nodePort", number, why)
                    continue
                taken.ports.append(number)
            by_port.setdefault(port["port"], {})[protocol] = number
        for port in ports:
            if port.get("nodePort") or errs or not _wants_node_ports(spec):
                continue
            protocol = port.get("protocol", "TCP")
            siblings = by_port.setdefault(port["port"], {})
            number = next((n for p, n in siblings.items() if p != protocol), 0)
            if not number or protocol in siblings:
                number = self._any_port(taken)
            siblings[protocol] = port["nodePort"] = number

    def _health_check_port(self, spec: Obj, kept: set[int], taken: _Taken, errs: FieldErrors) -> None:
        number = spec.get("healthCheckNodePort") or 0
        if number and number not in kept:
            if why := self.ports.take(number):
                errs.invalid("spec.healthCheckNodePort", number, why)
                return
            taken.ports.append(number)
        spec["healthCheckNodePort"] = number or self._any_port(taken)

    def _any_port(self, taken: _Taken) -> int:
        try:
            number = self.ports.take_any()
        except RangeFullError:
            raise errors.internal("failed to allocate a nodePort: range is full") from None
        taken.ports.append(number)
        return number


def _one_address(spec: Obj, old: Obj) -> None:
    """`clusterIP` and the first of `clusterIPs` are the same: a client that changes the first alone means both."""
    first, had = spec.get("clusterIP", ""), old.get("clusterIP", "")
    if first == had or (spec.get("clusterIPs") or []) != (old.get("clusterIPs") or []):
        return
    if first:
        spec["clusterIPs"] = [first]
    else:
        spec.pop("clusterIPs", None)


def _wants_node_ports(spec: Obj) -> bool:
    if spec.get("type") == "NodePort":
        return True
    return spec.get("type") == "LoadBalancer" and spec.get("allocateLoadBalancerNodePorts") is not False


def _wants_health_check_port(spec: Obj) -> bool:
    return spec.get("type") == "LoadBalancer" and spec.get("externalTrafficPolicy") == "Local"


def _addresses(service: Obj) -> list[str]:
    """Returns what a service holds of the address range."""
    spec = service.get("spec", {})
    if spec.get("type") == "ExternalName":
        return []
    found = spec.get("clusterIPs") or ([spec["clusterIP"]] if spec.get("clusterIP") else [])
    return [a for a in found if a and a != HEADLESS]


def _carry_allocated(spec: Obj, old: Obj) -> None:
    """Carries over allocated values that an update does not mention (patchAllocatedValues)."""
    both = spec.get("type") != "ExternalName" and old.get("type") != "ExternalName"
    if both:
        for field in ("clusterIP", "clusterIPs"):
            if not spec.get(field) and old.get(field):
                spec[field] = old[field]
    if _wants_node_ports(spec) and _wants_node_ports(old):
        numbers = {p.get("name", ""): p["nodePort"] for p in old.get("ports") or () if p.get("nodePort")}
        used = {p.get("nodePort") for p in spec.get("ports") or ()}
        for port in spec.get("ports") or ():
            number = numbers.get(port.get("name", ""))
            if number and not port.get("nodePort") and number not in used:
                port["nodePort"] = number
    if _wants_health_check_port(spec) and _wants_health_check_port(old):
        spec.setdefault("healthCheckNodePort", old.get("healthCheckNodePort", 0))
    elif _wants_health_check_port(old) and spec.get("healthCheckNodePort") == old.get("healthCheckNodePort"):
        spec.pop("healthCheckNodePort", None)
