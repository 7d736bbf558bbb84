"""Compares our definitions of Gateway API with the published ones, and lets those take over."""

from __future__ import annotations

import asyncio
import json
import random
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import yaml
from tests.support.gateway_kinds import ACCEPTED, REFUSED, install, verdict

from navarch.api.gateway.bundle import definitions
from navarch.client.informer import InformerFactory
from navarch.client.resources import CUSTOM_RESOURCE_DEFINITIONS
from navarch.cluster.addons.definitions import DefinitionController, built_in, is_ours
from navarch.controlloop.loop import ControllerLoop
from navarch.machinery.types import Obj
from navarch.testing.inprocess import api_server, until

MUTATIONS = 3000
WORDS = "", "*", "/a/..", "192.0.2.1", "1h", "Exact", "RegularExpression", "HTTPS", "TLS", "TCP", "Hostname"
IMPLIED: list[Any] = [("minLength", 0), ("x-kubernetes-list-type", "atomic"), ("subresources", {})]


def read(folder: Path, *kinds: str) -> list[Obj]:
    files = sorted(folder.rglob("*.yaml"))
    return [
        each
        for file in files
        for each in yaml.load_all(file.read_text(), yaml.CSafeLoader)
        if each and each.get("kind") in kinds
    ]


def facts(value: Any, path: str) -> Iterator[str]:
    """Everything that a version says, but for its descriptions and its CEL."""
    for key, below in value.items():
        if key == "x-kubernetes-validations" or (key, below) in IMPLIED:
            continue
        if isinstance(below, dict):
            yield from facts(below, f"{path}.{key}")
        elif key != "description":
            yield f"{path}.{key}: {json.dumps(sorted(below) if key in ('enum', 'required') else below, sort_keys=True)}"


def served(bundle: list[Obj]) -> set[str]:
    return {
        fact
        for each in bundle
        for version in each["spec"]["versions"]
        if version["served"]
        for fact in facts(version, f"{each['metadata']['name']}/{version['name']}")
    }


def mutations(value: Any) -> Iterator[Any]:
    """The value with one thing left out, doubled or replaced."""
    if isinstance(value, dict):
        for key, below in value.items():
            yield {other: kept for other, kept in value.items() if other != key}
            yield from (value | {key: changed} for changed in mutations(below))
    elif isinstance(value, list):
        yield from ([], value + value[:1])
        for index, below in enumerate(value):
            yield from ([*value[:index], changed, *value[index + 1 :]] for changed in mutations(below))
    else:
        yield from WORDS if isinstance(value, str) else (-1, 0, 101, 65536)


async def verdicts(bundle: list[Obj], objects: list[Obj]) -> list[Obj | None]:
    async with api_server() as server:
        resources = await install(server.system, bundle)
        return [await verdict(server.system, resources[obj["kind"]], obj) for obj in objects]


async def take_over(published: list[Obj]) -> None:
    async with api_server() as server:
        client, ours = server.system, built_in()
        informers = InformerFactory(client, server.world)
        loop = ControllerLoop(DefinitionController(ours, server.world), client, informers, server.world, concurrency=1)
        informers.start()
        await loop.start()

        async def are_disowned() -> bool:
            found = [await client.get(CUSTOM_RESOURCE_DEFINITIONS, each["metadata"]["name"]) for each in ours]
            return not any("f:versions" in str(each["metadata"]) for each in found)

        await until("ours are there", are_disowned)
        for each in published:
            name = each["metadata"]["name"]
            assert not is_ours(
                await client.patch(CUSTOM_RESOURCE_DEFINITIONS, name, each, type="apply", field_manager="theirs")
            )
        await loop.stop()
        await informers.stop()


async def main(checkout: Path) -> bool:
    ours, published = definitions(), read(checkout / "config/crd/standard", "CustomResourceDefinition")
    kinds = [each["spec"]["names"]["kind"] for each in published]
    given = [
        *ACCEPTED,
        *REFUSED,
        *read(checkout / "examples", *kinds),
        *read(checkout / "hack/invalid-examples", *kinds),
    ]
    mutated = [obj | {"spec": spec} for obj in given for spec in mutations(obj.get("spec", {}))]
    objects = given + random.Random(0).sample(mutated, MUTATIONS)
    mine, theirs = await verdicts(ours, objects), await verdicts(published, objects)
    differences = [obj for obj, a, b in zip(objects, mine, theirs, strict=True) if a != b]
    unshared = sorted(served(ours) ^ served(published))
    print(
        f"- Types, bounds, patterns, defaults and columns: {len(served(published))}, of which {len(unshared)} differ."
    )
    print(
        f"- Objects: {len(given)} and {MUTATIONS} mutations; {theirs.count(None)} invalid, {len(differences)} differ."
    )
    for difference in (*unshared[:10], *differences[:10]):
        print(f"  - `{difference}`")
    for channel in ("standard", "experimental"):
        await take_over(read(checkout / "config/crd" / channel, "CustomResourceDefinition"))
        print(f"- The {channel} channel applies over ours, server-side, without conflict.")
    return bool(unshared or differences)


if __name__ == "__main__":
    sys.exit(asyncio.run(main(Path(sys.argv[1]))))
