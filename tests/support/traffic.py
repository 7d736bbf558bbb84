"""A web server on each node of a real cluster, steady requests to it, and faults to meet them."""

from __future__ import annotations

import asyncio
import contextlib
import threading
import time
from collections.abc import Generator
from typing import Any, NamedTuple

from tests.support import objects
from tests.support.harness import Cluster
from tests.support.hosts import Host

from navarch.machinery.types import Obj

LONGEST_LOAD_SECONDS = 600
BURST = 5


class Outcome(NamedTuple):
    began: float
    """By time.monotonic()."""
    error: str


def deploy_web(cluster: Cluster, name: str, replicas: int, **pod_spec: Any) -> Obj:
    """Makes a Deployment of nginx that is spread over the nodes, and returns its Service. Does not wait for the pods."""
    made, labels = objects.deployment(name, replicas, image="nginx"), {"app": name}
    spread = {"maxSkew": 1, "topologyKey": "kubernetes.io/hostname", "whenUnsatisfiable": "DoNotSchedule"}
    spread |= {"labelSelector": {"matchLabels": labels}, "matchLabelKeys": ["pod-template-hash"]}
    spec = made["spec"]["template"]["spec"]
    spec |= {"topologySpreadConstraints": [spread], **pod_spec}
    spec["containers"][0] |= {
        "readinessProbe": {"tcpSocket": {"port": 80}, "periodSeconds": 1, "timeoutSeconds": 30},
        "lifecycle": {
            "preStop": {"sleep": {"seconds": 1}}
        },  # as anywhere: a pod is told to end while nodes learn of it
    }
    service = {"type": "NodePort", "selector": labels, "ports": [{"port": 80}], "ipFamilyPolicy": "PreferDualStack"}
    cluster.apply(made, {"apiVersion": "v1", "kind": "Service", "metadata": {"name": name}, "spec": service})
    return cluster.get("service", name)


@contextlib.contextmanager
def node_hosts(cluster: Cluster) -> Generator[list[Host]]:
    """Gives the network namespace of each node."""
    hosts = [Host(n.name, f"/proc/{cluster.process('node', n.layout.number)}/ns/net") for n in cluster.config.nodes]
    try:
        yield hosts
    finally:
        for host in hosts:
            host.close()


@contextlib.contextmanager
def vanished(host: Host) -> Generator[None]:
    """Lets no packet leave a node or its pods. To the others it has lost its power."""
    chains = (
        f"chain {hook} {{ type filter hook {hook} priority -500; oif != lo drop; }};" for hook in ("output", "forward")
    )
    host.run("nft", f"table inet vanished {{ {' '.join(chains)} }}")
    try:
        yield
    finally:
        host.run("nft", "delete table inet vanished")


async def request(host: Host, address: str, port: int = 80, timeout: float = 30) -> Outcome:
    """Asks for a page over a new connection."""
    loop, began = asyncio.get_running_loop(), time.monotonic()
    try:
        with host.socket(address) as client:
            client.setblocking(False)
            async with asyncio.timeout(timeout):
                await loop.sock_connect(client, (address, port))
                client.send(b"HEAD / HTTP/1.0\r\n\r\n")
                reply = await loop.sock_recv(client, 1000)
    except OSError as error:
        return Outcome(began, repr(error))
    return Outcome(began, "" if reply.startswith(b"HTTP/1.1 200") else repr(reply))


@contextlib.contextmanager
def load(host: Host, address: str, rate: int, timeout: float) -> Generator[list[Outcome]]:
    """Begins `rate` requests each second, whatever becomes of earlier ones. The list grows as they end."""
    outcomes, enough = list[Outcome](), threading.Event()

    async def one() -> None:
        outcomes.append(await request(host, address, timeout=timeout))

    async def send() -> None:
        began = time.monotonic()
        async with asyncio.TaskGroup() as group:
            for number in range(rate * LONGEST_LOAD_SECONDS):
                if number % BURST == 0:
                    await asyncio.sleep(began + number / rate - time.monotonic())
                if enough.is_set():
                    return
                group.create_task(one())

    thread = threading.Thread(target=lambda: asyncio.run(send()))
    thread.start()
    try:
        yield outcomes
    finally:
        enough.set()
        thread.join()
