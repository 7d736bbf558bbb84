"""ReferenceGrant: lets objects of other namespaces refer to objects of this one."""

from __future__ import annotations

from navarch.api.apiextensions.builders import array, record, root
from navarch.api.gateway.common import API_GROUP, KIND_NAME, NAME, NAMESPACE, define
from navarch.machinery.types import Obj


def definition() -> Obj:
    kind = {"group": API_GROUP, "kind": KIND_NAME}
    source = record(
        "The objects of one kind in one namespace.",
        [*kind, "namespace"],
        **kind,
        namespace=NAMESPACE | {"description": "Their namespace."},
    )
    target = record("One object, or without a name all of its kind.", [*kind], **kind, name=NAME)
    ends = {"from": array("Who may refer.", source, 16, least=1), "to": array("To what.", target, 16, least=1)}
    spec = record("Each of `from` may refer to each of `to`.", [*ends], **ends)
    schema = root("Allows references from other namespaces into this one.", spec=spec)
    return define("ReferenceGrant", "referencegrants", schema, short="refgrant", versions=("v1beta1", "v1"))
