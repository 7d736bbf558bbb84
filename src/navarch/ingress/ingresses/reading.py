"""Reads one Ingress by itself, with the Services and Secrets that it names."""

from __future__ import annotations

import re
from dataclasses import replace
from functools import cache
from itertools import accumulate
from typing import Literal, NamedTuple

from navarch.api.objects import annotations_of
from navarch.client.interface import Resource
from navarch.client.resources import SECRETS, SERVICES
from navarch.controlloop.plan import Caches
from navarch.ingress import model
from navarch.ingress.budget import reading_cost
from navarch.ingress.certificates import read_certificate
from navarch.ingress.gateway.fields import Problem, check, entries, part
from navarch.ingress.ingresses import policies
from navarch.ingress.ingresses.annotations import PREFIX, read_annotations
from navarch.ingress.ingresses.challenges import is_challenge
from navarch.ingress.ingresses.parameters import lookalikes_cost
from navarch.ingress.issuer import ISSUE
from navarch.ingress.matching import covers
from navarch.ingress.model import ANY_HOST, Match, PathMatch, PathRewrite, Respond, Rule
from navarch.ingress.paths import needs_pattern, pattern_of, regex_spellings, spellings
from navarch.ingress.upstreams import upstream
from navarch.ingress.validation import MAX_PROGRAM_SIZE, path_problem, regex_problem
from navarch.machinery.patterns import compiled
from navarch.machinery.types import Obj, key_of

ISSUING = "Issuing"
"""The reason of the one problem that passes by itself."""
MAX_PATHS = 1000
MAX_PATH_TEXT = 100_000
"""Characters in all paths of one Ingress."""
MAX_PROGRAMS = 50 * MAX_PROGRAM_SIZE
"""The size of all regular expressions of one Ingress."""
MAX_TLS_COMPARISONS = 50_000
"""A TLS host that is a wildcard, or has no rule of its own, is compared with each host of the Ingress."""
MAX_GUARDS = 20_000
"""Ranges, users and origins of one Ingress, counted once for each of its paths."""
_ESCAPABLE = re.compile(r"[^A-Za-z0-9/._~%-]")
"""The characters whose percent-encoding Envoy does not undo."""


class Place(NamedTuple):
    """A path on a host, which only one Ingress can have."""

    path: str
    kind: Literal["exact", "prefix", "default"]


DEFAULT = Place("", "default")


class Reading:
    """The rules and certificates that one Ingress asks for, whatever others do. It does not change once it is made."""

    def __init__(self, ingress: Obj, caches: Caches) -> None:
        self.key = key_of(ingress)
        self.source = model.Source("Ingress", *self.key)
        self.values, self.problems, unmet = read_annotations(annotations_of(ingress))
        self.rules: dict[str, dict[Place, Rule]] = {}
        self.certificates: dict[str, model.Certificate | None] = {}
        self.secret_names: dict[str, str] = {}
        self.closed = f"{', '.join(unmet)} cannot be enforced" if unmet else ""
        self._caches = caches
        self.programs = 0
        """The size of its regular expressions."""
        self.charge = 0
        """What it takes of its namespace's budget."""
        if f"{PREFIX}cors-allow-origin" in annotations_of(ingress) and "cors-allow-origin" not in self.values:
            self.values["enable-cors"] = False
        self._access, self._cors = policies.access(self.values, self._basic_auth()), policies.cors(self.values)
        self._read_paths(paths_of(ingress))
        self._read_tls(entries(ingress, "spec", "tls"), issued=annotations_of(ingress).get(ISSUE) == "true")
        self.charge += 1 + len(self.certificates) + reading_cost((ingress["spec"], self.values), self.programs)
        if self.closed:
            self.problems.insert(0, Problem("Closed", f"all requests get 503: {self.closed}"))

    @property
    def guarded(self) -> bool:
        return bool(self.closed or (self._access and policies.keeps_out(self._access)))

    def _get(self, resource: Resource, name: str) -> Obj:
        found = self._caches[resource].get(self.key.namespace, name)
        if found is None:
            raise ValueError(f'{resource.plural} "{name}" not found in namespace {self.key.namespace}')
        return found

    def _basic_auth(self) -> model.BasicAuth | None:
        if not self.values.keys() & {"auth-type", "auth-secret"}:
            return None
        name = self.values.get("auth-secret", "").removeprefix(f"{self.key.namespace}/")
        try:
            auth, problem = policies.basic_auth(self.values, self._get(SECRETS, name))
        except ValueError as error:
            self.closed = self.closed or str(error)
            return None
        if problem:
            self.problems.append(Problem("InvalidPassword", f"some users cannot log in: {problem}"))
        return auth

    def _read_paths(self, paths: list[tuple[str, Obj]]) -> None:
        guards = sum(len(each) for each in self.values.values() if isinstance(each, tuple))
        guards += len(self._access.basic_auth.users) if self._access and self._access.basic_auth else 0
        lengths = accumulate(len(path.get("path") or "") for _, path in paths[:MAX_PATHS])
        taken = sum(each <= MAX_PATH_TEXT for each in lengths)
        if taken < len(paths):
            self.problems.append(Problem("TooLarge", f"paths after the first {taken} are left out"))
        if taken < len(paths) or len(paths) * guards > MAX_GUARDS:
            self.closed = "the Ingress is too large; split it"
        self.charge += taken + min(taken * guards, MAX_GUARDS) // 5
        for host, path in paths[:taken]:
            self.charge += lookalikes_cost(path.get("path") or "") if self.guarded else 0
            try:
                place, match = self._match(path)
                self.charge += 1 + len(match.value) // 25 if needs_pattern(match) else 0
                self.rules.setdefault(host, {}).setdefault(place, self._rule(place, match, path["backend"]))
            except ValueError as error:
                self.problems.append(Problem("InvalidPath", f"{path.get('path')!r} of {host} is left out: {error}"))
                if self.guarded:
                    self._close_below(host, path.get("path", ""))
        if self.values.get("app-root", "/") != "/":
            action = model.Redirect(path=PathRewrite("full", self.values["app-root"]))
            root = Rule(source=self.source, match=Match(path=PathMatch("exact", "/")), action=action)
            for rules in self.rules.values():
                rules[Place("/", "exact")] = root

    def _close_below(self, host: str, path: str) -> None:
        """Closes all that begins as a guarded path does which cannot be read, so that no open rule takes its requests."""
        start = re.split(r"[^\w/-]", path[:100], maxsplit=1, flags=re.ASCII)[0]
        reason = f"a guarded path that begins with {start} is not valid"
        rule = Rule(
            source=self.source, match=Match(path=PathMatch("regex", f"(?i){start}.*")), action=Respond(503, reason)
        )
        self.rules.setdefault(host, {}).setdefault(Place(path, "prefix"), rule)
        self.problems.append(Problem("Closed", f"requests get 503: {reason}"))

    def _match(self, path: Obj) -> tuple[Place, PathMatch]:
        if "pathType" not in path:
            return DEFAULT, PathMatch()
        value = path.get("path") or "/"
        if path["pathType"] == "Exact":
            return Place(value, "exact"), _literal(PathMatch("exact", value))
        if value != "/" and (self.values.get("use-regex") or "rewrite-target" in self.values):
            return Place(value, "prefix"), self._expression(value)
        if path["pathType"] == "Prefix" or value == "/":
            prefix = value.rstrip("/") or "/"
            return Place(prefix, "prefix"), _literal(PathMatch("prefix", prefix))
        check(path_problem(value))
        return Place(value, "prefix"), _regex(f"{spellings(value)}.*")

    def _expression(self, value: str) -> PathMatch:
        """Reads a path as a regular expression. One that is refused counts as the largest."""
        check("" if self.programs < MAX_PROGRAMS else "the Ingress's regular expressions are too complex together")
        size = MAX_PROGRAM_SIZE
        try:
            check(regex_problem(value))
            match = _regex(f"(?i)(?:{regex_spellings(value)}).*")
            size = compiled(match.value).expression.programsize
            return match
        finally:
            self.programs += size

    def _rule(self, place: Place, match: PathMatch, backend: Obj) -> Rule:
        source = self.source._replace(section=place.path or "default")
        rule = Rule(source=source, match=Match(path=match), action=Respond(503, self.closed))
        if self.closed:
            return rule
        if is_challenge(place.path):  # cert-manager may add a challenge to any Ingress
            return replace(rule, action=self._forward(backend, {}, None))
        prefix = self.values.get("x-forwarded-prefix")
        return replace(
            rule,
            action=policies.redirect(self.values) or self._forward(backend, self.values, self._rewrite(place, match)),
            request_headers=model.HeaderChanges(set=(("x-forwarded-prefix", prefix),)) if prefix else None,
            cors=self._cors,
            access=self._access,
        )

    def _rewrite(self, place: Place, match: PathMatch) -> PathRewrite | None:
        target = self.values.get("rewrite-target")
        if target in (None, place.path) or place == DEFAULT:
            return None
        groups = compiled(match.value).expression.groups if match.type == "regex" else 0
        value = re.sub(r"\$(\d)", lambda found: rf"\{found[1]}" if int(found[1]) <= groups else "", target)
        return PathRewrite("regex" if "\\" in value else "full", value or "/")

    def _forward(self, backend: Obj, values: Obj, rewrite: PathRewrite | None) -> model.Action:
        port = part(backend, "service", "port")
        protocol = values.get("backend-protocol", "http")
        try:
            check("" if backend.get("service") else "resource backends are not supported; name a Service")
            service = self._get(SERVICES, backend["service"]["name"])
            found = upstream(
                service, port.get("name") or port.get("number", 0), "http2" if "grpc" in protocol else "http"
            )
        except ValueError as error:
            self.problems.append(Problem("InvalidBackend", str(error)))
            return Respond(503, str(error))
        tls = model.BackendTls(trust="anybody") if protocol in ("https", "grpcs") else None
        found = replace(found, tls=tls, connect_timeout=values.get("proxy-connect-timeout", found.connect_timeout))
        return model.Forward(
            backends=(model.Backend(found),),
            host=values.get("upstream-vhost", ""),
            path=rewrite,
            idle_timeout=max(values.get("proxy-read-timeout", 0), values.get("proxy-send-timeout", 0)) or None,
            sticky=policies.sticky(values),
        )

    def _read_tls(self, tls: list[Obj], *, issued: bool) -> None:
        """A certificate counts for the hosts that this Ingress serves."""
        asked = [(name, each.get("secretName", "")) for each in tls for name in each.get("hosts") or [ANY_HOST]]
        certificate, compared = cache(self._certificate), 0
        for number, (name, secret) in enumerate(asked):
            if number == MAX_PATHS or compared > MAX_TLS_COMPARISONS:
                self.problems.insert(0, Problem("TooLarge", f"TLS hosts after the first {number} are left out"))
                return
            found, hosts = certificate(secret, issued=issued), [name] if name in self.rules else []
            if not hosts or name.startswith("*"):
                hosts = [host for host in self.rules if covers(name, host) or covers(host, name)]
                compared += len(self.rules)
            if not hosts:
                self.problems.append(Problem("InvalidCertificate", f"no rule serves the TLS host {name}"))
            for host in hosts:
                served = host if covers(name, host) else name
                if served == name or served not in self.certificates:
                    self.certificates[served], self.secret_names[served] = found, secret

    def _certificate(self, name: str, *, issued: bool) -> model.Certificate | None:
        try:
            check("" if name else "an entry of spec.tls has no secretName")
            return read_certificate(self._get(SECRETS, name))
        except ValueError as error:
            if issued and name and self._caches[SECRETS].get(self.key.namespace, name) is None:
                self.problems.append(Problem(ISSUING, f"waiting for Secret {name} to be issued"))
            else:
                self.problems.append(Problem("InvalidCertificate", str(error)))
            return None


def _regex(pattern: str) -> PathMatch:
    check(regex_problem(pattern))
    return PathMatch("regex", pattern)


def _literal(match: PathMatch) -> PathMatch:
    """Returns a match for an exact path or a prefix, however a client spells it."""
    check(path_problem(match.value))
    if not _ESCAPABLE.search(match.value):
        return match
    return _regex(pattern_of(match))


def substance(ingress: Obj) -> tuple[object, ...]:
    """Returns what a translation depends on."""
    return ingress.get("spec"), ingress["metadata"].get("annotations"), ingress["metadata"].get("uid")


def paths_of(ingress: Obj) -> list[tuple[str, Obj]]:
    """Returns the paths with their hosts. The default backend is a path without a type, on each host."""
    rules = [(each.get("host") or ANY_HOST, each) for each in entries(ingress, "spec", "rules")]
    paths = [(host, path) for host, rule in rules for path in entries(rule, "http", "paths")]
    if default := part(ingress, "spec", "defaultBackend"):
        paths += [(host, {"backend": default}) for host in dict(rules) or [ANY_HOST]]
    return paths
