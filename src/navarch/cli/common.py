"""Options and outcomes that several commands share."""

from __future__ import annotations

import os
import re
from collections.abc import Callable, Generator, Sequence
from contextlib import AbstractContextManager, contextmanager
from pathlib import Path
from typing import TYPE_CHECKING, Any, TypeVar

import click

from navarch.api import releases
from navarch.cluster.errors import ClusterError
from navarch.history.config import DEFAULT_MEGABYTES, DEFAULT_SECONDS
from navarch.machinery.types import Obj
from navarch.node.layout import DEFAULT_NAME, RUN_ROOT, STATE_ROOT, MachineLayout

if TYPE_CHECKING:  # `why` has 100 ms, and reads no cluster's files
    from click.shell_completion import CompletionItem

    from navarch.cluster.config import ClusterConfig
    from navarch.node.config import NodeConfig

_CONTROL = re.compile(r"[\x00-\x08\x0b-\x1f\x7f-\x9f]")
F = TypeVar("F", bound=Callable[..., Any])


def _cluster_names(ctx: click.Context, param: click.Parameter, incomplete: str) -> list[str]:
    from navarch.cluster import state

    roots = ctx.params.get("state_root") or STATE_ROOT, ctx.params.get("run_root") or RUN_ROOT
    try:
        return [place.name for place in state.places(place_of("", *roots)) if place.name.startswith(incomplete)]
    except PermissionError:
        return []


def named_cluster_options(function: F) -> F:
    """The same for commands that make or remove a cluster: they follow no context."""
    return cluster_options(function, DEFAULT_NAME)


def cluster_options(function: F, default: str = "that of the current context, or else navarch") -> F:
    """--name, and the (rarely needed) places where clusters are kept."""
    for option in (
        click.option(
            "--run-root",
            type=click.Path(path_type=Path),
            default=RUN_ROOT,
            envvar="NAVARCH_RUN_ROOT",
            hidden=True,
        ),
        click.option(
            "--state-root",
            type=click.Path(path_type=Path),
            default=STATE_ROOT,
            envvar="NAVARCH_STATE_ROOT",
            hidden=True,
        ),
        click.option(
            "--name",
            default="",
            metavar="CLUSTER",
            shell_complete=_cluster_names,
            help=f"Which cluster. [default: {default}]",
        ),
    ):
        function = option(function)
    return function


def number_option(function: F) -> F:
    """--number, of the processes that `up` starts for a node."""
    return click.option("--number", type=int, default=1, help="Which of the cluster's nodes on this machine.")(function)


def machine_options(function: F) -> F:
    """The options of `up` and `join` that concern this machine alone."""
    from navarch.cli.parameters import OwnAddresses

    for option in (
        click.option("--retain", is_flag=True, help="Keep what there is of a first start that fails."),
        click.option(
            "--cgroup-driver",
            type=click.Choice(["cgroupfs", "systemd"]),
            help="Who makes the cgroups of pods; systemd where it runs the machine and is to know of them. [default: cgroupfs]",
        ),
        click.option(
            "--resolv-conf",
            type=click.Path(exists=True, dir_okay=False, path_type=Path),
            help="Whose name servers answer for names outside the cluster. [default: /etc/resolv.conf]",
        ),
        click.option(
            "--envoy",
            type=click.Path(exists=True, dir_okay=False, executable=True, resolve_path=True),
            help="The Envoy that serves Ingresses and Gateways. [default: that of navarch[ingress]]",
        ),
        click.option(
            "--node-ip",
            "node_ips",
            type=OwnAddresses(),
            help="Where other nodes reach this machine, if it is on several networks.",
        ),
    ):
        function = option(function)
    return function


def history_options(function: F) -> F:
    """The budget of the log of changes."""
    from navarch.cli.parameters import Duration

    for option in (
        click.option(
            "--history-size",
            "history_megabytes",
            type=click.IntRange(0, 1 << 20),
            metavar="MIB",
            default=DEFAULT_MEGABYTES,
            show_default=True,
            help="How much of the disk history may take.",
        ),
        click.option(
            "--history-age",
            "history_seconds",
            type=Duration(),
            default=f"{DEFAULT_SECONDS // 3600}h",
            show_default=True,
            help="How long changes are kept for `navarch history` and `undo`; 0 records none.",
        ),
    ):
        function = option(function)
    return function


def place_of(name: str, state_root: Path, run_root: Path, number: int = 1) -> MachineLayout:
    """Returns where a cluster of that name would be kept."""
    if "/" in name or name.startswith("."):
        raise click.BadParameter(f"{name!r} is no name for a cluster", param_hint="--name")
    return MachineLayout(
        name=name or DEFAULT_NAME, number=number, state_root=state_root.absolute(), run_root=run_root.absolute()
    )


def nodes_here(name: str, state_root: Path, run_root: Path) -> list[NodeConfig]:
    """Returns the nodes that the cluster which is meant has on this machine. Raises ClickException where it has none."""
    from navarch.cluster import state

    place = place_of(name or _meant(place_of("", state_root, run_root)), state_root, run_root)
    if found := state.nodes(place):
        return found
    known = ", ".join(each.name for each in state.places(place))
    if not known:
        raise click.ClickException("there is no cluster on this machine; `navarch up` makes one")
    raise click.ClickException(f"there is no cluster {place.name!r} on this machine; there is: {known} (--name)")


def existing(name: str, state_root: Path, run_root: Path) -> ClusterConfig:
    """Returns the cluster that is meant. Raises ClickException where its control plane is not on this machine."""
    from navarch.cluster import state

    node = nodes_here(name, state_root, run_root)[0]
    if found := state.load(node.layout):
        return found
    raise click.ClickException(
        f"this machine is only a node of {node.server}, and has no administrator; run this there"
    )


def _meant(anywhere: MachineLayout) -> str:
    """Names the cluster that the current context leads to, else the only one, else the default one."""
    from navarch.cluster import kubeconfig, state  # lazily: a cluster's processes are told which it is

    if current := kubeconfig.current(kubeconfig.merged_files()):
        if cluster := current.forked_from:
            raise click.ClickException(f"the current context is a fork's; for the cluster itself, say --name {cluster}")
        for config in state.all_clusters(anywhere):
            if current.leads_to(config):
                return config.name
    places = state.places(anywhere)
    return places[0].name if len(places) == 1 else DEFAULT_NAME


def locked(state_root: Path, say: Callable[[str], None]) -> AbstractContextManager[None]:
    from navarch.cluster import state

    return state.locked(state_root, lambda: say("Another `navarch up` or `down` is under way: waiting for it"))


@contextmanager
def explained() -> Generator[None]:
    """Turns what the machine or the API server refuses into the command's error."""
    import urllib.error

    from navarch.cluster.adminapi import message_of
    from navarch.host.platform import MissingError

    try:
        yield
    except (MissingError, ClusterError) as error:
        raise click.ClickException(printable(str(error))) from None
    except urllib.error.HTTPError as error:
        raise click.ClickException(printable(message_of(error))) from None
    except urllib.error.URLError as error:
        raise click.ClickException(f"the API server does not answer ({error.reason}); try: navarch status") from None


def judge_machine(place: MachineLayout, quiet: bool) -> None:
    """Ends the command where the machine cannot run a node, with every reason and remedy; warns of the rest."""
    from navarch.cluster import preflight

    found = preflight.judge(preflight.look(place))
    if hindrances := preflight.told(found):
        raise click.ClickException(hindrances)
    for finding in found:
        if not quiet:
            click.echo(f"  ! {finding.problem}; remedy: {finding.remedy}", err=True)


def access(name: str, state_root: Path, run_root: Path) -> Obj:
    """A kubeconfig with one context, of the cluster that is meant: the user's current one where that leads to a cluster of
    Navarch's, as kubectl would use it. Root may ask for any cluster, others for those that their own files have."""
    from navarch.cluster import kubeconfig, pki

    files = kubeconfig.merged_files()
    current = kubeconfig.current(files)
    if not name and current and current.is_navarch:
        return kubeconfig.only(files, current.name)
    try:
        config = existing(name, state_root, run_root)
        if context := kubeconfig.context_of(files, config):
            return kubeconfig.only(files, context.name)
        return kubeconfig.renamed(pki.admin_kubeconfig(config), kubeconfig.context_name(config))
    except PermissionError:
        entry = kubeconfig.name_of_context(name or DEFAULT_NAME)
        for context in kubeconfig.contexts(files):
            if context.cluster == entry:
                return kubeconfig.only(files, context.name)
        raise


def printable(text: str) -> str:
    """Returns what a cluster says, for a terminal: a container's last words could clear the screen, or type for its owner."""
    return _CONTROL.sub(lambda found: f"^{chr(ord(found[0]) ^ 0x40)}" if found[0] < "\x80" else "?", text)


def aligned(rows: Sequence[Sequence[str]]) -> list[str]:
    """Returns the lines of a table, for a terminal."""
    widths = [max(map(len, column)) for column in zip(*rows, strict=True)]
    return [printable("  ".join(map(str.ljust, row, widths)).rstrip().replace("\n", " ")) for row in rows]


def command_for(verb: str, cluster: str) -> str:
    """`navarch up`, say, as it is typed for a cluster."""
    return f"navarch {verb}" + (f" --name {cluster}" if cluster != DEFAULT_NAME else "")


def outdated_notice(cluster: str) -> str:
    """Returns the line for a cluster whose processes run other code than this command does."""
    remedy = command_for("upgrade apply", cluster)
    return f"Cluster {cluster} still runs other code than is installed now. To bring it up to date: {remedy}"


def needs_root(what: str) -> None:
    """Raises ClickException for an ordinary user."""
    from navarch.cluster.preflight import with_sudo

    if os.geteuid() != 0:
        raise click.ClickException(f"{what} needs root; run {with_sudo()}")


def quiet_option(function: F) -> F:
    """-q, --quiet."""
    return click.option("-q", "--quiet", is_flag=True, help="Say nothing but errors.")(function)


def output_option(function: F) -> F:
    """-o, --output of commands whose answer programs may want."""
    kinds = click.Choice(["text", "json"])
    return click.option("-o", "--output", type=kinds, default="text", show_default=True)(function)


class FeatureGates(click.ParamType[str]):
    """The value of --feature-gates, or (`versions`) of --runtime-config: looked at, and left as it is."""

    name = "NAME=true,..."

    def __init__(self, versions: bool = False) -> None:
        self._versions = versions

    def convert(self, value: str, param: click.Parameter | None, ctx: click.Context | None) -> str:
        """Takes what some release has; whether this one has it is judged once the release is known."""
        if not value:
            return value
        from navarch.api import features

        wrong = ""
        for release in releases.VERSIONS:
            try:
                features.parse("" if self._versions else value, value if self._versions else "", release)
                return value
            except ValueError as error:
                wrong = wrong or str(error)
        return self.fail(wrong, param, ctx)


def gate_option(function: F) -> F:
    """--feature-gates."""
    option = click.option("--feature-gates", type=FeatureGates(), default="", help="Alpha features that are to be on.")
    return option(function)


def feature_options(function: F) -> F:
    """--feature-gates and --runtime-config, of whoever runs an API server."""
    versions = FeatureGates(versions=True)
    option = click.option("--runtime-config", type=versions, default="", help="Alpha versions that are to be served.")
    return gate_option(option(function))


class KubernetesVersion(click.ParamType[str]):
    """The value of --kubernetes-version: a release, by whatever name people give it."""

    name = "VERSION"

    def convert(self, value: str, param: click.Parameter | None, ctx: click.Context | None) -> str:
        try:
            return releases.named(value)
        except ValueError as error:
            self.fail(str(error), param, ctx)

    def shell_complete(self, ctx: click.Context, param: click.Parameter, incomplete: str) -> list[CompletionItem]:
        from click.shell_completion import CompletionItem

        return [CompletionItem(release) for release in releases.VERSIONS if release.startswith(incomplete)]


def kubernetes_version_option(function: F) -> F:
    """--kubernetes-version, of whoever runs an API server, controllers or a scheduler."""
    return click.option(
        "--kubernetes-version",
        type=KubernetesVersion(),
        default=releases.DEFAULT,
        show_default=True,
        help=f"The release of Kubernetes that the API is of: {' or '.join(releases.VERSIONS)}.",
    )(function)


def component_options(name: str, port: int) -> Callable[[F], F]:
    """--kubeconfig, --leader-elect and --secure-port of a component that runs against an API server elsewhere."""

    def wrap(function: F) -> F:
        for option in (
            click.option(
                "--secure-port",
                type=int,
                default=port,
                show_default=True,
                help="Where its health and its metrics are (HTTPS); 0: nowhere.",
            ),
            click.option(
                "--leader-elect/--no-leader-elect",
                default=True,
                show_default=True,
                help="Of several, only the holder of the Lease acts.",
            ),
            click.option(
                "--kubeconfig",
                type=click.Path(exists=True, dir_okay=False, path_type=Path),
                envvar="KUBECONFIG",
                required=True,
                help=f"Where the API server is, and who this is (system:{name}, or an administrator).",
            ),
        ):
            function = option(function)
        return function

    return wrap


def agent_options(function: F) -> F:
    """--kubeconfig, --node-name and --node-ip of what runs on a node. The machine's own name and address are the defaults."""
    from navarch.host import hostname

    for option in (
        click.option(
            "--node-ip", default=hostname.node_ip, help="Where this node is reached. [default: its own address]"
        ),
        click.option(
            "--node-name",
            "--hostname-override",
            default=hostname.node_name,
            help="What the Node is called. [default: the host's name]",
        ),
        click.option(
            "--kubeconfig",
            type=click.Path(exists=True, dir_okay=False, path_type=Path),
            envvar="KUBECONFIG",
            required=True,
            help="Where the API server is, and who this is.",
        ),
    ):
        function = option(function)
    return function


api_processes_option = click.option(
    "--api-processes",
    type=click.IntRange(1, 64),
    default=1,
    show_default=True,
    help="How many processes answer API requests. Each can use one core, and keeps all objects in memory.",
)
