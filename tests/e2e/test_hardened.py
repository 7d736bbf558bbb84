"""A hardened cluster does what the CIS benchmark's checks are about. The numbers are those of docs/hardening.md."""

from __future__ import annotations

import base64
import http.client
import json
import re
import socket
import ssl
from collections.abc import Generator
from contextlib import closing
from pathlib import Path

import pytest
from tests.support.harness import Cluster, Network, new_cluster, run, wait_for
from tests.support.pods import container, pod

from navarch.cluster import pki
from navarch.cluster.apiserver_files import BadFile
from navarch.cluster.certificates import Authority
from navarch.cluster.controlplane_process import server_config
from navarch.node.identity import IdentityFiles

LOOPBACK = "127.0.0.1"
ACCOUNT = "/var/run/secrets/kubernetes.io/serviceaccount"
Place = tuple[str, int]


@pytest.fixture(scope="module")
def hardened(own_network: Network, archives: Path, tmp_path_factory: pytest.TempPathFactory) -> Generator[Cluster]:
    """Two nodes, hardened while they run and against a lax kubelet.yaml; on each a pod that is called after it."""
    made = new_cluster("hard", tmp_path_factory.mktemp("hard"), archives)
    try:
        made.up("--nodes", "2")
        lax = {"apiVersion": "kubelet.config.k8s.io/v1beta1", "kind": "KubeletConfiguration", "seccompDefault": False}
        made.config.layout.kubelet_configuration.write_text(json.dumps(lax))
        made.config.layout.kubelet_configuration.chmod(0o666)
        made.up("--hardened")
        made.apply(*(pod(node.name, container("sleep 1d"), nodeName=node.name) for node in made.config.nodes))
        made.kubectl("wait", "--for=condition=Ready", "pods", "--all", "--timeout=90s")
        yield made
    finally:
        made.navarch("down", check=False)


def api(cluster: Cluster) -> Place:
    return LOOPBACK, cluster.config.api_port


def kubelets(cluster: Cluster) -> list[Place]:
    return [(node.addresses()[0], node.layout.kubelet_port) for node in cluster.config.nodes]


def servers(cluster: Cluster) -> list[Place]:
    layout = cluster.config.layout
    components = [(LOOPBACK, layout.controller_manager_port), (LOOPBACK, layout.scheduler_port)]
    return [api(cluster), *components, *kubelets(cluster)]


def tls(cluster: Cluster, *identity: Path) -> ssl.SSLContext:
    """Returns a client's context that trusts the cluster's authority alone."""
    context = ssl.create_default_context(cafile=pki.paths(cluster.config).ca_cert)
    if identity:
        context.load_cert_chain(*identity)
    return context


def status(place: Place, path: str, context: ssl.SSLContext, token: str = "") -> int:
    with closing(http.client.HTTPSConnection(*place, context=context, timeout=60)) as connection:
        connection.request("GET", path, headers={"Authorization": f"Bearer {token}"} if token else {})
        return connection.getresponse().status


def refusal(cluster: Cluster, obj: object, *options: str) -> str:
    done = cluster.kubectl("create", "--dry-run=server", "-f", "-", *options, input=json.dumps(obj), check=False)
    return done.stderr if done.returncode else ""


def test_files_are_roots_alone(hardened: Cluster) -> None:
    """1.1.1-8, 1.1.11, 1.1.13-14, 1.1.19-21, 4.1.3-10."""
    config = hardened.config
    files = [config.layout.state / "cluster.json", config.layout.kubelet_configuration, hardened.kubeconfig]
    files += [pki.paths(config).break_glass, *config.pki.iterdir()]
    for node in config.nodes:
        files += [node.layout.state, *node.layout.identity.iterdir()]
    for path in files:
        found = path.stat()
        assert (found.st_uid, found.st_gid) == (0, 0), path
        assert not found.st_mode & (0o133 if path.suffix == ".crt" else 0o077), path


def test_servers_ask_who_is_there_and_what_they_may(hardened: Cluster, tmp_path: Path) -> None:
    """1.2.6, 1.2.8, 1.2.15, 1.2.24-25, 1.3.2, 1.4.1, 4.2.1-3."""
    paths = pki.paths(hardened.config)
    (tmp_path / "forged").write_bytes(b"".join(Authority.new("kubernetes").client("eve", "system:masters")))
    (tmp_path / "plain").write_bytes(b"".join(Authority(*paths.authority()).client("bob")))
    admin = tls(hardened, paths.admin.cert, paths.admin.key)
    for place in servers(hardened):
        assert status(place, "/metrics", admin) == 200, place
        assert status(place, "/debug/pprof/", admin) == 404, place
        assert status(place, "/metrics", tls(hardened, tmp_path / "plain")) == 403, place
        assert status(place, "/metrics", tls(hardened, tmp_path / "forged")) in (401, 403), place
    assert {status(place, "/healthz", tls(hardened)) for place in kubelets(hardened)} == {401}


def test_only_modern_suites_are_served(hardened: Cluster) -> None:
    """1.2.29, 4.2.12."""
    for place in servers(hardened):
        context = tls(hardened)
        context.maximum_version = ssl.TLSVersion.TLSv1_2
        assert status(place, "/healthz", context) in (200, 401)
        context.set_ciphers("ALL:!ECDHE+AESGCM:!ECDHE+CHACHA20:@SECLEVEL=0")
        with pytest.raises((ssl.SSLError, ConnectionError)):
            status(place, "/healthz", context)


def test_nothing_else_listens_beyond_loopback(hardened: Cluster) -> None:
    """1.3.7, 1.4.2, 4.2.4, 4.3.1; and the store has no port: 1.2.23, 1.2.26, 2.1-6."""
    layout = hardened.config.layout
    places = [line.split()[3].rsplit(":", 1) for line in run("ss", "-Hltn").stdout.splitlines()]
    reachable = {int(port) for host, port in places if host not in (LOOPBACK, "[::1]")}
    assert reachable == {hardened.config.api_port, *layout.node_ports.values()} - {layout.proxy_metrics_port}
    with pytest.raises(ConnectionRefusedError):
        socket.create_connection((kubelets(hardened)[1][0], layout.proxy_metrics_port), 30)


def test_a_node_is_kept_to_its_own(hardened: Cluster) -> None:
    """1.2.7, 1.2.14."""
    first, second = hardened.config.nodes
    files = IdentityFiles(second.layout)
    for namespace, expected in (("default", 200), ("kube-public", 403)):  # its pod mounts the first
        path = f"/api/v1/namespaces/{namespace}/configmaps/kube-root-ca.crt"
        assert status(api(hardened), path, tls(hardened, files.client)) == expected
    done = hardened.kubectl(f"--kubeconfig={files.kubeconfig}", "delete", "pod", first.name, check=False)
    assert "can only delete pods with spec.nodeName set to itself" in done.stderr


def test_admission(hardened: Cluster) -> None:
    """1.2.3, 1.2.10, 1.2.12-13, and Pod Security."""
    spec = {"externalIPs": ["192.0.2.77"], "ports": [{"port": 80}]}
    service = {"apiVersion": "v1", "kind": "Service", "metadata": {"name": "s"}, "spec": spec}
    assert "external IPs is denied" in refusal(hardened, service)
    assert 'violates PodSecurity "baseline:latest"' in refusal(hardened, pod("p", hostPID=True))
    assert not refusal(hardened, pod("p", hostPID=True), "-n", "kube-system")
    assert 'serviceaccount "none" not found' in refusal(hardened, pod("p", serviceAccountName="none"))
    assert 'namespaces "none" not found' in refusal(hardened, pod("p"), "-n", "none")


def test_pods_of_every_node_are_confined_and_have_short_tokens(hardened: Cluster) -> None:
    """1.2.4, 1.2.30, 1.3.5, 4.2.13-14."""
    for node in hardened.config.nodes:
        shown = hardened.kubectl(
            "exec", node.name, "--", "cat", "/proc/1/status", f"{ACCOUNT}/ca.crt", f"{ACCOUNT}/token"
        )
        assert re.search(r"Seccomp:\s+2", shown.stdout)
        assert pki.paths(hardened.config).ca_cert.read_text() in shown.stdout
        claims = json.loads(base64.urlsafe_b64decode(shown.stdout.split(".")[-2] + "=="))
        assert claims["exp"] - claims["iat"] == 3607
        uid = claims["kubernetes.io"]["pod"]["uid"].replace("-", "?")
        limits = run("find", "/sys/fs/cgroup", "-name", f"*pod{uid}*", "-printf", "%p/pids.max\n", check=False).stdout
        assert [path.read_text() for path in map(Path, limits.split()) if path.exists()] == ["4096\n"]


def test_a_token_ends_with_its_account(hardened: Cluster) -> None:
    """1.2.21-22, 1.3.4."""
    hardened.kubectl("create", "serviceaccount", "brief")
    token = hardened.kubectl("create", "token", "brief").stdout.strip()
    assert status(api(hardened), "/api", tls(hardened), token) == 200
    paths = pki.paths(hardened.config)
    assert paths.sa_key.read_bytes() not in (paths.apiserver.key.read_bytes(), paths.ca_key.read_bytes())
    hardened.kubectl("delete", "serviceaccount", "brief")
    wait_for("it is refused", lambda: status(api(hardened), "/api", tls(hardened), token) == 401)


def test_secrets_are_audited_and_encrypted(hardened: Cluster) -> None:
    """1.2.16-19, 1.2.27, 3.2.1."""
    config, value = hardened.config, b"correct-horse-battery"
    hardened.kubectl("create", "secret", "generic", "audited", f"--from-literal=a={value.decode()}")
    audit = server_config(config, pki.paths(config)).audit
    assert audit and (audit[1].max_age_days, audit[1].backups, audit[1].max_bytes) == (30, 10, 100 << 20)
    wait_for("the record", lambda: '"audited"' in audit[1].path.read_text())
    stored = b"".join(path.read_bytes() for path in config.layout.state.glob(f"{config.database.name}*"))
    assert b"audited" in stored and value not in stored and base64.b64encode(value) not in stored


def test_controllers_act_as_accounts_of_their_own(hardened: Cluster) -> None:
    """1.3.3."""
    rule = {"apiGroups": ["apps"], "apiVersions": ["v1"], "operations": ["CREATE"], "resources": ["replicasets"]}
    tells = {"expression": "false", "messageExpression": "request.userInfo.username"}
    head = {"apiVersion": "admissionregistration.k8s.io/v1", "metadata": {"name": "who"}}
    policy = {"matchConstraints": {"resourceRules": [rule]}, "validations": [tells]}
    hardened.apply(
        head | {"kind": "ValidatingAdmissionPolicy", "spec": policy},
        head
        | {"kind": "ValidatingAdmissionPolicyBinding", "spec": {"policyName": "who", "validationActions": ["Deny"]}},
    )
    hardened.kubectl("create", "deployment", "web", "--image=nginx", "--replicas=0")
    account = "system:serviceaccount:kube-system:deployment-controller"
    wait_for("the refusal", lambda: account in str(hardened.get("deployment", "web")["status"]))


def test_static_tokens_are_refused(hardened: Cluster) -> None:
    """1.2.2."""
    tokens = hardened.config.layout.state / "tokens.csv"
    tokens.write_text("secret,eve,1\n")
    with pytest.raises(BadFile, match="no static tokens"):
        server_config(hardened.config, pki.paths(hardened.config))
    tokens.unlink()


def test_a_kubelet_with_a_strangers_certificate_is_not_believed(hardened: Cluster) -> None:
    """1.2.5. A new Node leads to it, since the API server keeps its connections to those that it knows."""
    node = hardened.config.nodes[1]
    serving, address = IdentityFiles(node.layout).serving, node.addresses()[1]
    known = hardened.get("node", node.name)["status"] | {"addresses": [{"type": "InternalIP", "address": address}]}
    twin = {"apiVersion": "v1", "kind": "Node", "metadata": {"name": "twin"}, "status": known}
    hardened.kubectl("create", "-f", "-", input=json.dumps(twin))
    good, ask = serving.read_bytes(), ("get", "--raw", "/api/v1/nodes/twin/proxy/healthz")
    try:
        serving.write_bytes(b"".join(Authority.new("kubernetes").server(node.name, [node.name], [address])))
        assert "certificate" in hardened.kubectl(*ask, check=False).stderr
    finally:
        serving.write_bytes(good)
    assert hardened.kubectl(*ask).stdout == "ok"
    hardened.kubectl("delete", "node", "twin")
