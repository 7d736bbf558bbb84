"""Objects of Gateway API at the edges of its rules. `script/suite gateway-kinds` holds the published definitions to them."""

from __future__ import annotations

from navarch.client.interface import Client, Resource
from navarch.client.resources import CUSTOM_RESOURCE_DEFINITIONS
from navarch.machinery.errors import StatusError
from navarch.machinery.types import Obj
from navarch.testing.inprocess import until


def _object(kind: str, **spec: object) -> Obj:
    return {"apiVersion": "gateway.networking.k8s.io/v1", "kind": kind, "metadata": {"name": "a"}, "spec": spec}


def _gateway(*listeners: Obj, **more: object) -> Obj:
    whole = [{"name": f"l{i}", "port": 80, "protocol": "HTTP"} | each for i, each in enumerate(listeners)]
    return _object("Gateway", gatewayClassName="a", listeners=whole, **more)


def _rule(kind: str = "HTTPRoute", **rule: object) -> Obj:
    return _object(kind, rules=[rule])


def _parents(*parents: Obj) -> Obj:
    return _object("HTTPRoute", parentRefs=[{"name": "a"} | each for each in parents])


def _policy(**validation: object) -> Obj:
    return _object("BackendTLSPolicy", targetRefs=[SERVICE], validation={"hostname": "a", **validation})


SERVICE = {"group": "", "kind": "Service", "name": "web"}
WEB: Obj = {"name": "web", "port": 80}
REWRITE: Obj = {"type": "URLRewrite", "urlRewrite": {"path": {"type": "ReplacePrefixMatch", "replacePrefixMatch": "/"}}}
REDIRECT: Obj = {"type": "RequestRedirect", "requestRedirect": {}}
MIRROR: Obj = {"type": "RequestMirror", "requestMirror": {"backendRef": WEB}}

ACCEPTED = [
    _gateway({}, {"hostname": "a"}, {"protocol": "TLS", "tls": {"options": {"a": "b"}}}),
    _gateway({}, infrastructure={"labels": {"a" * 252 + "/b": ""}}),
    _parents({"sectionName": "a"}, {"sectionName": "b"}, {"namespace": "b"}),
    _rule(filters=[REWRITE, MIRROR, MIRROR], timeouts={"request": "0s", "backendRequest": "1h"}),
    _rule(matches=[{"path": {"value": "/.../.a/%20_"}}]),
    _rule("GRPCRoute", matches=[{"method": {"service": ".a.B", "method": "_c"}}]),
    _rule("UDPRoute", backendRefs=[WEB]),
    _object("GRPCRoute", rules=[]),
    _object("HTTPRoute", rules=[{"matches": [{}] * 64}] * 2),
    _policy(wellKnownCACertificates="System", caCertificateRefs=[]),
]
REFUSED = [
    _gateway({}, {}),
    _gateway({"protocol": "TLS"}),
    _gateway({"protocol": "TLS", "tls": {}}),
    _gateway({"protocol": "TCP", "hostname": "a"}),
    *(_gateway({"protocol": protocol, "tls": {"mode": "Passthrough"}}) for protocol in ("HTTP", "HTTPS")),
    _gateway({}, addresses=[{"value": "a"}]),
    _gateway({}, addresses=[{"value": "::1"}] * 2),
    *(_gateway({}, infrastructure={"labels": {key: ""}}) for key in ("a b", "a" * 253 + "/b")),
    _parents({"sectionName": "a"}, {}),
    _parents({"port": 1}, {"port": 2}),
    *(_rule(matches=[{"path": {"value": path}}]) for path in ("a", "//", "/./a", "/..", "/%2f", "/#", "/%", "/é")),
    _rule(filters=[REWRITE, REWRITE]),
    _rule(filters=[REWRITE, REDIRECT]),
    _rule(filters=[REDIRECT], backendRefs=[WEB]),
    _rule(filters=[REWRITE], matches=[{}, {}]),
    _rule(backendRefs=[WEB | {"filters": [REWRITE]}], matches=[{"path": {"type": "Exact"}}]),
    _rule(filters=[{"type": "CORS"}]),
    _rule(filters=[{"type": "CORS", "cors": {"allowMethods": ["*", "GET"]}}]),
    _rule(filters=[MIRROR | {"requestMirror": {"backendRef": WEB, "fraction": {"numerator": 101}}}]),
    _rule(timeouts={"request": "1s", "backendRequest": "1001ms"}),
    _rule("GRPCRoute", matches=[{"method": {"method": "a.b"}}]),
    _rule("TCPRoute", backendRefs=[SERVICE]),
    _object("HTTPRoute", rules=[{"matches": [{}] * 43}] * 3),
    _object("TLSRoute", hostnames=["192.0.2.1"], rules=[{"backendRefs": [WEB]}]),
    _policy(),
    _policy(wellKnownCACertificates="System", caCertificateRefs=[SERVICE]),
]


async def install(client: Client, definitions: list[Obj]) -> dict[str, Resource]:
    """Returns the resources by kind, once they are served."""
    resources: dict[str, Resource] = {}
    for definition in definitions:
        spec = (await client.create(CUSTOM_RESOURCE_DEFINITIONS, definition))["spec"]
        resource = Resource(spec["group"], "v1", spec["names"]["plural"], spec["scope"] == "Namespaced")
        await until("it is served", lambda resource=resource: client.list(resource))
        resources[spec["names"]["kind"]] = resource
    return resources


async def verdict(client: Client, resource: Resource, obj: Obj) -> Obj | None:
    """Returns the spec with its defaults, or None where the object is invalid."""
    obj = obj | {"apiVersion": resource.api_version, "metadata": {"generateName": "case-"}}
    try:
        return (await client.create(resource, obj, "default" if resource.namespaced else ""))["spec"]
    except StatusError as error:
        if error.code != 422:
            raise
        return None
