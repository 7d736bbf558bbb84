"""Resolves a name as a pod does: by the kubelet's hosts file and search list, and cluster DNS's own answers."""

from __future__ import annotations

import ipaddress
from collections.abc import Sequence
from contextlib import suppress
from typing import NamedTuple

from navarch.api.objects import pod_ips
from navarch.api.well_known import SERVICE_NAME
from navarch.client.resources import CONFIG_MAPS, ENDPOINT_SLICES, SERVICES
from navarch.dns import answers, corefile, wire
from navarch.dns.records import NAME_SERVER
from navarch.kubelet.dns_config import NodeDns, dns_config, hosts_file
from navarch.machinery.types import Obj
from navarch.why.engine import Facts, Unknown

DEFAULT_DOMAIN = "cluster.local"


class Lookup(NamedTuple):
    name: str
    """The full name that was found, or else the last that was tried."""
    addresses: Sequence[str] = ()
    service: Obj | None = None
    """The Service that has the name. A headless one may have no addresses."""
    forwarded: bool = False
    """Servers outside the cluster are asked for it."""


class _Objects:
    """Implements `records.Objects` for the addresses of names, and notes the last Service that a name led to."""

    revision = 0
    synced = True

    def __init__(self, facts: Facts) -> None:
        self._facts = facts
        self.last: Obj | None = None

    def service(self, namespace: str, name: str) -> Obj | None:
        self.last = self._facts.get(SERVICES, name, namespace)
        return self.last

    def slices(self, namespace: str, name: str) -> Sequence[Obj]:
        return slices_of(self._facts, namespace, name)

    def services_at(self, address: str) -> Sequence[Obj]:
        return ()

    slices_at = services_at

    def has_namespace(self, name: str) -> bool:
        return True

    def has_pod(self, namespace: str, address: str) -> bool:
        return True  # the checks of the route find an address that nobody has


def slices_of(facts: Facts, namespace: str, name: str) -> Sequence[Obj]:
    return facts.list(ENDPOINT_SLICES, namespace, labelSelector=f"{SERVICE_NAME}={name}")


def dns_service(facts: Facts) -> Obj | None:
    return facts.get(SERVICES, NAME_SERVER[1], NAME_SERVER[0])


def in_hosts_file(pod: Obj, name: str) -> list[str]:
    """Returns the addresses that a name has in the pod's hosts file: localhost, its own name, and spec.hostAliases."""
    own = [] if pod["spec"].get("hostNetwork") else pod_ips(pod)
    lines = (line.split("\t") for line in hosts_file(pod, own, DEFAULT_DOMAIN).splitlines())
    return [address for address, *known in lines if name in known]


def name_servers(pod: Obj, cluster_dns: str) -> list[str]:
    """Returns the name servers of a pod, without those that it has from its node."""
    return dns_config(pod, NodeDns((), (), (), cluster_dns, DEFAULT_DOMAIN))["servers"]


def _rules(facts: Facts) -> corefile.Corefile:
    """Returns the cluster's Corefile; the default one where that is hidden or broken."""
    with suppress(Unknown, corefile.CorefileError):
        config_map = facts.get(CONFIG_MAPS, corefile.NAME, corefile.NAMESPACE)
        return corefile.parse(corefile.text_of(config_map, DEFAULT_DOMAIN))
    return corefile.parse(corefile.default_text(DEFAULT_DOMAIN))


def cluster_domain(facts: Facts) -> str:
    blocks = _rules(facts).blocks.values()
    return next((block.kubernetes.domain for block in blocks if block.kubernetes), DEFAULT_DOMAIN)


def look_up(facts: Facts, pod: Obj, name: str) -> Lookup:
    """Resolves a name as the pod would."""
    if addresses := in_hosts_file(pod, name):
        return Lookup(name, addresses)
    rules, domain = _rules(facts), cluster_domain(facts)
    searches = () if name.endswith(".") else dns_config(pod, NodeDns((), (), (), "", domain))["searches"]
    tried: list[Lookup] = []
    for full in (*(f"{name}.{search}".rstrip(".") for search in searches), name.rstrip(".")):
        tried.append(found := _resolve(facts, rules, full))
        if found.addresses or (found.forwarded and found.service):
            return found
    return next((each for each in tried if each.service), tried[-1])


def _resolve(facts: Facts, rules: corefile.Corefile, name: str) -> Lookup:
    objects = _Objects(facts)
    addresses: list[str] = []
    for kind in (wire.A, wire.AAAA):
        found = answers.resolve(rules, objects, name, kind)
        if isinstance(found, answers.Forwarded):
            return Lookup(found.name, (), objects.last, forwarded=True)
        addresses += (str(ipaddress.ip_address(record.data)) for record in found.answers if record.type == kind)
    headless = objects.last and objects.last["spec"].get("clusterIP") == "None"
    return Lookup(name, addresses, objects.last if addresses or headless else None)
