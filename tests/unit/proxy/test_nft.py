"""libnftables within a process that has much else to do."""

from __future__ import annotations

import os
import subprocess
import sys

import pytest

BUSY = """
import os, resource
from navarch.kernel import nft
most = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
nft.apply("add table ip few")
held = [os.open("/dev/null", os.O_RDONLY) for _ in range(1100)]
nft.apply("add table ip many")
print([found["table"]["name"] for found in nft.ask("list tables") if "table" in found])
try:
    nft.apply("add chain ip missing a")
except nft.NftError:
    print("refused")
os.fstat(held[-1])
"""


@pytest.mark.skipif(os.geteuid() != 0, reason="network namespaces need root")
def test_a_node_with_a_thousand_connections_goes_on_writing_rules() -> None:
    """It ended at once, with the kubelet and DNS, and any pod could bring that about."""
    done = subprocess.run(["unshare", "--net", sys.executable, "-c", BUSY], capture_output=True, text=True, check=False)
    assert (done.stdout, done.returncode) == ("['few', 'many']\nrefused\n", 0), done.stderr
