"""Runs the conformance tests of network-policy-api on three real nodes: `BINARY AGNHOST [WORDS FOR BINARY]`."""

from __future__ import annotations

import json
import os
import re
import socket
import subprocess
import sys
import tarfile
import tempfile
from collections import Counter, defaultdict
from pathlib import Path

from tests.support.harness import Network, build_archives, new_cluster

from navarch.machinery.types import Obj


def has_sctp() -> bool:
    try:
        socket.socket(socket.AF_INET, socket.SOCK_STREAM, socket.IPPROTO_SCTP).close()
    except OSError:
        return False
    return True


def image_name(archive: str) -> str:
    with tarfile.open(archive) as files:
        return json.load(files.extractfile("manifest.json"))[0]["RepoTags"][0]


def adaptation(image: str) -> list[Obj]:
    """Gives the tests' pods the image that is at hand. Without SCTP its servers idle, or no pod would ever be ready."""
    changes = [("true", "image", image)]
    if not has_sctp():
        changes.append(("has(c.env) && c.env[0].name.startsWith('SERVE_SCTP')", "command", ["/agnhost", "pause"]))
    return container_policy(changes)


def container_policy(changes: list[tuple[str, str, object]]) -> list[Obj]:
    """Returns a policy that changes new pods. A change is a condition on the container `c`, a field, and its value."""
    expressions = [
        f"object.spec.containers.transformList(i, c, {where}, "
        f"JSONPatch{{op: 'add', path: '/spec/containers/' + string(i) + '/{field}', value: {json.dumps(value)}}})"
        for where, field, value in changes
    ]
    pods = {"apiGroups": [""], "apiVersions": ["v1"], "resources": ["pods"], "operations": ["CREATE"]}
    spec = {
        "matchConstraints": {"resourceRules": [pods]},
        "reinvocationPolicy": "Never",
        "mutations": [{"patchType": "JSONPatch", "jsonPatch": {"expression": each}} for each in expressions],
    }
    common = {"apiVersion": "admissionregistration.k8s.io/v1", "metadata": {"name": "containers"}}
    return [
        common | {"kind": "MutatingAdmissionPolicy", "spec": spec},
        common | {"kind": "MutatingAdmissionPolicyBinding", "spec": {"policyName": "containers"}},
    ]


def summary(output: str) -> tuple[str, bool]:
    """Returns the results in Markdown, and whether all passed that this kernel can run."""
    logs = dict(re.findall(r"^=== RUN +(\S+)\n(.*?)(?=^=== RUN|^--- )", output, re.M | re.S))
    tests = defaultdict[str, Counter[str]](Counter)
    for result, step, test in re.findall(r"--- (PASS|FAIL): (TestConformance/([^/ ]+)\S*)", output):
        if step.count("/") > 1 or (result == "FAIL" and f"--- FAIL: {step}/" not in output):
            log = logs.get(step, "")
            for_sctp = log.count("Error Trace:") == 1 and "protocol not supported" in log.rpartition("Expected")[2]
            tests[test]["SCTP" if result == "FAIL" and for_sctp else result] += 1
    whole = sum(set(steps) == {"PASS"} for steps in tests.values())
    lines = [f"{whole} of {len(tests)} passed in all their steps.", ""]
    lines += [
        "| test | steps passed | ended at a probe by SCTP, which the kernel lacks | failed |",
        "|---|---|---|---|",
    ]
    lines += [f"| {name} | {steps['PASS']} | {steps['SCTP']} | {steps['FAIL']} |" for name, steps in tests.items()]
    return "\n".join(lines) + "\n", bool(tests) and not any(steps["FAIL"] for steps in tests.values())


def main() -> None:
    binary, agnhost, *words = sys.argv[1:]
    archives, output = build_archives(), ""
    Network()
    with tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as directory:
        cluster = new_cluster("policies", Path(directory), archives)
        try:
            cluster.up("--nodes", "3")
            cluster.apply(*adaptation(image_name(agnhost)))
            cluster.navarch("image", "load", agnhost, timeout=600)
            command = [binary, "-test.v", "-test.timeout=2h", "-test.run=^TestConformance$", "-all-features", *words]
            with subprocess.Popen(command, env=cluster.environment, stdout=subprocess.PIPE, text=True) as tests:
                for line in tests.stdout or ():
                    print(line, end="", flush=True)
                    output += line
        finally:
            cluster.navarch("down", check=False, timeout=600)
    text, passed = summary(output)
    print(text)
    Path(os.environ["RESULT"]).write_text(text)
    sys.exit(not passed)


if __name__ == "__main__":
    main()
