"""Reads and compares the YAML files that ConfigMaps of settings hold."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any, cast

from navarch.machinery.errors import StatusError
from navarch.machinery.trees import get
from navarch.machinery.types import Key, Obj

MAX_BYTES = 64 << 10
MAX_DEPTH = 4


def config_map(key: Key, field: str, tree: Obj, comment: str) -> Obj:
    import yaml

    text = "".join(f"# {line}\n" for line in comment.splitlines()) + yaml.safe_dump(tree)
    return {"apiVersion": "v1", "kind": "ConfigMap", "metadata": key._asdict(), "data": {field: text}}


def tree_of(obj: Obj, field: str, api_version: str, kind: str) -> Obj:
    """Returns the file in a field of a ConfigMap. Raises ValueError."""
    from navarch.machinery.yaml_text import parse_yaml

    text = get(obj, "data", field, default="").encode()
    if len(text) > MAX_BYTES:
        raise ValueError(f"it is longer than {MAX_BYTES} bytes")
    try:
        tree = parse_yaml(text)
    except StatusError as error:
        raise ValueError(error.message) from None
    if (get(tree, "apiVersion"), get(tree, "kind")) != (api_version, kind):
        raise ValueError(f"it must be a {kind} of {api_version}")
    return tree


def typed(tree: Obj, path: str, default: Any) -> Any:
    """Returns the value at a dotted path, which must be of the default's type. Raises ValueError."""
    value = get(tree, *path.split("."), default=default)
    if type(value) is not type(default):
        raise ValueError(f"{path} must be a value like {default!r}")
    return value


def differing(old: Obj, new: Obj) -> list[str]:
    """Returns the dotted paths at which two files differ. An empty value is as good as none."""
    before, after = dict(_leaves(old)), dict(_leaves(new))
    return sorted(path for path in before.keys() | after.keys() if before.get(path) != after.get(path))


def _leaves(tree: Obj, above: str = "") -> Iterator[tuple[str, Any]]:
    for name, value in tree.items():
        if isinstance(value, dict) and above.count(".") < MAX_DEPTH:
            yield from _leaves(cast(Obj, value), f"{above}{name}.")
        elif value and value != "0s":
            yield f"{above}{name}", value
