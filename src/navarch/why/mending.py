"""Writes the commands that mend an object."""

from __future__ import annotations

import shlex
from collections.abc import Iterable

import orjson

from navarch.api.objects import controller_of
from navarch.machinery.types import Obj, key_of
from navarch.why.engine import Finding
from navarch.why.explanation import CAREFUL
from navarch.why.words import word


def is_custom(group: str) -> bool:
    """Whether a group is not Kubernetes' own. Its kinds may have namesakes: many operators have a Cluster, and Knative a Service."""
    return "." in group and not group.endswith(".k8s.io")


def kubectl(verb: str, obj: Obj, more: str = "") -> str:
    """Returns a command for an object: `kubectl describe deployment/web -n shop`."""
    group = obj.get("apiVersion", "").rpartition("/")[0]
    kind = obj["kind"].lower() + (f".{group}" if is_custom(group) else "")
    namespace, name = key_of(obj)
    where = f" -n {namespace}" if namespace else ""
    return f"kubectl {verb} {kind}/{shlex.quote(name)}{where} {more}".rstrip()


def _argument(value: object) -> str:
    return shlex.quote(orjson.dumps(value).decode())


def merge(obj: Obj, patch: Obj) -> str:
    """Returns the command for a merge patch."""
    return kubectl("patch", obj, f"--type=merge -p {_argument(patch)}")


def put(obj: Obj, path: str, value: object) -> str:
    """Returns the command that sets one field, which may be in a list. None takes the field away."""
    change = {"op": "remove", "path": path} if value is None else {"op": "add", "path": path, "value": value}
    return kubectl("patch", obj, f"--type=json -p {_argument([change])}")


def anew(obj: Obj, patch: Obj) -> str:
    """Returns the command that deletes an object and makes it again, for fields that cannot be changed."""
    return f"{merge(obj, patch)} --dry-run=client -o yaml | kubectl replace --force -f -"


def remake(obj: Obj, change: str) -> str:
    """Returns the way to a change that an object does not take. Only that object goes: its file may have a claim too."""
    if not (owner := controller_of(obj)):
        return f"{change} in the manifest, then: {kubectl('delete', obj)} && kubectl apply -f FILE"
    if owner["kind"] == "Node":
        return f"{change} in the static pod's file on node {word(owner['name'])}"
    return f"{change} in {word(owner['kind'], 'KIND')} {word(owner['name'])}, which makes this {obj['kind']}"


def careful(harm: str) -> list[str]:
    """Returns the details of a finding whose remedy may lose data or open something up."""
    return [CAREFUL + harm]


def create(obj: Obj) -> str:
    return f"echo {_argument(obj)} | kubectl create -f -"


def names_of(objects: Iterable[Obj]) -> list[str]:
    return [key_of(each).name for each in objects]


def via(found: Finding, step: str) -> Finding:
    """Adds to another object's cause how the way led there."""
    return found._replace(details=[step, *found.details])
