"""Route tables and their hosts (RDS).

Envoy builds a whole table anew at each change, so a route says no more than it must. With the option
`--ignore-unknown-dynamic-fields`, that takes half as long.
"""

from __future__ import annotations

from typing import NamedTuple

from navarch.ingress.envoy import basic_auth, retries
from navarch.ingress.envoy.clusters import cluster_name
from navarch.ingress.envoy.filters import route_filters
from navarch.ingress.envoy.logs import route_name
from navarch.ingress.envoy.messages import duration, fraction, literal, present, safe_regex, set_header
from navarch.ingress.model import (
    Backend,
    Forward,
    HeaderChanges,
    Match,
    Mirror,
    PathMatch,
    PathRewrite,
    Redirect,
    Respond,
    RouteTable,
    Rule,
    ValueMatch,
)
from navarch.ingress.paths import needs_pattern, pattern_of, spellings
from navarch.ingress.validation import anchored
from navarch.machinery.types import Obj

RUNTIME: Obj = {
    "re2.max_program_size.error_level": 100_000,  # Envoy's own limit is 100; ours is kept by `validation.py`.
    "envoy.reloadable_features.remove_legacy_route_formatter": True,  # It would edit some header values with a %.
}
"""What routes need in the bootstrap's runtime layer."""

_USUAL_PORTS = {"http": 80, "https": 443}
_REDIRECTS = {
    301: "MOVED_PERMANENTLY",
    302: "FOUND",
    303: "SEE_OTHER",
    307: "TEMPORARY_REDIRECT",
    308: "PERMANENT_REDIRECT",
}


class Frontend(NamedTuple):
    """How clients reach a table, which redirects depend on."""

    scheme: str
    port: int


def table_name(port: int, table: RouteTable) -> str:
    return f"{port}/{table.name}"


def route_configuration(name: str, hosts: list[Obj], *, http3_port: int | None, passwords: bool) -> Obj:
    table: Obj = {
        "name": name,
        "virtual_hosts": hosts,
        "ignore_port_in_host_matching": True,
        "most_specific_header_mutations_wins": True,
        "request_headers_to_add": [retries.READS_AFTER_RESET],
        "response_headers_to_remove": ["x-envoy-upstream-service-time"],
    }
    if http3_port:
        table["response_headers_to_add"] = [set_header("alt-svc", f'h3=":{http3_port}"; ma=86400')]
    if passwords:
        table["typed_per_filter_config"] = basic_auth.table_filters()
    return table


def virtual_host(hostname: str, routes: list[Obj]) -> Obj:
    return {"name": hostname, "domains": [hostname], "routes": routes}


def route(rule: Rule, frontend: Frontend) -> Obj:
    result = present(
        name=route_name(rule.source), match=_match(rule.match), typed_per_filter_config=route_filters(rule)
    )
    result |= _header_changes(rule)
    match rule.action:
        case Forward():
            result["route"] = _forward(rule.action, rule.match.path)
            if rule.action.backend_timeout:  # To Envoy, this timeout is a reset too.
                result.setdefault("request_headers_to_remove", []).append(retries.HEADER)
        case Redirect():
            result["redirect"] = _redirect(rule.action, rule.match.path, frontend)
        case Respond():
            result["direct_response"] = {"status": rule.action.status}
    if rule.access and rule.access.basic_auth:
        result["metadata"] = basic_auth.route_metadata(rule.access.basic_auth)
    return result


def _match(match: Match) -> Obj:
    headers = [_value_match(":authority" if each.name == "host" else each.name, each) for each in match.headers]
    if match.method:
        headers.append({"name": ":method", "string_match": {"exact": match.method}})
    query = [_value_match(each.name, each) for each in match.query]
    return _path_match(match.path) | present(headers=headers, query_parameters=query)


def _path_match(path: PathMatch) -> Obj:
    if needs_pattern(path):
        return safe_regex(pattern_of(path))
    if path.type == "exact":
        return {"path": path.value}
    prefix = path.value.rstrip("/")
    return {"path_separated_prefix": prefix} if prefix else {"prefix": "/"}


def _value_match(name: str, match: ValueMatch) -> Obj:
    return {"name": name, "string_match": safe_regex(match.value) if match.regex else {"exact": match.value}}


def _forward(forward: Forward, matched: PathMatch) -> Obj:
    action = _destination(retries.route_backends(forward)) | present(
        timeout=duration(forward.request_timeout or 0),
        retry_policy=retries.route_policy(forward),
        host_rewrite_literal=forward.host,
        request_mirror_policies=[_mirror(each) for each in forward.mirrors],
    )
    if forward.idle_timeout is not None:
        action["idle_timeout"] = duration(forward.idle_timeout)
    if forward.path:
        action |= _rewrite(forward.path, matched)
    return action


def _destination(backends: tuple[Backend, ...]) -> Obj:
    destination: Obj = {}
    if len(backends) == 1 and not _header_changes(backends[0]):
        destination["cluster"] = cluster_name(backends[0].upstream)
    else:
        clusters = [
            {"name": cluster_name(each.upstream), "weight": each.weight, **_header_changes(each)} for each in backends
        ]
        destination["weighted_clusters"] = {"clusters": clusters}
    if any(each.upstream is None for each in backends):
        destination["cluster_not_found_response_code"] = "INTERNAL_SERVER_ERROR"
    return destination


def _mirror(mirror: Mirror) -> Obj:
    return {
        "cluster": cluster_name(mirror.upstream),
        "runtime_fraction": fraction(mirror.share),
        "disable_shadow_host_suffix_append": True,
    }


def _redirect(redirect: Redirect, matched: PathMatch, frontend: Frontend) -> Obj:
    action = present(
        response_code=_REDIRECTS[redirect.status], scheme_redirect=redirect.scheme, host_redirect=redirect.host
    )
    port = redirect.port or _USUAL_PORTS.get(redirect.scheme, frontend.port)
    # With the request's host, Envoy keeps its port too, unless it is given another.
    inherits_port = not redirect.host and frontend.port != _USUAL_PORTS[frontend.scheme]
    if inherits_port or port != _USUAL_PORTS.get(redirect.scheme or frontend.scheme):
        action["port_redirect"] = port
    if redirect.path and redirect.path.type == "full":
        action["path_redirect"] = redirect.path.value or "/"
    elif redirect.path:
        action |= _rewrite(redirect.path, matched)
    return action


def _rewrite(rewrite: PathRewrite, matched: PathMatch) -> Obj:
    if rewrite.type == "regex":
        return _substitute(anchored(matched.value if matched.type == "regex" else ".*"), rewrite.value)
    if rewrite.type == "full" or matched.type != "prefix":
        return _substitute("^.*$", rewrite.value.replace("\\", "\\\\") or "/")
    old, new = matched.value.rstrip("/"), rewrite.value.rstrip("/")
    if not old:
        return {"prefix_rewrite": f"{new}/"}
    if not new:
        return _substitute(f"^{spellings(old)}/*", "/")
    if needs_pattern(matched):
        return _substitute(f"^{spellings(old)}", new.replace("\\", "\\\\"))
    return {"prefix_rewrite": new}


def _substitute(pattern: str, substitution: str) -> Obj:
    return {"regex_rewrite": {"pattern": {"regex": pattern}, "substitution": substitution}}


def _header_changes(owner: Rule | Backend) -> Obj:
    request, response = owner.request_headers, owner.response_headers
    return present(
        request_headers_to_add=request and _headers_to_add(request),
        request_headers_to_remove=request and list(request.remove),
        response_headers_to_add=response and _headers_to_add(response),
        response_headers_to_remove=response and list(response.remove),
    )


def _headers_to_add(changes: HeaderChanges) -> list[Obj]:
    replaced = [set_header(name, literal(value)) for name, value in changes.set]
    added = [{"header": {"key": name, "value": literal(value)}} for name, value in changes.add]
    return [{**each, "keep_empty_value": True} for each in (*replaced, *added)]
