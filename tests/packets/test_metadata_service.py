"""Who reaches EC2's metadata service, for which the router of a site stands."""

from __future__ import annotations

from pathlib import Path

import pytest
from tests.support.aws import SPEC
from tests.support.harness import wait_for
from tests.support.pod_network import PORT, Site, on_link

from navarch.node.config import NodeConfig
from navarch.node.layout import MachineLayout
from navarch.node.spec import ClusterSpec

ADDRESSES = "169.254.169.254", "fd00:ec2::254"


def forbidden(spec: ClusterSpec) -> tuple[str, ...]:
    return NodeConfig(name="a", server="", spec=spec, layout=MachineLayout()).network().forbidden


def test_on_aws_the_node_reaches_the_metadata_service_and_its_pods_do_not(tmp_path: Path) -> None:
    with Site(tmp_path) as site:
        site.router.ip(*(f"address add {address} dev lo" for address in ADDRESSES))
        on_aws = site.add_node("a", forbidden=forbidden(ClusterSpec(aws=SPEC)))
        elsewhere = site.add_node("b", forbidden=forbidden(ClusterSpec()))
        kept_out, other = on_aws.add_pod()[0], elsewhere.add_pod()[0]
        allowed = [(host, address) for host in (on_aws.host, other) for address in ADDRESSES]
        for host, address in [*allowed, *((kept_out, on_link("wan", version, 1)) for version in (4, 6))]:
            assert wait_for(address, lambda h=host, a=address: h.ask(a, PORT, timeout=0.5)).server == "router"
        for address in ADDRESSES:
            with pytest.raises(ConnectionRefusedError):
                kept_out.ask(address, PORT, timeout=60)
