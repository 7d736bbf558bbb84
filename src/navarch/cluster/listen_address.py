"""The addresses of a cluster's API server: for clients of this machine by default, and for pods always.

Pods reach it through the Service `kubernetes`, whose endpoint cannot be a loopback address. So the machine has one more
address, the last of the pod range, on its loopback device. It stays the endpoint when the server is opened to others or
the machine gets another address, since network policies name it. With several control planes every machine has it.
"""

from __future__ import annotations

import ipaddress
from contextlib import suppress

from navarch.cluster.config import LOOPBACK, ClusterConfig
from navarch.host.ports import ANY
from navarch.kernel import iproute
from navarch.node.spec import ClusterSpec

EVERYWHERE = {4: ANY, 6: "::"}


def addresses(config: ClusterConfig) -> list[str]:
    """Returns what the server binds to."""
    if config.bind_address == ANY:
        return [EVERYWHERE[family] for family in sorted({4, *config.spec.families})]
    return list(dict.fromkeys([LOOPBACK, config.bind_address, config.api_address]))


def of_components(spec: ClusterSpec) -> list[str]:
    """Returns where controllers and scheduler serve their metrics."""
    return [LOOPBACK] if spec.hardened else [EVERYWHERE[family] for family in sorted({4, spec.families[0]})]


def hold_address(spec: ClusterSpec) -> None:
    """Gives the machine the address for pods. It is never the source of the machine's own connections."""
    unused = ("scope", "host") if spec.families[0] == 4 else ("nodad", "preferred_lft", "0")
    iproute.run("address", "replace", _alone(spec), "dev", "lo", *unused)


def release_address(spec: ClusterSpec) -> None:
    with suppress(iproute.IpError):
        iproute.run("address", "delete", _alone(spec), "dev", "lo")


def _alone(spec: ClusterSpec) -> str:
    return str(ipaddress.ip_network(spec.api_address))
