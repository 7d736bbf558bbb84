"""The unit that brings a cluster back with its machine."""

from __future__ import annotations

from configparser import ConfigParser
from pathlib import Path

from navarch.cluster.systemd import unit
from navarch.node.layout import MachineLayout


def test_a_unit_starts_the_supervisor_with_the_proxies_of_whoever_brought_it_up() -> None:
    config = MachineLayout(name="two", state_root=Path("/srv/state"))
    given = {"HTTPS_PROXY": "http://u:100%@proxy", "no_proxy": "$intern", "HOME": "/home/jane"}
    text = ConfigParser(interpolation=None, strict=False)
    text.optionxform = str  # type: ignore[assignment]
    text.read_string(unit(config, ["/home/my venv/python", "-m", "x", "100%", "$a"], given))
    service = text["Service"]
    assert service["ExecStart"] == '"/home/my venv/python" "-m" "x" "100%%" "$$a"'
    assert service["Environment"] == '"no_proxy=$intern"'  # the last; each has a line of its own
    assert "/home/jane" not in unit(config, [], given) and "http://u:100%%@proxy" in unit(config, [], given)
    assert service["KillMode"] == "process" and text["Install"]["WantedBy"] == "multi-user.target"
