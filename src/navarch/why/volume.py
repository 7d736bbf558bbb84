"""Explains a PersistentVolume: whose it is, which nodes can use it, and why it does not go."""

from __future__ import annotations

from collections.abc import Iterator

from navarch.api.objects import annotations_of, is_deleting, time_of
from navarch.api.storage import matching
from navarch.client.resources import CSI_NODES, NODES, PERSISTENT_VOLUME_CLAIMS
from navarch.machinery.trees import get
from navarch.why import generic, mending, misfits
from navarch.why.engine import Finding
from navarch.why.misfits import holder
from navarch.why.subject import Checks, Subject, brief


def _deletion(subject: Subject) -> Iterator[Finding]:
    if not is_deleting(subject.obj) or subject.status.get("phase") != "Bound":
        yield from generic.deletion(subject)
        return
    reference, reason = subject.spec.get("claimRef") or {}, f"{subject} was deleted, but stays while claim"
    claim = subject.facts.get(PERSISTENT_VOLUME_CLAIMS, reference.get("name", ""), reference.get("namespace", ""))
    if claim and not is_deleting(claim):
        fate = "is retained" if subject.spec.get("persistentVolumeReclaimPolicy") == "Retain" else "goes with it"
        remedy = mending.kubectl("delete", claim)
        yield Finding("failed", f"{reason} {holder(subject.obj)} has it", remedy, mending.careful(f"the data {fate}"))
    elif claim and (found := subject.follow(PERSISTENT_VOLUME_CLAIMS, claim)):
        yield mending.via(found, f"{reason} {holder(subject.obj)} does")
    else:
        yield Finding("waiting", f"{subject} is being deleted", subject.kubectl("wait", "--for=delete"))


def _phase(subject: Subject) -> Iterator[Finding]:
    phase, policy = subject.status.get("phase"), subject.spec.get("persistentVolumeReclaimPolicy")
    if phase == "Bound":
        yield Finding("ok", f"{subject} is bound to claim {holder(subject.obj)}")
    elif phase == "Available":
        reserved = f", for claim {holder(subject.obj)} only" if subject.spec.get("claimRef") else ""
        yield Finding("ok", f"{subject} is available{reserved}")
    elif phase == "Failed":
        reason = f"{subject} could not be cleaned up after its claim: {brief(subject.status.get('message'))}"
        yield Finding("failed", reason, subject.kubectl("delete"), ["that leaves the data where it is"])
    elif phase == "Released" and policy == "Retain":
        reason = f"{subject} keeps the data of the deleted claim {holder(subject.obj)}, and no other claim gets it"
        yield Finding("failed", reason, misfits.free(subject.obj), misfits.OLD_DATA)
    elif phase == "Released":
        yield _released(subject)
    else:
        yield Finding("waiting", f"{subject} is not available yet", subject.kubectl("get", "--watch"))


def _released(subject: Subject) -> Finding:
    for event in subject.warnings()[:1]:
        reason = f"{subject} cannot be cleaned up after its claim: {brief(event.get('message'))}"
        return Finding("failed", reason, subject.kubectl("describe"))
    driver = annotations_of(subject.obj).get(matching.PROVISIONED_BY) or get(subject.spec, "csi", "driver")
    waiting = f"{subject} has lost its claim, and waits to be cleaned up" + (f" by {brief(driver)}" if driver else "")
    details = ["that leaves the data where it is"]
    failed = Finding("failed", f"{waiting}, which does not happen", subject.kubectl("delete"), details)
    return generic.overdue(subject, waiting, failed, time_of(subject.status.get("lastPhaseTransitionTime")))


def _nodes(subject: Subject) -> Iterator[Finding]:
    if get(subject.spec, "nodeAffinity", "required") and not any(
        matching.reaches(subject.obj, node) for node in subject.facts.list(NODES)
    ):
        reason = f"no node fits the nodeAffinity of {subject}, so no pod can use it"
        yield Finding("failed", reason, "kubectl get nodes --show-labels")
    if driver := get(subject.spec, "csi", "driver"):
        nodes = subject.facts.list(CSI_NODES)
        if not any(each["name"] == driver for node in nodes for each in get(node, "spec", "drivers") or ()):
            yield Finding("failed", f"no node has the driver {driver}, which {subject} needs", f"install {driver}")


CHECKS: Checks = {"deletion": _deletion, "phase": _phase, "nodes": _nodes}
