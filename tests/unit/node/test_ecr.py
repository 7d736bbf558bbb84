"""The names under which a node knows the box's registry."""

from pathlib import Path

import pytest

from navarch.cloud.aws.spec import AwsSpec
from navarch.node import ecr, preload
from navarch.node.layout import MachineLayout


def test_the_box_is_no_mirror_for_which_up_would_wait(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    for name in ("HTTPS_PROXY", "https_proxy", "HTTP_PROXY", "http_proxy"):
        monkeypatch.delenv(name, raising=False)
    layout = MachineLayout(state_root=tmp_path)
    ecr.lead_to_box(AwsSpec(region="us-east-1", cluster="a", endpoint="http://127.0.0.1:4566"), layout)
    assert list(layout.registries.iterdir()) and not preload._other_ways(layout)
    (layout.registries / "docker.io").mkdir()
    assert preload._other_ways(layout)
