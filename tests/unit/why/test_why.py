"""`navarch why pod` in words."""

from __future__ import annotations

from typing import Any

import pytest
from tests.support.objects import pod

from navarch.why.engine import Finding, lines
from navarch.why.pod import explain

REFUSED = {"type": "PodScheduled", "status": "False", "message": "0/2 nodes are available: 2 node(s) were too hot."}
HERE: dict[str, Any] = {"scheduler": "cool-scheduler", "decision": None, "gates": [], "nodes": [], "change": ""}


@pytest.mark.parametrize("scheduling", [None, HERE], ids=["no scheduler here", "another scheduler here"])
def test_what_a_scheduler_elsewhere_has_said_is_told(scheduling: Any) -> None:
    waiting = pod("web")
    waiting["metadata"]["namespace"] = "default"
    answer = {"pod": waiting, "scheduling": scheduling, "owners": []}
    assert any("tried" in line for line in explain(answer, {}.get)[0].details)
    waiting["status"] = {"conditions": [REFUSED]}
    (found,) = explain(answer, {}.get)
    assert (found.result, found.reason, found.details[0]) == ("failed", "is on no node", REFUSED["message"])


def test_a_pod_that_ran_before_names_the_volume_that_it_waits_for() -> None:
    restored = pod("web")
    restored["metadata"] |= {"namespace": "default", "uid": "1"}
    restored["spec"]["nodeName"] = "one"
    container = {"name": "web", "state": {"waiting": {"reason": "ContainerCreating"}}}
    restored["status"] = {"phase": "Running", "containerStatuses": [container]}
    events = {"items": [{"reason": "FailedMount", "message": "no folder"}]}
    found = explain({"pod": restored, "scheduling": None, "owners": []}, lambda _: events)
    assert "FailedMount: no folder" in [each.reason for each in found]


def test_checks_that_find_the_same_share_a_line() -> None:
    hidden = [Finding("unknown", "it is hidden", check=check) for check in ("dns", "egress", "route")]
    assert [*lines([*hidden, Finding("ok", "it is open", check="port")])] == [
        "unknown  dns     it is hidden (also: egress, route)",
        "ok       port    it is open",
    ]
