"""script/bench cloud: what AWS in a box costs, how soon load balancers and nodes come, and with how many calls.

In a network namespace of its own. Calls are counted by the box, while only the control plane makes any.
"""

from __future__ import annotations

import argparse
import json
import statistics
import tempfile
import time
import urllib.request
from collections import Counter
from collections.abc import Callable, Generator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import botocore.session
import psutil
from tests.support.harness import Cluster, Network, build_archives, new_cluster
from tests.support.pods import pod

from bench.report import Report, write_json
from bench.start import page, until
from navarch.cluster import processes
from navarch.cluster.adminapi import AdminApi
from navarch.cluster.aws import box

SETTLE_SECONDS = 3.0
"""How long after a change its calls are still counted."""
ITEMS = 1000


@contextmanager
def running(archives: Path, *options: str) -> Generator[tuple[Cluster, float]]:
    """Yields a new cluster, and how long `up` took."""
    with tempfile.TemporaryDirectory(prefix="navarch-bench-") as directory:
        cluster = new_cluster("bench", Path(directory), archives)
        try:
            yield cluster, timed(lambda: cluster.up(*options))
        except BaseException:
            for part in (processes.BOX, processes.CONTROL_PLANE):
                print(processes.log_tail(cluster.place, part))
            raise
        finally:
            cluster.navarch("down", check=False)


def timed(function: Callable[[], object]) -> float:
    started = time.monotonic()
    function()
    return time.monotonic() - started


def megabytes(cluster: Cluster, part: str) -> float:
    return psutil.Process(cluster.process(part)).memory_info().rss / 1e6


def client(cluster: Cluster, service: str) -> Any:
    given = box.environment(cluster.config)
    key = {name.lower(): given[name] for name in ("AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY")}
    session: Any = botocore.session.get_session()
    return session.create_client(service, given["AWS_REGION"], endpoint_url=given["AWS_ENDPOINT_URL"], **key)


def calls(cluster: Cluster) -> Counter[str]:
    with urllib.request.urlopen(box.environment(cluster.config)["AWS_ENDPOINT_URL"] + box.HEALTH) as answer:
        return Counter(json.load(answer)["calls"])


@contextmanager
def counted(cluster: Cluster, report: Report, what: str, seconds: float = SETTLE_SECONDS) -> Generator[None]:
    before = calls(cluster)
    yield
    time.sleep(seconds)
    made = report.facts[what] = calls(cluster) - before
    report.add(f"calls: {what}", made.total(), " ".join(f"{name}*{count}" for name, count in made.items()))


def start(archives: Path, runs: int, report: Report) -> None:
    figures: dict[str, list[tuple[float, ...]]] = {"": [], "aws-local": []}
    for _ in range(runs):
        for cloud, found in figures.items():
            with running(archives, *(["--cloud", cloud] if cloud else [])) as (cluster, seconds):
                time.sleep(SETTLE_SECONDS)
                found.append((seconds, megabytes(cluster, "control-plane"), megabytes(cluster, "box") if cloud else 0))
    plain, boxed = ([statistics.median(each) for each in zip(*found, strict=True)] for found in figures.values())
    report.add("up, s", plain[0], "without a cloud")
    report.add("the box adds to up, s", boxed[0] - plain[0], "goal: 3")
    report.add("the box's process, MB", boxed[2], "goal: 150")
    report.add("control plane grows by, MB", boxed[1] - plain[1], "boto3, and the provider")
    report.add("both, MB", boxed[2] + boxed[1] - plain[1], "goal: 150")


def load_balancer(cluster: Cluster, rest: float, report: Report) -> None:
    api = AdminApi.of(cluster.config)
    cluster.kubectl("create", "deployment", "web", "--image=nginx")
    cluster.kubectl("rollout", "status", "deployment/web", "--timeout=60s")

    def answers(name: str) -> bool:
        status = api.get(f"/api/v1/namespaces/default/services/{name}")["status"]["loadBalancer"]
        names = {each["hostname"] for each in status.get("ingress", ())}
        lines = (line.split() for line in cluster.hosts_file.read_text().splitlines())
        return any(page(words[0]) for words in lines if names & set(words))

    for name in ("first", "second"):
        spec = {"type": "LoadBalancer", "selector": {"app": "web"}, "ports": [{"port": 80}]}
        with counted(cluster, report, f"the {name} NLB"):
            started = time.monotonic()
            cluster.apply({"apiVersion": "v1", "kind": "Service", "metadata": {"name": name}, "spec": spec})
            until(lambda name=name: time.sleep(0.05) or answers(name))
            report.add(f"apply to {name} answer, s", time.monotonic() - started, "goal: 3")
    with counted(cluster, report, "a Service gets a label"):
        cluster.kubectl("label", "service", "first", "colour=blue")
    with counted(cluster, report, f"{rest:.0f} s of rest", rest):
        pass


def new_node(cluster: Cluster, report: Report) -> None:
    eks, api, group = (
        client(cluster, "eks"),
        AdminApi.of(cluster.config),
        {"clusterName": cluster.name, "nodegroupName": "more"},
    )
    subnets = eks.describe_cluster(name=cluster.name)["cluster"]["resourcesVpcConfig"]["subnetIds"]
    sizes, role = {"minSize": 0, "maxSize": 1, "desiredSize": 0}, "arn:aws:iam::123456789012:role/nodes"
    eks.create_nodegroup(**group, subnets=subnets, nodeRole=role, scalingConfig=sizes, labels={"tier": "more"})
    until(lambda: time.sleep(0.2) or eks.describe_nodegroup(**group)["nodegroup"]["status"] == "ACTIVE")
    started = time.monotonic()
    cluster.apply(pod("waiting", nodeSelector={"tier": "more"}))
    path = "/api/v1/namespaces/default/pods/waiting"
    until(lambda: time.sleep(0.1) or api.get(path)["spec"].get("nodeName"), 180)
    report.add("pending pod to its node, s", time.monotonic() - started, "goal: 15")
    until(lambda: time.sleep(0.1) or api.get(path)["status"]["phase"] == "Running")
    report.add("and until it runs, s", time.monotonic() - started, "")


def writes(cluster: Cluster, report: Report) -> None:
    """Each write keeps the whole service, so it costs more the more there is."""
    tables, key = client(cluster, "dynamodb"), [{"AttributeName": "id", "KeyType": "HASH"}]
    kinds = [{"AttributeName": "id", "AttributeType": "S"}]
    tables.create_table(TableName="items", KeySchema=key, AttributeDefinitions=kinds, BillingMode="PAY_PER_REQUEST")
    items = [{"id": {"S": str(number)}, "text": {"S": "x" * 100}} for number in range(ITEMS)]
    for count in (1, ITEMS):
        for first in range(0, count, 25):
            batch = [{"PutRequest": {"Item": item}} for item in items[first : min(first + 25, count)]]
            tables.batch_write_item(RequestItems={"items": batch})
        changed = (items[0] | {"round": {"N": str(number)}} for number in range(21))
        took = [timed(lambda item=item: tables.put_item(TableName="items", Item=item)) for item in changed]
        report.add(f"PutItem among {count}, ms", 1000 * statistics.median(took), "")


def main() -> None:
    parser = argparse.ArgumentParser(prog="script/bench cloud", description=__doc__)
    parser.add_argument("--runs", type=int, default=3, help="of `up`, with and without the box")
    parser.add_argument("--rest", type=float, default=600.0, help="seconds of rest; the rarest listing takes 600")
    parser.add_argument("--json", type=Path)
    options = parser.parse_args()
    archives = build_archives()
    Network()
    report = Report("AWS in a box", ["what", "figure", ""])
    report.begin()
    report.facts["load"] = psutil.getloadavg()[0]
    if options.runs:
        start(archives, options.runs, report)
    with running(archives, "--cloud", "aws-local") as (cluster, _):
        load_balancer(cluster, options.rest, report)
        new_node(cluster, report)
        writes(cluster, report)
        report.add("the box after all that, MB", megabytes(cluster, "box"), "goal: 150")
    write_json(options.json, [report])


if __name__ == "__main__":
    main()
