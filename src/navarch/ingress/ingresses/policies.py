"""Makes parts of the model from the values of annotations, with the defaults of ingress-nginx."""

from __future__ import annotations

import base64
from dataclasses import replace

from navarch.ingress.model import Access, BasicAuth, Cors, RateLimit, Redirect, StickyCookie
from navarch.ingress.validation import password_hash_problem, text_problem
from navarch.machinery.types import Obj

MAX_USERS = 1000
_CORS_METHODS = ("GET", "PUT", "POST", "DELETE", "PATCH", "OPTIONS")
_CORS_HEADERS = (
    "DNT Keep-Alive User-Agent X-Requested-With If-Modified-Since Cache-Control Content-Type Range Authorization"
)


def cors(values: Obj) -> Cors | None:
    if not values.get("enable-cors"):
        return None
    origins = values.get("cors-allow-origin", ("*",))
    return Cors(
        origins=origins,
        methods=values.get("cors-allow-methods", _CORS_METHODS),
        headers=values.get("cors-allow-headers", tuple(_CORS_HEADERS.split())),
        exposed_headers=values.get("cors-expose-headers", ()),
        # nginx answers with the star, for which browsers share no credentials. Envoy answers with the origin itself.
        credentials=values.get("cors-allow-credentials", True) and "*" not in origins,
        max_age=values.get("cors-max-age", 1728000),
    )


def sticky(values: Obj) -> StickyCookie | None:
    if "affinity" not in values:
        return None
    return StickyCookie(
        name=values.get("session-cookie-name", "INGRESSCOOKIE"),
        path=values.get("session-cookie-path", "/"),
        max_age=values.get("session-cookie-max-age", values.get("session-cookie-expires")),
    )


def redirect(values: Obj) -> Redirect | None:
    for name, status in (("temporal-redirect", 302), ("permanent-redirect", 301)):
        if name in values:
            return replace(values[name], status=values.get(f"{name}-code", status))
    return None


def access(values: Obj, auth: BasicAuth | None) -> Access | None:
    found = Access(
        allowed_cidrs=values.get("allowlist-source-range", values.get("whitelist-source-range", ())),
        denied_cidrs=values.get("denylist-source-range", ()),
        basic_auth=auth,
        rate_limit=_rate_limit(values),
        max_body_bytes=values.get("proxy-body-size") or None,
    )
    return None if found == Access() else found


def keeps_out(rules: Access) -> bool:
    return bool(rules.allowed_cidrs or rules.denied_cidrs or rules.basic_auth)


def _rate_limit(values: Obj) -> RateLimit | None:
    limits = [
        RateLimit(requests=values[name], period=period, burst=values[name] * values.get("limit-burst-multiplier", 5))
        for name, period in (("limit-rps", 1), ("limit-rpm", 60))
        if values.get(name)
    ]
    return min(limits, key=lambda each: each.requests / each.period, default=None)


def basic_auth(values: Obj, secret: Obj) -> tuple[BasicAuth, str]:
    """Returns the users who can log in, and why others cannot. Raises ValueError where nobody can."""
    data = {key: base64.b64decode(each).decode(errors="replace") for key, each in (secret.get("data") or {}).items()}
    if values.get("auth-secret-type") != "auth-map":
        lines = [line.split(":") for line in data.get("auth", "").splitlines() if not line.startswith("#")]
        data = {line[0]: line[1] for line in lines if len(line) > 1}
    if len(data) > MAX_USERS:
        raise ValueError(f"the auth-secret has more than {MAX_USERS} users")
    problems = {name: text_problem(name) or password_hash_problem(hashed.strip()) for name, hashed in data.items()}
    users = tuple((name, hashed.strip()) for name, hashed in data.items() if name and not problems[name])
    problem = next(filter(None, problems.values()), "")
    if not users:
        raise ValueError(problem or "the auth-secret has no users")
    return BasicAuth(values.get("auth-realm", ""), users), problem
