"""Runs the conformance tests of Gateway API on a real cluster: `FOLDER [WORDS FOR THE TESTS]`."""

from __future__ import annotations

import ipaddress
import os
import re
import subprocess
import sys
import tempfile
from pathlib import Path

import yaml
from tests.suites.network_policy_api import container_policy
from tests.support.harness import Cluster, Network, build_archives, new_cluster

from navarch import __version__
from navarch.images import archive
from navarch.ingress.model import CLASS
from navarch.machinery.types import Obj

PROGRAMS = ("echo-basic", "coredns")
PROFILES = ("HTTP", "GRPC", "TLS", "TCP", "UDP")


def load_images(cluster: Cluster, folder: Path) -> None:
    """Makes an image of each program, and gives it to the pods that ask for one of that name."""
    for name in PROGRAMS:
        image = archive.Image(
            name=f"{name}:suite", files={f"bin/{name}": (folder / name).read_bytes()}, entrypoint=[name]
        )
        archive.write(image, cluster.directory / f"{name}.tar")
        cluster.navarch("image", "load", str(cluster.directory / f"{name}.tar"))
    cluster.apply(*container_policy([(f"c.image.contains('/{name}:')", "image", f"{name}:suite") for name in PROGRAMS]))


def run_tests(cluster: Cluster, folder: Path, words: list[str]) -> tuple[str, int]:
    """Returns the results in Markdown, and the tests' exit code. They read the features from the GatewayClass."""
    report, output = cluster.directory / "report.yaml", ""
    options = {
        "test.timeout": "2h",
        "test.run": "^TestConformance$",
        "gateway-class": CLASS,
        "conformance-profiles": ",".join(f"GATEWAY-{each}" for each in PROFILES),
        "usable-address": ipaddress.ip_network(cluster.config.spec.load_balancer_cidrs[0])[-3],
        "unusable-address": "203.0.113.1",
        "report-output": report,
        "organization": "navarch",
        "project": "navarch",
        "version": __version__,
        "url": "https://navarch.invalid",
        "contact": "none",
    }
    command = [folder / "gateway-conformance.test", "-test.v", *(f"-{name}={value}" for name, value in options.items())]
    with subprocess.Popen([*command, *words], env=cluster.environment, stdout=subprocess.PIPE, text=True) as tests:
        for line in tests.stdout or ():
            print(line, end="", flush=True)
            output += line
    return summary(output, yaml.safe_load(report.read_text()) if report.exists() else {}), tests.returncode


def summary(output: str, report: Obj) -> str:
    results = re.findall(r"--- (PASS|FAIL|SKIP): TestConformance/([^/ ]+) ", output)
    passed, failed, skipped = (
        sorted(name for got, name in results if got == each) for each in ("PASS", "FAIL", "SKIP")
    )
    lines = [f"{len(passed)} passed, {len(failed)} failed, {len(skipped)} skipped.", ""]
    lines += ["| profile | core tests passed | extended tests passed |", "|---|---|---|"]
    for profile in sorted(report.get("profiles", ()), key=lambda each: each["name"]):
        counts = [profile.get(level, {}).get("statistics", {}) for level in ("core", "extended")]
        core, extended = (f"{each.get('Passed', 0)} of {sum(each.values())}" for each in counts)
        lines.append(f"| {profile['name']} | {core} | {extended} |")
    lines += ["", f"Failed: {', '.join(failed) or 'none'}.", "", f"Skipped: {', '.join(skipped) or 'none'}."]
    return "\n".join(lines) + "\n"


def main() -> None:
    folder, archives = Path(sys.argv[1]).resolve(), build_archives()
    Network()
    with tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as directory:
        cluster = new_cluster("gateways", Path(directory), archives)
        try:
            cluster.up()
            if (folder / "crds").exists():
                cluster.kubectl("apply", "--server-side", "-f", str(folder / "crds"))
            load_images(cluster, folder)
            text, code = run_tests(cluster, folder, sys.argv[2:])
        finally:
            cluster.navarch("down", check=False, timeout=600)
    print(text)
    Path(os.environ["RESULT"]).write_text(text)
    sys.exit(code)


if __name__ == "__main__":
    main()
