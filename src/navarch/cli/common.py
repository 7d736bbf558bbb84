"""Options and outcomes that several commands share."""

from __future__ import annotations

import os
import re
from collections.abc import Callable, Mapping
from pathlib import Path
from typing import Any, TypeVar

import click
from click.shell_completion import CompletionItem

from navarch.api import releases
from navarch.cluster import state
from navarch.cluster.config import DEFAULT_NAME, RUN_ROOT, STATE_ROOT, ClusterConfig
from navarch.cluster.data_format import FormatError
from navarch.machinery.types import Obj

_CONTROL = re.compile(r"[\x00-\x08\x0b-\x1f\x7f-\x9f]")
F = TypeVar("F", bound=Callable[..., Any])


def _cluster_names(ctx: click.Context, param: click.Parameter, incomplete: str) -> list[str]:
    roots = ctx.params.get("state_root") or STATE_ROOT, ctx.params.get("run_root") or RUN_ROOT
    try:
        return [config.name for config in state.all_clusters(*roots) if config.name.startswith(incomplete)]
    except (PermissionError, FormatError):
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


def existing(name: str, state_root: Path, run_root: Path) -> ClusterConfig:
    """The configuration of the cluster that is meant, or a clear way out."""
    if name and "/" not in name and (named := state.load(name, state_root, run_root)):
        return named  # whatever the folders of the others hold
    clusters = {config.name: config for config in state.all_clusters(state_root, run_root)}
    if found := clusters.get(name or _meant(clusters)):
        return found
    known = ", ".join(clusters)
    if not known:
        raise click.ClickException("there is no cluster on this machine; `navarch up` makes one")
    raise click.ClickException(
        f"there is no cluster {name or DEFAULT_NAME!r} on this machine; there is: {known} (--name)"
    )


def _meant(clusters: Mapping[str, ClusterConfig]) -> str:
    """The cluster that the current context leads to, else the default one, else the only one."""
    from navarch.cluster import kubeconfig  # lazily: a cluster's processes are told which it is

    if current := kubeconfig.current(kubeconfig.merged_files()):
        for name, config in clusters.items():
            if current.leads_to(config):
                return name
    return next(iter(clusters)) if len(clusters) == 1 else DEFAULT_NAME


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


def command_for(verb: str, cluster: str) -> str:
    """`navarch up`, say, as it is typed for a cluster."""
    return f"navarch {verb}" + (f" --name {cluster}" if cluster != DEFAULT_NAME else "")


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
