"""Whatever a parameter names is judged, or leaves the call's resource unknown: for every operation in the services' models."""

from __future__ import annotations

from typing import Any

import pytest
from moto.core.utils import get_service_model

from navarch.awslocal.identity import naming
from navarch.awslocal.identity.actions import RULES, Asked, needs
from navarch.awslocal.interface import ACCOUNT


def filled(shape: Any, path: naming.Path, text: str) -> Any:
    if shape.type_name == "list":
        return [filled(shape.member, path, text)]
    if path:
        return {path[0]: filled(shape.members[path[0]], path[1:], text)}
    return {text: []} if shape.type_name == "map" else text


def found(kind: str, name: str) -> str | None:
    return None if kind == "policy" else f"arn:aws:any:us-east-1:{ACCOUNT}:{kind}/{name}"


@pytest.mark.parametrize("service", sorted(RULES.keys() - {"ssm", "sns"}))
def test_no_parameter_names_a_resource_unseen(service: str) -> None:
    model: Any = get_service_model(service)
    unseen, tried = list[str](), 0
    for operation in model.operation_names:
        shape: Any = model.operation_model(operation).input_shape
        paths = list(naming.naming(shape))
        usual = {p[0]: filled(shape, p, "usual")[p[0]] for p in paths if len(p) == 1 and p[0] in shape.required_members}
        for path in paths:
            if naming.is_no_resource(service, operation, path):
                continue
            text = f"arn:aws:{service}:us-east-1:{ACCOUNT}:table/other" if path[-1].endswith("Arn") else "other"
            asked = needs(Asked(service, operation, "us-east-1", usual | filled(shape, path, text), found))
            tried += 1
            if not any(each.resource is None or "other" in f"{each.resource} {each.context}" for each in asked):
                unseen.append(f"{operation}:{'.'.join(path)}")
    assert tried > 10
    assert unseen == []
