"""Shows a cluster's folders where drivers, agents and log collectors look for a node's.

They are bound in the mount namespace of the cluster, so that clusters do not meet, nor any with a kubelet that the machine has
already. The first cluster shows them to the whole machine too: there are agents that enter its own namespace.
"""

from __future__ import annotations

from contextlib import AbstractContextManager
from pathlib import Path

from navarch.host.files import exclusively
from navarch.kubelet.volumes.mounting import bind, mounts_below, share_alone, unmount_below
from navarch.node.layout import MachineLayout

KUBELET, POD_LOGS, CONTAINER_LOGS = Path("/var/lib/kubelet"), Path("/var/log/pods"), Path("/var/log/containers")
CNI = Path("/var/lib/cni")
"""What the runtime remembers of pods' networks, wherever it is told to keep its state."""


def well_known(layout: MachineLayout) -> dict[Path, Path]:
    """Place -> the cluster's own folder, which is shown there."""
    return {
        KUBELET: layout.state / "kubelet",
        POD_LOGS: layout.logs / "pods",
        CONTAINER_LOGS: layout.logs / "containers",
    }


def show_in_cluster(layout: MachineLayout) -> None:
    """Shows the folders in the cluster's mount namespace. What others show is taken away there first: a mount on their folder goes when they
    remove that. And what is unmounted on the machine later may be unmounted here, too: so there are two, one on the other."""
    with _alone():
        for place, own in {**well_known(layout), CNI: layout.run / "cni"}.items():
            if not _shows(place, own):
                unmount_below(place)
                _bind(own, place)
                _bind(own, place)


def show_on_machine(layout: MachineLayout) -> None:
    """Shows the folders in the machine's own mount namespace, where nobody else's are. What is mounted below them there appears in the cluster."""
    with _alone():
        for place, own in well_known(layout).items():
            if _is_removed(place):
                unmount_below(place)
            if not place.exists() or not (any(place.iterdir()) or mounts_below(place)):
                _bind(own, place)


def hide_on_machine(layout: MachineLayout) -> None:
    with _alone():
        for place, own in well_known(layout).items():
            if _shows(place, own) or _is_removed(place):
                unmount_below(place)


def _alone() -> AbstractContextManager[None]:
    """One cluster at a time looks at the places and changes them, whatever its state root: what one binds or unmounts in the
    machine's namespace happens in those of all."""
    return exclusively(KUBELET.parent)


def _is_removed(place: Path) -> bool:
    """Whether a place shows the folder of a cluster that was removed by hand."""
    return place.exists() and not place.stat().st_nlink


def _shows(place: Path, own: Path) -> bool:
    return place.exists() and own.exists() and place.samefile(own)


def _bind(own: Path, place: Path) -> None:
    for folder in (own, place):
        folder.mkdir(parents=True, exist_ok=True)
    bind(str(own), place)
    share_alone(place)
