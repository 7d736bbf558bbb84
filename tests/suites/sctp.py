"""Checks associations between three nodes, then runs Kubernetes' own tests of SCTP: `FOLDER`. The kernel must have SCTP."""

from __future__ import annotations

import socket
import sys
import tempfile
from contextlib import closing, suppress
from pathlib import Path

import psutil
from tests.suites.conformance.__main__ import summary, test
from tests.support.harness import Cluster, Network, build_archives, new_cluster, run, wait_for
from tests.support.hosts import Host
from tests.support.pods import container, pod

PORT = 5000


def host_of(seconds: str) -> Host:
    """Returns the network of the pod that sleeps so long."""
    pid = next(each.pid for each in psutil.process_iter(["cmdline"]) if each.info["cmdline"] == ["sleep", seconds])
    return Host(seconds, f"/proc/{pid}/ns/net")


def sctp(host: Host, address: str) -> socket.socket:
    with host.entered():
        return socket.socket(
            socket.AF_INET6 if ":" in address else socket.AF_INET, socket.SOCK_STREAM, socket.IPPROTO_SCTP
        )


def reaches(host: Host, address: str, port: int) -> bool:
    with suppress(OSError), sctp(host, address) as client:
        client.settimeout(5)
        client.connect((address, port))
        return True
    return False


def associations(cluster: Cluster) -> None:
    first, second, third = cluster.config.nodes
    pods = [
        pod(name, container(command=["sleep", seconds]), nodeName=node.name)
        for name, seconds, node in (("client", "90001", second), ("server", "90002", third))
    ]
    pods[1]["metadata"]["labels"] = labels = {"app": "server"}
    spec = {"type": "LoadBalancer", "ipFamilyPolicy": "RequireDualStack", "selector": labels}
    spec["ports"] = [{"protocol": "SCTP", "port": 80, "targetPort": PORT, "nodePort": 30080}]
    cluster.apply(*pods, {"apiVersion": "v1", "kind": "Service", "metadata": {"name": "server"}, "spec": spec})
    cluster.kubectl("wait", "--for=condition=Ready", "pods", "--all", "--timeout=60s")
    service = cluster.get("service", "server")
    ways = {
        "pod": [(each["ip"], PORT) for each in cluster.get("pod", "server")["status"]["podIPs"]],
        "cluster IP": [(address, 80) for address in service["spec"]["clusterIPs"]],
        "node port": [(address, 30080) for address in first.addresses()],
        "load balancer": [(each["ip"], 80) for each in service["status"]["loadBalancer"]["ingress"]],
    }
    with closing(host_of("90001")) as client, closing(host_of("90002")) as server, sctp(server, "::") as listener:
        listener.bind(("::", PORT))
        listener.listen(4096)
        for protocol, allowed in (("", True), ("TCP", False), ("SCTP", True)):
            if protocol:
                rules = {"podSelector": {}, "ingress": [{"ports": [{"protocol": protocol, "port": PORT}]}]}
                cluster.apply(
                    {
                        "apiVersion": "networking.k8s.io/v1",
                        "kind": "NetworkPolicy",
                        "metadata": {"name": "p"},
                        "spec": rules,
                    }
                )
            for way, places in ways.items():
                what = f"a {way} is {'reached' if allowed else 'closed'} in both families, with a policy for: {protocol or 'none'}"
                wait_for(
                    what,
                    lambda places=places, allowed=allowed: [reaches(client, *each) for each in places] == [allowed] * 2,
                    5,
                )
                print(f"- passed: {what}")
    cluster.kubectl("delete", "networkpolicy/p", "service/server", "pod/client", "pod/server", "--wait=false")


def main() -> None:
    folder, archives = Path(sys.argv[1]).resolve(), build_archives()
    under_systemd = Path("/etc/systemd/system/suite.service").exists()  # the machine of vm/boot.sh, which is all ours
    if under_systemd:
        run("ip", "address", "add", "2001:db8::10/64", "dev", "net0", "nodad")
    else:
        Network().add_ipv6()
    with tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as directory:
        cluster = new_cluster("sctp", Path(directory), archives)
        try:
            print(cluster.up("--nodes", "3"))
            if under_systemd:
                for node in cluster.config.nodes:
                    run("systemctl", "is-active", f"{node.layout.label}.service")
                print("- passed: three nodes are ready, each a unit of systemd")
            associations(cluster)
            cluster.navarch("image", "load", str(max(folder.glob("images/*agnhost*.tar"))))
            text, passed = summary(test(cluster, folder, "Feature:SCTPConnectivity", ""))
            print(text)
        finally:
            cluster.navarch("down", check=False)
    sys.exit(not passed)


if __name__ == "__main__":
    main()
