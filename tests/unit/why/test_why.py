"""Findings in words."""

from __future__ import annotations

from navarch.why.engine import Facts, Finding, lines, run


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
