"""Builds our own CustomResourceDefinitions: parts of schemas, columns, and the definition around them."""

from __future__ import annotations

from collections.abc import Sequence

from navarch.machinery.types import Obj

TEXT: Obj = {"type": "string"}
SET: Obj = {"x-kubernetes-list-type": "set"}
AGE: Obj = {"name": "Age", "type": "date", "jsonPath": ".metadata.creationTimestamp"}
APPROVAL = "api-approved.kubernetes.io"


def _given(**keywords: object) -> Obj:
    return {name: value for name, value in keywords.items() if value}


def record(description: str, required: Sequence[str] = (), /, **properties: Obj) -> Obj:
    return _given(type="object", description=description, properties=properties, required=list(required))


def array(description: str, items: Obj, most: int, least: int = 0, key: str = "") -> Obj:
    """A list. With a `key`, that field tells the items apart, and server-side apply merges by it."""
    schema = _given(type="array", description=description, items=items, minItems=least, maxItems=most)
    return schema | {"x-kubernetes-list-type": "map", "x-kubernetes-list-map-keys": [key]} if key else schema


def mapping(description: str, values: Obj, most: int) -> Obj:
    return _given(type="object", description=description, additionalProperties=values, maxProperties=most)


def text(description: str, most: int, pattern: str = "", least: int = 1) -> Obj:
    return _given(type="string", description=description, minLength=least, maxLength=most, pattern=pattern)


def number(description: str, least: int | None = None, most: int | None = None) -> Obj:
    bounds = {name: bound for name, bound in (("minimum", least), ("maximum", most)) if bound is not None}
    return {"type": "integer", "format": "int32", "description": description, **bounds}


def port_number(description: str) -> Obj:
    return number(description, 1, 65535)


def word(description: str, *words: str) -> Obj:
    return TEXT | {"description": description, "enum": list(words)}


def default(value: object, schema: Obj) -> Obj:
    return schema | {"default": value}


def checked(schema: Obj, rule: str, message: str) -> Obj:
    """Adds a rule in CEL to those that the schema has."""
    earlier = schema.get("x-kubernetes-validations", ())
    return schema | {"x-kubernetes-validations": [*earlier, {"rule": rule, "message": message}]}


def selector(description: str, operator: Obj = TEXT) -> Obj:
    values = {"type": "array", "items": TEXT}
    expression = record("A condition on one label.", ["key", "operator"], key=TEXT, operator=operator, values=values)
    return record(
        f"{description} An empty selector selects all.",
        matchLabels={"type": "object", "additionalProperties": TEXT},
        matchExpressions={"type": "array", "items": expression},
    ) | {"x-kubernetes-map-type": "atomic"}


def root(description: str, **parts: Obj) -> Obj:
    """The schema of a whole object, from its spec and perhaps its status."""
    return record(description, ["spec"], apiVersion=TEXT, kind=TEXT, metadata={"type": "object"}, **parts)


def column(name: str, path: str) -> Obj:
    return {"name": name, "type": "string", "jsonPath": path}


def custom_resource(
    group: str,
    names: Obj,
    schema: Obj,
    *,
    versions: Sequence[str],
    columns: Sequence[Obj],
    scope: str,
    annotations: Obj,
) -> Obj:
    """A definition whose versions all have one schema. The first of them is stored."""
    shared: Obj = {"served": True, "schema": {"openAPIV3Schema": schema}, "additionalPrinterColumns": list(columns)}
    if "status" in schema["properties"]:
        shared["subresources"] = {"status": {}}
    served = [{"name": name, "storage": name == versions[0], **shared} for name in versions]
    return {
        "apiVersion": "apiextensions.k8s.io/v1",
        "kind": "CustomResourceDefinition",
        "metadata": {"name": f"{names['plural']}.{group}", "annotations": annotations},
        "spec": {"group": group, "scope": scope, "names": names, "versions": served},
    }
