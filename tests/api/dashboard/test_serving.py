"""How the API server serves the dashboard's files, and what the gateway lets through."""

from __future__ import annotations

import base64
import gzip
import http.client
import os
import re
import ssl
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path
from urllib.parse import urlsplit

import orjson
import pytest
import yaml
from tests.support.browser import gateway_of

from navarch.dashboard.files import PAGE
from navarch.dashboard.gateway import SOCKET_PREFIX, Gateway
from navarch.testing import Cluster

INDEX = "/navarch/dashboard/"
NAMESPACES = "/api/v1/namespaces"
SOCKET = {"Connection": "Upgrade", "Upgrade": "websocket", "Sec-WebSocket-Key": "a2V5", "Sec-WebSocket-Version": "13"}


@pytest.fixture(scope="module")
def cluster() -> Iterator[Cluster]:
    with Cluster() as running:
        yield running


@pytest.fixture
def gateway(cluster: Cluster) -> Iterator[Gateway]:
    with gateway_of(cluster) as running:
        yield running


def ask(
    of: Cluster | Gateway | int, path: str, method: str = "GET", **headers: str
) -> tuple[int, dict[str, str], bytes]:
    """Asks without a client certificate."""
    if isinstance(of, Cluster):
        connection = http.client.HTTPSConnection(
            urlsplit(of.url).netloc, context=ssl.create_default_context(cafile=of.ca)
        )
    else:
        connection = http.client.HTTPConnection("127.0.0.1", of if isinstance(of, int) else of.port)
    try:
        connection.request(method, path, headers={name.replace("_", "-"): value for name, value in headers.items()})
        answer = connection.getresponse()
        return answer.status, {name.lower(): value for name, value in answer.getheaders()}, answer.read()
    finally:
        connection.close()


def bearer(gateway: Gateway) -> dict[str, str]:
    return {"Authorization": f"Bearer {gateway.secret}"}


def test_anybody_gets_the_files_compressed_and_only_once(cluster: Cluster) -> None:
    status, headers, body = ask(cluster, f"{INDEX}main.js", Accept_Encoding="gzip")
    assert (status, gzip.decompress(body)) == (200, (PAGE / "main.js").read_bytes())
    assert headers["content-type"].startswith("text/javascript")
    assert ask(cluster, f"{INDEX}main.js")[2] == (PAGE / "main.js").read_bytes()
    assert ask(cluster, f"{INDEX}main.js", If_None_Match=headers["etag"])[::2] == (304, b"")
    assert ask(cluster, f"{INDEX}api.js", If_None_Match=headers["etag"])[0] == 200
    assert ask(cluster, INDEX[:-1])[1]["location"] == INDEX


def test_only_the_pages_own_scripts_may_run(cluster: Cluster) -> None:
    policy = ask(cluster, INDEX)[1]["content-security-policy"].split("; ")
    assert {"default-src 'none'", "connect-src 'self'", "frame-ancestors 'none'"} <= set(policy)
    (scripts,) = (each for each in policy if each.startswith("script-src"))
    assert re.fullmatch(r"script-src 'self' 'sha256-[\w+/]{43}='", scripts)


@pytest.mark.parametrize(
    "path", ["../gateway.py", "%2e%2e/files.py", "../../../api/v1/secrets", "/etc/passwd", "packages"]
)
def test_no_path_leads_out_of_the_page(cluster: Cluster, gateway: Gateway, path: str) -> None:
    assert {ask(cluster, INDEX + path)[0], ask(gateway, INDEX + path)[0]} <= {400, 404}


def test_a_fork_has_the_dashboard_too(cluster: Cluster) -> None:
    with cluster.fork() as fork:
        assert b"main.js" in ask(fork, INDEX)[2]


def test_the_first_view_has_at_most_60_kb_of_script_and_all_of_it_is_asked_for_at_once(cluster: Cluster) -> None:
    needed, unread = set[Path](), [PAGE / "main.js"]
    while unread:
        needed.add(path := unread.pop())
        named = re.findall(r'from ?"(\.[^"]+)"', path.read_text())
        unread += {(path.parent / name).resolve() for name in named} - needed
    names = {path.relative_to(PAGE).as_posix() for path in needed}
    assert names == set(re.findall(r'"([\w/]+\.js)"', (PAGE / "index.html").read_text()))
    assert sum(len(ask(cluster, INDEX + name, Accept_Encoding="gzip")[2]) for name in names) <= 60_000


def test_the_gateway_passes_on_what_has_its_secret(gateway: Gateway) -> None:
    status, headers, body = ask(gateway, f"{NAMESPACES}/default", **bearer(gateway))
    assert (status, orjson.loads(body)["kind"]) == (200, "Namespace")
    assert (
        "sandbox" in headers["content-security-policy"]
    )  # a pod's page, by the proxy, is not of the dashboard's origin
    by_ssh = {"Host": "localhost:9000", "Origin": "http://localhost:9000"}
    assert ask(gateway, NAMESPACES, **bearer(gateway), **by_ssh)[0] == 200


@pytest.mark.parametrize("path", [NAMESPACES, "/version", "/navarch/local/context", "/navarch/local/ticket"])
@pytest.mark.parametrize("shown", [{}, {"Authorization": "Bearer "}, {"Authorization": "Bearer wröng"}, SOCKET])
def test_the_gateway_refuses_what_has_no_secret(gateway: Gateway, path: str, shown: dict[str, str]) -> None:
    assert ask(gateway, path, **shown)[0] == 401


@pytest.mark.parametrize(
    "foreign",
    [
        {"Host": "evil.example"},
        {"Host": "localhost.evil.example:8090", "Origin": "http://localhost.evil.example:8090"},
        {"Origin": "http://evil.example"},
        {"Origin": "http://127.0.0.1:1"},
        {"Origin": "null"},
    ],
)
def test_the_gateway_refuses_other_hosts_and_pages(gateway: Gateway, foreign: dict[str, str]) -> None:
    assert ask(gateway, NAMESPACES, **bearer(gateway), **foreign)[0] == 403
    offer = "watch, " + SOCKET_PREFIX + base64.urlsafe_b64encode(gateway.secret.encode()).decode().rstrip("=")
    watch = {"path": f"{NAMESPACES}?watch=1", "Sec_WebSocket_Protocol": offer, **SOCKET}
    assert (ask(gateway, **watch)[0], ask(gateway, **watch, **foreign)[0]) == (101, 403)


def test_a_ticket_is_good_for_the_secret_once_and_for_nothing_else(gateway: Gateway) -> None:
    shown = {"Authorization": "Bearer " + gateway.url_for_once().partition("#ticket=")[2]}
    assert ask(gateway, NAMESPACES, **shown)[0] == 401
    assert orjson.loads(ask(gateway, "/navarch/local/ticket", "POST", **shown)[2]) == {"token": gateway.secret}
    assert ask(gateway, "/navarch/local/ticket", "POST", **shown)[0] == 401


@pytest.mark.skipif(sys.platform != "linux", reason="only Linux says whose a connection is")
@pytest.mark.parametrize(("offset", "status"), [(0, 200), (1, 401)])
def test_who_reads_a_ticket_on_anothers_command_line_cannot_use_it(gateway: Gateway, offset: int, status: int) -> None:
    ticket = gateway.url_for_once([os.getuid() + offset]).partition("#ticket=")[2]
    assert ask(gateway, "/navarch/local/ticket", "POST", Authorization=f"Bearer {ticket}")[0] == status


def test_a_program_of_the_kubeconfig_is_asked_for_a_token_until_it_gives_a_good_one(
    cluster: Cluster, tmp_path: Path
) -> None:
    config, credential = yaml.safe_load(cluster.kubeconfig.read_text()), tmp_path / "credential"
    config["users"][0]["user"] = {"exec": {"command": "cat", "args": [str(credential)]}}
    (tmp_path / "config").write_text(yaml.safe_dump(config))
    cluster.client.create({"apiVersion": "v1", "kind": "ServiceAccount", "metadata": {"name": "robot"}})
    token = cluster.client.raw("POST", f"{NAMESPACES}/default/serviceaccounts/robot/token", {"spec": {}})["status"][
        "token"
    ]
    with gateway_of(cluster, tmp_path / "config") as gateway:
        assert b"cat gave no token" in ask(gateway, NAMESPACES, **bearer(gateway))[2]
        credential.write_bytes(orjson.dumps({"status": {"token": "wrong"}}))
        assert b"does not accept" in ask(gateway, NAMESPACES, **bearer(gateway))[2]
        credential.write_bytes(orjson.dumps({"status": {"token": token}}))
        assert b"serviceaccount:default:robot" in ask(gateway, NAMESPACES, **bearer(gateway))[2]
        credential.unlink()
        assert b"serviceaccount:default:robot" in ask(gateway, NAMESPACES, **bearer(gateway))[2]


@pytest.mark.parametrize("named", [False, True])
def test_the_command_prints_an_address_that_has_the_users_rights(cluster: Cluster, tmp_path: Path, named: bool) -> None:
    words = [sys.executable, "-m", "navarch.cli.main", "dashboard", "--no-open", "--port", "0"]
    config = yaml.safe_load(cluster.kubeconfig_for("ann").read_text())
    if named:
        words += ["--context", config["current-context"]]
        config["current-context"] = "another"
    (tmp_path / "config").write_text(yaml.safe_dump(config))
    environment = {**os.environ, "KUBECONFIG": str(tmp_path / "config")}
    with subprocess.Popen(words, env=environment, stdout=subprocess.PIPE, text=True) as process:
        try:
            assert process.stdout
            url = urlsplit(next(line for line in process.stdout if "#token=" in line).strip())
            assert url.port
            status, _, body = ask(url.port, NAMESPACES, Authorization=f"Bearer {url.fragment.removeprefix('token=')}")
            assert (status, orjson.loads(body)["message"].count('"ann"')) == (403, 1)
        finally:
            process.terminate()
    assert process.returncode == 0


def test_every_kind_is_listed_as_brief_rows(cluster: Cluster, gateway: Gateway) -> None:
    table = {"Accept": "application/json;as=Table;v=v1;g=meta.k8s.io", **bearer(gateway)}
    groups = [
        f"/apis/{group['preferredVersion']['groupVersion']}" for group in cluster.client.raw("GET", "/apis")["groups"]
    ]
    for group in ("/api/v1", *groups):
        for resource in cluster.client.raw("GET", group)["resources"]:
            if "list" in resource["verbs"]:
                rows = orjson.loads(ask(gateway, f"{group}/{resource['name']}?includeObject=Brief", **table)[2])["rows"]
                assert all({"name", "managedFields"} & {*row["object"]["metadata"]} == {"name"} for row in rows)
