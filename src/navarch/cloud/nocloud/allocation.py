"""Chooses a Service's addresses from the pool. Pure."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Sequence
from ipaddress import ip_address
from typing import NamedTuple

from navarch.cloud.balanced import is_local, wants_load_balancer
from navarch.cloud.nocloud.pool import Pool
from navarch.machinery.names import ip_family
from navarch.machinery.types import Obj, key_of

OPTION = "`navarch up --load-balancer-pool`"
Users = Callable[[str], Sequence[Obj]]
"""Address -> the other Services, and the Nodes, that have it."""


class Port(NamedTuple):
    protocol: str
    number: int


class NoAddressError(Exception):
    """The Service stays pending; the message says why, and what would help."""


def ports_of(service: Obj) -> set[Port]:
    return {Port(port["protocol"], port["port"]) for port in service["spec"].get("ports") or ()}


def choose(service: Obj, had: Sequence[str], pool: Pool, users: Users) -> list[str]:
    """Returns an address for each of the Service's families that the pool can serve. Raises NoAddressError."""
    spec, requested = service["spec"], _requested(service, pool, users)
    found: list[str] = []
    lacking: list[str] = []
    for family in spec["ipFamilies"]:
        candidates = (
            [requested] if requested and ip_family(requested) == family else _candidates(family, had, pool, users)
        )
        if address := next((each for each in candidates if not _conflict(service, users(each))), ""):
            found.append(address)
        else:
            lacking.append(family)
    if lacking and (not found or spec.get("ipFamilyPolicy") == "RequireDualStack"):
        raise NoAddressError(f"the pool {pool} has no {lacking[0]} address for this Service; add some with {OPTION}")
    return found


def _candidates(family: str, had: Sequence[str], pool: Pool, users: Users) -> Iterator[str]:
    """Yields the address that the Service has, then unused ones, then those that it would have to share."""
    yield from (address for address in had if ip_family(address) == family and address in pool)
    yield from (address for address in pool.addresses(family) if not users(address))
    yield from pool.addresses(family)


def _requested(service: Obj, pool: Pool, users: Users) -> str:
    """Returns the address that the Service asks for, if any. Raises NoAddressError where it cannot have it."""
    if not (text := service["spec"].get("loadBalancerIP")):
        return ""
    try:
        address = str(ip_address(text))
    except ValueError:
        raise NoAddressError(f"spec.loadBalancerIP: {text[:64]!r} is no IP address; correct or remove it") from None
    if ip_family(address) not in service["spec"]["ipFamilies"]:
        why = f"is {ip_family(address)}; add that to spec.ipFamilies"
    elif address not in pool:
        why = f"is not in the pool {pool}; choose one that is, or set the pool with {OPTION}"
    elif conflict := _conflict(service, users(address)):
        why = f"{conflict}; choose another address"
    else:
        return address
    raise NoAddressError(f"spec.loadBalancerIP: {address} {why}")


def _conflict(service: Obj, users: Iterable[Obj]) -> str:
    """Says why the Service cannot share an address with its users; empty where it can."""
    for other in users:
        key = key_of(other)
        if not key.namespace:
            return f"is the address of node {key.name}"
        if not wants_load_balancer(other):
            return f"is used by Service {key}, which has another load balancer class"
        if common := ports_of(service) & ports_of(other):
            return f"is used by Service {key} with the same port, {min(common).number}/{min(common).protocol}"
        if is_local(service) and is_local(other) and not _same_pods(service, other):
            # One node answers for an address, and there may be none that has pods of both.
            return f"is used by Service {key}, which also has externalTrafficPolicy Local, but other pods"
    return ""


def _same_pods(one: Obj, other: Obj) -> bool:
    selector = one["spec"].get("selector")
    return bool(selector) and (key_of(one).namespace, selector) == (
        key_of(other).namespace,
        other["spec"].get("selector"),
    )
