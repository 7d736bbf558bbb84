"""Runs Kubernetes' own end-to-end tests on three real nodes, dual-stack: `FOLDER [FOCUS [SKIP]]`."""

from __future__ import annotations

import dataclasses
import io
import json
import os
import re
import subprocess
import sys
import tarfile
import tempfile
from collections import Counter
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from tests.support.harness import BIN, Cluster, Network, build_archives, new_cluster, run
from tests.support.hosts import Host

from navarch.cluster.config import url
from navarch.cluster.kubeconfig import context_name
from navarch.images import debian, recipes
from navarch.images.archive import Image, write

HERE = Path(__file__).parent
CONFORMANCE = r"\[Conformance\]"
STAGES = {
    "distroless-iptables": "tools",
    "ipc-utils": "tools",
    "glibc-dns-testing": "tools",
    "perl": "tools",
    "busybox": "",
    "nginx": "",
    "pause": "",
}
"""Image -> its stage in the Containerfile where that has another name; none where the cluster can build the image itself."""
PROCESSES = int(os.environ.get("NAVARCH_SUITE_PROCESSES", "8"))
"""So many tests run at once. Most of their time is waiting."""
HOURS = 6
Spec = dict[str, Any]
"""One test in ginkgo's report."""


def make_stand_ins(folder: Path) -> None:
    """Makes an archive of each image that the tests name, that is not there yet, and that can be made here."""
    (folder / "images").mkdir(exist_ok=True)
    containerfile = (HERE / "Containerfile").read_text()
    base = run(str(HERE.parents[2] / "container/base.sh"), timeout=1200).stdout.strip()
    for name in run(str(folder / "e2e.test"), "--list-images").stdout.split():
        kind = name.rpartition(":")[0].rpartition("/")[2]
        stage = STAGES.get(kind, kind)
        path = folder / "images" / f"{re.sub('[/:]', '_', name)}.tar"
        if path.exists():
            continue
        if not stage:
            image = recipes.RECIPES[kind](name)
            write(with_bash(image) if kind == "busybox" else image, path)
        elif f" AS {stage}\n" in containerfile:
            print(f"  {name}", flush=True)
            run(
                "buildah", "build", "--isolation", "chroot", "--layers", "--build-arg", f"BASE={base}", "--target", stage,
                "--build-context", f"suite={HERE}", "--tag", name, *packages(),
                "-f", str(HERE / "Containerfile"), str(folder / "stand-ins"),
                timeout=1800,
            )  # fmt: skip
            run("buildah", "push", "-q", name, f"docker-archive:{path}:{name}", timeout=600)


def merged(archives: list[Path], target: Path) -> list[Path]:
    """Returns the archives with the large ones made into one: they share most of their layers, and each node loads them all."""
    large = [path for path in archives if path.stat().st_size > 100e6]
    if len(large) < 2:
        return archives
    manifests: list[object] = []
    with tarfile.open(target, "w") as whole:
        for path in large:
            with tarfile.open(path) as part:
                for member in filter(tarfile.TarInfo.isfile, part):
                    if member.name == "manifest.json":
                        manifests += json.load(part.extractfile(member))
                    elif member.name not in ("index.json", "oci-layout", *whole.getnames()):  # they would hide the list
                        whole.addfile(member, part.extractfile(member))
        listing = tarfile.TarInfo("manifest.json")
        listing.size = len(text := json.dumps(manifests).encode())
        whole.addfile(listing, io.BytesIO(text))
    return [target, *(path for path in archives if path not in large)]


def with_bash(image: Image) -> Image:
    """Returns the image with bash as the first `sh` on the path: that of Debian's busybox hands no variable on whose name has a dash.
    /bin/sh stays, since a test expects its words."""
    bash = debian.contents(["bash-static"])["bin/bash-static"]
    assert isinstance(bash, bytes)
    files = {**image.files, "usr/bin/bash-static": bash}
    return dataclasses.replace(image, files=files, links={**image.links, "usr/local/bin/sh": "/usr/bin/bash-static"})


def packages() -> Iterator[str]:
    """Options that give a build this machine's package sources."""
    for path in ("/etc/ssl/certs/ca-certificates.crt", "/etc/apt/apt.conf.d"):
        if os.path.exists(path):
            yield from ("--volume", f"{os.path.realpath(path)}:{path}:ro")


def neighbour(cluster: Cluster) -> Host:
    """Makes a host beside the machine for the tests to run on: they take themselves for a client outside the cluster."""
    machine, client = Host("machine", "/proc/self/ns/net"), Host("client")
    machine.connect("neighbour", client, "eth0")
    for prefix, length in (("198.51.100.", 24), ("2001:db8:2::", 64)):
        machine.ip(f"address add {prefix}1/{length} dev neighbour")
        client.ip(f"address add {prefix}2/{length} dev eth0", f"route add default via {prefix}1")
    config = cluster.config
    cluster.kubectl("config", "set-cluster", context_name(config), "--server", url(config.api_address, config.api_port))
    return client


def test(cluster: Cluster, folder: Path, focus: str, skip: str) -> list[Spec]:
    """Runs the tests, with their output on ours; returns what ginkgo reports of each.

    Disruptive ones run last and alone: deleting the API server's pod does restart it here."""
    with neighbour(cluster).entered():
        return [
            *ginkgo(cluster, folder, focus, skip, f"--procs={PROCESSES}", "--label-filter=!Disruptive"),
            *ginkgo(cluster, folder, focus, skip, "--procs=1", "--label-filter=Disruptive"),
        ]


def ginkgo(cluster: Cluster, folder: Path, focus: str, skip: str, *options: str) -> list[Spec]:
    command = [
        str(folder / "ginkgo"), *options, f"--focus={focus}", *([f"--skip={skip}"] if skip else []),
        f"--timeout={HOURS}h", "--no-color", "--silence-skips", "--json-report=report.json", f"--output-dir={folder}", str(folder / "e2e.test"), "--",
        "--provider=skeleton", "--num-nodes=3", "--dump-logs-on-failure=false", f"--kubeconfig={cluster.kubeconfig}", f"--kubectl-path={BIN}/kubectl",
    ]  # fmt: skip
    report = folder / "report.json"
    report.unlink(missing_ok=True)
    subprocess.run(command, env=cluster.environment, check=False, timeout=HOURS * 3600)
    return [spec for suite in json.loads(report.read_text()) for spec in suite["SpecReports"] or ()]


def summary(specs: list[Spec]) -> tuple[str, bool]:
    """The results in Markdown, and whether all passed."""
    chosen = [
        spec for spec in specs if spec["LeafNodeType"] == "It" and (spec["State"] == "passed" or "Failure" in spec)
    ]
    counts = Counter(spec["State"] for spec in chosen)
    ran = len(chosen) - counts["skipped"]
    lines: list[str] = []
    for spec in chosen:
        reason = spec.get("Failure", {}).get("Message", "").strip().partition("\n")[0]
        words = " ".join([*(spec["ContainerHierarchyTexts"] or ()), spec["LeafNodeText"]])
        lines.append(f"- {spec['State']}: {words}" + (f": {reason[:200]}" if reason else ""))
    lines.sort(key=lambda line: (line.startswith("- passed"), line))
    head = f"{counts['passed']} of {ran} passed; {counts['skipped']} more skipped themselves."
    return "\n".join([head, "", *lines, ""]), counts["passed"] == ran > 0


def main() -> None:
    folder = Path(sys.argv[1]).resolve()
    focus, skip = [*sys.argv[2:], "", ""][:2]
    archives = build_archives()
    if (folder / "stand-ins").is_dir():
        make_stand_ins(folder)
    prepared = merged(sorted(folder.glob("images/*.tar")), folder / "images.tar")
    Network().add_ipv6()
    with tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as directory:
        cluster = new_cluster("conformance", Path(directory), archives)
        try:
            cluster.up("--nodes", "3")
            for node in cluster.config.nodes:
                cluster.kubectl("label", "node", node.name, f"topology.kubernetes.io/zone=zone-{node.layout.number}")
            # Upstream leaves such a node out of topology hints, and its test takes for granted that no pod runs there.
            cluster.kubectl("label", "node", cluster.config.node_name, "node-role.kubernetes.io/control-plane-")
            # Another test takes for granted that a cluster begins without a default IngressClass.
            cluster.kubectl("annotate", "ingressclass", "navarch", "ingressclass.kubernetes.io/is-default-class-")
            for path in prepared:
                cluster.navarch("image", "load", str(path), timeout=600)
            text, passed = summary(test(cluster, folder, focus or CONFORMANCE, skip))
            Path(os.environ["RESULT"]).write_text(text)
        finally:
            cluster.navarch("down", check=False, timeout=900)
    print(text)
    sys.exit(not passed)


if __name__ == "__main__":
    main()
