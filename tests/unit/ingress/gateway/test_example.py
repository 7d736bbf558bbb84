"""One Gateway with nearly everything: as it is, and with each of its fields spoilt in turn."""

import dataclasses
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
import yaml
from tests.support.gateways import AUTHORITY, caches, route, rule_for, translated

from navarch.ingress.envoy.resources import Translator
from navarch.ingress.gateway.gateway_status import reach, statuses
from navarch.ingress.gateway.references import ROUTES, Reader
from navarch.ingress.gateway.route_status import policy_entries, route_entries
from navarch.ingress.model import Proxy
from navarch.machinery.types import Key

HERE = Path(__file__).parent
OBJECTS = yaml.safe_load((HERE / "objects.yaml").read_text())


def plain(value: Any) -> Any:
    """Returns a part of the model without its defaults and its keys."""
    if dataclasses.is_dataclass(value):
        fields = [each for each in dataclasses.fields(value) if each.repr and getattr(value, each.name) != each.default]
        return {each.name: plain(getattr(value, each.name)) for each in fields}
    if isinstance(value, tuple):
        return [plain(each) for each in value]
    return "AUTHORITY" if value == AUTHORITY.pem.decode() else value


def spoilt(value: Any) -> Iterator[Any]:
    yield from (None, -1, "\n", [[]], {"a": 1})
    if isinstance(value, dict):
        for name, each in value.items():
            yield {key: kept for key, kept in value.items() if key != name}
            yield from (value | {name: bad} for bad in spoilt(each))
    elif isinstance(value, list):
        for index, each in enumerate(value):
            yield from ([*value[:index], bad, *value[index + 1 :]] for bad in spoilt(each))


def test_the_model_is_that_of_the_golden_file() -> None:
    assert plain(translated(*OBJECTS).listeners) == yaml.safe_load((HERE / "model.yaml").read_text())


@pytest.mark.parametrize("index", range(len(OBJECTS)), ids=[each["kind"] for each in OBJECTS])
def test_an_object_of_any_shape_harms_no_other_route(index: int) -> None:
    neighbour = route({"matches": [{"path": {"value": "/mine"}}]}, name="neighbour")
    objects, kind = list(OBJECTS), OBJECTS[index]["kind"]
    for spec in spoilt(OBJECTS[index]["spec"]):
        objects[index] = OBJECTS[index] | {"spec": spec}
        made, reader = translated(*objects, neighbour), Reader(caches(*objects))
        Translator().translate(Proxy(key=Key("a", "b"), listeners=made.listeners))
        statuses(objects[0], [objects[1]], made, reach(objects[0], [], ready=True, problem=""), 0)
        policy_entries(reader, objects[-1])
        if kind in ROUTES:
            route_entries(reader, kind, objects[index])
        if kind != "Gateway":
            assert rule_for(made, path="/mine").source.name == "neighbour", spec
