"""Valid objects that leave out optional fields, or have times at the ends of the calendar, make no controller fail."""

from __future__ import annotations

from collections.abc import AsyncIterator

import pytest
from tests.support.objects import pod

from navarch.api import objects
from navarch.apiserver.server import ApiServer
from navarch.client.interface import Resource
from navarch.client.resources import CRON_JOBS, JOBS, PERSISTENT_VOLUMES, PODS
from navarch.machinery.types import Obj
from navarch.testing.inprocess import api_server, control_plane, until
from navarch.testing.options import Options

NS = "default"
JOB = {"template": {"spec": pod(restartPolicy="Never")["spec"]}}
LAST = "9999-12-31T23:59:59Z"


@pytest.fixture
async def server(caplog: pytest.LogCaptureFixture) -> AsyncIterator[ApiServer]:
    async with api_server() as made, control_plane(made, Options(controllers=True, scheduler=False, nodes=0)):
        yield made
    assert [record.getMessage() for record in caplog.get_records("call") if record.exc_info] == []


async def create(server: ApiServer, resource: Resource, name: str, spec: Obj, status: Obj) -> None:
    await server.system.create(resource, {"metadata": {"name": name}, "spec": spec}, NS)
    await server.system.patch(resource, name, {"status": status}, NS, subresource="status")


async def test_a_volume_whose_claim_cannot_be_looked_for_is_not_released(server: ApiServer) -> None:
    spec = {
        "accessModes": ["ReadWriteOnce"],
        "capacity": {"storage": "1Gi"},
        "csi": {"driver": "d", "volumeHandle": "h"},
    }
    references = {"a": {"name": "c"}, "b": {"namespace": NS}, "whole": {"name": "c", "namespace": NS}}
    for name, reference in references.items():
        volume = {"metadata": {"name": name}, "spec": spec | {"claimRef": reference | {"uid": "1"}}}
        await server.system.create(PERSISTENT_VOLUMES, volume)

    async def released() -> list[str]:
        volumes = (await server.system.list(PERSISTENT_VOLUMES)).items
        return [each["metadata"]["name"] for each in volumes if each["status"]["phase"] == "Released"]

    assert await until("one is released", released) == ["whole"]


async def test_a_cron_job_may_have_run_last_at_either_end_of_the_calendar(server: ApiServer) -> None:
    spec = {"schedule": "0 1 29 2 *", "timeZone": "America/Lima", "jobTemplate": {"spec": JOB}}
    await create(server, CRON_JOBS, "late", spec, {"lastScheduleTime": LAST})
    await create(
        server, CRON_JOBS, "early", spec | {"schedule": "0 1 * * *"}, {"lastScheduleTime": "0001-01-01T00:00:01Z"}
    )

    async def started() -> set[str]:
        return {job["metadata"]["name"].partition("-")[0] for job in (await server.system.list(JOBS, NS)).items}

    assert await until("the overdue one starts", started) == {"early"}


async def test_a_job_ends_by_a_condition_without_reason_and_message(server: ApiServer) -> None:
    async def has(name: str) -> bool:
        return bool(objects.condition_of((await server.system.get(JOBS, name.lower(), NS))["status"], name))

    for interim, final in ("FailureTarget", "Failed"), ("SuccessCriteriaMet", "Complete"):
        status = {"conditions": [{"type": interim, "status": "True"}]}
        await create(server, JOBS, final.lower(), JOB | {"parallelism": 0}, status)
        await until(f"it is {final}", lambda final=final: has(final))


async def test_a_pod_with_an_endless_grace_period_can_be_deleted(server: ApiServer) -> None:
    await server.system.create(PODS, pod(nodeName="n", terminationGracePeriodSeconds=2**63 - 1), NS)
    assert (await server.system.delete(PODS, "p", NS))["metadata"]["deletionTimestamp"] == LAST
