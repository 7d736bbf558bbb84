"""`up`, `down` and `status` of a cluster on this machine."""

from __future__ import annotations

import contextlib
import subprocess
import time
from collections.abc import Callable, Generator, Sequence
from concurrent.futures import ThreadPoolExecutor

from navarch.cluster import (
    data_format,
    etcd_members,
    kubeconfig,
    kubeconfig_copies,
    listen_address,
    local_nodes,
    options,
    pki,
    plane_machines,
    planes,
    processes,
    state,
    store_choice,
)
from navarch.cluster.adminapi import AdminApi, hindrance_of
from navarch.cluster.aws import box
from navarch.cluster.config import EMBEDDED, LOOPBACK, OWN_ETCD, ClusterConfig
from navarch.cluster.errors import ClusterError
from navarch.cluster.forks import lifecycle as forks
from navarch.cluster.progress import Progress, Step
from navarch.host import ports
from navarch.host.files import private_folder
from navarch.images.debian import PackageError
from navarch.kubelet.volumes.folders import remove_all
from navarch.machinery.trees import get
from navarch.network import wireguard
from navarch.node import config as node_config
from navarch.node import node_paths, preload, runtime, teardown
from navarch.node.config import NodeConfig
from navarch.node.layout import MachineLayout

READY_SECONDS = 600.0
"""How long a part may take to come up while it lives: machines may be slow, and their disks cold."""
ALARM_SECONDS = 15.0
"""How long API servers get to see that an alarm of the store is over."""
STARTS = 5
"""So often a part is started; one that died each time is given up."""
CONTROL_PLANE_ROLE = "node-role.kubernetes.io/control-plane"


def ensure(place: MachineLayout, asked: options.Options, progress: Progress, retain: bool = False) -> ClusterConfig:
    """Brings the cluster up as asked. One that is new and does not come up is taken away again, unless `retain`ed.

    Raises ClusterError."""
    data_format.refuse_half_restored(place.state)
    config = state.load(place)
    if config is None:
        if state.bereft(place):
            down(place, progress)
        config = options.created(place, asked)
        if config.store not in (EMBEDDED, OWN_ETCD):
            store_choice.is_empty(config.store_address)  # fails where it does not answer
        with removed_on_failure(place, retain):
            state.save(config)
            up(config, progress)
        return config
    if asked.kubernetes_version not in (None, config.kubernetes_version):
        raise ClusterError(
            f"--kubernetes-version: cluster {config.name} has {config.kubernetes_version}. This checks what would break, "
            f"and moves it: navarch upgrade apply --name {config.name} --kubernetes-version {asked.kubernetes_version}"
        )
    return change(config, options.changed(config, asked), progress, asked.old_store_is_gone)


def change(
    config: ClusterConfig, wanted: ClusterConfig, progress: Progress, old_store_is_gone: bool = False
) -> ClusterConfig:
    """Brings a cluster up with another configuration, and returns that. Raises ClusterError."""
    _judge_encryption(wanted.nodes[0])
    _judge_move(config, wanted, progress)
    if wanted.store != config.store:
        with progress.step("store changed", "the copy of the store"):
            store_choice.move(config, wanted, old_store_is_gone)
    state.save(wanted)
    if (changes := options.differences(config, wanted)) or wanted.is_balanced != config.is_balanced:
        with progress.step("changed options") as step:
            for field, value in changes.items():
                step.notes.append(f"{field.replace('_', '-')} {','.join(value) if isinstance(value, tuple) else value}")
            for part in (processes.BALANCER, *processes.PLANES[: config.control_planes]):
                processes.restart(config.layout, part)
    up(wanted, progress)
    return wanted


def _judge_move(config: ClusterConfig, wanted: ClusterConfig, progress: Progress) -> None:
    """Refuses to close the API server to machines that have joined, and says what they need where it moves."""
    stays = wanted.api_port == config.api_port and wanted.bind_address in (config.bind_address, ports.ANY)
    if stays or not (joined := ", ".join(_joined_nodes(config))):
        return
    if wanted.bind_address == LOOPBACK:
        raise ClusterError(
            f"--bind-address: nodes on other machines would lose the API server, and then their pods: {joined}. "
            "`navarch node remove NAME` takes them out; `navarch token delete ID` keeps further ones from joining"
        )
    progress.say(f"The API server moves: run the line of a new `navarch token create` on {joined}.")


def _joined_nodes(config: ClusterConfig) -> list[str]:
    """Returns the names of the nodes on other machines; none while the API server does not answer."""
    try:
        nodes = AdminApi.of(config).request("GET", "/api/v1/nodes")["items"]
    except OSError:
        return []
    real = {node["metadata"]["name"] for node in nodes if get(node, "metadata", "annotations", node_config.INDEX)}
    return sorted(real - {node.name for node in config.nodes})


@contextlib.contextmanager
def removed_on_failure(place: MachineLayout, retain: bool) -> Generator[None]:
    try:
        yield
    except (Exception, KeyboardInterrupt) as error:
        if retain:
            left = f"What there is of it was kept; its logs are in {place.logs}"
        else:
            down(place, Progress())
            left = "Nothing of it was kept (--retain keeps what there is, for a look)"
        if isinstance(error, ClusterError | KeyboardInterrupt):
            raise ClusterError(f"{str(error) or 'Interrupted'}\n{left}") from None
        raise


def up(config: ClusterConfig, progress: Progress, through: Sequence[str] = ()) -> None:
    """Starts the cluster, and puts its context into the user's kubeconfig."""
    start(config, progress, through)
    with progress.step("kubeconfig") as step:
        admin = pki.admin_kubeconfig(config)
        path = kubeconfig.add_to_user_file(config, admin)
        kubeconfig_copies.remember(config, path, admin)
        step.notes.append(f"context {kubeconfig.context_name(config)} in {path}")


def start(config: ClusterConfig, progress: Progress, through: Sequence[str] = ()) -> None:
    """Brings the cluster up, or what is missing of it; changes nothing of one that runs.

    `through` are the members of etcd by which a machine joins."""
    layout, nodes = config.layout, config.nodes[:1] if config.is_isolated else config.nodes
    front = processes.BALANCER if config.is_balanced else processes.CONTROL_PLANE
    _judge_ports(layout, front, {"API server": config.api_port}, config.bind_address)
    for number, member in zip(config.planes, processes.MEMBERS if config.has_own_etcd else (), strict=False):
        own = layout.plane(number)
        _judge_ports(layout, member, {"etcd": own.etcd, "etcd's peers": own.etcd_peer}, LOOPBACK)
    if config.has_box:
        _judge_ports(layout, processes.BOX, {"box": config.spec.box_port}, LOOPBACK)
    if not config.is_isolated:
        prepare_machine(layout, progress)
    with progress.step("certificates and configuration"):
        pki.ensure(config)
        box.ensure_keys(config)
        for node in nodes:
            configure(node)
        etcd_members.resume(config)
    for node in nodes:
        if node.behind:
            local_nodes.connect(config, node.layout.number)
        processes.start_supervisor(node.layout)
    if config.has_own_etcd:
        with progress.step("etcd ready", "the members of etcd"):
            etcd_members.complete(config, through)
    wait_for_planes(config, progress)
    if config.is_isolated:
        progress.say("No node or controller of this isolated copy runs before `navarch backup activate`.")
    else:
        _complete_nodes(config, progress)
    if config.has_own_etcd and config.is_balanced:
        _wait_for_alarms_to_end(config, progress)


def _complete_nodes(config: ClusterConfig, progress: Progress) -> None:
    api = AdminApi.of(config)
    if config.has_box:
        with progress.step("AWS in a box ready") as step:
            wait_until_ready(
                lambda: "" if box.is_ready(config) else "the box to answer", config.layout, step, processes.BOX
            )
    wait_for_nodes(config.nodes, api, progress)
    _give_role(config)
    load_images(config.nodes, progress)


def _give_role(config: ClusterConfig) -> None:
    """Labels the control plane's node, as a part of the cluster: `navarch undo` is not to take that for the user's change."""
    api = AdminApi.of(config)
    api.headers |= {"Impersonate-User": "system:navarch-up", "Impersonate-Group": pki.ADMINISTRATORS}
    with contextlib.suppress(OSError):  # it only fills the column ROLES
        api.request("PATCH", f"/api/v1/nodes/{config.node_name}", {"metadata": {"labels": {CONTROL_PLANE_ROLE: ""}}})


def _wait_for_alarms_to_end(config: ClusterConfig, progress: Progress) -> None:
    """Waits until the API servers have seen the members of etcd that started after them, and tells an alarm that stays."""
    deadline = time.monotonic() + ALARM_SECONDS
    for plane in planes.here(config):
        api = plane_machines.api_of(config, plane)
        while alarm := _store_alarm(api):
            if time.monotonic() > deadline:
                progress.say(f"The store is not well: {alarm}")
                return
            time.sleep(0.2)


def _store_alarm(api: AdminApi) -> str:
    """Returns what an API server has last found wrong with its store; nothing where it does not answer."""
    with contextlib.suppress(OSError):
        (condition,) = api.get("/api/v1/componentstatuses/etcd-0")["conditions"]
        if condition["status"] != "True":
            return condition["message"]
    return ""


def prepare_machine(layout: MachineLayout, progress: Progress) -> None:
    """Makes sure of what any node needs before it starts: its ports, and the sandbox image. Raises ClusterError."""
    _judge_ports(layout, processes.NODE, dict(layout.node_ports), ports.ANY)
    with progress.step("sandbox image", "a package source (apt-get download catatonit)"):
        try:
            preload.archive(layout, "pause", runtime.PAUSE_IMAGE)
        except PackageError as error:
            raise ClusterError(
                f"the sandbox image cannot be built: {error}\ninstall catatonit, or mend the package source: apt-get install catatonit"
            ) from None


def configure(node: NodeConfig) -> None:
    """Writes the files that a node's processes read. One that runs by another configuration starts anew."""
    _judge_encryption(node)
    for folder in (node.layout.state, node.layout.run):
        private_folder(folder)
    runtime.write_configuration(node.layout)
    (node.layout.run / processes.CONFIGURED).touch()
    processes.follow_proxy(node.layout)
    with contextlib.suppress(OSError):
        if node_config.load(node.layout) == node:
            return
    node_config.save(node)
    if state.joined(node.layout):  # its balancer knows the address that it joined at
        processes.restart(node.layout, processes.BALANCER)
    processes.restart(node.layout, processes.NODE)


def _judge_encryption(node: NodeConfig) -> None:
    if node.spec.encrypted and not node.behind:
        try:
            wireguard.check()
        except OSError as error:
            raise ClusterError(str(error)) from None


def resume(node: NodeConfig, config: ClusterConfig | None) -> None:
    """Makes again what a restart of the machine has taken of a node. `config` is its cluster, where that is on this machine."""
    if config and node.behind:
        local_nodes.connect(config, node.layout.number)
    elif config:
        state.save(config)
        pki.ensure(config)
        etcd_members.resume(config)
    configure(node)


def wait_for_planes(config: ClusterConfig, progress: Progress) -> None:
    servers = {processes.CONTROL_PLANE: AdminApi.of(config)}
    if config.is_balanced:
        each = (plane_machines.api_of(config, plane) for plane in planes.here(config))
        servers = dict(zip(processes.PLANES, each, strict=False)) | {processes.BALANCER: AdminApi.of(config)}
    count = config.control_planes
    with progress.step("control plane ready" if count == 1 else f"{count} control planes ready") as step:
        for part, api in servers.items():
            wait_until_ready(
                lambda api=api: "" if api.ready() else "the API server to answer", config.layout, step, part
            )


def wait_for_nodes(nodes: Sequence[NodeConfig], api: AdminApi, progress: Progress) -> None:
    with progress.step("node ready" if len(nodes) == 1 else f"{len(nodes)} nodes ready") as step:
        for node in nodes:
            parts = processes.CONTAINERD, processes.BALANCER, processes.NODE
            wait_until_ready(lambda node=node: _node_hindrance(api, node), node.layout, step, *parts)


def load_images(nodes: Sequence[NodeConfig], progress: Progress) -> None:
    """Makes sure that `nginx` and `busybox` can be run, and that a new local node has what was loaded into the first."""
    with progress.step("images for a start", "an image registry, or packages to build images from") as step:
        layouts = [node.layout for node in nodes]
        step.notes.append(_example_images(layouts))
        for layout in layouts[1:]:
            step.waits_for = f"node {layout.number} to get the images that were loaded before it came"
            try:
                preload.copy_loaded(layouts[0], layout)
            except RuntimeError as error:
                step.notes.append(f"node {layout.number} lacks images that were loaded before it came ({error})")


def down(place: MachineLayout, progress: Progress, keep_data: bool = False) -> bool:
    """Takes everything of a cluster off the machine; with `keep_data` all but its state, which `up` resumes. Returns whether
    there was any."""
    config = state.load(place) or state.bereft(place)
    nodes = config.nodes if config else state.nodes(place)
    if not nodes:
        return False
    if config and config.peer_address and not keep_data:
        plane_machines.leave(config, progress)
    with progress.step("processes and containers ended", "containers to end"), ThreadPoolExecutor() as threads:
        for fork in forks.of(config) if config else ():
            forks.remove(fork)
        list(threads.map(processes.stop_all, (node.layout for node in nodes[1:])))
        processes.stop_all(nodes[0].layout)
    if config and config.has_box:
        _empty_box(config.layout, progress, keep_data)
    with progress.step("network, cgroups and files removed", "images and volumes to be deleted"):
        listen_address.release_address(nodes[0].spec)
        if config:
            if data_format.check(place.state) == 1:
                teardown.remove_routes_of_format_1(nodes[0])
            if not keep_data:
                kubeconfig.remove_from_user_file(config)
        for node in reversed(nodes):
            remove_stopped(node, keep_data)
    return True


def _empty_box(layout: MachineLayout, progress: Progress, keep_data: bool) -> None:
    """Has the parts of a box that has ended take away what they have made. What fails there does not keep the cluster."""
    with progress.step("what the box has made removed", "the box's clusters to end") as step:
        command = processes.navarch_command(layout, processes.BOX, "--remove", *(["--keep-data"] if keep_data else []))
        done = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False)
        if done.returncode:
            step.notes.append(f"but not all of it: {' '.join(done.stderr.splitlines()[-1:])}")


def remove_stopped(node: NodeConfig, keep_data: bool = False) -> None:
    """Removes the network, cgroups and files of a node whose processes have ended."""
    layout = node.layout
    if layout.is_local_node:
        local_nodes.disconnect(node)
    else:
        teardown.remove_network(node)
        node_paths.hide_on_machine(layout)
    teardown.remove_cgroups(layout)
    remove_all(layout.run)
    if not keep_data:
        remove_all(layout.state)


def parts(nodes: Sequence[NodeConfig]) -> dict[str, str]:
    """Process of the cluster -> how it is, in words."""
    found: dict[str, str] = {}
    for node in nodes:
        for name in (processes.SUPERVISOR, *processes.parts_of(node.layout)):
            process = processes.process(node.layout, name)
            found[f"{node.name}: {name}" if node.behind else name] = (
                f"running (pid {process.pid})" if process else "not running"
            )
    return found


def served(api: AdminApi) -> dict[str, str]:
    """API server and nodes -> how they are, in words."""
    found = {"API server": f"ready at {api.server}" if api.ready() else "not answering"}
    if alarm := _store_alarm(api):
        found["API server"] = found["API server"].replace("not answering", "not ready")
        found["store"] = f"not well: {alarm}"
    with contextlib.suppress(OSError):
        for name, hindrance in api.nodes().items():
            found[f"node {name}"] = f"NotReady: {hindrance}" if hindrance else "Ready"
    return found


def _judge_ports(layout: MachineLayout, part: str, wanted: dict[str, int], address: str) -> None:
    """Raises ClusterError where somebody else has a port of a part that is to start."""
    for what, port in wanted.items():
        if not ports.is_free(port, address) and not processes.process(layout, part):
            remedy = " or choose another: --api-port PORT" if part == processes.CONTROL_PLANE else ""
            raise ClusterError(
                f"port {port}, which is that of cluster {layout.name}'s {what}, is taken by {ports.holder(port)}; end that{remedy}"
            )


def _node_hindrance(api: AdminApi, node: NodeConfig) -> str:
    if not processes.has_started(node.layout):  # what the API says may be from before a restart
        last_words = processes.log_tail(node.layout, processes.NODE, 1)
        return f"node {node.name} to start" + (f"; its log ends: {last_words}" if last_words else "")
    if not runtime.listens(node.layout):
        return f"the container runtime of node {node.name} to start"
    try:
        hindrance = hindrance_of(api.get(f"/api/v1/nodes/{node.name}"))
    except OSError as error:
        return f"the API server to answer ({error})"
    return hindrance and f"node {node.name}: {hindrance}"


def _example_images(layouts: Sequence[MachineLayout]) -> str:
    """Loads what no registry has; says where the images come from."""
    first = layouts[0]
    missing = {
        recipe: name
        for recipe, name in preload.EXAMPLE_IMAGES.items()
        if not any(known.endswith(f"/{name}") for known in preload.loaded(first))
    }
    if not missing:
        return "nginx and busybox are loaded (built from this distribution's packages)"
    if preload.registry_reachable(first):
        return "nginx and busybox come from the image registry, which can be reached"
    try:
        for recipe, name in missing.items():
            preload.load_into_all(layouts, preload.archive(first, recipe, name), "packages")
    except (PackageError, RuntimeError) as error:  # the cluster does without them
        return f"no image registry can be reached, and building images failed ({error}); use `navarch image load FILE`"
    return "no image registry can be reached: nginx and busybox were built from this distribution's packages"


def wait_until_ready(hindrance: Callable[[], str], layout: MachineLayout, step: Step, *parts: str) -> None:
    """Returns when nothing hinders `parts`, the last of which is what is waited for. Raises ClusterError once one keeps
    dying, or nobody is there to start them."""
    started, delay = time.monotonic(), 0.02
    seen: dict[str, set[str]] = {part: set() for part in parts}
    while waits_for := hindrance():
        step.waits_for = waits_for
        for part, starts in seen.items():
            with contextlib.suppress(FileNotFoundError):
                starts.add((layout.run / f"{part}.pid").read_text())
            if len(starts) > STARTS:
                raise _failure(layout, part, f"died {STARTS} times", waits_for)
        if not processes.is_supervised(layout):
            raise _failure(layout, processes.SUPERVISOR, "is not there any more", waits_for)
        if time.monotonic() - started > READY_SECONDS:
            raise _failure(layout, parts[-1], f"did not become ready in {READY_SECONDS:.0f} s", waits_for)
        time.sleep(delay)
        delay = min(delay * 1.5, 0.1)


def _failure(layout: MachineLayout, part: str, what: str, waited_for: str) -> ClusterError:
    tail = processes.log_tail(layout, part)
    return ClusterError(f"the {part} {what} (waited for {waited_for}); its log ends:\n{tail}")
