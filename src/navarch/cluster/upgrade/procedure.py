"""Applies an upgrade, or takes it back. What is left is read from the cluster after each step, so either may be killed."""

from __future__ import annotations

from dataclasses import dataclass, field, replace
from typing import NamedTuple

from navarch import __version__
from navarch.api import releases
from navarch.cluster import data_format, lifecycle, options, state
from navarch.cluster.config import EMBEDDED
from navarch.cluster.errors import ClusterError
from navarch.cluster.upgrade import plan, storage
from navarch.cluster.upgrade.machine import Machine
from navarch.host import config_file

FILE = "upgrade.json"
FIRST_FORMAT_WITH_ETCD = 3


class Origin(NamedTuple):
    release: str
    data_format: int


@dataclass(frozen=True, slots=True)
class Journal:
    """Notes about upgrades, which the cluster itself could not give afterwards."""

    origins: tuple[Origin, ...] = ()
    """Where each upgrade began; the newest is last."""
    stored: dict[str, str] = field(default_factory=dict[str, str])
    """While the release changes: resource -> the hash of its storage version, which is empty where there were several."""


def release_of(machine: Machine) -> str:
    return machine.config.kubernetes_version if machine.config else releases.DEFAULT


def judged(machine: Machine, release: str) -> plan.Observed:
    """Looks at the cluster. Raises ClusterError where it may not go to the release."""
    observed = machine.observe()
    if why := plan.refusal(observed, release):
        raise ClusterError(why)
    if release != release_of(machine):
        if not machine.config:
            raise ClusterError("--kubernetes-version: this machine is only a node; run this on a control plane")
        options.changed(machine.config, options.Options(kubernetes_version=release))
    return observed


def apply(machine: Machine, release: str) -> None:
    """Brings the cluster to this Navarch and a release. Raises ClusterError, FormatError and OSError."""
    observed, journal = judged(machine, release), _read(machine)
    if release != release_of(machine) and not all(plane.release for plane in observed.planes):
        raise ClusterError("a control plane is not ready, so the release stays; try: navarch status")
    machine.foresee(plan.steps(observed, release))
    origin = Origin(release_of(machine), observed.data_format)
    if origin != Origin(release, data_format.CURRENT) and origin not in journal.origins[-1:]:
        _write(machine, replace(journal, origins=(*journal.origins, origin)))
    _move(machine, release)


def last_origin(machine: Machine) -> Origin:
    if origins := _read(machine).origins:
        return origins[-1]
    raise ClusterError(
        "no upgrade has changed the release or the data's format; for an older Navarch, install it and run `navarch upgrade apply`"
    )


def roll_back(machine: Machine, origin: Origin) -> None:
    """Goes back to where an upgrade began. Raises as `apply` does."""
    if origin.data_format == data_format.CURRENT:
        judged(machine, origin.release)
        _move(machine, origin.release)
    else:
        _leave_to_older(machine, origin.data_format)
    journal = _read(machine)
    if origin in journal.origins[-1:]:
        _write(machine, replace(journal, origins=journal.origins[:-1]))


def _leave_to_older(machine: Machine, number: int) -> None:
    config, progress = machine.config, machine.progress
    if number not in data_format.ROLLBACKS:
        raise ClusterError(f"there is no way back to format {number}; restore a copy of the folder from that time")
    shared = state.nodes(machine.layout)[0].spec.balancer_port or (config and config.store != EMBEDDED)
    if shared and number < FIRST_FORMAT_WITH_ETCD:
        raise ClusterError(f"a Navarch of format {number} cannot run a cluster on etcd; nothing was changed")
    lifecycle.down(machine.layout, progress, keep_data=True)
    with progress.step(f"data in format {number}"):
        data_format.roll_back(machine.layout.state, number)
    progress.say(f"Stopped. Install the older Navarch, and run its `navarch {'up' if config else 'join'}`.")


def _move(machine: Machine, release: str) -> None:
    progress = machine.progress
    if machine.config and release != release_of(machine):
        _note_storage_versions(machine)
        state.save(replace(machine.config, kubernetes_version=release))
    taken: set[plan.Step] = set()
    while steps := plan.steps(observed := machine.observe(), release):
        if why := plan.refusal(observed, release):
            raise ClusterError(why)
        if steps[0] in taken:
            raise ClusterError(f"this step did not last: {steps[0]}; see `navarch status`, and run this again")
        taken.add(steps[0])
        machine.take(steps[0])
    if line := left_to_others(observed, release):
        progress.say(line)
        return
    if (journal := _read(machine)).stored:
        with progress.step("objects in their storage versions") as step:
            step.notes += storage.migrate(next(iter(machine.servers.values())), journal.stored)
        _write(machine, replace(journal, stored={}))
    progress.say(f"Navarch {__version__} runs" + (f", and serves Kubernetes {release}." if machine.config else "."))


def left_to_others(observed: plan.Observed, release: str) -> str:
    """Says what to run on the machines of other control planes; empty where there is nothing."""
    names = ", ".join(plane.name for plane in plan.behind(observed, release) if not plane.is_here)
    return (
        names
        and f"Next, on the machines of {names}, one at a time: navarch upgrade apply --kubernetes-version {release}"
    )


def _note_storage_versions(machine: Machine) -> None:
    journal = _read(machine)
    stored = dict(journal.stored)
    for api in (api for api in machine.servers.values() if api.ready()):
        for name, (_, digest) in storage.versions(api).items():
            stored[name] = digest if stored.get(name, digest) == digest else ""
    _write(machine, replace(journal, stored=stored))


def _read(machine: Machine) -> Journal:
    return config_file.read(machine.layout.state / FILE, Journal) or Journal()


def _write(machine: Machine, journal: Journal) -> None:
    config_file.write(machine.layout.state / FILE, journal)
