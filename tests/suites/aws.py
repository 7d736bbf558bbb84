"""Types the README's lines on AWS in a box, in a network namespace of its own, and uses the application."""

from __future__ import annotations

import json
import shlex
import sys
import tempfile
from pathlib import Path

from tests.suites.first_minutes import commands
from tests.support.harness import ROOT, Cluster, Network, build_archives, new_cluster, run, wait_for

from navarch.cluster.aws import box


def lines() -> list[str]:
    """Returns the README's commands but the first three, which the harness does in its own folders."""
    return commands((ROOT / "README.md").read_text(), "## On AWS, without an account")[3:]


def use(cluster: Cluster, url: str) -> None:
    def curl(*words: str) -> str:
        return run("curl", "--silent", "--show-error", "--noproxy", "*", "--max-time", "20", *words).stdout

    wait_for("the application answers", lambda: json.loads(curl(url)) == [], 120)
    user = json.loads(curl("-d", "name=Mal", url))
    assert json.loads(curl(url)) == [user]
    assert "Mal" in run("aws", "dynamodb", "scan", "--table-name", "users", env=cluster.environment).stdout
    print("- The application answers behind its ALB, and writes to its table with its service account's role.")
    assert "is not authorized to perform: dynamodb:DeleteItem" in curl("-X", "DELETE", url + user["id"])
    print("- IAM refuses what the role does not allow.")


def main() -> None:
    archives, network = build_archives(), Network()
    with tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as directory:
        cluster = new_cluster("aws", Path(directory), archives)
        cluster.hosts_file.unlink()  # names go to /etc/hosts, as for a user
        try:
            cluster.up("--cloud", "aws-local")
            cluster.environment |= box.environment(cluster.config)
            timed = [f"{line}\necho {shlex.quote(line[:28])}: $SECONDS s >&2" for line in lines()]
            done = run("bash", "-ec", "\n".join(timed), cwd=ROOT, env=cluster.environment, timeout=900)
            print("- The README's lines work. They had ended after:")
            print(*(f"  - {line}" for line in done.stderr.splitlines() if line.endswith(" s")), sep="\n")
            use(cluster, done.stdout.split()[-1])
            assert not [packet for packet in network.left_the_machine() if packet[16:18] == bytes((169, 254))]
        finally:
            for log in Path(directory).glob("state/*/logs/[bc]o[xn]*.log") if sys.exception() else ():
                print(log, *log.read_text().splitlines()[-20:], sep="\n", file=sys.stderr)
            cluster.navarch("down", check=False, timeout=600)


if __name__ == "__main__":
    main()
