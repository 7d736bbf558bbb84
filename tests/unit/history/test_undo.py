"""What an undo makes of an object."""

from __future__ import annotations

import pytest

from navarch.api.schemas import schema
from navarch.history.diff import LAST_APPLIED, unified
from navarch.history.undo import Edit, undo
from navarch.machinery.types import Obj

POD = schema("io.k8s.api.core.v1.Pod")
KOPF = "kopf.zalando.org/last-handled-configuration"


def pod(containers: str | None, **labels: str) -> Obj | None:
    """Makes a pod from words like `a1`: container a, with image 1."""
    if containers is None:
        return None
    spec = {"containers": [{"name": word[0], "image": word[1]} for word in containers.split()]}
    metadata = {"name": "p", **({"labels": labels} if labels else {})}
    return {"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": spec}


@pytest.mark.parametrize(
    ("before", "after", "current", "wanted", "conflict"),
    [
        ("a1", "a2", "b1 a2", "b1 a1", ""),
        ("a1 b1 c1", "a1 c1", "a1 c2 d1", "a1 b1 c2 d1", ""),
        ("a1", "a1 b1", "a2 b1", "a2", ""),
        ("a1 b1", "b1 a1", "b2 a1", "a1 b2", ""),
        ("a1 b1", "a2 b1", "b1 a2", "b1 a1", ""),
        ("a1", "a2", "a1", "a1", ""),
        ("a1 b1", "a2 b2", "a3 b2", "a3 b1", '.spec.containers[name="a"].image was changed again since'),
        ("a1", "a1 b1", "a1 b2", "a1 b2", '.spec.containers[name="b"] was changed again since'),
        ("a1 b1", "a1 b2", "a1", "a1", '.spec.containers[name="b"] was changed again since'),
        ("a1", "a2", "a2 a3", "a2 a3", ".spec.containers was changed again since"),
        (None, "a1", "a1", None, ""),
        ("a1", None, None, "a1", ""),
        ("a1", None, "a2", "a2", "it was created again since"),
        ("a1", "a2", None, None, "it was deleted since"),
    ],
)
def test_only_the_change_is_taken_back(
    before: str | None, after: str | None, current: str | None, wanted: str | None, conflict: str
) -> None:
    assert undo([Edit(pod(before), pod(after))], pod(current), POD) == (pod(wanted), [conflict] if conflict else [])


def test_the_first_label_goes_and_a_later_one_stays() -> None:
    assert undo([Edit(pod("a1"), pod("a1", x="1"))], pod("a1", x="1", y="2"), POD) == (pod("a1", y="2"), [])


def test_force_wins_conflicts_and_keeps_the_rest() -> None:
    assert undo([Edit(pod("a1"), pod("a2"))], pod("a3 b1"), POD, force=True).wanted == pod("a1 b1")


def test_an_operator_takes_what_comes_back_for_new() -> None:
    raft: Obj = {"apiVersion": "example.com/v1", "kind": "Raft", "metadata": {"name": "a", "annotations": {"x": "1"}}}
    handled = raft | {"metadata": {"name": "a", "annotations": {"x": "1", KOPF: "{}"}}}
    assert undo([Edit(handled, None)], None, None) == (raft, [])


def test_a_diff_shows_no_value_of_a_secret() -> None:
    def secret(word: str) -> Obj:
        metadata = {"name": "s", "annotations": {LAST_APPLIED: word, KOPF: word}}
        return {"apiVersion": "v1", "kind": "Secret", "metadata": metadata, "data": {"a": word, "b": "hush"}}

    shown = unified(secret("hush1"), secret("hush2"))
    assert "-  a: '*** (before)'\n+  a: '*** (after)'\n   b: '***'" in shown
    assert "hush" not in shown
