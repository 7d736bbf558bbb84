"""Pods that stand for the parts of a cluster, which run inside Navarch's processes and in no container."""

from __future__ import annotations

from navarch.api import objects
from navarch.api.well_known import MIRROR
from navarch.machinery.trees import get
from navarch.machinery.types import Obj

NAMESPACE = "kube-system"
IMAGES = "navarch.local/built-in/"
"""The beginning of the image that such a pod names; the part's name follows. There is no such image."""
NODE_LABEL = "navarch.io/built-in"
"""The label of a Node whose process has the service proxy and DNS, and shows them as pods."""
PART_LABEL = "navarch.io/part"
"""The label by which a part's DaemonSet tells its pods from those of somebody else's servers."""


def spec_of(part: str) -> Obj:
    """Returns the spec of a part's pod. It asks for nothing and bears everything, so that nothing drives it off its node."""
    return {
        "containers": [{"name": part, "image": IMAGES + part, "imagePullPolicy": "Never"}],
        "automountServiceAccountToken": False,
        "enableServiceLinks": False,
        "dnsPolicy": "Default",
        "hostNetwork": True,
        "priorityClassName": "system-node-critical",
        "tolerations": [{"operator": "Exists"}],
    }


def part_named(pod: Obj | None) -> str:
    """Returns the part that a pod says it stands for; empty for other pods, and for one that has containers besides."""
    containers = get(pod or {}, "spec", "containers") or ()
    if pod is None or len(containers) != 1 or pod["spec"].get("initContainers"):
        return ""
    image: str = containers[0].get("image") or ""
    return image.removeprefix(IMAGES) if image.startswith(IMAGES) else ""


def is_orphan(pod: Obj) -> bool:
    """Whether a part's pod waits for its DaemonSet to adopt it, as one does that Velero restores."""
    is_free = not objects.controller_of(pod) and MIRROR not in objects.annotations_of(pod)
    return is_free and objects.labels_of(pod).get(PART_LABEL) == part_named(pod)


def no_container(part: str, node: str) -> str:
    """Says why nobody can enter a part's pod."""
    return (
        f"{part} runs inside one of Navarch's processes, so its pod has no container to enter. "
        f"`kubectl logs` shows what it does, and `kubectl debug node/{node} -it --image=busybox` gives a shell on its node"
    )
