"""One's own application gets into a cluster: built, loaded, pushed to its registry, or pulled from elsewhere."""

from __future__ import annotations

import asyncio
import base64
import json
import shlex
import subprocess
from collections.abc import Generator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import pytest
from tests.support.harness import BIN, NODE_ADDRESS, ROOT, Cluster, run, wait_for
from tests.support.registries import push, registry, runs

from navarch.cluster import processes
from navarch.cluster.certificates import Authority
from navarch.host.files import write_atomically
from navarch.host.supervisor import Process
from navarch.http.tls import TlsConfig
from navarch.kubelet.cri import CriError, connect
from navarch.node.identity import IdentityFiles
from navarch.node.preload import archive


@pytest.fixture(scope="module")
def busybox(cluster: Cluster) -> Path:
    return archive(cluster.config.layout, "busybox", "busybox:latest")


def listed(cluster: Cluster) -> dict[str, Any]:
    return {each["name"]: each for each in json.loads(cluster.navarch("image", "ls", "-o", "json").stdout)}


def test_the_example_is_built_run_changed_and_removed(
    cluster: Cluster, namespace: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    def build(*options: str) -> list[str]:
        """Returns the command in the last line."""
        done = cluster.navarch("image", "build", str(ROOT / "examples/hello"), *options)
        return shlex.split(done.stdout.splitlines()[-1])[1:]

    def answer() -> str:
        return cluster.kubectl(
            "exec", "-n", namespace, "deployment/hello", "--", "wget", "-qO-", "127.0.0.1:8080"
        ).stdout

    lesson = {"current-context": "lesson", "contexts": [{"name": "lesson", "context": {"cluster": "practice"}}]}
    (tmp_path / "lesson").write_text(json.dumps(lesson))
    with monkeypatch.context() as during_a_lesson:
        during_a_lesson.setitem(cluster.environment, "KUBECONFIG", f"{tmp_path / 'lesson'}:{cluster.kubeconfig}")
        cluster.kubectl(*build(), "-n", namespace)
    wait_for("it answers", lambda: answer().startswith("Hello from hello-"))
    image = listed(cluster)["docker.io/library/hello:latest"]
    assert image["origin"] == "built" and image["pods"][0].startswith(f"{namespace}/hello-")

    again = build("--build-arg", "GREETING=Ahoy")
    assert again == ["rollout", "restart", "deployment/hello", "-n", namespace]
    cluster.kubectl(*again)
    wait_for("the new one answers", lambda: answer().startswith("Ahoy from hello-"))

    assert "is used by pod" in cluster.navarch("image", "rm", "hello", check=False).stderr
    cluster.navarch("image", "rm", "--force", "hello")
    assert "docker.io/library/hello:latest" not in listed(cluster)
    assert "hello" not in cluster.config.layout.loaded_images.read_text()
    assert str(cluster.config.layout.builds) not in Path("/proc/self/mounts").read_text()


def test_a_build_whose_command_was_killed_ends_with_the_next(cluster: Cluster, tmp_path: Path) -> None:
    layout, file = cluster.config.layout, tmp_path / "Dockerfile"
    file.write_text("FROM busybox\nRUN echo begun && sleep 600\n")
    words = [BIN / "navarch", "image", "build", "--name", cluster.name, *cluster.places, tmp_path]
    with subprocess.Popen(words, stderr=subprocess.PIPE, text=True) as command:
        assert command.stderr and "begun\n" in command.stderr
        command.kill()
        orphan = processes.process(layout, processes.BUILDER)
        file.write_text("FROM\n")
        cluster.navarch("image", "build", str(tmp_path), check=False)
        assert orphan and Process.of(orphan.pid) != orphan
    assert sorted(each.name for each in layout.builds.iterdir()) == ["cache", "storage"]


def test_a_command_that_is_told_to_end_leaves_no_step_and_no_archive(cluster: Cluster, tmp_path: Path) -> None:
    layout, where = cluster.config.layout, ["--name", cluster.name, *cluster.places]
    (tmp_path / "Dockerfile").write_text("FROM busybox\nRUN echo begun && sleep 600\n")
    with subprocess.Popen([BIN / "navarch", "image", "build", *where, tmp_path], stderr=subprocess.PIPE) as command:
        assert command.stderr and b"begun\n" in command.stderr
        command.terminate()
        command.wait()
        assert not processes.process(layout, processes.BUILDER)
    assert sorted(each.name for each in layout.builds.iterdir()) == ["cache", "storage"]

    with subprocess.Popen([BIN / "navarch", "image", "load", *where, "-"], stdin=subprocess.PIPE) as command:
        assert command.stdin
        command.stdin.write(bytes(1 << 20))  # more than a pipe holds, so the command is copying by now
        command.stdin.flush()
        assert list(layout.state.glob(".image-*"))
        command.terminate()
    assert not list(layout.state.glob(".image-*"))


def test_an_image_comes_from_the_machines_store_or_a_pipe(
    cluster: Cluster, namespace: str, busybox: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    storage = f'[storage]\ndriver = "vfs"\ngraphroot = "{tmp_path}/root"\nrunroot = "{tmp_path}/run"\n'
    (tmp_path / "storage.conf").write_text(storage)
    monkeypatch.setitem(cluster.environment, "CONTAINERS_STORAGE_CONF", str(tmp_path / "storage.conf"))
    monkeypatch.delitem(cluster.environment, "SUDO_UID", raising=False)
    missing = cluster.navarch("image", "load", "--from", "podman", "mine:1", check=False)
    assert missing.returncode == 1 and ": does not have it\n" in missing.stderr

    id = run("buildah", "pull", "--quiet", f"docker-archive:{busybox}", env=cluster.environment).stdout.split()[-1]
    run("buildah", "tag", id, "mine:1", env=cluster.environment)
    assert "loaded docker.io/library/mine:1 from " in cluster.navarch("image", "load", "mine:1").stdout
    runs(cluster, namespace, "mine", "mine:1")
    cluster.navarch("image", "rm", "mine:1")
    assert "docker.io/library/busybox:latest" in listed(cluster)  # the same image, by another name

    words = str(BIN / "navarch"), "image", "load", "--name", cluster.name, *cluster.places, "-"
    assert "loaded docker.io/library/busybox:latest" in run("sh", "-c", f"cat {busybox} | {shlex.join(words)}").stdout


def test_the_registry_serves_its_owner_and_the_nodes_and_nobody_else(
    cluster: Cluster, namespace: str, busybox: Path
) -> None:
    layout = cluster.config.layout
    name = f"localhost:{layout.port(5000)}"

    def status(*words: str, user: int = 0) -> str:
        curl = "curl", "-sk", "--noproxy", "*", "-o", "/dev/null", "-w", "%{http_code}"
        return run(*curl, *words, user=user, check=False).stdout

    assert status(f"{name}/v2/") == "000"
    assert f"The registry is {name}" in cluster.navarch("image", "registry").stdout
    push(busybox, f"{name}/team/app:1")
    assert status(f"{name}/v2/", user=65534) == "403"
    assert status(f"{name}/v2/", "-H", "Host: pages.example") == "403"
    assert status(f"{NODE_ADDRESS}:{layout.port(5000)}/v2/") == "000"
    outside = f"https://{NODE_ADDRESS}:{layout.kubelet_port}/v2/team/app"
    as_node = "--cert", str(IdentityFiles(layout).client)
    assert status(f"{outside}/manifests/1") == "403"
    assert status(f"{outside}/manifests/1", *as_node) == "200"
    assert status(f"{outside}/manifests/1", *as_node, "-X", "DELETE") == "403"

    cluster.navarch("image", "registry", "--off")
    wait_for("it is off", lambda: status(f"{name}/v2/") == "000")
    cluster.navarch("image", "registry", "--user", "nobody")
    assert status(f"{name}/v2/", user=65534) == "200"
    runs(cluster, namespace, "pushed", f"{name}/team/app:1")
    cluster.navarch("image", "registry", "--off")


@pytest.fixture(scope="module")
def elsewhere(busybox: Path, tmp_path_factory: pytest.TempPathFactory) -> Path:
    """The folder of somebody else's registry, with the image team/app:1."""
    folder = tmp_path_factory.mktemp("registry")
    with registry(folder) as port:
        push(busybox, f"127.0.0.1:{port}/team/app:1")
    return folder


@contextmanager
def advised(cluster: Cluster, name: str, content: str | bytes) -> Generator[None]:
    """Has a file in the cluster's folder of registries for a while."""
    write_atomically(file := cluster.config.layout.registries / name, content)
    try:
        yield
    finally:
        file.unlink()


def test_a_mirror_takes_one_file(cluster: Cluster, namespace: str, elsewhere: Path) -> None:
    with (
        registry(elsewhere) as port,
        advised(cluster, "mirrored.test/hosts.toml", f'[host."http://127.0.0.1:{port}"]\n'),
    ):
        runs(cluster, namespace, "mirrored", "mirrored.test/team/app:1")


def test_an_own_authority_and_credentials_take_a_file_each(
    cluster: Cluster, namespace: str, elsewhere: Path, tmp_path: Path
) -> None:
    authority, pem = Authority.new("own"), tmp_path / "server.pem"
    pem.write_bytes(b"".join(authority.server("registry", [], [NODE_ADDRESS])))

    def refusal(image: str) -> str:
        async def pull() -> None:
            async with connect(cluster.config.layout.containerd_socket) as cri:
                await cri.pull_image(image)

        with pytest.raises(CriError) as refused:
            asyncio.run(pull())
        return str(refused.value)

    with registry(elsewhere, "me:secret", TlsConfig(certificate=pem, key=pem, ask_client=False), NODE_ADDRESS) as port:
        host = f"{NODE_ADDRESS}:{port}"
        config = json.dumps({"auths": {host: {"auth": base64.b64encode(b"me:secret").decode()}}})
        image = f"{host}/team/app:1"
        assert "x509" in refusal(image)
        with advised(cluster, f"{host}/ca.crt", authority.pem):
            assert "x509" not in refusal(image)
            with advised(cluster, "config.json", config):
                runs(cluster, namespace, "private", image)


def test_a_proxy_takes_one_file_and_up(cluster: Cluster, namespace: str, elsewhere: Path) -> None:
    """Nobody knows the registry's name. The proxy is the registry itself, which answers for any host."""
    plain = advised(cluster, "behind.test/hosts.toml", 'server = "http://behind.test"\n[host]\n')
    with registry(elsewhere) as port, plain, advised(cluster, "proxy.env", f"HTTP_PROXY=http://127.0.0.1:{port}\n"):
        cluster.up()
        runs(cluster, namespace, "proxied", "behind.test/team/app:1")
    cluster.up()
    assert (
        b"HTTP_PROXY=http://127.0.0.1:%d" % port
        not in Path(f"/proc/{cluster.process('containerd')}/environ").read_bytes()
    )
