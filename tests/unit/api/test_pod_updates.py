"""What an update of a pod may not change."""

from __future__ import annotations

from collections.abc import Callable

import pytest

from navarch.api.core import pod
from navarch.machinery.errors import FieldErrors
from navarch.machinery.types import Obj

PROFILE = "container.apparmor.security.beta.kubernetes.io/app"


@pytest.mark.parametrize("validate", [pod.validate_update, pod.validate_status_update])
@pytest.mark.parametrize(
    ("before", "after", "refused"),
    [
        ({}, {PROFILE: ""}, True),
        ({PROFILE: "runtime/default"}, {PROFILE: "unconfined"}, True),
        ({PROFILE: "runtime/default"}, {}, True),
        ({PROFILE: "runtime/default"}, {PROFILE: "runtime/default", "other": "a"}, False),
    ],
)
def test_app_armor_annotations_stay(
    validate: Callable[[Obj, Obj, FieldErrors], None], before: Obj, after: Obj, refused: bool
) -> None:
    new, old = ({"metadata": {"annotations": each}, "spec": {"containers": []}} for each in (after, before))
    validate(new, old, errs := FieldErrors())
    assert bool(errs) == refused
