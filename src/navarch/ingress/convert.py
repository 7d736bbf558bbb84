"""Writes Ingresses as Gateway API. It starts from their translation, so conflicts and canaries are settled alike."""

from __future__ import annotations

import hashlib
import re
from collections import defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import NamedTuple

from navarch.client.ingress_classes import class_name
from navarch.client.interface import Resource
from navarch.client.resources import SERVICES
from navarch.ingress.gateway.fields import part
from navarch.ingress.gateway.references import GROUP
from navarch.ingress.ingresses.hosts import Host
from navarch.ingress.ingresses.parameters import AMBIGUOUS
from navarch.ingress.ingresses.policies import keeps_out
from navarch.ingress.ingresses.reading import ISSUING, paths_of
from navarch.ingress.ingresses.translate import Translation, translate
from navarch.ingress.model import (
    ANY_HOST,
    CLASS,
    Cors,
    Forward,
    PathMatch,
    PathRewrite,
    Redirect,
    Respond,
    Rule,
    VirtualHost,
)
from navarch.machinery.types import Key, Obj, key_of

MAX_RULES, MAX_LISTENERS = 16, 64
_PATH_TYPES = {"exact": "Exact", "prefix": "PathPrefix", "regex": "RegularExpression"}
_NO_EQUIVALENT = ("limit-", "proxy-", "affinity", "session-cookie-", "backend-protocol")
_PREFIX_AND_REST = re.compile(r"((?:/[\w-]+)+)" + re.escape("(/|$)(.*)") + "|" + re.escape("/()(.*)"), re.ASCII)


class Converted(NamedTuple):
    objects: list[Obj]
    lost: list[str]


class _Objects:
    """Objects of a file, in the form of a cache."""

    def __init__(self, objects: Sequence[Obj] = ()) -> None:
        self._objects = {key_of(each): each for each in objects}

    def get(self, namespace: str, name: str) -> Obj | None:
        return self._objects.get(Key(namespace, name))

    def list(self, namespace: str = "") -> Sequence[Obj]:
        return [each for key, each in self._objects.items() if namespace in ("", key.namespace)]

    def by_index(self, index: str, value: str) -> Sequence[Obj]:
        raise KeyError(index)


def convert(ingresses: list[Obj], services: list[Obj]) -> Converted:
    """Each class becomes a Gateway. A Service is needed only where its port is named."""
    known = _Objects([*_assumed_services(ingresses), *services])
    caches, result = defaultdict[Resource, _Objects](_Objects, {SERVICES: known}), Converted([], [])
    by_class = defaultdict[str, list[Obj]](list)
    for each in ingresses:
        by_class[class_name(each) or CLASS].append(each)
        if others := [
            name
            for name in part(each, "metadata", "annotations")
            if name.startswith(("cert-manager.io/", "navarch.io/"))
        ]:
            result.lost.append(f"{key_of(each)}: put on the Gateway yourself: {', '.join(others)}")
    for name, members in by_class.items():
        made, gateway = translate(name, members, caches), Key(key_of(members[0]).namespace, name)
        result.objects.extend(_gateway(gateway, made))
        for host in made.hosts.values():
            result.objects.extend(_routes(gateway, host, _secure_hosts(made)))
        result.lost.extend(dict.fromkeys(_losses(made)))
    return result


def _assumed_services(ingresses: list[Obj]) -> list[Obj]:
    ports = defaultdict[Key, list[Obj]](list)
    for ingress in ingresses:
        for _, path in paths_of(ingress):
            if number := part(path, "backend", "service", "port").get("number"):
                ports[Key(key_of(ingress).namespace, path["backend"]["service"]["name"])].append({"port": number})
    return [{"metadata": key._asdict(), "spec": {"ports": each}} for key, each in ports.items()]


def _losses(made: Translation) -> Iterator[str]:
    for key, problems in made.problems().items():
        yield from (
            f"{key}: {each.message}"
            for each in problems
            if each.reason not in ("InvalidCertificate", "Closed", ISSUING)
        )
        if names := [name for name in made.readings[key].values if name.startswith(_NO_EQUIVALENT)]:
            yield f"{key}: an HTTPRoute has nothing for {', '.join(names)}"
    for name, host in made.hosts.items():
        if name.startswith("*") and (name != ANY_HOST or len(made.hosts) > 1):
            yield f"{name}: now also takes names of more labels, and paths that a more specific host leaves"
        if host.securing and not host.securing.secret_names[name]:
            yield f"{name}: there is no HTTPS without a secretName"
        rules = tuple(map(_without_groups, _own_rules(host.secure)))
        if rules != _own_rules(host.secure):
            yield f"{name}: upper and lower case now differ in the prefixes that are cut off"
        types = [rule.match.path.type for rule in rules]
        if "prefix" in types and "regex" in types[types.index("prefix") :]:
            yield f"{name}: regular expressions now come before longer prefixes"
        for rule in rules:
            if why := _obstacle(rule):
                yield f"{rule.source.namespace}/{rule.source.name}: {rule.source.section} of {name} answers 500: {why}"
    if len(_secure_hosts(made)) >= MAX_LISTENERS:
        yield f"a Gateway takes {MAX_LISTENERS} listeners: move the others to ListenerSets"


def _own_rules(host: VirtualHost) -> tuple[Rule, ...]:
    """Leaves out the rules that only back up a guard, since no guard is converted."""
    return tuple(each for each in host.rules if each.action != AMBIGUOUS)


def _without_groups(rule: Rule) -> Rule:
    """Turns the usual way to cut off a prefix, `/api(/|$)(.*)` to `/$2`, into a rewrite of that prefix."""
    found, action = _PREFIX_AND_REST.fullmatch(rule.source.section), rule.action
    if not found or not isinstance(action, Forward) or action.path != PathRewrite("regex", r"/\2"):
        return rule
    if rule.access and keeps_out(rule.access):  # it must go on closing all that it matched
        return rule
    match = replace(rule.match, path=PathMatch("prefix", found[1] or "/"))
    return replace(rule, match=match, action=replace(action, path=PathRewrite("prefix", "/")))


def _obstacle(rule: Rule) -> str:
    """Says why a rule gets no backend: it would be open to all, or go to the wrong path."""
    if isinstance(rule.action, Respond) or (rule.access and keeps_out(rule.access)):
        return "it is guarded, which an HTTPRoute cannot be, or its backend is unknown"
    return "an HTTPRoute cannot rewrite with groups" if rule.action.path and rule.action.path.type == "regex" else ""


def _secure_hosts(made: Translation) -> dict[str, Key]:
    return {
        name: Key(host.securing.key.namespace, host.securing.secret_names[name])
        for name, host in made.hosts.items()
        if host.securing and host.securing.secret_names[name]
    }


def _gateway(key: Key, made: Translation) -> Iterator[Obj]:
    namespaces = sorted({each.namespace for each in made.readings})
    selector = {"matchExpressions": [{"key": "kubernetes.io/metadata.name", "operator": "In", "values": namespaces}]}
    allowed = len(namespaces) > 1 and {"namespaces": {"from": "Selector", "selector": selector}}
    listeners, secrets = [_given(name="http", protocol="HTTP", port=80, allowedRoutes=allowed)], _secure_hosts(made)
    for host, secret in secrets.items():
        listener = _given(name=_listener_name(host), protocol="HTTPS", port=443, hostname=host != ANY_HOST and host)
        listeners.append(listener | _given(tls={"certificateRefs": [secret._asdict()]}, allowedRoutes=allowed))
    yield _object("Gateway", key, {"gatewayClassName": CLASS, "listeners": listeners})
    for secret in sorted({each for each in secrets.values() if each.namespace != key.namespace}):
        spec = {
            "from": [{"group": GROUP, "kind": "Gateway", "namespace": key.namespace}],
            "to": [{"group": "", "kind": "Secret", "name": secret.name}],
        }
        yield _object("ReferenceGrant", Key(secret.namespace, f"{key.name}-{secret.name}"), spec)


def _listener_name(host: str) -> str:
    return f"https-{host.replace('*', 'any')}"


def _routes(gateway: Key, host: Host, secure_hosts: dict[str, Key]) -> Iterator[Obj]:
    name = host.plain.hostname
    parts = [({}, host.plain)]
    if host.plain != host.secure:
        parts = [({"port": 80}, host.plain), *([({"port": 443}, host.secure)] if secure_hosts else [])]
    for port, virtual_host in parts:
        by_namespace = defaultdict[str, list[Rule]](list)
        for rule in _own_rules(virtual_host):
            by_namespace[rule.source.namespace].append(_without_groups(rule))
        digest = hashlib.sha256(f"{name} {port}".encode()).hexdigest()[:6]
        spec = _given(parentRefs=[gateway._asdict() | port], hostnames=name != ANY_HOST and [name])
        for namespace, rules in by_namespace.items():
            for number, start in enumerate(range(0, len(rules), MAX_RULES)):
                key = Key(namespace, f"{rules[0].source.name}-{digest}-{number}")
                yield _object("HTTPRoute", key, spec | {"rules": list(map(_rule, rules[start : start + MAX_RULES]))})


def _rule(rule: Rule) -> Obj:
    headers = [
        _given(type=each.regex and "RegularExpression", name=each.name, value=each.value)
        for each in rule.match.headers
        if each.name != "host"
    ]
    match = _given(path={"type": _PATH_TYPES[rule.match.path.type], "value": rule.match.path.value}, headers=headers)
    if isinstance(rule.action, Respond) or _obstacle(rule):
        return {"matches": [match]}
    backends = rule.action.backends if isinstance(rule.action, Forward) else ()
    references = [
        _given(name=each.upstream.service.name, port=each.upstream.port, weight=len(backends) > 1 and each.weight)
        for each in backends
        if each.upstream
    ]
    return _given(matches=[match], filters=list(_filters(rule, rule.action)), backendRefs=references)


def _filters(rule: Rule, action: Forward | Redirect) -> Iterator[Obj]:
    path = action.path and {"type": "ReplaceFullPath", "replaceFullPath": action.path.value}
    if action.path and action.path.type == "prefix":
        path = {"type": "ReplacePrefixMatch", "replacePrefixMatch": action.path.value}
    target = _given(hostname=action.host.partition(":")[0], path=path)
    if isinstance(action, Redirect):
        target |= _given(scheme=action.scheme, port=action.port, statusCode=action.status)
        yield {"type": "RequestRedirect", "requestRedirect": target}
    elif target:
        yield {"type": "URLRewrite", "urlRewrite": target}
    if rule.request_headers:
        headers = [{"name": name, "value": value} for name, value in rule.request_headers.set]
        yield {"type": "RequestHeaderModifier", "requestHeaderModifier": {"set": headers}}
    if rule.cors:
        yield {"type": "CORS", "cors": _cors(rule.cors)}


def _cors(cors: Cors) -> Obj:
    return _given(
        allowOrigins=list(cors.origins),
        allowMethods=list(cors.methods),
        allowHeaders=list(cors.headers),
        exposeHeaders=list(cors.exposed_headers),
        allowCredentials=cors.credentials,
        maxAge=cors.max_age,
    )


def _given(**fields: object) -> Obj:
    return {name: value for name, value in fields.items() if value}


def _object(kind: str, key: Key, spec: Obj) -> Obj:
    return {"apiVersion": f"{GROUP}/v1", "kind": kind, "metadata": key._asdict(), "spec": spec}
