"""Which class an Ingress belongs to, for all controllers that serve Ingresses."""

from __future__ import annotations

from collections.abc import Iterable

from navarch.api.objects import annotations_of
from navarch.machinery.types import Obj, key_of

_IS_DEFAULT = "ingressclass.kubernetes.io/is-default-class"


def class_name(ingress: Obj) -> str:
    return ingress["spec"].get("ingressClassName") or annotations_of(ingress).get("kubernetes.io/ingress.class", "")


def default_class(classes: Iterable[Obj]) -> str:
    """Returns the class of Ingresses that name none: the newest default one; "" where there is none."""
    defaults = [each for each in sorted(classes, key=key_of) if annotations_of(each).get(_IS_DEFAULT) == "true"]
    default = max(defaults, key=lambda each: each["metadata"]["creationTimestamp"], default=None)
    return key_of(default).name if default else ""
