"""Explains a PersistentVolumeClaim: why it has no volume, why it does not grow, and why it does not go."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import suppress

from navarch.api.core.persistentvolumeclaim import class_of
from navarch.api.objects import annotations_of, condition_of, is_deleting, is_terminal, uid_of
from navarch.api.storage import matching
from navarch.api.well_known import LOCAL_PROVISIONER
from navarch.client import resources
from navarch.client.resources import CSI_DRIVERS, EVENTS, NODES, PERSISTENT_VOLUMES, PODS, STORAGE_CLASSES
from navarch.controllers.volume_protection import claims_of, uses
from navarch.controllers.volumes.claims import IN_TREE, MIGRATED
from navarch.machinery.quantity import Quantity
from navarch.machinery.trees import get
from navarch.machinery.types import Obj, key_of
from navarch.why import generic, mending, misfits
from navarch.why.engine import Finding, Unknown
from navarch.why.misfits import anew
from navarch.why.subject import Checks, Subject, brief
from navarch.why.words import nearest, some, word

SOURCES = {"PersistentVolumeClaim": resources.PERSISTENT_VOLUME_CLAIMS, "VolumeSnapshot": resources.VOLUME_SNAPSHOTS}


def _pods(subject: Subject) -> list[Obj]:
    return [pod for pod in subject.facts.list(PODS, subject.namespace) if subject.name in claims_of(pod)]


def _deletion(subject: Subject) -> Iterator[Finding]:
    if is_deleting(subject.obj) and (users := [pod for pod in _pods(subject) if uses(pod, subject.obj)]):
        if not (staying := mending.names_of(pod for pod in users if not is_deleting(pod))):
            goes = Finding("waiting", f"{subject} goes after its pods", subject.kubectl("wait", "--for=delete"))
            yield subject.follow(PODS, users[0]) or goes
            return
        reason = f"{subject} was deleted, but stays while pod {some(staying)} uses it"
        remedy = f"kubectl delete pod {' '.join(staying[:20])} -n {subject.namespace}"
        yield Finding(
            "failed",
            reason,
            remedy,
            mending.careful("the claim goes then, and its data too unless its volume is retained"),
        )
    else:
        yield from generic.deletion(subject)


def _volume(subject: Subject) -> Iterator[Finding]:
    name, phase = subject.spec.get("volumeName", ""), subject.status.get("phase")
    if is_deleting(subject.obj):
        return
    if phase == "Bound":
        yield Finding("ok", f"{subject} is bound to volume {name}")
        with suppress(Unknown):  # few may read volumes
            volume = subject.facts.get(PERSISTENT_VOLUMES, name)
            if volume and (found := subject.follow(PERSISTENT_VOLUMES, volume)):
                yield found
    elif phase == "Lost":
        gone = subject.facts.get(PERSISTENT_VOLUMES, name) is None
        reason = f"{subject} has lost its volume {name}, which {'is gone' if gone else 'another claim has'}"
        yield Finding("failed", reason, f"make volume {word(name)} again with the same storage, or make the claim anew")
    else:
        try:
            yield _named(subject, name) if name else _unbound(subject)
        except Unknown as unknown:
            yield _as_told(subject, str(unknown))


def _as_told(subject: Subject, hidden: str) -> Finding:
    """Goes by the claim's events, for somebody who may not see classes or volumes."""
    with suppress(Unknown):
        for event in subject.warnings()[:1]:
            reason = f"{subject} has no volume: {brief(event.get('message'))}"
            return Finding("failed", reason, subject.kubectl("describe"), [hidden])
    return Finding("waiting", f"{subject} has no volume yet", subject.kubectl("describe"), [hidden])


def _about_to(subject: Subject, volume: Obj) -> Finding:
    reason = f"{subject} is about to get volume {key_of(volume).name}"
    return Finding("waiting", reason, subject.kubectl("get", "--watch"))


def _named(subject: Subject, name: str) -> Finding:
    asks = f"{subject} asks for volume {name}"
    if volume := subject.facts.get(PERSISTENT_VOLUMES, name):
        found = None if matching.bound_to(volume, subject.obj) else misfits.of(subject, volume, selected=False)
        return found.finding(subject, f"{asks}, which") if found else _about_to(subject, volume)
    free = [each for each in subject.facts.list(PERSISTENT_VOLUMES) if not each["spec"].get("claimRef")]
    if like := nearest(name, mending.names_of(free)):
        return Finding("failed", f"{asks}, which does not exist: there is {like}", anew(subject, {"volumeName": like}))
    return Finding("failed", f"{asks}, which does not exist", anew(subject, {"volumeName": None}))


def _unbound(subject: Subject) -> Finding:
    claim, name = subject.obj, class_of(subject.obj)
    storage_class = subject.facts.get(STORAGE_CLASSES, name)
    waits = matching.waits_for_consumer(storage_class) and not matching.annotated(claim, matching.SELECTED_NODE)
    if storage_class and storage_class["provisioner"] != matching.NO_PROVISIONER:
        return _consumer(subject) if waits else _provisioner(subject, storage_class)
    volumes = subject.facts.list(PERSISTENT_VOLUMES)
    if usable := matching.usable(claim, volumes):
        return _consumer(subject) if waits else _about_to(subject, usable[0])
    if name and not storage_class and not any(class_of(each) == name for each in volumes):
        better = _better_class(subject, name)
        reason = f"{subject} names the StorageClass {name}, which does not exist"
        return Finding("failed", reason, better or "kubectl get storageclasses", misfits.ANEW if better else ())
    if misfit := misfits.nearest(subject, volumes):
        return misfit.finding(subject, f"no volume fits {subject}: the nearest, {key_of(misfit.volume).name},")
    lacks = f"its class {name} makes none" if name else "it has no class that would make one"
    remedy = _better_class(subject, "") or "make a PersistentVolume for it"
    return Finding("failed", f"no free volume is there for {subject}, and {lacks}", remedy)


def _better_class(subject: Subject, wrong: str) -> str:
    """Returns the command that gives the claim the class that was meant, or else one that makes volumes."""
    classes = [each for each in subject.facts.list(STORAGE_CLASSES) if key_of(each).name != class_of(subject.obj)]
    making = [each for each in classes if each["provisioner"] != matching.NO_PROVISIONER]
    usual = matching.default_class(making) or (making[0] if len(making) == 1 else None)
    name = nearest(wrong, mending.names_of(classes)) or (key_of(usual).name if usual else "")
    return name and anew(subject, {"storageClassName": name})


def _consumer(subject: Subject) -> Finding:
    pods = [pod for pod in _pods(subject) if not is_terminal(pod)]
    if not pods:
        reason = f"{subject} gets its volume when the first pod uses it, as its class {class_of(subject.obj)} says"
        return Finding("waiting", reason, f"start a pod that has a volume with claimName: {subject.name}")
    if unplaced := [pod for pod in pods if not pod["spec"].get("nodeName")]:
        reason = f"{subject} gets its volume when pod {key_of(unplaced[0]).name} has a node"
        found = subject.follow_pods(unplaced) if subject.asked else None  # a pod that asks has a cause of its own
        return mending.via(found, reason) if found else Finding("waiting", reason, subject.kubectl("get", "--watch"))
    pod, node = key_of(pods[0]).name, pods[0]["spec"]["nodeName"]
    reason = f"{subject} waits for the scheduler to choose a node, and pod {pod} goes round it by its nodeName"
    details = ["with a nodeSelector in place of nodeName, it needs no help"]
    return Finding("failed", reason, subject.kubectl("annotate", f"{matching.SELECTED_NODE}={node}"), details)


def _provisioner(subject: Subject, storage_class: Obj) -> Finding:
    named: str = storage_class["provisioner"]
    provisioner = MIGRATED.get(named, named)
    whose = f"the provisioner {provisioner} of class {key_of(storage_class).name}"
    if found := _source(subject) or _lost_node(subject):
        return found
    better = _better_class(subject, "") or f"install {provisioner}"
    if provisioner.startswith(IN_TREE):
        return Finding("failed", f"{subject} gets no volume: Kubernetes does not have {whose}", better)
    if warnings := subject.warnings():
        message = brief(warnings[0].get("message")).split('": ', 1)[-1]
        reason = f"{whose} makes no volume for {subject}: {message}"
        return Finding("failed", reason, subject.kubectl("describe"))
    waiting = f"{subject} waits for {whose}"
    selector = f"involvedObject.uid={uid_of(subject.obj)},reason=Provisioning"
    if provisioner == LOCAL_PROVISIONER or subject.facts.list(EVENTS, subject.namespace, fieldSelector=selector):
        return Finding("waiting", waiting, subject.kubectl("get", "--watch"))
    if subject.facts.get(CSI_DRIVERS, provisioner):
        failed = Finding("failed", f"{waiting}, which is installed and does not answer", "kubectl get pods -A")
    else:
        failed = Finding("failed", f"{waiting}, which does not answer and seems not to be installed", better)
    return generic.overdue(subject, waiting, failed)


def _source(subject: Subject) -> Finding | None:
    source = subject.spec.get("dataSource") or {}
    kind = source.get("kind", "")
    if kind in SOURCES and not subject.facts.get(SOURCES[kind], source["name"], subject.namespace):
        reason = f"{subject} is to be filled from {kind} {source['name']}, which does not exist"
        return Finding("failed", reason, f"kubectl get {SOURCES[kind].plural} -n {subject.namespace}")
    return None


def _lost_node(subject: Subject) -> Finding | None:
    node = annotations_of(subject.obj).get(matching.SELECTED_NODE, "")
    with suppress(Unknown):
        if node and not subject.facts.get(NODES, node):
            reason = f"the volume of {subject} is to be made on node {brief(node)}, which is gone"
            return Finding("failed", reason, subject.kubectl("annotate", f"{matching.SELECTED_NODE}-"))
    return None


def _size(subject: Subject) -> Iterator[Finding]:
    has, wanted = get(subject.status, "capacity", "storage"), matching.size_of(subject.obj)
    if subject.status.get("phase") != "Bound" or not has or wanted <= Quantity.of(has):
        return
    grows = f"{subject} is to grow from {has} to {wanted}"
    errors = [condition_of(subject.status, kind) for kind in ("ControllerResizeError", "NodeResizeError")]
    if error := next(filter(None, errors), None):
        yield Finding("failed", f"{grows}, and cannot: {brief(error.get('message'))}", subject.kubectl("describe"))
    elif condition_of(subject.status, "FileSystemResizePending"):
        reason = f"{grows}: its volume has grown, and its file system follows when a pod mounts it"
        yield Finding("waiting", reason, f"start a pod that has a volume with claimName: {subject.name}")
    elif warnings := [each for each in subject.warnings() if each.get("reason") == "VolumeResizeFailed"]:
        yield Finding(
            "failed", f"{grows}, and cannot: {brief(warnings[0].get('message'))}", subject.kubectl("describe")
        )
    elif any(each.get("reason") == "ExternalExpanding" for each in subject.warnings()):
        reason = f"{grows}, but its volume was made by hand, and no driver makes it grow"
        yield Finding("failed", reason, "make a larger claim, and copy the data there")
    else:
        yield Finding("waiting", f"{grows}, and waits for its driver", subject.kubectl("get", "--watch"))


CHECKS: Checks = {"deletion": _deletion, "volume": _volume, "size": _size}
