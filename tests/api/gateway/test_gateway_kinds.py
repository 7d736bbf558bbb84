"""The kinds of Gateway API accept and refuse what the published ones do."""

from __future__ import annotations

from tests.support.gateway_kinds import ACCEPTED, REFUSED, install, verdict

from navarch.api.gateway.bundle import definitions
from navarch.client.resources import CUSTOM_RESOURCE_DEFINITIONS
from navarch.cluster.addons.definitions import is_ours, marked
from navarch.testing.inprocess import api_server


async def test_objects_get_the_published_verdicts() -> None:
    async with api_server() as server:
        client, ours = server.system, [marked(each) for each in definitions()]
        resources = await install(client, ours)
        for obj in (*ACCEPTED, *REFUSED):
            assert (await verdict(client, resources[obj["kind"]], obj) is None) == (obj in REFUSED), obj
        for each in ours:  # stored as it was written, or no later release would upgrade it
            assert is_ours(await client.get(CUSTOM_RESOURCE_DEFINITIONS, each["metadata"]["name"]))
