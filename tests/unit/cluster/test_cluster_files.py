"""What `up` and `down` do to the user's kubeconfig, and how clusters are told apart."""

from __future__ import annotations

import base64
import ipaddress
import itertools
import os
import pwd
import socket
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from threading import Event
from typing import Any

import pytest
import yaml

from navarch.cloud.aws.spec import AwsSpec
from navarch.cluster import kubeconfig, options, processes, ranges, state
from navarch.cluster.config import ClusterConfig
from navarch.cluster.errors import ClusterError
from navarch.cluster.options import Options
from navarch.host.supervisor import Process
from navarch.node.layout import MachineLayout
from navarch.node.spec import ClusterSpec

ADMIN: dict[str, Any] = {
    "apiVersion": "v1",
    "kind": "Config",
    "clusters": [{"name": "x", "cluster": {"server": "https://127.0.0.1:6443"}}],
    "users": [{"name": "x", "user": {"token": "t"}}],
    "contexts": [{"name": "x", "context": {"cluster": "x", "user": "x"}}],
    "current-context": "x",
}


@pytest.fixture
def user_file(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    path = tmp_path / "kube" / "config"
    monkeypatch.setenv("KUBECONFIG", str(path))
    return path


def contexts(path: Path) -> dict[str, Any]:
    loaded: dict[str, Any] = yaml.safe_load(path.read_text())
    return {"names": [c["name"] for c in loaded["contexts"]], "current": loaded["current-context"]}


def test_a_context_is_added_beside_others_and_taken_out_again(user_file: Path) -> None:
    other = kubeconfig.renamed(ADMIN, "work")
    user_file.parent.mkdir()
    user_file.write_text(yaml.safe_dump(other))
    config = ClusterConfig()
    kubeconfig.add_to_user_file(config, ADMIN)
    kubeconfig.add_to_user_file(config, ADMIN)
    assert contexts(user_file) == {"names": ["work", "navarch"], "current": "navarch"}
    assert user_file.stat().st_mode & 0o777 == 0o600
    kubeconfig.remove_from_user_file(config)
    assert contexts(user_file) == {"names": ["work"], "current": "work"}
    assert yaml.safe_load(user_file.read_text())["users"] == other["users"]


@pytest.mark.parametrize(("authority", "left"), [(b"own", ["work"]), (b"other", ["work", kubeconfig.LESSON])])
def test_a_lessons_context_goes_with_its_cluster_and_with_no_other(
    user_file: Path, tmp_path: Path, authority: bytes, left: list[str]
) -> None:
    config = ClusterConfig(layout=MachineLayout(state_root=tmp_path))
    config.pki.mkdir(parents=True)
    (config.pki / "ca.crt").write_bytes(b"own")
    kubeconfig.use_context(kubeconfig.renamed(ADMIN, "work"))
    kubeconfig.add_to_user_file(config, ADMIN)
    entry = {"server": kubeconfig.server_of(config), kubeconfig.AUTHORITY: base64.b64encode(authority).decode()}
    kubeconfig.use_context(kubeconfig.renamed(ADMIN | {"clusters": [{"cluster": entry}]}, kubeconfig.LESSON))
    kubeconfig.remove_from_user_file(config)
    assert contexts(user_file) == {"names": left, "current": left[-1]}


def test_a_context_of_eks_goes_with_its_cluster_and_with_no_other(user_file: Path, tmp_path: Path) -> None:
    spec = ClusterSpec(aws=AwsSpec(region="us-east-1", cluster="class"))
    config = ClusterConfig(layout=MachineLayout(state_root=tmp_path), spec=spec)
    config.pki.mkdir(parents=True)
    (config.pki / "ca.crt").write_bytes(b"class")
    arn = "arn:aws:eks:us-east-1:123456789012:cluster/"
    for name in ("other", "class"):
        entry = {"server": kubeconfig.server_of(config), kubeconfig.AUTHORITY: base64.b64encode(name.encode()).decode()}
        kubeconfig.add_context(kubeconfig.renamed(ADMIN | {"clusters": [{"cluster": entry}]}, arn + name))
    kubeconfig.remove_from_user_file(config)
    left = yaml.safe_load(user_file.read_text())
    assert [entry["name"] for section in kubeconfig.SECTIONS for entry in left[section]] == [arn + "other"] * 3


@pytest.mark.skipif(os.geteuid() != 0, reason="gives a file away")
def test_behind_sudo_the_context_is_that_of_the_person(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    home = tmp_path / "home"
    home.mkdir()
    person = pwd.struct_passwd(("jane", "x", 12345, 12346, "", str(home), "/bin/sh"))
    monkeypatch.setattr(pwd, "getpwuid", {12345: person}.__getitem__)
    monkeypatch.delenv("KUBECONFIG", raising=False)
    monkeypatch.setenv("SUDO_UID", "12345")
    monkeypatch.setenv("SUDO_GID", "12346")
    kubeconfig.add_to_user_file(ClusterConfig(), ADMIN)
    for path in (home / ".kube", home / ".kube" / "config"):
        assert (path.stat().st_uid, path.stat().st_gid) == (12345, 12346)


@pytest.mark.parametrize(("first", "second"), [("", "two"), ("two", "")])
def test_the_context_before_is_current_again_in_whatever_order_clusters_go(
    user_file: Path, first: str, second: str
) -> None:
    user_file.parent.mkdir()
    user_file.write_text(yaml.safe_dump(kubeconfig.renamed(ADMIN, "work")))
    clusters = {"": ClusterConfig(), "two": ClusterConfig(layout=MachineLayout(name="two"))}
    for config in clusters.values():
        kubeconfig.add_to_user_file(config, ADMIN)
    kubeconfig.remove_from_user_file(clusters[first])
    assert contexts(user_file)["current"] == kubeconfig.context_name(clusters[second])
    kubeconfig.remove_from_user_file(clusters[second])
    assert contexts(user_file) == {"names": ["work"], "current": "work"}


def test_a_namespace_chosen_for_a_context_outlives_another_up(user_file: Path) -> None:
    kubeconfig.add_to_user_file(ClusterConfig(), ADMIN)
    content = yaml.safe_load(user_file.read_text())
    content["contexts"][0]["context"]["namespace"] = "shop"
    user_file.write_text(yaml.safe_dump(content))
    kubeconfig.add_to_user_file(ClusterConfig(), ADMIN)
    found = kubeconfig.current(kubeconfig.merged_files())
    assert found and found.namespace == "shop" and found.is_navarch


def test_several_files_are_read_together_and_the_first_that_exists_is_written(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    missing, one, two = (tmp_path / name for name in ("missing", "one", "two"))
    one.write_text(yaml.safe_dump({**kubeconfig.renamed(ADMIN, "one"), "current-context": ""}))
    two.write_text(yaml.safe_dump(kubeconfig.renamed(ADMIN, "work")))
    monkeypatch.setenv("KUBECONFIG", f"{missing}:{one}:{two}")
    assert [c.name for c in kubeconfig.contexts(kubeconfig.merged_files())] == ["work", "one"]
    assert kubeconfig.add_to_user_file(ClusterConfig(), ADMIN) == one
    current = kubeconfig.current(kubeconfig.merged_files())
    assert current and current.name == "navarch"


def test_a_relative_path_starts_at_the_file_that_has_it(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    (tmp_path / "work").mkdir()
    (tmp_path / "first").write_text("{}")
    (tmp_path / "work" / "config").write_text("users: [{name: me, user: {client-key: me.key, tokenFile: /token}}]")
    monkeypatch.setenv("KUBECONFIG", f"{tmp_path}/first:{tmp_path}/work/config")
    (user,) = kubeconfig.merged_files()["users"]
    assert user["user"] == {"client-key": f"{tmp_path}/work/me.key", "tokenFile": "/token"}


def test_every_cluster_has_a_context_of_its_own(user_file: Path) -> None:
    kubeconfig.add_to_user_file(ClusterConfig(), ADMIN)
    kubeconfig.add_to_user_file(ClusterConfig(layout=MachineLayout(name="two")), ADMIN)
    assert contexts(user_file) == {"names": ["navarch", "navarch-two"], "current": "navarch-two"}


def create(name: str, root: Path, **asked: Any) -> ClusterConfig:
    config = options.created(
        MachineLayout(name=name, state_root=root / "state", run_root=root / "run"), Options(**asked)
    )
    state.save(config)
    return config


def test_clusters_share_neither_ranges_nor_ports(tmp_path: Path) -> None:
    one, two = (create(name, tmp_path) for name in ("one", "two"))
    assert {*one.spec.cidrs, *one.link_cidrs, one.api_port}.isdisjoint({*two.spec.cidrs, *two.link_cidrs, two.api_port})
    for attribute in ("kubelet_port", "dns_port", "bridge", "link_bridge", "table"):
        assert getattr(one.layout, attribute) != getattr(two.layout, attribute)
    lower, upper = sorted((one.free_node_ports, two.free_node_ports))  # it depends on what runs here besides
    assert 30000 <= lower[0] < lower[1] < upper[0] < upper[1] <= 32767
    assert state.all_clusters(one.layout) == [one, two]


@pytest.mark.parametrize(
    "text", ["{", '{"api_port": "x"}', '{"kubernetes_version": "1.99"}', '{"spec": {"pod_cidrs": ["x"]}}']
)
def test_a_damaged_cluster_is_named_and_hinders_no_other(tmp_path: Path, text: str) -> None:
    damaged = create("one", tmp_path).layout
    (damaged.state / state.FILE).write_text(text)
    with pytest.raises(OSError, match=r"one/cluster\.json cannot be read"):
        state.load(damaged)
    assert [create("two", tmp_path)] == state.all_clusters(damaged)


def test_a_changed_option_is_applied_or_refused_by_name(tmp_path: Path) -> None:
    config = create("one", tmp_path)
    moved = options.changed(config, Options(feature_gates="GenericWorkload=true", pod_cidrs=config.spec.pod_cidrs[:1]))
    assert options.differences(config, moved) == {"feature_gates": "GenericWorkload=true"}
    with pytest.raises(ClusterError, match="--service-cidr: cluster one has"):
        options.changed(config, Options(service_cidrs=("10.9.0.0/16",)))


def test_nodes_are_added_in_the_gaps_and_taken_away_by_name_only() -> None:
    config = ClusterConfig(node_name="a", local_nodes=(3,))
    assert [node.name for node in options.changed(config, Options(nodes=4)).nodes] == ["a", "a-2", "a-3", "a-4"]
    with pytest.raises(ClusterError, match="navarch node remove a-3"):
        options.changed(config, Options(nodes=1))


def test_a_port_of_somebody_else_is_refused_before_anything_is_made(tmp_path: Path) -> None:
    with socket.create_server(("127.0.0.1", 0)) as taken:
        port = taken.getsockname()[1]
        with pytest.raises(ClusterError, match=f"--api-port: .*listens at port {port} already"):
            create("one", tmp_path, api_port=port)
        assert not (tmp_path / "state").exists()


@pytest.mark.parametrize(
    ("networks", "pods"),
    [
        ([], "10.244.0.0/16"),
        (["10.244.3.0/24"], "10.243.0.0/16"),
        (["10.0.0.0/8"], "172.30.0.0/16"),
        (["10.0.0.0/8", "172.16.0.0/12"], "100.126.0.0/16"),
    ],
)
def test_ranges_keep_clear_of_the_machines_networks(networks: list[str], pods: str) -> None:
    chosen = ranges.choose((4, 6), 0, [*networks, "fd00::/8"])
    assert chosen.pods[0] == pods
    every = [ipaddress.ip_network(cidr) for cidr in (*itertools.chain(*chosen), *networks, "fd00::/8")]
    assert not any(a.version == b.version and a.overlaps(b) for a, b in itertools.combinations(every, 2))


def test_a_chosen_range_that_is_in_use_is_refused() -> None:
    with pytest.raises(ClusterError, match=r"--pod-cidr: 10\.1\.0\.0/16 overlaps with 10\.1\.2\.0/24"):
        ranges.choose((4,), 0, ["10.1.2.0/24"], pods=["10.1.0.0/16"])
    with pytest.raises(ClusterError, match=r"--service-cidr: 10\.1\.2\.0/24 overlaps with 10\.1\.0\.0/16"):
        ranges.choose((4,), 0, [], pods=["10.1.0.0/16"], services=["10.1.2.0/24"])


def test_proxies_are_not_for_the_clusters_own_addresses() -> None:
    given = {"HTTPS_PROXY": "http://proxy:3128", "no_proxy": "intern", "TMPDIR": "/tmp/user/1000", "KUBECONFIG": "x"}
    spec = ClusterConfig().spec
    environment = processes.environment_of(spec, given)
    assert environment["HTTPS_PROXY"] == "http://proxy:3128"
    assert {"intern", *spec.pod_cidrs, *spec.service_cidrs, "127.0.0.1"} <= set(environment["NO_PROXY"].split(","))
    assert not {"TMPDIR", "KUBECONFIG"} & set(environment)


@pytest.mark.parametrize("name", ["", "-a", "A", "a_b", "a" * 21, "../x", "images"])
def test_bad_cluster_names_are_refused(tmp_path: Path, name: str) -> None:
    with pytest.raises(ClusterError, match="no name for a cluster"):
        create(name, tmp_path)


def test_a_process_is_known_by_its_start_time_too(tmp_path: Path) -> None:
    import os

    me = Process.of(os.getpid())
    assert me
    me.write(tmp_path / "me.pid")
    assert Process.read(tmp_path / "me.pid") == me
    (tmp_path / "me.pid").write_text(f"{me.pid} 1")
    assert Process.read(tmp_path / "me.pid") is None
    (tmp_path / "me.pid").write_text("")
    assert Process.read(tmp_path / "me.pid") is None


def test_clusters_that_start_at_once_wait_for_each_other_whatever_their_state_roots(tmp_path: Path) -> None:
    """Both would take the same ports, addresses and bridge; the one that failed took the other's away."""
    order: list[str] = []
    waits = Event()

    def second() -> None:
        with state.locked(tmp_path / "b", waits.set):
            order.append("second")

    with ThreadPoolExecutor() as pool:
        with state.locked(tmp_path / "a"):
            started = pool.submit(second)
            assert waits.wait(10)
            order.append("first")
        started.result(10)
    assert order == ["first", "second"]
