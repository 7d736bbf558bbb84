"""Defines what the kinds of Gateway API share: names, references, conditions, and the frame of their definitions."""

from __future__ import annotations

from collections.abc import Sequence

from navarch.api.apiextensions.builders import (
    AGE,
    APPROVAL,
    TEXT,
    array,
    checked,
    column,
    custom_resource,
    default,
    mapping,
    number,
    port_number,
    record,
    text,
    word,
)
from navarch.machinery.types import Obj

GROUP = "gateway.networking.k8s.io"
BUNDLE_VERSION = "v1.6.1"

LABEL = "[a-z0-9]([-a-z0-9]*[a-z0-9])?"
DOMAIN = rf"{LABEL}(\.{LABEL})*"
WILDCARD_DOMAIN = rf"^(\*\.)?{DOMAIN}$"
DOMAIN_AND_PATH = rf"{DOMAIN}\/[A-Za-z0-9\/\-._~%!$&'()*+,;=:]+"
LABEL_NAME = "([A-Za-z0-9][-A-Za-z0-9_.]{0,61})?[A-Za-z0-9]"
LABEL_VALUE = "(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])"

API_GROUP = text("The API group. That of Services and Secrets is empty.", 253, f"^$|^{DOMAIN}$", least=0)
KIND_NAME = text("The kind.", 63, "^[a-zA-Z]([-a-zA-Z0-9]*[a-zA-Z0-9])?$")
NAME = text("The object's name.", 253)
NAMESPACE = text("The namespace. Where it is left out, it is that of this object.", 63, f"^{LABEL}$")
HOSTNAME = text("A host's name. `*.` in front stands for one or more labels.", 253, WILDCARD_DOMAIN)
CONTROLLER = text("The controller, as a domain and a path.", 253, f"^{DOMAIN_AND_PATH}$")
OPTIONS = mapping("Settings of TLS that only some controllers know.", text("", 4096, least=0), 16)


def domain(description: str) -> Obj:
    return text(description, 253, f"^{DOMAIN}$")


def reference(description: str, **more: Obj) -> Obj:
    """A reference that must name its group and kind."""
    return record(description, ["group", "kind", "name"], group=API_GROUP, kind=KIND_NAME, name=NAME, **more)


def reference_to(group: str, kind: str, description: str, **more: Obj) -> Obj:
    """A reference, perhaps into another namespace, that means this kind unless it names another."""
    usual = {"group": default(group, API_GROUP), "kind": default(kind, KIND_NAME)}
    return record(description, ["name"], **usual, name=NAME, namespace=NAMESPACE, **more)


def union(description: str, **members: tuple[str, Obj]) -> Obj:
    """An object whose `type` says which one of its fields is set. `members` has the field and its schema by type."""
    schema = record(description, ["type"], type=word("Which field is set.", *members), **dict(members.values()))
    for name, (field, _) in members.items():
        schema = checked(
            schema,
            f"has(self.{field}) == (self.type == '{name}')",
            f"give {field} if the type is {name}, and only then",
        )
    return schema


def same(field: str) -> str:
    """CEL for: `a` and `b` both lack the field, or have it with one value."""
    return f"(has(a.{field}) ? has(b.{field}) && a.{field} == b.{field} : !has(b.{field}))"


def distinct(references: Obj) -> Obj:
    """Lets a list name an object twice only for different sections of it."""
    same_object = "a.name == b.name && a.kind == b.kind && a.group == b.group"
    if "namespace" in references["items"]["properties"]:
        same_object += f" && {same('__namespace__')}"
    overlap = "!has(a.sectionName) || !has(b.sectionName) || a.sectionName == b.sectionName"
    return checked(
        references,
        f"self.all(a, self.exists_one(b, {same_object} && ({overlap})))",
        "references to one object must each have a sectionName of their own",
    )


def conditions(least: int = 0) -> Obj:
    condition = record(
        "One observation.",
        ["type", "status", "reason", "message", "lastTransitionTime"],
        type=text("What was looked at.", 316, f"^({DOMAIN}/)?{LABEL_VALUE}$", least=0),
        status=word("Whether it holds.", "True", "False", "Unknown"),
        reason=text("Why, for programs.", 1024, "^[A-Za-z]([A-Za-z0-9_,:]*[A-Za-z0-9_])?$"),
        message=text("Why, for people.", 32768, least=0),
        lastTransitionTime=TEXT | {"description": "When the status last changed.", "format": "date-time"},
        observedGeneration=number("The generation that was looked at.", 0) | {"format": "int64"},
    )
    return array("What the controller has found.", condition, 8, least, key="type")


def pending_status(*types: str, **fields: Obj) -> Obj:
    """A status whose conditions are unknown until a controller writes them."""
    unknown = {"status": "Unknown", "reason": "Pending", "message": "Waiting for controller"}
    pending = [{"type": name, "lastTransitionTime": "1970-01-01T00:00:00Z", **unknown} for name in types]
    status = record("What the controller reports.", conditions=default(pending, conditions()), **fields)
    return default({"conditions": pending}, status)


def parent() -> Obj:
    return reference_to(
        GROUP,
        "Gateway",
        "A Gateway or a ListenerSet.",
        sectionName=domain("Only the listener of this name."),
        port=port_number("Only the listeners on this port."),
    )


def status_by_parent(list_field: str, parent_field: str, most: int) -> Obj:
    fields = {parent_field: parent(), "controllerName": CONTROLLER, "conditions": conditions(least=1)}
    reports = array("One report for each Gateway.", record("What one controller says.", list(fields), **fields), most)
    return record("What controllers report.", [list_field], **{list_field: reports})


def condition_column(name: str) -> Obj:
    return column(name, f'.status.conditions[?(@.type=="{name}")].status')


def define(
    kind: str,
    plural: str,
    schema: Obj,
    *,
    short: str = "",
    versions: Sequence[str] = ("v1",),
    columns: Sequence[Obj] = (AGE,),
    scope: str = "Namespaced",
) -> Obj:
    names: Obj = {"kind": kind, "plural": plural, "categories": ["gateway-api"]}
    if short:
        names["shortNames"] = [short]
    annotations = {
        APPROVAL: "https://github.com/kubernetes-sigs/gateway-api/pull/4530",
        f"{GROUP}/bundle-version": BUNDLE_VERSION,
        f"{GROUP}/channel": "standard",
    }
    return custom_resource(
        GROUP, names, schema, versions=versions, columns=columns, scope=scope, annotations=annotations
    )
