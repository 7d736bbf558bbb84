"""navarch image"""

from __future__ import annotations

import json
import os
import pwd
import re
import shlex
import shutil
import signal
import sys
import tempfile
from collections.abc import Generator, Sequence
from contextlib import contextmanager, nullcontext
from dataclasses import asdict
from pathlib import Path
from typing import NamedTuple

import click

from navarch.cli.common import (
    aligned,
    cluster_options,
    existing,
    explained,
    needs_root,
    nodes_here,
    output_option,
    printable,
)
from navarch.cli.verbs import VerbGroup
from navarch.cluster import kubeconfig, processes, state
from navarch.cluster.adminapi import AdminApi
from navarch.cluster.config import ClusterConfig
from navarch.cluster.images import sources
from navarch.machinery.image_names import normalised, parse, short
from navarch.machinery.trees import get
from navarch.node import preload
from navarch.node.config import NodeConfig

ARCHIVE = re.compile(r"[./~].*|.*\.(tar|tgz|gz|bz2|xz)")
"""Words that mean a file, even if there is none."""


@click.group("image", cls=VerbGroup)
def command() -> None:
    """Build, load, list and remove images; run a registry."""


def _nodes(what: str, name: str, state_root: Path, run_root: Path) -> list[NodeConfig]:
    needs_root(what)
    os.umask(0o022)
    nodes = nodes_here(name, state_root, run_root)
    if not processes.process(nodes[0].layout, processes.CONTAINERD):
        raise click.ClickException(f"cluster {nodes[0].layout.name} does not run; `navarch up` starts it")
    return nodes


@contextmanager
def _tidy_if_ended() -> Generator[None]:
    """Lets `timeout` or a closed terminal end the command as Ctrl-C does: its archives go, and a build's step stops."""
    numbers = [each for each in (signal.SIGTERM, signal.SIGHUP) if signal.getsignal(each) == signal.SIG_DFL]
    for each in numbers:
        signal.signal(each, lambda number, _: sys.exit(128 + number))
    try:
        yield
    finally:
        for each in numbers:
            signal.signal(each, signal.SIG_DFL)


def _whole(image: str, hint: str) -> str:
    """Returns the whole name of an image that goes by a tag. Raises BadParameter."""
    try:
        if not parse(image).digest:
            return normalised(image)
    except ValueError:
        pass
    raise click.BadParameter(f"{image!r} is no name like my-app or my-app:1.0, in small letters", param_hint=hint)


def _load(nodes: Sequence[NodeConfig], file: Path, origin: str, what: str) -> list[str]:
    try:
        return preload.load_into_all([node.layout for node in nodes], file, origin)
    except (RuntimeError, OSError) as error:
        raise click.ClickException(printable(f"{what} could not be loaded: {error}")) from None


@contextmanager
def _received(source: str, folder: Path) -> Generator[Path]:
    """Yields a file with what comes through a pipe, which can be read only once."""
    if source == "-" and sys.stdin.isatty():
        raise click.UsageError("- reads an archive from a pipe: docker save my-app | navarch image load -")
    with click.open_file(source, "rb") as pipe, tempfile.NamedTemporaryFile(dir=folder, prefix=".image-") as file:
        shutil.copyfileobj(pipe, file, 1 << 20)
        file.flush()
        yield Path(file.name)


def _tell_of_other_machines(nodes: Sequence[NodeConfig]) -> None:
    try:
        others = sorted(AdminApi.of_node(nodes[0]).nodes().keys() - {node.name for node in nodes})
    except OSError:
        return
    if others:
        named = ", ".join(others[:3]) + (" and more" if others[3:] else "")
        click.echo(f"Nodes on other machines ({named}) do not have it; `navarch image registry` serves all.", err=True)


@command.command("load", short_help="Load an image from Docker, Podman, containerd or a file.")
@cluster_options
@click.option("--from", "kind", type=click.Choice(sources.KINDS), help="Look for a NAME only there.")
@click.argument("wanted", metavar="NAME|FILE|-...", nargs=-1, required=True)
def load(name: str, state_root: Path, run_root: Path, kind: str | None, wanted: tuple[str, ...]) -> None:
    """Load images into all of the cluster's nodes on this machine, so that pods need no registry for them.

    A NAME is looked for in Docker, then in Podman or buildah, then in other containerds. Behind sudo, your own images come
    before root's. A FILE is an OCI or docker archive.

    \b
    navarch image load my-app:1.0
    navarch image load my-app.tar
    ssh builder docker save my-app:1.0 | navarch image load -
    """
    nodes = _nodes("loading an image", name, state_root, run_root)
    click.get_current_context().with_resource(_tidy_if_ended())
    layout = nodes[0].layout
    for source in wanted:
        if source == "-" or (os.path.exists(source) and not os.path.isdir(source)):
            plain = source != "-" and os.path.isfile(source)
            with nullcontext(Path(source)) if plain else _received(source, layout.state) as file:
                loaded, told = _load(nodes, file, "archive", source), ""
        elif ARCHIVE.fullmatch(source):
            remedy = f"; to build it: navarch image build {source}" if os.path.isdir(source) else ""
            raise click.ClickException(f"{source} is no file{remedy}")
        else:
            _whole(source, "NAME")
            others = [place.containerd_socket for place in state.places(layout) if place.name != layout.name]
            with explained(), sources.saved(source, [kind] if kind else sources.KINDS, others) as (store, file):
                loaded, told = _load(nodes, file, store.kind, source), f" from {store.title}"
        for image in loaded:
            click.echo(f"loaded {image}{told}")
    _tell_of_other_machines(nodes)


@command.command("build", short_help="Build an image from a Dockerfile.")
@cluster_options
@click.option("-t", "--tag", metavar="NAME", help="The name of the image. [default: that of the folder]")
@click.option("-f", "--file", type=click.Path(exists=True, dir_okay=False, path_type=Path), help="The Dockerfile.")
@click.option("--build-arg", "arguments", metavar="NAME=VALUE", multiple=True, help="A value for an ARG.")
@click.option("--target", metavar="STAGE", help="The stage that becomes the image. [default: the last]")
@click.option("--no-cache", is_flag=True, help="Run every step anew.")
@click.option("-q", "--quiet", is_flag=True, help="Do not show the steps.")
@click.argument("folder", default=".", type=click.Path(exists=True, file_okay=False, resolve_path=True, path_type=Path))
def build(
    name: str, state_root: Path, run_root: Path, tag: str | None, file: Path | None, arguments: tuple[str, ...],
    target: str | None, no_cache: bool, quiet: bool, folder: Path,
) -> None:  # fmt: skip
    """Build the Dockerfile in a folder, and give the image to all of the cluster's nodes on this machine.

    It needs buildah, and no daemon. A name in the cluster's registry (localhost:5000/my-app) is pushed there instead.

    \b
    navarch image build examples/hello
    navarch image build . -t my-app:1.0 --build-arg VERSION=1.0
    """
    from navarch.cluster.images import registry
    from navarch.cluster.images.build import Build, builder

    image = _whole(tag or _label(folder.name), "--tag")
    file = file or next((path for each in ("Dockerfile", "Containerfile") if (path := folder / each).exists()), None)
    if file is None:
        raise click.ClickException(f"{folder} has no Dockerfile; -f names one elsewhere")
    nodes = _nodes("building an image", name, state_root, run_root)
    given = {each: os.environ[each] for each in arguments if each in os.environ}
    given |= dict(each.split("=", 1) for each in arguments if "=" in each)
    options = (*(["--target", target] if target else []), *(["--no-cache"] if no_cache else []))
    order = Build(context=folder, dockerfile=file.absolute(), image=image, arguments=given, options=options)
    with _tidy_if_ended(), explained(), builder(nodes[0].layout) as buildah:
        own = registry.current(AdminApi.of_node(nodes[0])) if image.startswith("localhost:") else None
        pushed = own is not None and parse(image).registry == own.name
        ports = buildah.build(order, lambda text: click.echo(text, err=True), quiet)
        if pushed:
            buildah.push_to_own_registry(image)
        else:
            _load(nodes, buildah.archive(image), "built", short(image))
            _tell_of_other_machines(nodes)
    where = "the cluster's registry" if pushed else "the node" if len(nodes) == 1 else f"{len(nodes)} nodes"
    kubectl = _kubectl_for(state.load(nodes[0].layout))
    if kubectl.elsewhere:
        where += f" of cluster {nodes[0].layout.name}.\nkubectl talks to another now ({kubectl.elsewhere}), so it needs --context"
    click.echo(f"{short(image)} is built, and is {'in' if pushed else 'on'} {where}. To run it:")
    click.echo(f"  {_how_to_run(nodes[0], kubectl, image, ports, pushed)}")


class _Kubectl(NamedTuple):
    """How the user's kubectl gets to a cluster."""

    command: str = "kubectl"
    namespace: str = "default"
    elsewhere: str = ""
    """The current context, where that leads to another cluster, such as a lesson's."""


def _kubectl_for(config: ClusterConfig | None) -> _Kubectl:
    files = kubeconfig.merged_files()
    if not config or not (context := kubeconfig.context_of(files, config)):
        return _Kubectl()
    namespace, current = context.namespace or "default", files["current-context"]
    if context.name == current:
        return _Kubectl(namespace=namespace)
    return _Kubectl(f"kubectl --context {shlex.quote(context.name)}", namespace, current)


def _label(text: str) -> str:
    """Makes a name that a Deployment and a Service may have."""
    return re.sub(r"[^a-z0-9]+", "-", text.lower()).lstrip("0123456789-")[:50].rstrip("-") or "app"


def _how_to_run(node: NodeConfig, kubectl: _Kubectl, image: str, ports: Sequence[int], pushed: bool) -> str:
    """Returns the command that restarts a Deployment of the image, or else one that creates it."""
    try:
        config = state.load(node.layout)
        deployments = AdminApi.of(config).get("/apis/apps/v1/deployments")["items"] if config else []
    except OSError:
        deployments = []
    spellings = {each for name in (image, short(image)) for each in (name, name.removesuffix(":latest"))}
    for deployment in deployments:
        containers, metadata = get(deployment, "spec", "template", "spec", "containers"), deployment["metadata"]
        if container := next((each for each in containers if each["image"] in spellings), None):
            if pushed and container["imagePullPolicy"] != "Always":
                return "# nodes keep what they have under this tag: build with a new one, then kubectl set image"
            namespace = f" -n {metadata['namespace']}" if metadata["namespace"] != kubectl.namespace else ""
            return f"{kubectl.command} rollout restart deployment/{metadata['name']}{namespace}"
    named, port = _label(parse(image).path.rpartition("/")[2]), f" --port={ports[0]}" if ports else ""
    return f"{kubectl.command} create deployment {named} --image={short(image).removesuffix(':latest')}{port}"


@command.command("ls", short_help="List the images that the nodes have.")
@cluster_options
@output_option
def ls(name: str, state_root: Path, run_root: Path, output: str) -> None:
    """List the images that the nodes have, where each came from, and the pods that use it.

    Nodes on other machines report their 50 largest images, without id and origin.
    """
    from navarch.cluster.images import inventory

    nodes = _nodes("listing images", name, state_root, run_root)
    with explained():
        images = inventory.survey(nodes)
    if output == "json":
        click.echo(json.dumps([asdict(each) for each in images], indent=2))
        return
    rows = [("IMAGE", "ID", "SIZE", "ORIGIN", "NODES", "PODS")]
    for each in images:
        shown = re.sub(r"@sha256:.*", ":<none>", short(each.name))
        id, size = each.id.removeprefix("sha256:")[:12] or "-", f"{each.size / 1e6:.1f} MB"
        rows.append((shown, id, size, each.origin or "-", str(len(each.nodes)), _some(each.pods) or "-"))
    click.echo("\n".join(aligned(rows)))


def _some(pods: Sequence[str]) -> str:
    return "".join(pods[:1]) + (f" and {len(pods) - 1} more" if pods[1:] else "")


@command.command("rm", short_help="Remove images from the nodes.")
@cluster_options
@click.option("-f", "--force", is_flag=True, help="Remove it even if pods use it. They run on.")
@click.argument("wanted", metavar="NAME|ID...", nargs=-1, required=True)
def rm(name: str, state_root: Path, run_root: Path, force: bool, wanted: tuple[str, ...]) -> None:
    """Remove images from all of the cluster's nodes on this machine."""
    from navarch.cluster.images import inventory

    nodes = _nodes("removing an image", name, state_root, run_root)
    with explained():
        images, names = [each for each in inventory.survey(nodes) if each.id], list[str]()
        for typed in wanted:
            if not (found := inventory.meant(typed, images)):
                raise click.ClickException(f"no node on this machine has {typed}; see: navarch image ls")
            if (pods := [pod for each in found for pod in each.pods]) and not force:
                raise click.ClickException(f"{typed} is used by pod {_some(pods)}; --force removes it nevertheless")
            names += [each.name for each in found]
        try:
            for node in nodes:
                inventory.remove(node.layout, names)
        except RuntimeError as error:
            raise click.ClickException(printable(str(error))) from None
    for removed in dict.fromkeys(names):
        click.echo(f"removed {removed}")


@command.command("registry", short_help="Turn the cluster's own registry on.")
@cluster_options
@click.option("--port", type=click.IntRange(1, 65535), help="The port in its name. [default: 5000 for a first cluster]")
@click.option("--user", "users", metavar="NAME", multiple=True, help="Let this user of the machine push, too.")
@click.option("--off", is_flag=True, help="Turn it off. Its images stay on the disk.")
def registry_(name: str, state_root: Path, run_root: Path, port: int | None, users: tuple[str, ...], off: bool) -> None:
    """Turn on a registry that you push to on this machine, and that all nodes pull from, on any machine.

    Root may push, and so may the user behind sudo. On the network, it answers only the cluster's nodes.

    \b
    navarch image registry
    docker push localhost:5000/my-app
    kubectl create deployment my-app --image=localhost:5000/my-app
    """
    from navarch.cluster.images import registry

    needs_root("the registry")
    config = existing(name, state_root, run_root)
    try:
        allowed = [each.pw_uid for each in (sources.user_behind_sudo(), *map(pwd.getpwnam, users)) if each]
    except KeyError:
        raise click.BadParameter(f"this machine has no such user: {', '.join(users)}", param_hint="--user") from None
    with explained():
        if off:
            registry.turn_off(config)
            click.echo(f"The registry is off. Its images stay in {config.layout.own_registry}.")
            return
        image = f"{registry.turn_on(config, port, allowed).name}/my-app"
    click.echo(
        f"The registry is {image.partition('/')[0]}, for this machine and for the pods of all nodes. For example:"
    )
    click.echo(f"  docker push {image}    # podman and buildah need --tls-verify=false")
    click.echo(f"  {_kubectl_for(config).command} create deployment my-app --image={image}")
