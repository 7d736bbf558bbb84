"""Findings in words."""

from __future__ import annotations

import gc
import weakref

from navarch.why.engine import Facts, Finding, Unknown, lines, run


def test_checks_that_find_the_same_share_a_line() -> None:
    hidden = [Finding("unknown", "it is hidden", check=check) for check in ("dns", "egress", "route")]
    assert [*lines([*hidden, Finding("ok", "it is open", check="port")])] == [
        "unknown  dns     it is hidden (also: egress, route)",
        "ok       port    it is open",
    ]


def test_an_odd_object_spoils_one_check_and_not_the_answer() -> None:
    checks = {"odd": lambda obj: [Finding("ok", obj["absent"])], "next": lambda obj: [Finding("failed", obj["name"])]}
    odd, following = run(checks, {"name": "web"}, Facts(), lambda path: None)
    assert (odd.result, following.result) == ("unknown", "failed")
    assert "cannot make sense" in odd.reason


def test_facts_with_a_refusal_go_without_the_collector() -> None:
    def refuse(path: str) -> None:
        raise Unknown("it is hidden")

    facts, was_on = Facts(), gc.isenabled()
    gc.disable()
    try:
        (found,) = run({"secret": lambda facts: facts.at("/secret")}, facts, facts, refuse)
        left = weakref.ref(facts)
        del facts
        assert (found.reason, left()) == ("it is hidden", None)
    finally:
        if was_on:
            gc.enable()
