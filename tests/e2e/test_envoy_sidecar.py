"""examples/envoy-sidecar, as its README runs it."""

from __future__ import annotations

import sys
import zlib
from contextlib import closing
from pathlib import Path

import pytest
from tests.support.harness import ROOT, Cluster, Network, run, wait_for
from tests.support.hosts import Host

from navarch.images import recipes
from navarch.machinery.go_text import host_port

EXAMPLE = ROOT / "examples" / "envoy-sidecar"


@pytest.fixture
def image(network: Network, archives: Path) -> Path:
    """The example's image, packed once on this machine, outside the cluster's network."""
    script = EXAMPLE / "image.py"
    path = archives / f"mesh-{recipes.fingerprint()}-{zlib.crc32(script.read_bytes()):x}.tar"
    if not path.exists():
        for outdated in archives.glob("mesh-*.tar"):
            outdated.unlink()
        with closing(Host("machine", f"/proc/self/fd/{network.home}")) as machine:
            machine.run(sys.executable, str(script), str(path), timeout=300)
    return path


def test_a_request_passes_the_envoys_of_both_pods(cluster: Cluster, image: Path) -> None:
    try:
        cluster.navarch("image", "load", str(image))
        run(str(EXAMPLE / "install.sh"), env=cluster.environment)
        cluster.kubectl("apply", "-f", str(EXAMPLE / "shop.yaml"))
        cluster.kubectl("-n", "shop", "wait", "--for=condition=Available", "deployment", "--all", "--timeout=100s")
        command = ("-n", "shop", "exec", "deployment/client", "--", "wget", "-qS", "-O-", "http://web")
        done = wait_for("nginx answers", lambda: cluster.kubectl(*command))
        client, web = cluster.get("pods", "-n", "shop")["items"]
        service = cluster.get("service", "web", "-n", "shop")["spec"]["clusterIP"]
        assert "Welcome to nginx!" in done.stdout
        assert f"x-mesh-outbound: {client['metadata']['name']} to {host_port(service, 80)}" in done.stderr
        assert f"x-mesh-inbound: {web['metadata']['name']} from {client['status']['podIP']}" in done.stderr
    finally:
        made = ("mutatingwebhookconfiguration/mesh", "namespace/shop", "namespace/mesh-system")
        cluster.kubectl("delete", *made, "--wait=false", check=False)
