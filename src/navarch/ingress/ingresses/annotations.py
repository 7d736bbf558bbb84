"""The annotations of ingress-nginx that are taken, and how each one's value is read."""

from __future__ import annotations

import ipaddress
import re
from collections.abc import Callable, Mapping
from typing import Any, NamedTuple
from urllib.parse import urlsplit

from navarch.ingress.gateway.fields import Problem, check, hostname, number, one_of, text
from navarch.ingress.model import PathRewrite, Redirect
from navarch.ingress.validation import regex_problem

PREFIX = "nginx.ingress.kubernetes.io/"
MAX_ITEMS = 1000
Parser = Callable[[str], Any]

_PROTECTIVE = re.compile(
    r"auth-(?!realm)|(white|allow|deny)list-|proxy-ssl-(verify|secret)$|ssl-passthrough|enable-(modsecurity|owasp)"
)
_PROTECTIVE_DIRECTIVE = re.compile(r"\b(deny|internal|auth_\w+|access_by_lua\w*|ssl_verify_client|return\s+4\d\d)\b")
_PATH_CHARACTER = r"[\w/.~:@+,=-]|%[0-9A-Fa-f]{2}"


def _like(pattern: str, what: str) -> Parser:
    def parse(value: str) -> str:
        check("" if re.fullmatch(pattern, text(value), re.ASCII) else f"must be {what}")
        return value

    return parse


_digits = _like(r"\d{1,10}", "a number")
_token = _like(r"[\w.*-]{1,256}", "a name")
_path = _like(f"/(?:{_PATH_CHARACTER})*", "a path without variables or a query")
_origin = _like(r"\*|null|[a-z][a-z0-9+.-]*://(\*\.)?[\w.-]{1,253}(:\d{1,5})?", "* or origins like https://example.com")


def _flag(value: str) -> bool:
    return one_of(value.lower(), "true", "t", "1", "false", "f", "0") in ("true", "t", "1")


def _number(low: int, high: int) -> Parser:
    return lambda value: number(int(_digits(value)), "it", low, high)


def _choice(*choices: str) -> Parser:
    return lambda value: one_of(text(value).lower(), *choices)


def _list(item: Parser) -> Parser:
    def parse(value: str) -> tuple[Any, ...]:
        items = [each.strip() for each in value.split(",") if each.strip()]
        check("" if 0 < len(items) <= MAX_ITEMS else f"must have from 1 to {MAX_ITEMS} items")
        return tuple(map(item, items))

    return parse


def _names(value: str) -> tuple[str, ...]:
    return _list(_token)(text(" ".join(value.split())))


def _cidr(value: str) -> str:
    return str(ipaddress.ip_network(_like(r"[0-9A-Fa-f:./]+", "addresses or ranges")(value), strict=False))


def _seconds(value: str) -> int:
    return _number(1, 10**9)(value.removesuffix("s"))


def _size(value: str) -> int:
    value = _like(r"\d{1,10}b?|\d{1,6}[kmg]", "a size like 8m")(value.lower())
    return int(value.rstrip("bkmg")) * {"k": 2**10, "m": 2**20, "g": 2**30}.get(value[-1], 1)


def _search(value: str) -> str:
    pattern = f".*(?:{value}).*"
    check(regex_problem(value) or regex_problem(pattern))
    return pattern


def _redirect(value: str) -> Redirect:
    fixed = value.removesuffix("$request_uri")
    url = urlsplit(_like(r"https?://[^\s?#@]+", "a URL without a query")(fixed))
    check("$request_uri must follow the host" if fixed != value and url.path.strip("/") else "")
    path = PathRewrite("full", _path(url.path or "/")) if fixed == value else None
    return Redirect(scheme=url.scheme, host=hostname(url.hostname or ""), port=url.port or 0, path=path)


def _redirect_code(value: str) -> int:
    return one_of(int(_digits(value)), 301, 302, 303, 307, 308)


PARSERS: Mapping[str, Parser] = {
    "use-regex": _flag,
    "rewrite-target": _like(rf"(?:/|\$[1-9])(?:{_PATH_CHARACTER}|\$[1-9])*", "a path, with no variables but $1 to $9"),
    "upstream-vhost": _like(r"[\w.-]{1,253}(:\d{1,5})?", "a host name"),
    "x-forwarded-prefix": _path,
    "app-root": _path,
    "ssl-redirect": _flag,
    "force-ssl-redirect": _flag,
    "permanent-redirect": _redirect,
    "permanent-redirect-code": _redirect_code,
    "temporal-redirect": _redirect,
    "temporal-redirect-code": _redirect_code,
    "auth-type": _choice("basic"),
    "auth-secret": _like(r"([a-z0-9-]+/)?[a-z0-9.-]+", "the name of a Secret"),
    "auth-secret-type": _choice("auth-file", "auth-map"),
    "auth-realm": text,
    "whitelist-source-range": _list(_cidr),
    "allowlist-source-range": _list(_cidr),
    "denylist-source-range": _list(_cidr),
    "limit-rps": _number(0, 10**6),
    "limit-rpm": _number(0, 10**6),
    "limit-burst-multiplier": _number(1, 1000),
    "proxy-body-size": _size,
    "proxy-connect-timeout": _seconds,
    "proxy-read-timeout": _seconds,
    "proxy-send-timeout": _seconds,
    "backend-protocol": _choice("http", "https", "grpc", "grpcs"),
    "affinity": _choice("cookie"),
    "session-cookie-name": _token,
    "session-cookie-path": _path,
    "session-cookie-max-age": _seconds,
    "session-cookie-expires": _seconds,
    "enable-cors": _flag,
    "cors-allow-origin": _list(_origin),
    "cors-allow-methods": _names,
    "cors-allow-headers": _names,
    "cors-expose-headers": _names,
    "cors-allow-credentials": _flag,
    "cors-max-age": _number(0, 10**9),
    "canary": _flag,
    "canary-weight": _number(0, 10**6),
    "canary-weight-total": _number(1, 10**6),
    "canary-by-header": _token,
    "canary-by-header-value": text,
    "canary-by-header-pattern": _search,
    "canary-by-cookie": _token,
}


class Annotations(NamedTuple):
    values: dict[str, Any]
    """By their names without the prefix."""
    problems: list[Problem]
    unmet: list[str]
    """Those that should keep somebody out, and cannot."""


def read_annotations(annotations: Mapping[str, str]) -> Annotations:
    found = Annotations({}, [], [])
    given = {name.removeprefix(PREFIX): value.strip() for name, value in annotations.items() if name.startswith(PREFIX)}
    for name in sorted(given.keys() & PARSERS.keys()):
        try:
            found.values[name] = PARSERS[name](given[name])
        except ValueError as error:
            found.problems.append(Problem("InvalidAnnotation", f"{PREFIX}{name}: {error}"))
    if unknown := sorted(given.keys() - PARSERS.keys()):
        found.problems.append(Problem("UnsupportedAnnotation", f"not supported, of {PREFIX}: {', '.join(unknown)}"))
    found.unmet.extend(name for name in sorted(given) if name not in found.values and _protects(name, given[name]))
    return found


def _protects(name: str, value: str) -> bool:
    if name.endswith("-snippet") and _PROTECTIVE_DIRECTIVE.search(value):
        return True
    if name in ("permanent-redirect", "temporal-redirect"):  # nobody was meant to reach the backend
        return bool(value)
    return bool(_PROTECTIVE.match(name)) and value not in ("false", "off")
