"""`navarch logs` joins the files of all processes, with no cluster running."""

from __future__ import annotations

from pathlib import Path

import pytest
from click.testing import CliRunner

from navarch.cli.main import cli
from navarch.cluster import state
from navarch.cluster.config import ClusterConfig
from navarch.cluster.joined_logs import JoinedLogs
from navarch.host import supervisor
from navarch.node.layout import MachineLayout

AT = "2020-01-01T10:00:0"
FILES = {
    (0, "control-plane.log.1"): f"{AT}1.000Z I kube-apiserver a: first\n",
    (0, "control-plane.log"): f"{AT}4.000Z E kube-scheduler b: fourth\n    goes on\nlast words \x1b[2J\n",
    (0, "containerd.log"): 'time="2020-01-01T11:00:02.123456789+01:00" level=error msg=second\n'
    'time="2020-01-01T11:00:02.2+01:00" level=info msg=chatter\n',
    (0, "etcd-2.log"): f'{{"level":"warn","ts":"{AT}5.000Z","msg":"fifth"}}\n',
    (0, "audit.log"): "{}\n",
    (1, "node.log"): f"{AT}3.000Z W kube-proxy c: third\n",
}


@pytest.fixture
def config(tmp_path: Path) -> ClusterConfig:
    layout = MachineLayout(name="one", state_root=tmp_path / "state", run_root=tmp_path / "run")
    made = ClusterConfig(layout=layout, local_nodes=(2,))
    state.save(made)
    for (node, name), text in FILES.items():
        (folder := made.nodes[node].layout.logs).mkdir(parents=True, exist_ok=True)
        (folder / name).write_text(text)
    return made


def shown(config: ClusterConfig, *words: str) -> list[list[str]]:
    roots = "--state-root", str(config.layout.state_root), "--run-root", str(config.layout.run_root)
    result = CliRunner().invoke(cli, ["logs", "--name", "one", *roots, *words])
    assert result.exit_code == 0, result.output
    return [line.split(maxsplit=2)[1:] for line in result.output.splitlines()]


def test_lines_come_by_time_and_name_their_part(config: ClusterConfig) -> None:
    lines = shown(config)
    parts = "kube-apiserver containerd kube-proxy@node-2 kube-scheduler kube-scheduler kube-apiserver etcd-2"
    assert [source for source, _ in lines] == parts.split()
    assert lines[5][1] == "last words ^[[2J"


def test_whoever_names_an_application_is_led_to_kubectl() -> None:
    result = CliRunner().invoke(cli, ["logs", "web"])
    assert result.exit_code == 2 and "kubectl logs POD" in result.output


def test_lines_are_selected(config: ClusterConfig) -> None:
    assert [text for _, text in shown(config, "kube-scheduler")] == ["E b: fourth", "goes on"]
    assert shown(config, "node") == shown(config, "--node", "node-2") == [["kube-proxy@node-2", "W c: third"]]
    assert shown(config, "--tail", "2") == shown(config)[-2:]
    assert shown(config, "--since", "1h") == []


def test_who_asks_for_nothing_in_particular_gets_a_screenful(config: ClusterConfig) -> None:
    many = "".join(f"{AT}6.000Z I kubelet d: line {number}\n" for number in range(100))
    (config.nodes[1].layout.logs / "node.log").write_text(many)
    lines = [words[-1] for words in shown(config) if words]
    assert lines[:20] == [f"I d: line {number}" for number in range(80, 100)] and "--tail 100" in lines[20]
    assert len(shown(config, "kubelet")) == 100 and len(shown(config, "--tail", "-1")) == 106
    assert "chatter" in str(shown(config, "containerd"))


def test_no_line_is_lost_or_repeated_when_a_log_is_moved_aside(
    config: ClusterConfig, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(supervisor, "LOG_BYTES", 0)
    logs, file = JoinedLogs(config.nodes), config.nodes[1].layout.logs / "node.log"
    list(logs.lines())
    with open(file, "a", buffering=1) as log:
        log.write(f"{AT}6.000Z I kubelet d: before\n")
        supervisor.rotate(file)
        log.write(f"{AT}7.000Z I kubelet d: after\n")
    assert [line.text for line in logs.lines()] == ["I d: before", "I d: after"]
    assert not list(logs.lines())


def test_a_log_that_is_begun_anew_is_followed_from_its_first_line(config: ClusterConfig) -> None:
    logs, file = JoinedLogs(config.nodes), config.nodes[1].layout.logs / "node.log"
    list(logs.lines())
    file.unlink()
    assert not list(logs.lines())
    file.write_text(f"{AT}6.000Z I kubelet d: new\n")
    assert [line.text for line in logs.lines()] == ["I d: new"]
