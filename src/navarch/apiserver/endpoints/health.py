"""The checks of /livez, /readyz and /healthz, under upstream's names.

Sources: apiserver's server/healthz; the hooks that test/e2e/apimachinery/health_handlers.go looks for.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence

from navarch.apiserver.core import Core, Step
from navarch.apiserver.endpoints.discovery import not_found, plain
from navarch.apiserver.request import Request, Response

Check = Callable[[], bool]
HOOK = "poststarthook/"
HOOKS: Mapping[Step, Sequence[str]] = {
    "caches": (
        "start-apiserver-admission-initializer",
        "generic-apiserver-start-informers",
        "storage-readiness",
        "start-kube-aggregator-informers",
    ),
    "bootstrap": (
        "start-system-namespaces-controller",
        "rbac/bootstrap-roles",
        "scheduling/bootstrap-system-priority-classes",
        "priority-and-fairness-config-producer",
        "start-cluster-authentication-info-controller",
        "start-legacy-token-tracking-controller",
        "start-service-ip-repair-controllers",
        "start-kubernetes-service-cidr-controller",
        "bootstrap-controller",
        "kube-apiserver-autoregistration",
    ),
    "custom": ("start-apiextensions-informers", "start-apiextensions-controllers", "crd-informer-synced"),
    "aggregation": (
        "apiservice-registration-controller",
        "apiservice-status-local-available-controller",
        "apiservice-status-remote-available-controller",
        "apiservice-discovery-controller",
        "apiservice-openapi-controller",
        "apiservice-openapiv3-controller",
    ),
    "fairness": ("priority-and-fairness-config-consumer", "priority-and-fairness-filter"),
}
"""What is done with a step, by the names of the hooks that do it upstream."""
READY_ONLY = frozenset(("etcd-readiness", "informer-sync", "shutdown"))


def checks(core: Core) -> dict[str, Check]:
    """Returns the checks by name, in the order in which they are told."""

    def done(step: Step) -> Check:
        return lambda: step in core.progress.steps

    def stores() -> bool:
        return core.progress.started and not core.store.failure

    def sound() -> bool:
        return stores() and not any(alarm.needs_repair for alarm in core.progress.alarms)

    found: dict[str, Check] = {"ping": lambda: True, "log": lambda: True, "etcd": stores, "etcd-readiness": sound}
    found["informer-sync"] = done("caches")
    for step, hooks in HOOKS.items():
        if step != "fairness" or core.config.fairness:
            found |= dict.fromkeys((HOOK + hook for hook in hooks), done(step))
    found["autoregister-completion"] = done("bootstrap")
    found["shutdown"] = lambda: not core.progress.stopping
    return found


def of_root(root: str, checks: Mapping[str, Check]) -> dict[str, Check]:
    """The checks of `livez`, `readyz` or `healthz`."""
    return {name: check for name, check in checks.items() if root == "readyz" or name not in READY_ONLY}


def answer(request: Request, parts: Sequence[str], checks: Mapping[str, Check]) -> Response:
    """/livez, /readyz and /healthz, each check below its own path."""
    root, excluded = parts[0], set[str]()
    own = of_root(root, checks)
    if len(parts) > 1:
        name = "/".join(parts[1:])
        if name not in own:
            return not_found()
        chosen: Mapping[str, Check] = {name: own[name]}
    else:
        excluded = set(request.query.get("exclude", ()))
        chosen = own
    failed = [name for name, check in chosen.items() if name not in excluded and not check()]
    if failed or "verbose" in request.query:
        lines = [_line(name, name in excluded, name in failed) for name in chosen]
        if unknown := sorted(excluded - chosen.keys()):
            names = ",".join(f'"{name}"' for name in unknown)
            lines.append(f"warn: some health checks cannot be excluded: no matches for {names}")
        lines.append(f"{root} check {'failed' if failed else 'passed'}")
        text = "\n".join(lines) + "\n"
    else:
        text = "ok"
    return plain(500 if failed else 200, text)


def _line(name: str, excluded: bool, failed: bool) -> str:
    if failed:
        return f"[-]{name} failed: reason withheld"
    return f"[+]{name} {'excluded: ' if excluded else ''}ok"
