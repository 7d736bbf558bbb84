"""Turns what somebody typed, such as `deploy/web`, into a question, and gets its answer from any cluster."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from contextlib import suppress
from urllib.parse import quote

from navarch.client import resources
from navarch.client.discovery import ROOTS, Served, served_in
from navarch.client.interface import Resource
from navarch.machinery.trees import get
from navarch.machinery.types import key_of
from navarch.why.engine import Fetch, Unknown
from navarch.why.explanation import Explanation, NotFound, Question

MOST_NAMES = 500
"""So many objects are compared with a name that is not there."""
EVERYDAY = {
    "claim": ("persistentvolumeclaims",),
    "volume": ("persistentvolumes",),
    "route": tuple(f"{each}routes" for each in ("http", "grpc", "tls", "tcp", "udp")),
    "certificate": ("secrets", "certificatesigningrequests"),
}
"""Words that kubectl does not know, unless a custom resource is called so -> the resources that they may mean."""
BY_NAME = (
    resources.DEPLOYMENTS,
    resources.STATEFUL_SETS,
    resources.DAEMON_SETS,
    resources.CRON_JOBS,
    resources.JOBS,
    resources.PODS,
    resources.SERVICES,
    resources.INGRESSES,
    resources.NODES,
)
"""Where a name is looked for that comes without its kind."""


def discover(fetch: Fetch) -> Iterator[Served]:
    """Yields all resources, those of the core first. Raises Unknown."""
    for root in ROOTS:
        yield from served_in(fetch(root) or {})


def resolve(word: str, fetch: Fetch) -> Served:
    """Returns the resource that kubectl would take a word for. Raises NotFound and Unknown."""
    known: list[str] = []
    for served in discover(fetch):
        if word.lower() in served.names():
            return served
        known += served.short_names
    meant = nearest(word.lower(), known)
    hint = f"did you mean {meant}?" if meant else "all there are: kubectl api-resources"
    raise NotFound(f'the server has no resource type "{word}"; {hint}')


def _everyday(word: str, name: str, namespace: str, fetch: Fetch) -> Served | None:
    """Returns, of the resources that an everyday word may mean, the first that has an object of this name."""
    if word not in EVERYDAY:
        return None
    served = list(discover(fetch))
    meant = [each for called in (word, *EVERYDAY[word]) for each in served if called in each.short_names]
    for each in meant:
        with suppress(Unknown):
            if fetch(each.resource.path(quote(namespace, safe=""), quote(name, safe=""))):
                return each
    return next(iter(meant), None)


def ask(word: str, name: str, namespace: str, fetch: Fetch) -> Explanation:
    """Asks the server, and runs the checks here where it does not explain. Raises NotFound and Unknown."""
    served = _everyday(word.lower(), name, namespace, fetch) or resolve(word, fetch)
    question = Question(served.resource.api_version, served.kind, namespace, name)
    with suppress(Unknown):
        if get(answer := fetch(question.path), "findings") is not None:
            return Explanation.from_json(answer)
    from navarch.why.explain import explain

    try:
        return explain(question, fetch)
    except NotFound:
        raise not_found(served.resource, served.kind, name, namespace, fetch) from None


def ask_by_name(name: str, namespace: str, fetch: Fetch) -> Explanation:
    """Explains what has a name, whatever its kind; of several, the first that is not well. Raises NotFound and Unknown."""
    found: list[Explanation] = []
    for resource in BY_NAME:
        with suppress(Unknown):
            if fetch(resource.path(quote(namespace, safe=""), quote(name, safe=""))):
                found.append(ask(resource.plural, name, namespace, fetch))
    if found:
        return min(found, key=lambda each: (each.result != "failed", each.well))
    if name in EVERYDAY or any(name.lower() in served.names() for served in discover(fetch)):
        raise NotFound(f"which one? Type navarch why {name} NAME, or navarch why alone for all that is not well")
    raise NotFound(
        f'found no pod, Deployment, Service or the like called "{name}" in namespace {namespace}; '
        "type navarch why KIND/NAME, or navarch why alone for all that is not well"
    )


def not_found(resource: Resource, kind: str, name: str, namespace: str, fetch: Fetch) -> NotFound:
    """Says that an object is not there, and which may have been meant."""
    where = f" in namespace {namespace}" if resource.namespaced else ""
    said = f'{resource.plural} "{name}" not found{where}'
    with suppress(Unknown):
        if resource.namespaced:
            selector = quote(f"metadata.name={name}", safe="")
            for other in get(fetch(f"{resource.path()}?fieldSelector={selector}&limit=1"), "items", default=()):
                return NotFound(f"{said}; did you mean {kind.lower()}/{name} -n {key_of(other).namespace}?")
    with suppress(Unknown):
        listed = fetch(f"{resource.path(quote(namespace, safe=''))}?limit={MOST_NAMES}")
        if meant := nearest(name, (key_of(each).name for each in get(listed, "items", default=()))):
            return NotFound(f"{said}; did you mean {kind.lower()}/{meant}?")
    return NotFound(f"{said}; all there are: kubectl get {resource.plural}{' -A' if resource.namespaced else ''}")


def nearest(word: str, known: Iterable[str]) -> str:
    """Returns the name that a word most resembles or begins; empty where there is none."""
    from difflib import get_close_matches

    names = sorted(set(known) - {word})
    return next(iter(get_close_matches(word, names, 1, 0.65) or [n for n in names if n.startswith(f"{word}-")]), "")
