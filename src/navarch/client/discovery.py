"""The names by which people call resources, from the API's aggregated discovery."""

from __future__ import annotations

from collections.abc import Iterator
from typing import NamedTuple

from navarch.client.interface import Resource
from navarch.machinery.types import Obj

AGGREGATED = "application/json;g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList"
ROOTS = ("/api", "/apis")


class Served(NamedTuple):
    resource: Resource
    kind: str
    short_names: tuple[str, ...]
    """The plural, the singular, the kind and the abbreviations, in lower case."""

    def names(self) -> Iterator[str]:
        """Yields all that kubectl takes for it: each short name, also with its group, and with version and group."""
        group, version = self.resource.group, self.resource.version
        for name in self.short_names:
            yield from (name, f"{name}.{group}", f"{name}.{version}.{group}")


def served_in(answer: Obj) -> Iterator[Served]:
    """Yields the resources of an APIGroupDiscoveryList; a group's preferred version comes first."""
    for group in answer.get("items") or ():
        for version in group.get("versions") or ():
            for entry in version.get("resources") or ():
                namespaced, kind = entry["scope"] == "Namespaced", (entry.get("responseKind") or {}).get("kind", "")
                resource = Resource(
                    group["metadata"].get("name", ""), version["version"], entry["resource"], namespaced
                )
                names = (entry.get("singularResource"), entry["resource"], kind, *(entry.get("shortNames") or ()))
                yield Served(resource, kind, tuple(dict.fromkeys(name.lower() for name in names if name)))
