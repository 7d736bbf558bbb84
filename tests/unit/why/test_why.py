"""Findings in words."""

from __future__ import annotations

from navarch.why.engine import Finding, lines


def test_checks_that_find_the_same_share_a_line() -> None:
    hidden = [Finding("unknown", "it is hidden", check=check) for check in ("dns", "egress", "route")]
    assert [*lines([*hidden, Finding("ok", "it is open", check="port")])] == [
        "unknown  dns     it is hidden (also: egress, route)",
        "ok       port    it is open",
    ]
