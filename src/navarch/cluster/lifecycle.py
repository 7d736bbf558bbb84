"""`up`, `down` and `status` of a cluster on this machine."""

from __future__ import annotations

import contextlib
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

from navarch.cluster import kubeconfig, node_paths, pki, preload, processes, runtime, state, teardown
from navarch.cluster.adminapi import AdminApi
from navarch.cluster.config import ClusterConfig
from navarch.cluster.progress import Progress, Step
from navarch.cluster.state import ClusterError
from navarch.host import ports
from navarch.host.files import private_folder
from navarch.images.debian import PackageError
from navarch.kubelet.volumes.folders import remove_all

READY_SECONDS = 600.0
"""How long a part may take to come up while it lives: machines may be slow, and their disks cold."""
STARTS = 5
"""So often a part is started; one that died each time is given up."""


def ensure(
    name: str, state_root: Path, run_root: Path, options: state.Options, progress: Progress, retain: bool = False
) -> ClusterConfig:
    """Brings the cluster up as asked. One that is new and does not come up is taken away again, unless `retain`ed.

    Raises ClusterError."""
    config = state.load(name, state_root, run_root)
    if config is None:
        if left := state.bereft(name, state_root, run_root):
            down(left, progress)
        config = state.create(name, state_root, run_root, options)
        try:
            up(config, progress)
        except (Exception, KeyboardInterrupt) as error:
            if retain:
                left = f"What there is of it was kept; its logs are in {config.logs}"
            else:
                down(config, Progress())
                left = "Nothing of it was kept (--retain keeps what there is, for a look)"
            if isinstance(error, ClusterError | KeyboardInterrupt):
                raise ClusterError(f"{error or 'Interrupted'}\n{left}") from None
            raise
        return config
    wanted = state.changed(config, options)
    if wanted != config:
        state.save(wanted)
        with progress.step("changed options") as step:
            step.notes += [f"{field} {value}" for field, value in _differences(config, wanted)]
            for part in (processes.NODE, processes.CONTROL_PLANE):  # the supervisor starts them anew
                if process := processes.process(config, part):
                    process.stop(20.0)
    up(wanted, progress)
    return wanted


def _differences(old: ClusterConfig, new: ClusterConfig) -> list[tuple[str, Any]]:
    fields = ClusterConfig.__dataclass_fields__
    return [(name.replace("_", "-"), value) for name in fields if (value := getattr(new, name)) != getattr(old, name)]


def up(config: ClusterConfig, progress: Progress) -> None:
    """Brings the cluster up, or what is missing of it; changes nothing of one that runs."""
    _judge_ports(config)
    for folder in (config.state, config.run):
        private_folder(folder)
    state.note_running(config)
    with progress.step("sandbox image", "a package source (apt-get download catatonit)"):
        try:
            preload.archive(config, "pause", runtime.PAUSE_IMAGE)
        except PackageError as error:
            raise ClusterError(
                f"the sandbox image cannot be built: {error}\ninstall catatonit, or mend the package source: apt-get install catatonit"
            ) from None
    with progress.step("certificates and configuration"):
        pki.ensure(config)
        runtime.write_configuration(config)
    with progress.step("control plane ready") as step:
        processes.start_supervisor(config)
        api = AdminApi.of(config)
        wait_until_ready(lambda: _server_hindrance(api), config, step, processes.CONTROL_PLANE)
    with progress.step("node ready") as step:
        wait_until_ready(lambda: _node_hindrance(api), config, step, processes.CONTAINERD, processes.NODE)
    with progress.step("images for a start", "an image registry, or packages to build images from") as step:
        step.notes.append(_example_images(config))
    with progress.step("kubeconfig") as step:
        path = kubeconfig.add_to_user_file(config, pki.admin_kubeconfig(config))
        step.notes.append(f"context {kubeconfig.context_name(config)} in {path}")


def down(config: ClusterConfig, progress: Progress, keep_data: bool = False) -> None:
    """Takes everything of the cluster off the machine; with `keep_data` all but its state, which `up` resumes."""
    with progress.step("processes and containers ended", "containers to end"):
        teardown.stop_processes(config)
    with progress.step("network, cgroups and files removed"):
        teardown.remove_network(config)
        teardown.remove_cgroups(config)
        node_paths.hide_on_machine(config)
        remove_all(config.run)
        if not keep_data:
            kubeconfig.remove_from_user_file(config)
            remove_all(config.state)


def parts(config: ClusterConfig) -> dict[str, str]:
    """Process of the cluster -> how it is, in words."""
    found: dict[str, str] = {}
    for name in (processes.SUPERVISOR, processes.CONTAINERD, processes.CONTROL_PLANE, processes.NODE):
        process = processes.process(config, name)
        found[name] = f"running (pid {process.pid})" if process else "not running"
    return found


def served(api: AdminApi) -> dict[str, str]:
    """API server and nodes -> how they are, in words."""
    found = {"API server": f"ready at {api.server}" if api.ready() else "not answering"}
    with contextlib.suppress(OSError):
        for name, hindrance in api.nodes().items():
            found[f"node {name}"] = f"NotReady: {hindrance}" if hindrance else "Ready"
    return found


def _judge_ports(config: ClusterConfig) -> None:
    """Raises ClusterError where somebody else has a port of a part that is to start."""
    parts = {processes.NODE: (config.node_ports, ports.ANY)}
    parts[processes.CONTROL_PLANE] = ({"API server": config.api_port}, config.bind_address)
    for part, (wanted, address) in parts.items():
        if processes.process(config, part):
            continue
        for what, port in wanted.items():
            if not ports.is_free(port, address):
                remedy = " or choose another: --api-port PORT" if part == processes.CONTROL_PLANE else ""
                raise ClusterError(
                    f"port {port}, which is that of cluster {config.name}'s {what}, is taken by {ports.holder(port)}; end that{remedy}"
                )


def _server_hindrance(api: AdminApi) -> str:
    return "" if api.ready() else "the API server to answer"


def _node_hindrance(api: AdminApi) -> str:
    try:
        nodes = api.nodes()
    except OSError as error:
        return f"the API server to answer ({error})"
    if not nodes:
        return "the kubelet to register the node"
    return next((f"node {name}: {hindrance}" for name, hindrance in nodes.items() if hindrance), "")


def _example_images(config: ClusterConfig) -> str:
    """Makes sure that `nginx` and `busybox` can be run; says where they come from."""
    missing = {
        recipe: name
        for recipe, name in preload.EXAMPLE_IMAGES.items()
        if not any(known.endswith(f"/{name}") for known in preload.loaded(config))
    }
    if not missing:
        return "nginx and busybox are loaded (built from this distribution's packages)"
    if preload.registry_reachable(config):
        return "nginx and busybox come from the image registry, which can be reached"
    try:
        for recipe, name in missing.items():
            preload.load(config, preload.archive(config, recipe, name))
    except (PackageError, RuntimeError) as error:  # the cluster does without them
        return f"no image registry can be reached, and building images failed ({error}); use `navarch image load FILE`"
    return "no image registry can be reached: nginx and busybox were built from this distribution's packages"


def wait_until_ready(hindrance: Callable[[], str], config: ClusterConfig, step: Step, *parts: str) -> None:
    """Returns when nothing hinders `parts`, the last of which is what is waited for. Raises ClusterError once one keeps
    dying, or nobody is there to start them."""
    started, delay = time.monotonic(), 0.02
    seen: dict[str, set[str]] = {part: set() for part in parts}
    while waits_for := hindrance():
        step.waits_for = waits_for
        for part, starts in seen.items():
            with contextlib.suppress(FileNotFoundError):
                starts.add((config.run / f"{part}.pid").read_text())
            if len(starts) > STARTS:
                raise _failure(config, part, f"died {STARTS} times", waits_for)
        if not processes.is_supervised(config):
            raise _failure(config, processes.SUPERVISOR, "is not there any more", waits_for)
        if time.monotonic() - started > READY_SECONDS:
            raise _failure(config, parts[-1], f"did not become ready in {READY_SECONDS:.0f} s", waits_for)
        time.sleep(delay)
        delay = min(delay * 1.5, 0.25)


def _failure(config: ClusterConfig, part: str, what: str, waited_for: str) -> ClusterError:
    tail = processes.log_tail(config, part)
    return ClusterError(f"the {part} {what} (waited for {waited_for}); its log ends:\n{tail}")
