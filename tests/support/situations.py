"""Makes the situations of tests/api/why/situations/*.yaml on a real API server, and asks `why` about them.

Each file has a server, and each situation a namespace, for which `$ns` stands. A situation has a `name`, `steps`, what to `ask`
(KIND/NAME), and the `cause` and `remedy` that must come, in which `*` stands for anything. `result` is `failed` where there is a
cause, unless it says `waiting`. `finds` lists further patterns for the whole answer. With `rights` (the rules of a Role), somebody
asks who has only those; `hides` lists what they must not be told. The answer is waited for, so a situation has to last.
`$ago90` is the time 90 s ago. With `later: SECONDS`, the checks run in the test, as in a command, with a clock that is ahead.
With `mends: true`, the remedy is run in a shell, and all must then be well; `mends: gone` if the object must go, and else `mends`
says what must be told then. `ask` may also be `forbidden ...`, the words of that command, or `refusal COMMAND`, whose error is given to it.
situation_parts.py has further steps.

    - apply: OBJECT or [OBJECTS]           what has no namespace is deleted afterwards
    - make: [KIND/NAME, CHANGES]           a pod or a workload with the container `app`; see `workload`
    - container: [pod/NAME, STATUS]        the kubelet's report about `app`; with `init: true`, about the first init container
    - patch: [KIND/NAME, MERGE PATCH]      a NAME with `*` means all that match, and waits for one
    - status: [KIND/NAME, MERGE PATCH]     as a kubelet or another controller would write it
    - event: [KIND/NAME, REASON, MESSAGE]  a warning
    - delete: KIND/NAME
    - wait: [KIND/NAME, PART]              until the object has all that the part has

There are two hollow nodes, and the node `by-hand`, which is ready and has no kubelet: pods with that `nodeName` keep the status
that a step writes. An entry of a file that has no `name` is there for its anchors.
"""

from __future__ import annotations

import itertools
import json
import os
import re
import shlex
import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack, closing, suppress
from functools import partial
from pathlib import Path
from typing import Any

import yaml
from click.testing import CliRunner
from tests.support import situation_parts

from navarch.cli.why import command
from navarch.machinery.clock import rfc3339, rfc3339_micro
from navarch.machinery.errors import StatusError
from navarch.machinery.types import Obj
from navarch.testing import Cluster
from navarch.why.explain import explain
from navarch.why.explanation import Explanation, Question
from navarch.why.remote import Remote

BY_HAND = "by-hand"
SECONDS = float(os.environ.get("NAVARCH_TEST_WHY_SECONDS", "20"))
"""An answer is waited for so long. Make it short while you write a table."""
_numbers = itertools.count(1)


def read(table: Path) -> list[Obj]:
    return [each for each in yaml.load(table.read_bytes(), yaml.CSafeLoader) if "name" in each]


def like(text: str, pattern: str) -> bool:
    return bool(re.fullmatch(".*".join(map(re.escape, pattern.split("*"))), text, re.DOTALL))


def _has(whole: Any, part: Any) -> bool:
    if isinstance(part, dict):
        return isinstance(whole, dict) and all(_has(whole.get(key), value) for key, value in part.items())
    if isinstance(part, list):
        return isinstance(whole, list) and all(any(_has(each, wanted) for each in whole) for wanted in part)
    return whole == part


def workload(kind: str, name: str, changes: Obj) -> Obj:
    """Returns a pod or a workload whose pods have the label `app: NAME`.

    `changes` may have `metadata` and `spec` of its own, those of its `pod`'s spec and its `container`, and `hollow` annotations."""
    container = {"name": "app", "image": "app:1", **changes.get("container", {})}
    restarts = {"restartPolicy": "Never"} if kind in ("job", "cronjob") else {}
    notes = {f"navarch.hollow/{key}": str(value) for key, value in changes.get("hollow", {}).items()}
    template: Obj = {"metadata": {"labels": {"app": name}, "annotations": notes}}
    template["spec"] = {"containers": [container], **restarts, **changes.get("pod", {})}
    api_version, called, spec = {
        "pod": ("v1", "Pod", template["spec"]),
        "job": ("batch/v1", "Job", {"template": template}),
        "cronjob": ("batch/v1", "CronJob", {"schedule": "0 0 29 2 *", "jobTemplate": {"spec": {"template": template}}}),
    }.get(
        kind,
        (
            "apps/v1",
            kind.capitalize().replace("set", "Set"),
            {"selector": {"matchLabels": {"app": name}}, "template": template},
        ),
    )
    metadata = {**(template["metadata"] if kind == "pod" else {}), "name": name, **changes.get("metadata", {})}
    return {"apiVersion": api_version, "kind": called, "metadata": metadata, "spec": spec | changes.get("spec", {})}


def keep_node(cluster: Cluster) -> None:
    """Makes the node `by-hand`, or renews its lease."""
    client, now = cluster.client, time.time()
    if not client.list("nodes", fields=f"metadata.name={BY_HAND}"):
        ready = {"type": "Ready", "status": "True", "lastHeartbeatTime": rfc3339(now)}
        node = {"spec": {"taints": [{"key": BY_HAND, "effect": "NoSchedule"}]}, "status": {"conditions": [ready]}}
        client.create({"apiVersion": "v1", "kind": "Node", "metadata": {"name": BY_HAND}, **node})
    lease = {"metadata": {"name": BY_HAND}, "spec": {"holderIdentity": BY_HAND, "renewTime": rfc3339_micro(now)}}
    client.apply({"apiVersion": "coordination.k8s.io/v1", "kind": "Lease", **lease}, "kube-node-lease")


class Stage:
    """A namespace in which one situation is made. Its methods are the steps."""

    def __init__(self, cluster: Cluster, afterwards: ExitStack) -> None:
        self.cluster, self.client, self.afterwards = cluster, cluster.client, afterwards
        self.namespace = f"s{next(_numbers)}"
        self._refusals: dict[str, str] = {}
        self.client.create({"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": self.namespace}})
        self.client.apply(
            {"apiVersion": "v1", "kind": "ServiceAccount", "metadata": {"name": "default"}}, self.namespace
        )

    def find(self, what: str) -> list[Obj]:
        kind, _, name = what.partition("/")
        listed = partial(self.client.list, kind, self.namespace)
        return self.client.wait(lambda: [each for each in listed() if like(each["metadata"]["name"], name)])

    def _each(self, what: str) -> Iterator[tuple[str, str]]:
        return ((what.partition("/")[0], each["metadata"]["name"]) for each in self.find(what))

    def apply(self, *objects: Obj) -> None:
        for obj in objects:
            (made,) = self.client.apply(obj, obj["metadata"].get("namespace", self.namespace))
            if made["kind"] == "CustomResourceDefinition":
                self.wait(
                    f"crd/{made['metadata']['name']}",
                    {"status": {"conditions": [{"type": "Established", "status": "True"}]}},
                )
            elif "namespace" not in made["metadata"]:
                self.afterwards.callback(self.remove, made["kind"], made["metadata"]["name"])

    def make(self, what: str, changes: Obj | None = None) -> None:
        kind, _, name = what.partition("/")
        self.apply(workload(kind, name, changes or {}))

    def container(self, what: str, reported: Obj) -> None:
        spec = self.find(what)[0]["spec"]
        own = {key: value for key, value in reported.items() if key not in ("init", "phase")}

        def status_of(container: Obj, more: Obj) -> Obj:
            usual = {"name": container["name"], "image": container["image"], "imageID": "", "restartCount": 0}
            return {**usual, "ready": False, "state": {"waiting": {"reason": "PodInitializing"}}, **more}

        init, ready = reported.get("init"), str(own.get("ready", False) and not reported.get("init"))
        ran = not init and ("lastState" in own or "waiting" not in own["state"])
        status = {
            "phase": reported.get("phase", "Running" if ran else "Pending"),
            "conditions": [{"type": kind, "status": ready} for kind in ("Ready", "ContainersReady")],
            "initContainerStatuses": [status_of(spec["initContainers"][0], own)] if init else None,
            "containerStatuses": [status_of(spec["containers"][0], {} if init else own)],
        }
        self.status(what, status)

    def remove(self, kind: str, name: str) -> None:
        with suppress(StatusError):
            self.client.delete(kind, name, self.namespace)

    def patch(self, what: str, patch: Obj, subresource: str = "") -> None:
        for kind, name in self._each(what):
            self.client.patch(kind, name, patch, self.namespace, subresource=subresource)

    def status(self, what: str, status: Obj) -> None:
        self.patch(what, {"status": status}, "status")

    def event(self, what: str, reason: str, message: str) -> None:
        for obj in self.find(what):
            about = {key: obj["metadata"].get(key, "") for key in ("name", "namespace", "uid")}
            about |= {"apiVersion": obj["apiVersion"], "kind": obj["kind"]}
            said = {"type": "Warning", "reason": reason, "message": message, "lastTimestamp": rfc3339(time.time())}
            event = {"apiVersion": "v1", "kind": "Event", "metadata": {"name": f"said-{next(_numbers):06}"}, **said}
            self.client.create({**event, "involvedObject": about}, about["namespace"])

    def delete(self, what: str) -> None:
        for kind, name in self._each(what):
            self.client.delete(kind, name, self.namespace)

    def wait(self, what: str, part: Obj) -> None:
        self.client.wait(lambda: all(_has(each, part) for each in self.find(what)))

    def ask(self, what: str, user: str = "", later: float = 0) -> Explanation:
        if what.startswith(("forbidden ", "refusal ")):
            return self._forbidden(what, user)
        obj = self.find(what)[0]
        question = Question(obj["apiVersion"], obj["kind"], self.namespace, obj["metadata"]["name"])
        if not user and not later:
            return Explanation.from_json(self.client.raw("GET", question.path))
        file = self.cluster.kubeconfig_for(user) if user else self.cluster.kubeconfig
        with closing(Remote(yaml.load(file.read_bytes(), yaml.CSafeLoader), file)) as remote:
            if later:
                return explain(question, remote.fetch, time.time() + later)
            return Explanation.from_json(remote.fetch(question.path))

    def _forbidden(self, what: str, user: str) -> Explanation:
        words, error = shlex.split(what), ""
        if words[0] == "refusal":
            if what not in self._refusals:
                self._refusals[what] = situation_parts.run(self, f"! {shlex.join(words[1:])}")
            words, error = ["forbidden", "-"], self._refusals[what]
        env = {"KUBECONFIG": str(self.cluster.kubeconfig_for(user) if user else self.cluster.kubeconfig)}
        done = CliRunner().invoke(command, [*words, "-n", self.namespace, "-o", "json"], error, env, False)
        assert done.stdout, done.output
        return Explanation.from_json(json.loads(done.stdout))

    def grant(self, rules: list[Obj]) -> str:
        """Returns a user who has these rights in the namespace, and no others."""
        common = {"apiVersion": "rbac.authorization.k8s.io/v1", "metadata": {"name": "asker"}}
        binding = {"roleRef": {"kind": "Role", "name": "asker"}, "subjects": [{"kind": "User", "name": "asker"}]}
        self.apply({**common, "kind": "Role", "rules": rules}, {**common, "kind": "RoleBinding", **binding})
        return "asker"


def _filled(text: str, namespace: str) -> str:
    now = time.time()
    return re.sub(r"\$ago(\d+)", lambda found: rfc3339(now - int(found[1])), text.replace("$ns", namespace))


def play(cluster: Cluster, situation: Obj) -> None:
    """Makes a situation, and fails unless `why` comes to say what the table says."""
    keep_node(cluster)
    with ExitStack() as afterwards:
        stage = Stage(cluster, afterwards)
        situation = json.loads(_filled(json.dumps(situation), stage.namespace))
        for step in situation.get("steps", ()):
            ((verb, arguments),) = step.items()
            take = getattr(stage, verb) if hasattr(Stage, verb) else partial(getattr(situation_parts, verb), stage)
            take(*(arguments if isinstance(arguments, list) else [arguments]))
        user = stage.grant(situation["rights"]) if "rights" in situation else ""
        ask = partial(stage.ask, situation["ask"], user, situation.get("later", 0))
        said = _expect(cluster, ask, situation)
        if mends := situation.get("mends"):
            situation_parts.run(stage, said.remedy)
            if mends == "gone":
                kind, _, name = situation["ask"].partition("/")
                cluster.client.wait(
                    lambda: not cluster.client.list(kind, stage.namespace, fields=f"metadata.name={name}")
                )
            else:
                _expect(cluster, ask, {} if mends is True else mends)


def _expect(cluster: Cluster, ask: Callable[[], Explanation], expected: Obj) -> Explanation:
    cause, remedy = expected.get("cause", ""), expected.get("remedy", "")
    result, said = expected.get("result", "failed" if cause else "ok"), list[Explanation]()

    def holds() -> bool:
        said[:] = [found := ask()]
        more = all(like(str(found), f"*{each}*") for each in expected.get("finds", ()))
        return more and found.result == result and like(found.cause, cause) and like(found.remedy, remedy)

    with suppress(TimeoutError):
        cluster.client.wait(holds, expected.get("seconds", SECONDS))
        assert not [each for each in expected.get("hides", ()) if each in json.dumps(said[0].to_json())]
        return said[0]
    raise AssertionError(f"expected {result}:\n{cause}\n  {remedy}\nbut why says:\n{said[0] if said else 'nothing'}")
