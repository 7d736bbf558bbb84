"""Says which images the nodes have and who uses them, and removes them."""

from __future__ import annotations

import asyncio
from collections.abc import Collection, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field

from navarch.api.objects import is_terminal
from navarch.api.well_known import ENVOY_IMAGE
from navarch.cluster.adminapi import AdminApi
from navarch.cluster.errors import ClusterError
from navarch.kubelet.cri import CriError, connect
from navarch.machinery.image_names import normalised, short
from navarch.machinery.trees import get
from navarch.machinery.types import Obj, key_of
from navarch.node import preload, runtime
from navarch.node.config import NodeConfig
from navarch.node.layout import MachineLayout

KINDS_OF_CONTAINERS = "container", "initContainer", "ephemeralContainer"


@dataclass(slots=True, kw_only=True)
class Listed:
    """One name of one image. An image that has lost its tag goes by its digest."""

    name: str
    id: str
    """Empty where only other machines have it."""
    size: int
    origin: str
    nodes: list[str] = field(default_factory=list[str])
    pods: list[str] = field(default_factory=list[str])


def survey(here: Sequence[NodeConfig]) -> list[Listed]:
    """Asks the runtimes on this machine, and the API about pods and other nodes. Raises ClusterError and OSError."""
    api = AdminApi.of_node(here[0])
    nodes, pods = (api.request("GET", f"/api/v1/{plural}")["items"] for plural in ("nodes", "pods"))
    held = {node.name: asyncio.run(_images(node.layout)) for node in here}
    for node in nodes:
        held.setdefault(node["metadata"]["name"], [*map(_as_reported, get(node, "status", "images") or ())])
    return listed(held, preload.origins(here[0].layout), pods)


async def _images(layout: MachineLayout) -> list[Obj]:
    async with connect(layout.containerd_socket) as cri:
        try:
            return await cri.images()
        except CriError as error:
            raise ClusterError(
                f"node {layout.number}'s runtime does not answer ({error}); try: navarch status"
            ) from None


def _as_reported(image: Obj) -> Obj:
    names: list[str] = image.get("names") or []
    tags, digests = [name for name in names if "@" not in name], [name for name in names if "@" in name]
    return {"repo_tags": tags, "repo_digests": digests, "size": image.get("sizeBytes", 0)}


def listed(held: Mapping[str, Sequence[Obj]], origins: Mapping[str, str], pods: Sequence[Obj]) -> list[Listed]:
    """Makes the list from each node's images, as the CRI has them. Nodes that tell ids must come first in `held`."""
    users = _users(pods)
    found: dict[tuple[str, str], Listed] = {}
    for node, images in held.items():
        for image in images:
            id, digests = image.get("id", ""), image.get("repo_digests") or list[str]()
            marks = [each for each in (id, *digests) if each]
            tags: list[str] = image.get("repo_tags") or []
            for name in tags or digests[:1] or marks:
                known = next((found[name, mark] for mark in marks if (name, mark) in found), None)
                origin = _origin(name, origins) if id else ""
                entry = known or Listed(name=name, id=id, size=image.get("size", 0), origin=origin)
                found |= {(name, mark): entry for mark in marks or [""]}
                entry.nodes.append(node)
                using = (user for each in (name, *marks) for user in users.get((node, each), ()))
                entry.pods = sorted({*entry.pods, *(who for who, asked in using if asked == name or asked not in tags)})
    return sorted(
        {(each.name, each.nodes[0]): each for each in found.values()}.values(), key=lambda each: short(each.name)
    )


def _origin(name: str, origins: Mapping[str, str]) -> str:
    if name in (runtime.PAUSE_IMAGE, ENVOY_IMAGE):
        return "navarch"
    if name in origins:
        return origins[name] or "archive"
    return "" if "@" in name or name.startswith("sha256:") else "pulled"


def _users(pods: Sequence[Obj]) -> dict[tuple[str, str], set[tuple[str, str]]]:
    """Returns, by node and image, the pods that use it, each with the name that it asked for."""
    users: dict[tuple[str, str], set[tuple[str, str]]] = {}
    for pod in pods:
        for used, asked in _used(pod):
            users.setdefault((pod["spec"].get("nodeName", ""), used), set()).add((str(key_of(pod)), asked))
    return users


def _used(pod: Obj) -> Iterator[tuple[str, str]]:
    """Yields the image that each container runs, and the name that it asks for. Before its start, both are that name."""
    if is_terminal(pod):
        return
    for kind in KINDS_OF_CONTAINERS:
        running = {each["name"]: each.get("imageID") for each in get(pod, "status", f"{kind}Statuses") or ()}
        for container in pod["spec"].get(f"{kind}s") or ():
            with suppress(ValueError):
                asked = normalised(container.get("image", ""))
                yield running.get(container["name"]) or asked, asked


def meant(typed: str, images: Sequence[Listed]) -> list[Listed]:
    """Picks the images that have a name, or whose id begins so."""
    with suppress(ValueError):
        if named := [each for each in images if each.name == normalised(typed)]:
            return named
    begin = f"sha256:{typed.removeprefix('sha256:')}"
    return [each for each in images if each.id.startswith(begin)] if len(begin) >= len("sha256:") + 6 else []


def remove(layout: MachineLayout, names: Collection[str]) -> None:
    """Takes names from a node's images, and removes those that have no other tag. Raises RuntimeError and OSError."""
    for image in asyncio.run(_images(layout)):
        tags: list[str] = image.get("repo_tags") or []
        every = [image["id"], *tags, *image.get("repo_digests", ())]
        if going := [name for name in every if name in names]:
            runtime.ctr(layout, "images", "remove", "--sync", *(going if set(tags) - set(going) else every))
    preload.remember(layout, {}, removed=names)
