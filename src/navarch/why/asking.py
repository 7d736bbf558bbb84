"""Turns what somebody typed, such as `deploy/web`, into a question, and gets its answer from any cluster."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import suppress

from navarch.client import resources
from navarch.client.discovery import ROOTS, Served, served_in
from navarch.client.interface import Resource
from navarch.machinery.trees import get
from navarch.machinery.types import key_of
from navarch.why.engine import Fetch, Unknown, read, read_list
from navarch.why.explanation import Explanation, NotFound, Question
from navarch.why.words import MOST_NAMES, nearest_or_longer

EVERYDAY = {
    "claim": ("persistentvolumeclaims",),
    "volume": ("persistentvolumes",),
    "route": tuple(f"{each}routes" for each in ("http", "grpc", "tls", "tcp", "udp")),
    "certificate": ("secrets", "certificatesigningrequests"),
}
"""Words that kubectl does not know, unless a custom resource is called so -> the resources that they may mean."""
WORKLOADS = (resources.DEPLOYMENTS, resources.STATEFUL_SETS, resources.DAEMON_SETS)
BY_NAME = (
    *WORKLOADS,
    resources.CRON_JOBS,
    resources.JOBS,
    resources.PODS,
    resources.SERVICES,
    resources.INGRESSES,
    resources.NODES,
)
"""The resources in which a name is looked for that comes without its kind."""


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
    meant = nearest_or_longer(word.lower(), known)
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
            if read(fetch, each.resource, name, namespace):
                return each
    return next(iter(meant), None)


def ask(word: str, name: str, namespace: str, fetch: Fetch) -> Explanation:
    """Explains an object whose kind is called as for kubectl. Raises NotFound and Unknown."""
    served = _everyday(word.lower(), name, namespace, fetch) or resolve(word, fetch)
    try:
        return _answer(Question(served.resource.api_version, served.kind, namespace, name), fetch)
    except NotFound:
        raise not_found(served.resource, served.kind, name, namespace, fetch) from None


def _answer(question: Question, fetch: Fetch) -> Explanation:
    """Asks the server, and runs the checks here where it does not explain."""
    with suppress(Unknown):
        if get(answer := fetch(question.path), "findings") is not None:
            return Explanation.from_json(answer)
    from navarch.why.explain import explain

    return explain(question, fetch)


def ask_by_name(name: str, namespace: str, fetch: Fetch) -> Explanation:
    """Explains what has a name, whatever its kind; of several, the first that is not well. Raises NotFound and Unknown."""
    found, refusals = list[Explanation](), list[Unknown]()
    for resource in BY_NAME:
        try:
            if obj := read(fetch, resource, name, namespace):
                found.append(_answer(Question(resource.api_version, obj["kind"], namespace, name), fetch))
        except Unknown as refusal:
            refusals.append(refusal)
    if found:
        return min(found, key=lambda each: (each.result != "failed", each.well))
    if name in EVERYDAY or any(name.lower() in served.names() for served in discover(fetch)):
        raise NotFound(f"which one? Type navarch why {name} NAME, or navarch why alone for all that is not well")
    if len(refusals) == len(BY_NAME):
        raise refusals[0]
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
            for other in read_list(fetch, resource, fieldSelector=f"metadata.name={name}", limit="1"):
                return NotFound(f"{said}; did you mean {kind.lower()}/{name} -n {key_of(other).namespace}?")
    for other in WORKLOADS if resource in WORKLOADS else ():
        with suppress(Unknown):
            if read(fetch, other, name, namespace):
                return NotFound(f"{said}; did you mean {other.plural.removesuffix('s')}/{name}?")
    with suppress(Unknown):
        listed = read_list(fetch, resource, namespace, limit=str(MOST_NAMES))
        if meant := nearest_or_longer(name, (key_of(each).name for each in listed)):
            return NotFound(f"{said}; did you mean {kind.lower()}/{meant}?")
    return NotFound(f"{said}; all there are: kubectl get {resource.plural}{' -A' if resource.namespaced else ''}")
