"""HTTPRoute: sends requests to backends by host, path, method, headers and query."""

from __future__ import annotations

from navarch.api.apiextensions.builders import (
    SET,
    TEXT,
    array,
    checked,
    default,
    number,
    port_number,
    record,
    text,
    word,
)
from navarch.api.gateway.common import define, domain, union
from navarch.api.gateway.filters import filters
from navarch.api.gateway.routes import (
    HEADER_NAME,
    HOST_COLUMNS,
    HOSTNAMES,
    RULE_NAME,
    backends,
    request_rules,
    route,
    value_matches,
)
from navarch.machinery.types import Obj

METHODS = "GET", "HEAD", "POST", "PUT", "DELETE", "CONNECT", "OPTIONS", "TRACE", "PATCH"
EVERY_PATH = {"type": "PathPrefix", "value": "/"}
ORIGIN = r"(^\*$)|(^(http(s)?):\/\/(((\*\.)?([a-zA-Z0-9\-]+\.)*[a-zA-Z0-9-]+|\*)(:([0-9]{1,5}))?)$)"
DURATION = TEXT | {"pattern": "^([0-9]{1,5}(h|m|s|ms)){1,4}$"}


def _path() -> Obj:
    how = word("How to compare. A prefix counts by whole segments.", "Exact", "PathPrefix", "RegularExpression")
    value = text("The path, or the expression for it.", 1024, least=0)
    path = record("The request's path.", type=default("PathPrefix", how), value=default("/", value))
    path = checked(
        path,
        """self.type == 'RegularExpression' || self.value.matches(r"^/([-\\w/.~!$&'()*+,;=:@]|%[0-9a-fA-F]{2})*$")""",
        "must begin with / and have only the characters of a URL's path; write others as %XX",
    )
    return checked(
        path,
        "self.type == 'RegularExpression' || !self.value.matches('//|%2[fF]|/[.][.]?(/|$)')",
        "cannot have //, %2F, or a segment that is . or ..",
    )


def _match() -> Obj:
    return record(
        "All of this must be true of a request.",
        path=default(EVERY_PATH, _path()),
        method=word("The request's method.", *METHODS),
        headers=value_matches("Headers that it must have.", 4096),
        queryParams=value_matches("Parameters that its query must have.", 1024),
    )


def _some_or_all(description: str, items: Obj, most: int) -> Obj:
    return checked(array(description, items, most) | SET, "size(self) == 1 || !('*' in self)", "* must stand alone")


def _cors() -> Obj:
    return record(
        "Tells browsers what pages of other origins may do.",
        allowOrigins=_some_or_all("The origins that may ask.", text("Scheme, host and port.", 253, ORIGIN), 64),
        allowMethods=_some_or_all("The methods that they may use.", word("A method.", *METHODS, "*"), 9),
        allowHeaders=_some_or_all("The headers that they may send.", HEADER_NAME, 64),
        exposeHeaders=array("The headers that they may read.", HEADER_NAME, 64) | SET,
        allowCredentials={"type": "boolean", "description": "Whether they may send cookies and passwords."},
        maxAge=default(5, number("For how many seconds a browser may remember this.", 1)),
    )


def _filters() -> Obj:
    host = domain("The new host.")
    path = union(
        "The new path.",
        ReplaceFullPath=("replaceFullPath", text("In place of the whole path.", 1024, least=0)),
        ReplacePrefixMatch=("replacePrefixMatch", text("In place of the prefix that matched.", 1024, least=0)),
    )
    redirect = record(
        "Sends the client elsewhere.",
        scheme=word("The new scheme.", "http", "https"),
        hostname=host,
        port=port_number("The new port."),
        path=path,
        statusCode=default(302, {"type": "integer", "description": "The status.", "enum": [301, 302, 303, 307, 308]}),
    )
    rewrite = record("Changes what the backend is asked for.", hostname=host, path=path)
    return checked(
        filters(
            RequestRedirect=("requestRedirect", redirect), URLRewrite=("urlRewrite", rewrite), CORS=("cors", _cors())
        ),
        "self.all(f, !has(f.requestRedirect)) || self.all(f, !has(f.urlRewrite))",
        "give RequestRedirect or URLRewrite, not both",
    )


def _timeouts() -> Obj:
    timeouts = record(
        "How long to wait, such as 1m30s. 0s is for ever.",
        request=DURATION | {"description": "For the whole answer."},
        backendRequest=DURATION | {"description": "For each attempt at a backend."},
    )
    return checked(
        timeouts,
        "!has(self.request) || !has(self.backendRequest) || duration(self.request) == duration('0s')"
        " || duration(self.backendRequest) <= duration(self.request)",
        "backendRequest must fit into request",
    )


def _replaces_prefix(owner: str, field: str) -> str:
    replaces = f"has(f.{field}) && has(f.{field}.path) && has(f.{field}.path.replacePrefixMatch)"
    return f"has({owner}.filters) && {owner}.filters.exists(f, {replaces})"


def _rule() -> Obj:
    rule = record(
        "What happens to some requests.",
        name=RULE_NAME,
        matches=default([{"path": EVERY_PATH}], array("One of these must fit.", _match(), 64)),
        filters=_filters(),
        backendRefs=backends(filters=_filters()),
        timeouts=_timeouts(),
    )
    for field in ("requestRedirect", "urlRewrite"):
        # As published, a rule passes in which several backends replace the prefix.
        in_backend = f"has(self.backendRefs) && self.backendRefs.exists_one(b, {_replaces_prefix('b', field)})"
        rule = checked(
            rule,
            "size(self.matches) == 1 && self.matches[0].path.type == 'PathPrefix'"
            f" || !({_replaces_prefix('self', field)} || {in_backend})",
            f"replacePrefixMatch in {field} needs exactly one match, of type PathPrefix",
        )
    return checked(
        rule,
        "!has(self.filters) || !has(self.backendRefs) || size(self.backendRefs) == 0"
        " || !self.filters.exists(f, has(f.requestRedirect))",
        "a rule that redirects cannot have backendRefs",
    )


def definition() -> Obj:
    rules = default([{"matches": [{"path": EVERY_PATH}]}], request_rules(_rule(), least=1))
    schema = route("Sends HTTP requests from a Gateway to backends.", hostnames=HOSTNAMES, rules=rules)
    return define("HTTPRoute", "httproutes", schema, versions=("v1", "v1beta1"), columns=HOST_COLUMNS)
