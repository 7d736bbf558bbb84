"""Explains an APIService: why the extension server behind it is not available."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import suppress

from navarch.apiserver.aggregation.remote import Remote, available_of, remote_of
from navarch.client.resources import SERVICES
from navarch.why import mending, service
from navarch.why.engine import Finding, Unknown
from navarch.why.subject import Checks, Subject, brief
from navarch.why.words import some


def _available(subject: Subject) -> Iterator[Finding]:
    remote, condition = remote_of(subject.obj), available_of(subject.obj)
    if remote is None:
        yield Finding("ok", f"{subject} is served by the API server itself")
    elif remote.available:
        yield Finding("ok", f"{subject} is served by Service {remote.namespace}/{remote.service}")
    elif condition is None:
        yield Finding("waiting", f"{subject} has not been tried yet", subject.kubectl("get", "--watch"))
    else:
        found = None
        with suppress(Unknown):
            found = _service(subject, remote)
        said = brief(condition.get("message"))
        remedy = subject.kubectl("describe")
        if "certificate" in said:
            remedy = f"put the authority of its certificate for {remote.server_name} into spec.caBundle"
        yield found or Finding("failed", f"the server behind {subject} is not available: {said}", remedy)


def _service(subject: Subject, remote: Remote) -> Finding | None:
    name = f"Service {remote.namespace}/{remote.service}"
    if not (found := subject.facts.get(SERVICES, remote.service, remote.namespace)):
        details = mending.careful("delete it only if its server was removed for good; else install that again")
        return Finding("failed", f"{subject} needs {name}, which does not exist", subject.kubectl("delete"), details)
    ports: list[int] = [each["port"] for each in found["spec"].get("ports") or ()]
    if ports and remote.port not in ports and found["spec"]["type"] == "ClusterIP":
        reason = f"{subject} sends to port {remote.port} of {name}, which has only {some(ports)}"
        if not (meant := service.main_port(found["spec"]["ports"])):
            return Finding("failed", reason, subject.kubectl("edit", " # service.port"))
        return Finding("failed", reason, mending.merge(subject.obj, {"spec": {"service": {"port": meant}}}))
    return service.behind(subject, found, remote.port)


CHECKS: Checks = {"available": _available}
