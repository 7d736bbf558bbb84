"""The order of an upgrade's steps, and the skew policy."""

from __future__ import annotations

import pytest

from navarch.cluster.upgrade.plan import Action, Observed, Part, refusal, steps


@pytest.mark.parametrize(
    ("plane", "kubelet", "release", "why"),
    [
        ("v1.36.2", "v1.34.0", "1.37", ""),
        ("v1.37.0", "v1.36.2-hollow", "1.36", ""),
        ("v1.36.2", "nonsense", "1.37", ""),
        ("v1.36.2", "v1.33.9", "1.37", "more than 3 releases behind"),
        ("v1.35.0", "v1.35.0", "1.37", "one minor release at a time"),
        ("v1.37.0", "v1.37.0", "1.36", "newer than an API server"),
        ("", "v1.36.2", "1.37", "not ready"),
    ],
)
def test_skew(plane: str, kubelet: str, release: str, why: str) -> None:
    said = refusal(Observed([Part("p", plane, is_here=False)], [Part("n", kubelet)]), release)
    assert why in said if why else not said


def test_what_is_out_of_service_is_finished_first() -> None:
    planes = [Part("done", "v1.37.0"), Part("up", "v1.36.2"), Part("down", "")]
    nodes = [Part("a", "", is_old=True), Part("b", "", is_held=True), Part("c", "")]
    assert [step.name for step in steps(Observed(planes, nodes), "1.37")] == ["down", "up", "b", "a"]


def test_joined_nodes_wait_for_all_control_planes() -> None:
    observed = Observed([Part("p", "v1.36.2", is_here=False)], [Part("n", "", is_old=True, is_here=False)])
    assert steps(observed, "1.37") == []
    assert steps(observed, "1.36") == [(Action.JOINED_NODE, "n")]
