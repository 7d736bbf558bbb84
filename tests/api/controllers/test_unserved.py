"""Objects on which nothing acts say so."""

from __future__ import annotations

from typing import Any

import pytest

from navarch.api.well_known import INGRESS_CONTROLLER, LOAD_BALANCER_CLEANUP
from navarch.client.interface import Resource
from navarch.client.resources import SERVICES
from navarch.controllers import unserved
from navarch.controllers.unserved import INGRESS_CLASSES, INGRESSES, Lack, UnservedController
from navarch.controlloop.plan import RecordEvent
from navarch.machinery.clock import parse_time
from navarch.machinery.types import GroupResource, Obj
from navarch.testing.inprocess import api_server, control_plane, until
from navarch.testing.options import Options

MADE = "2026-01-01T00:00:00Z"
NOW = parse_time(MADE)


class Classes:
    """The ingress classes that there are."""

    def __init__(self, **controllers: str) -> None:
        self._controllers = controllers

    def __getitem__(self, resource: Resource) -> Any:
        assert resource == INGRESS_CLASSES
        return self

    def get(self, namespace: str, name: str) -> Obj | None:
        return {"spec": {"controller": self._controllers[name]}} if name in self._controllers else None


def service(**spec: Any) -> Obj:
    return {"metadata": {"name": "a", "creationTimestamp": MADE}, "spec": {"type": "LoadBalancer", **spec}}


def test_load_balancers_have_time_to_get_an_address() -> None:
    controller = UnservedController(SERVICES, unserved.balancer_lack)
    found = service(ports=[{"port": 80, "nodePort": 30080}])
    lack = unserved.balancer_lack(found, Classes())
    assert controller.reconcile(unserved.Observed(found, lack), NOW + 5).requeue_after == 10
    (told,) = controller.reconcile(unserved.Observed(found, lack), NOW + 15).actions
    assert isinstance(told, RecordEvent) and told.reason == "NoLoadBalancer" and "30080" in told.message
    assert "example.com/mine" in str(unserved.balancer_lack(service(loadBalancerClass="example.com/mine"), Classes()))
    assert unserved.balancer_lack({**found, "metadata": {"finalizers": [LOAD_BALANCER_CLEANUP]}}, Classes()) is None
    served = {**found, "status": {"loadBalancer": {"ingress": [{"ip": "192.0.2.1"}]}}}
    assert unserved.balancer_lack(served, Classes()) is None


def test_ingresses_are_told_of_unless_their_class_is_ours() -> None:
    def lack(spec: Obj) -> Lack | None:
        return unserved.ingress_lack(
            {"metadata": {}, "spec": spec}, Classes(ours=INGRESS_CONTROLLER, nginx="k8s.io/ingress-nginx")
        )

    assert lack({"ingressClassName": "ours"}) is None
    theirs = unserved.Observed(service(), lack({"ingressClassName": "nginx"}))
    controller = UnservedController(INGRESSES, unserved.ingress_lack)
    assert not controller.reconcile(theirs, NOW + 60).actions
    assert "k8s.io/ingress-nginx" in str(controller.reconcile(theirs, NOW + 120).actions)
    assert '"other"' in (lack({"ingressClassName": "other"}) or Lack("", "")).message
    assert lack({})


async def test_an_ingress_is_told_of(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(unserved, "PATIENCE", 0.0)
    async with api_server() as server, control_plane(server, Options(controllers=True)):
        spec = {"defaultBackend": {"service": {"name": "web", "port": {"number": 80}}}}
        await server.system.create(INGRESSES, {"metadata": {"name": "web"}, "spec": spec}, "default")
        events = server.core.registries[GroupResource("", "events")].cache
        await until(
            "it is told", lambda: any(e.obj["reason"] == "NoIngressController" for e in events.range("default"))
        )
