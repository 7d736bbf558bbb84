"""Two processes are one API server. They take new connections in turn, so whatever is asked twice is asked of both."""

from __future__ import annotations

import asyncio
import re
from collections.abc import Generator
from contextlib import suppress

import psutil
import pytest
from tests.support.harness import wait_for
from tests.support.processes import Processes

from navarch.client.http import HttpClient
from navarch.client.resources import CONFIG_MAPS, SECRETS
from navarch.machinery.errors import StatusError

pytestmark = pytest.mark.slow


def sibling_of(server: Processes) -> psutil.Process:
    """Waits until the sibling serves."""
    wait_for("the sibling", lambda: 'process="1"' in server.kubectl("get", "--raw", "/metrics", check=False), 90)
    (sibling,) = psutil.Process(server.running[0].pid).children()
    return sibling


def has_ended(process: psutil.Process) -> bool:
    with suppress(psutil.NoSuchProcess):
        return process.status() == psutil.STATUS_ZOMBIE
    return True


@pytest.fixture(scope="module")
def two(tmp_path_factory: pytest.TempPathFactory) -> Generator[Processes]:
    made = Processes(tmp_path_factory.mktemp("two"))
    try:
        made.api_server("--api-processes=2", "--controllers", "--scheduler", "--nodes=1")
        sibling = sibling_of(made)
        yield made
    finally:
        made.stop()
    assert has_ended(sibling)


async def test_no_update_is_lost_and_no_read_is_stale(two: Processes) -> None:
    clients = [HttpClient.from_kubeconfig(two.kubeconfig) for _ in range(4)]
    await clients[0].create(CONFIG_MAPS, {"metadata": {"name": "count"}, "data": {"n": "0"}}, "default")
    acknowledged: list[int] = []

    async def count(client: HttpClient) -> None:
        while (least := max(acknowledged, default=0)) < 25:
            found = await client.get(CONFIG_MAPS, "count", "default")
            number = int(found["data"]["n"])
            assert number >= least
            try:
                await client.update(CONFIG_MAPS, {**found, "data": {"n": str(number + 1)}}, "default")
                acknowledged.append(number + 1)
            except StatusError as error:
                assert error.code == 409
        await client.close()

    await asyncio.gather(*map(count, clients))
    assert sorted(acknowledged) == list(range(1, len(acknowledged) + 1))
    for _ in range(2):
        text = two.kubectl("get", "--raw", "/metrics")
        assert set(re.findall(r'apiserver_request_total\{process="(\d)".*"configmaps"', text)) == {"0", "1"}
        assert text.count("# TYPE apiserver_request_total ") == 1


async def test_each_reads_the_secrets_of_the_other_and_both_are_audited(two: Processes) -> None:
    clients = [HttpClient.from_kubeconfig(two.kubeconfig) for _ in range(2)]
    for name, (writer, reader) in {"forth": clients, "back": clients[::-1]}.items():
        made = await writer.create(SECRETS, {"metadata": {"name": name}, "data": {"a": "Yg=="}}, "default")
        assert await reader.get(SECRETS, name, "default") == made
    await asyncio.gather(*(client.close() for client in clients))

    def audited() -> bool:
        text = "".join(file.read_text() for file in two.directory.rglob("audit.log"))
        return "secrets/forth" in text and "secrets/back" in text

    wait_for("both reads in the audit log", audited, 30)


def test_both_tell_what_only_the_first_knows(two: Processes) -> None:
    two.kubectl("wait", "--for=create", "serviceaccount/default", "--timeout=50s")
    two.kubectl("run", "lost", "--image=x", '--overrides={"spec":{"nodeSelector":{"no":"where"}}}')

    def both_say(words: str, path: str) -> bool:
        return all(words in two.kubectl("get", "--raw", path, check=False) for _ in range(2))

    wait_for("the scheduler's reasons", lambda: both_say('"scheduling":{', "/navarch/why/pods/default/lost"), 60)
    explained = "/navarch/explain?apiVersion=v1&kind=Pod&name=lost"
    wait_for("the explanation", lambda: both_say("No node takes pod lost", explained), 60)
    assert both_say("lost", "/navarch/history/changes")
    wait_for("its health", lambda: both_say('"True"', "/api/v1/componentstatuses/scheduler"), 60)
    wait_for("the node's use", lambda: both_say("hollow-0", "/apis/metrics.k8s.io/v1beta1/nodes"), 60)


def test_a_sibling_is_started_again_and_dies_with_the_first(processes: Processes) -> None:
    first = processes.api_server("--api-processes=2")
    killed = sibling_of(processes)
    killed.kill()
    wait_for("its end", lambda: not killed.is_running(), 30)
    processes.kubectl("create", "configmap", "meanwhile")
    sibling = sibling_of(processes)
    for _ in range(2):
        processes.kubectl("get", "--raw", "/api/v1/namespaces/default/configmaps/meanwhile")
    first.kill()
    wait_for("the sibling's end", lambda: has_ended(sibling), 30)
