"""Short ways to write objects of Gateway API, and to see what becomes of them."""

from __future__ import annotations

import base64
from collections import defaultdict
from typing import Any

from navarch.client.interface import Resource
from navarch.cluster.certificates import Authority
from navarch.ingress.gateway.references import GROUP, RESOURCES, index_values
from navarch.ingress.gateway.translate import Translation, translate
from navarch.ingress.matching import Request, find_rule, find_server
from navarch.ingress.model import CONTROLLER, RouteTable, Rule
from navarch.machinery.types import Key, Obj, key_of

AUTHORITY = Authority.new("ours")
WEB = {"name": "web", "port": 80}
RESERVED_PORT = 19001


def make(kind: str, name: str, namespace: str = "default", **spec: Any) -> Obj:
    metadata = {"name": name, "namespace": namespace} if RESOURCES[kind].namespaced else {"name": name}
    return {
        "apiVersion": f"{GROUP}/v1" if RESOURCES[kind].group else "v1",
        "kind": kind,
        "metadata": metadata,
        "spec": spec,
    }


def listener(name: str = "http", protocol: str = "HTTP", port: int = 80, **more: Any) -> Obj:
    return {"name": name, "protocol": protocol, "port": port, **more}


def https(name: str = "https", **more: Any) -> Obj:
    return listener(name, "HTTPS", 443, tls={"certificateRefs": [{"name": "tls"}]}) | more


def gateway(*listeners: Obj, **spec: Any) -> Obj:
    return make("Gateway", "front", gatewayClassName="ours", listeners=list(listeners) or [listener()], **spec)


def route(*rules: Obj, name: str = "web", kind: str = "HTTPRoute", **spec: Any) -> Obj:
    usual = {"parentRefs": [{"name": "front"}], "rules": [{"backendRefs": [WEB]} | each for each in rules or [{}]]}
    return make(kind, name, **usual | spec)


def secret(chain: bytes, key: bytes) -> Obj:
    data = {"tls.crt": base64.b64encode(chain).decode(), "tls.key": base64.b64encode(key).decode()}
    return make("Secret", "tls") | {"data": data}


CLASS = make("GatewayClass", "ours", controllerName=CONTROLLER)
SERVICE = make("Service", "web", ports=[{"name": "http", "port": 80}, {"name": "dns", "port": 80, "protocol": "UDP"}])
SECRET = secret(*AUTHORITY.server("app", ["app.test"], []))
TRUST = make("ConfigMap", "trust") | {"data": {"ca.crt": AUTHORITY.pem.decode()}}


class Shelf:
    def __init__(self) -> None:
        self.objects: dict[Key, Obj] = {}

    def get(self, namespace: str, name: str) -> Obj | None:
        return self.objects.get(Key(namespace, name))

    def by_index(self, index: str, value: str) -> list[Obj]:
        return [each for each in self.objects.values() if value in index_values(each["kind"], each)]


def caches(*objects: Obj) -> Any:
    """Returns caches with the usual objects and these, which take the places of those of the same name."""
    found = defaultdict[Resource, Shelf](Shelf)
    for obj in (CLASS, SERVICE, SECRET, TRUST, gateway(), *objects):
        found[RESOURCES[obj["kind"]]].objects[key_of(obj)] = obj
    return found


def translated(*objects: Obj, **more: Any) -> Translation:
    held = caches(*objects)
    return translate(held[RESOURCES["Gateway"]].get("default", "front"), held, [RESERVED_PORT], **more)


def rule_for(translation: Translation, host: str = "app.test", server_name: str = "", **request: Any) -> Rule | None:
    server = find_server(translation.listeners[-1], server_name or host)
    assert server
    assert isinstance(server.handler, RouteTable)
    return find_rule(server.handler, Request(host=host, **request))


def complaints(conditions: list[Obj]) -> str:
    """Returns the reasons of the conditions that are not as usual."""
    return " ".join(each["reason"] for each in conditions if each["reason"] not in (each["type"], "NoConflicts"))
