"""Pods show the parts of a machine, and only the cluster makes such pods. A sleeping process is the control plane here."""

from __future__ import annotations

import os
import signal
import socket
import subprocess
import sys
from collections.abc import AsyncGenerator, AsyncIterator, Iterator
from contextlib import asynccontextmanager
from pathlib import Path
from typing import Any

import pytest
from tests.support.requests import exchange

from navarch.api import built_in
from navarch.apiserver.admission.built_in import DAEMON_SET_CONTROLLER
from navarch.apiserver.config import ApiServerConfig
from navarch.apiserver.request import User
from navarch.apiserver.server import ApiServer
from navarch.client.informer import InformerFactory
from navarch.client.interface import Client, Resource
from navarch.client.resources import DAEMON_SETS, NODES, PODS, SERVICE_ACCOUNTS, SERVICES
from navarch.cluster.addons.daemon_sets import AddonDaemonSetController, daemon_set
from navarch.cluster.addons.objects import ADDON_MANAGER, publish
from navarch.controlloop.loop import ControllerLoop
from navarch.host import config_file
from navarch.host.parts import Parts, Record, Run
from navarch.host.supervisor import Process
from navarch.machinery.errors import StatusError
from navarch.machinery.trees import get
from navarch.machinery.types import GroupResource, Key, Obj
from navarch.node import machine_parts, part_pods
from navarch.node.layout import MachineLayout
from navarch.node.machine_parts import MachineParts
from navarch.node.part_status import NODE as OF_NODE
from navarch.node.part_status import Place, mirror_for, place_of, shown
from navarch.node.spec import ClusterSpec
from navarch.testing.inprocess import api_server, until

SYSTEM, MIRROR = built_in.NAMESPACE, "kube-apiserver-2-a"
NODE = User("system:node:a", groups=("system:nodes", "system:authenticated"))
on_linux = pytest.mark.skipif(sys.platform != "linux", reason="nodes need Linux")


@pytest.fixture
async def server() -> AsyncIterator[ApiServer]:
    admin = User("admin", groups=("system:masters",))
    async with api_server(config=ApiServerConfig(fixed_tokens={"t": admin}, has_settings=True)) as made:
        await publish(made.system, ClusterSpec())
        await made.system.create(NODES, {"metadata": {"name": "a"}})
        yield made


@pytest.fixture
def plane() -> Iterator[subprocess.Popen[bytes]]:
    with subprocess.Popen(["sleep", "600"]) as sleeper:
        yield sleeper
        sleeper.kill()


@asynccontextmanager
async def running(
    server: ApiServer, controller: Any, client: Client, informers: InformerFactory
) -> AsyncGenerator[Any]:
    loop = ControllerLoop(controller, client, informers, server.world)
    informers.start()
    await loop.start()
    yield loop
    await loop.stop()
    await informers.stop()


@asynccontextmanager
async def node(server: ApiServer, folder: Path) -> AsyncGenerator[Any]:
    client, layout = server.client(NODE), MachineLayout(name=folder.name, run_root=folder.parent)
    informers = InformerFactory(client, server.world)
    parts = MachineParts(layout, informers.informer(PODS, field_selector="spec.nodeName=a"), planes=True)
    await parts.start()
    controller = part_pods.PartPodController(parts, "a", ["192.0.2.1"], ClusterSpec(), server.world)
    async with running(server, controller, client, informers) as loop:
        yield loop
    await parts.stop()


def record(folder: Path, pid: int, run: Run) -> None:
    process, supervisor = Process.of(pid), Process.of(os.getpid())
    assert process and supervisor
    supervisor.write(folder / "supervisor.pid")
    config_file.write(folder / "control-plane-2.parts", Record(process, {"kube-apiserver": run}))
    process.write(folder / "control-plane-2.pid")


def mirror(server: ApiServer) -> Obj:
    return server.core.lookup(GroupResource("", "pods"), SYSTEM, MIRROR) or {}


@on_linux
async def test_a_mirror_follows_its_part(server: ApiServer, plane: subprocess.Popen[bytes], tmp_path: Path) -> None:
    async with node(server, tmp_path):
        record(tmp_path, plane.pid, Run(4, 0.0))
        first = await until("it is shown", lambda: shown(mirror(server)))
        assert (first["ready"], first["restartCount"]) == (False, 0)
        assert mirror(server)["spec"]["containers"][0]["args"] == ["--service-cluster-ip-range=10.96.0.0/16"]
        record(tmp_path, plane.pid, Run(7, 86400.0, ready=True))
        await until("it is ready", lambda: shown(mirror(server))["ready"])
        assert shown(mirror(server))["restartCount"] == 3
        assert shown(mirror(server))["state"] == {"running": {"startedAt": "1970-01-02T00:00:00Z"}}

        doubt = {"status": {"conditions": [{"type": "Ready", "status": "False"}]}}  # as when the node was silent
        await server.system.patch(PODS, MIRROR, doubt, SYSTEM, type="strategic", subresource="status")
        await until(
            "it is put right", lambda: {c["status"] for c in mirror(server)["status"]["conditions"]} == {"True"}
        )

        (tmp_path / "control-plane-2.pid").unlink()
        await until("the pod of a control plane that was taken away goes", lambda: not mirror(server))


@on_linux
async def test_a_part_is_not_ready_while_its_process_hangs(
    server: ApiServer,
    plane: subprocess.Popen[bytes],
    tmp_path_factory: pytest.TempPathFactory,
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    async def is_ready(wanted: bool) -> None:
        await until(f"ready is {wanted}", lambda: shown(mirror(server)).get("ready") is wanted)

    monkeypatch.setattr(machine_parts, "PROBE_SECONDS", 0.01)
    monkeypatch.setattr(machine_parts, "ANSWER_SECONDS", 0.1)
    folder = tmp_path_factory.mktemp("run")  # a socket's path is short
    answering = Parts(folder, "control-plane-2", ["kube-apiserver"], {})
    record(folder, plane.pid, Run(1, 0.0, ready=True))
    async with node(server, folder):
        await is_ready(True)
        plane.send_signal(signal.SIGSTOP)
        await is_ready(False)
        plane.send_signal(signal.SIGCONT)
        await is_ready(True)
        with socket.socket(socket.AF_UNIX) as silent:
            silent.bind(str(folder / "control-plane-2.sock"))
            silent.listen()
            await is_ready(False)
        await answering.start()
        await is_ready(True)
        answering.stop()
    assert shown(mirror(server))["restartCount"] == 0


@on_linux
async def test_a_deleted_mirror_ends_its_process_unless_it_went_with_its_node(
    server: ApiServer, plane: subprocess.Popen[bytes], tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(part_pods, "PAUSE_SECONDS", 0.0)
    record(tmp_path, plane.pid, Run(1, 0.0, ready=True))
    async with node(server, tmp_path) as loop:
        await until("it is shown", lambda: shown(mirror(server)))
        await server.system.delete(NODES, "a")
        uid = (await server.system.create(NODES, {"metadata": {"name": "a"}}))["metadata"]["uid"]
        key = Key(SYSTEM, MIRROR)
        await until("the node knows", lambda: (seen := loop._observe(key)) and seen.node["metadata"]["uid"] == uid)
        await server.system.delete(PODS, MIRROR, SYSTEM)
        await until(
            "it is back", lambda: get(mirror(server), "metadata", "ownerReferences", default=[{}])[0].get("uid") == uid
        )
        await until("it is shown again", lambda: shown(mirror(server)))
        assert plane.poll() is None

        await server.system.delete(PODS, MIRROR, SYSTEM)
        await until("the process has ended", lambda: plane.poll() is not None)


@on_linux
async def test_a_deleted_mirror_ends_no_process_that_nobody_would_start_again(
    server: ApiServer, plane: subprocess.Popen[bytes], tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(part_pods, "PAUSE_SECONDS", 0.0)
    record(tmp_path, plane.pid, Run(1, 0.0, ready=True))
    Process(os.getpid(), "0").write(tmp_path / "supervisor.pid")  # of one that was killed
    async with node(server, tmp_path):
        first = await until("it is shown", lambda: shown(mirror(server)) and mirror(server)["metadata"]["uid"])
        await server.system.delete(PODS, MIRROR, SYSTEM)
        await until("it is back", lambda: shown(mirror(server)) and mirror(server)["metadata"]["uid"] != first)
        assert plane.poll() is None


@on_linux
async def test_a_mirror_that_is_deleted_with_all_other_pods_restarts_nothing(
    server: ApiServer, plane: subprocess.Popen[bytes], tmp_path: Path
) -> None:
    record(tmp_path, plane.pid, Run(1, 0.0, ready=True))
    await restore(server)
    async with node(server, tmp_path):
        first = await until("it is shown", lambda: shown(mirror(server)) and mirror(server)["metadata"]["uid"])
        await exchange(server, "DELETE", f"/api/v1/namespaces/{SYSTEM}/pods", token="t")
        await until("it is back", lambda: shown(mirror(server)) and mirror(server)["metadata"]["uid"] != first)
        assert plane.poll() is None


async def restore(server: ApiServer) -> Obj:
    """Creates the proxy's pod as Velero does: without its owner."""
    await server.system.create(SERVICE_ACCOUNTS, {"metadata": {"name": "default"}}, SYSTEM)
    template = daemon_set("kube-proxy")["spec"]["template"]
    pod = {"metadata": template["metadata"] | {"name": "kube-proxy-x"}, "spec": template["spec"] | {"nodeName": "a"}}
    return await server.system.create(PODS, pod, SYSTEM)


async def test_a_restored_pod_stands_for_its_part(server: ApiServer) -> None:
    assert place_of(await restore(server)) == Place(OF_NODE, "kube-proxy")


async def test_a_policy_that_changes_images_and_adds_containers_leaves_a_part_its_pod(server: ApiServer) -> None:
    changes = """[
        JSONPatch{op: "replace", path: "/spec/containers/0/image", value: "other"},
        JSONPatch{op: "add", path: "/spec/containers/-", value: {"name": "side", "image": "other"}},
        JSONPatch{op: "add", path: "/spec/initContainers", value: [{"name": "first", "image": "other"}]},
        JSONPatch{op: "add", path: "/metadata/labels/seen", value: "yes"}]"""
    rule = {"apiGroups": [""], "apiVersions": ["v1"], "operations": ["CREATE"], "resources": ["pods"]}
    policy = {
        "matchConstraints": {"resourceRules": [rule]},
        "reinvocationPolicy": "IfNeeded",
        "mutations": [{"patchType": "JSONPatch", "jsonPatch": {"expression": changes}}],
    }
    for plural, spec in ("mutatingadmissionpolicies", policy), ("mutatingadmissionpolicybindings", {"policyName": "p"}):
        resource = Resource("admissionregistration.k8s.io", "v1", plural)
        await server.system.create(resource, {"metadata": {"name": "p"}, "spec": spec})
    place = Place("control-plane", "kube-scheduler")
    wanted = mirror_for(place, await server.system.get(NODES, "a"), ClusterSpec())
    made = await server.client(NODE).create(PODS, wanted, SYSTEM)
    assert (made["metadata"]["labels"]["seen"], place_of(made)) == ("yes", place)


async def test_what_books_have_people_type_gets_a_warning_that_says_how_it_is_here(server: ApiServer) -> None:
    async def warned(method: str, path: str, body: Obj | None = None) -> tuple[int, str]:
        answer = await exchange(server, method, f"/apis/apps/v1/namespaces/{SYSTEM}/{path}", body, token="t")
        return answer.status, " ".join(text for name, text in answer.headers if name == "Warning")

    assert await warned("GET", "deployments/coredns") == (404, "")
    wanted = daemon_set("coredns")
    await server.system.create(DAEMON_SETS, wanted, SYSTEM)
    status, warning = await warned("GET", "deployments/coredns")
    assert status == 404 and "use daemonset/coredns" in warning
    assert await warned("GET", "deployments?labelSelector=k8s-app%3Dkube-dns") == (200, warning)
    assert await warned("GET", "deployments") == await warned("PUT", "daemonsets/coredns", wanted) == (200, "")
    wanted["spec"]["template"]["spec"]["nodeSelector"] = {"none": "true"}
    assert "on every node" in (await warned("PUT", "daemonsets/coredns", wanted))[1]
    for change, said in ({"args": ["-quiet"]}, "only configmap/coredns"), ({"image": "mine"}, "ordinary ones"):
        wanted["spec"]["template"]["spec"]["containers"][0] |= change
        assert said in (await warned("PUT", "daemonsets/coredns", wanted))[1]


async def test_no_other_kube_proxy_takes_the_place_of_the_clusters_own(server: ApiServer) -> None:
    labels, containers = {"k8s-app": "kube-proxy"}, [{"name": "kube-proxy", "image": "kube-proxy:v1.36.0"}]
    template = {"metadata": {"labels": labels}, "spec": {"containers": containers}}
    other = {"metadata": {"name": "kube-proxy"}, "spec": {"selector": {"matchLabels": labels}, "template": template}}
    client = server.system
    await client.create(DAEMON_SETS, daemon_set("kube-proxy"), SYSTEM)
    with pytest.raises(StatusError, match="needs no other kube-proxy"):
        await client.patch(DAEMON_SETS, "kube-proxy", other, SYSTEM, type="strategic")
    path = f"/apis/apps/v1/namespaces/{SYSTEM}/daemonsets"
    assert b"needs no other" in (await exchange(server, "PUT", f"{path}/kube-proxy", other, token="t")).body
    assert "goes on running" in str((await exchange(server, "DELETE", f"{path}/kube-proxy", token="t")).headers)
    with pytest.raises(StatusError, match="needs no other kube-proxy"):
        await client.create(DAEMON_SETS, other, SYSTEM)


async def test_only_the_parts_own_daemon_set_makes_a_pod_that_passes_for_it(server: ApiServer) -> None:
    await server.system.create(SERVICE_ACCOUNTS, {"metadata": {"name": "default"}}, SYSTEM)
    controller = server.client(User(DAEMON_SET_CONTROLLER, groups=("system:authenticated",)))

    def of(owner: str) -> Obj:
        reference = {"apiVersion": "apps/v1", "kind": "DaemonSet", "name": owner, "uid": "1", "controller": True}
        return {"metadata": {"generateName": "p", "ownerReferences": [reference]}, "spec": built_in.spec_of("coredns")}

    await controller.create(PODS, of("coredns"), SYSTEM)
    for client, owner in ((server.system, "coredns"), (controller, "mine")):
        with pytest.raises(StatusError, match="only the cluster's own pods"):
            await client.create(PODS, of(owner), SYSTEM)
    harmless = of("coredns")
    harmless["spec"]["containers"][0]["image"] = "busybox"
    made = await server.system.create(PODS, harmless, SYSTEM)
    with pytest.raises(StatusError, match="only the cluster's own pods"):
        change = {"spec": {"containers": built_in.spec_of("coredns")["containers"]}}
        await server.system.patch(PODS, made["metadata"]["name"], change, SYSTEM, type="strategic")


async def test_a_daemon_set_comes_back_and_that_of_dns_gives_way_to_other_servers(server: ApiServer) -> None:
    def uid(name: str) -> str:
        return get(server.core.lookup(GroupResource("apps", "daemonsets"), SYSTEM, name) or {}, "metadata", "uid")

    client, informers = (
        server.client(User(ADDON_MANAGER, groups=("system:authenticated",))),
        InformerFactory(server.system, server.world),
    )
    async with running(server, AddonDaemonSetController(server.world), client, informers):
        first = await until("both are there", lambda: uid("coredns") and uid("kube-proxy"))
        await server.system.delete(DAEMON_SETS, "kube-proxy", SYSTEM)
        await until("it is back", lambda: uid("kube-proxy") not in (None, first))
        spec = {"selector": {"k8s-app": "kube-dns"}, "ports": [{"port": 53}]}
        await server.system.create(SERVICES, {"metadata": {"name": "kube-dns"}, "spec": spec}, SYSTEM)
        await until("it has given way", lambda: not uid("coredns"))
        await server.system.delete(SERVICES, "kube-dns", SYSTEM)
        await until("it is back too", lambda: uid("coredns"))
