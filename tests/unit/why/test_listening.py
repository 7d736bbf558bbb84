"""A Service's port is judged by the sockets that a kubelet tells, which only real containers have."""

from __future__ import annotations

import pytest

from navarch.client.resources import SERVICES
from navarch.machinery.types import Obj
from navarch.why.engine import Facts
from navarch.why.service import listening
from navarch.why.subject import Subject

METADATA = {"name": "web", "namespace": "shop"}
SERVICE = {
    "kind": "Service",
    "metadata": METADATA,
    "spec": {"ports": [{"port": 80, "targetPort": 80, "protocol": "TCP"}]},
}
POD = {"kind": "Pod", "metadata": METADATA, "spec": {"containers": [{}]}, "status": {"podIPs": [{"ip": "192.0.2.7"}]}}


@pytest.mark.parametrize(
    ("address", "port", "protocol", "told", "remedy"),
    [
        ("::", 80, "TCP", "where pod web listens", ""),
        ("192.0.2.7", 80, "TCP", "where pod web listens", ""),
        ("127.0.0.1", 80, "TCP", "listens there only at 127.0.0.1", "listen at 0.0.0.0"),
        ("0.0.0.0", 8080, "TCP", "listens on 8080", '"value":8080'),
        ("0.0.0.0", 80, "UDP", "listens on no such port", "kubectl logs pod/web -n shop"),
    ],
)
def test_a_port_is_judged_by_sockets(address: str, port: int, protocol: str, told: str, remedy: str) -> None:
    subject = Subject(Facts(), SERVICES, SERVICE, 0, lambda resource, obj: ())
    found = listening(subject, 0, POD, [{"address": address, "port": port, "protocol": protocol}])
    assert found.reason.endswith(told)
    assert remedy in found.remedy
    assert found.result == ("failed" if remedy else "ok")


@pytest.mark.parametrize(
    ("spec", "open_ports", "remedy"),
    [
        ({}, [80], "kubectl edit service/web"),
        ({}, [80, 8443], '"value":8443'),
        ({"containers": [{"ports": [{"name": "metrics", "containerPort": 9090}]}]}, [8443, 9090], '"value":8443'),
        ({"hostNetwork": True}, [22, 80], "kubectl edit service/web"),
        ({"hostNetwork": True, "containers": [{"ports": [{"containerPort": 8443}]}]}, [22, 8443], '"value":8443'),
    ],
)
def test_a_port_is_not_sent_to_one_that_is_for_something_else(spec: Obj, open_ports: list[int], remedy: str) -> None:
    ports = [{"port": each, "targetPort": each, "protocol": "TCP"} for each in (80, 443)]
    subject = Subject(Facts(), SERVICES, {**SERVICE, "spec": {"ports": ports}}, 0, lambda resource, obj: ())
    sockets = [{"address": "::", "port": each, "protocol": "TCP"} for each in open_ports]
    assert remedy in listening(subject, 1, {**POD, "spec": {"containers": [{}], **spec}}, sockets).remedy
