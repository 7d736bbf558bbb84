"""AWS's models, read lean, say what they say to botocore and to moto."""

from __future__ import annotations

import json
from collections.abc import Callable
from typing import Any

import botocore.loaders
import moto.core.loaders
import pytest

from navarch.cloud.aws import models


def plain(model: Any) -> Any:
    def undocumented(value: dict[str, Any]) -> dict[str, Any]:
        return value | ({"documentation": ""} if isinstance(value.get("documentation"), str) else {})

    return json.loads(json.dumps(model), object_hook=undocumented)


@pytest.mark.parametrize("make", [botocore.loaders.create_loader, moto.core.loaders.create_loader])
def test_a_model_has_all_but_its_documentation_and_stays_packed(make: Callable[[], Any]) -> None:
    usual, lean = make(), make()
    models.read_lean(lean)
    for kind in ("service-2", "endpoint-rule-set-1"):  # both have extras for S3
        assert plain(lean.load_service_model("s3", kind)) == plain(usual.load_service_model("s3", kind))
    assert plain(lean.load_data("endpoints")) == plain(usual.load_data("endpoints"))
    shapes = lean.load_service_model("s3", "service-2")["shapes"]
    assert shapes["Bucket"]["documentation"] == ""
    assert shapes["Bucket"] is not shapes["Bucket"]
    assert dict(shapes)["Bucket"] == shapes.get("Bucket") == shapes["Bucket"]
