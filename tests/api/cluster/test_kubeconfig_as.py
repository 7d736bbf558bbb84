"""A kubeconfig's user who acts as somebody else does so in Navarch's commands and in the dashboard, too."""

from __future__ import annotations

import asyncio
from contextlib import closing
from pathlib import Path

import yaml

from navarch.client.http import HttpClient
from navarch.client.interface import Resource
from navarch.client.kubeconfig import access_of
from navarch.cluster.adminapi import AdminApi
from navarch.testing.inprocess import served
from navarch.testing.options import Options
from navarch.why.remote import Remote

WHOAMI = Resource("authentication.k8s.io", "v1", "selfsubjectreviews", False)


async def test_every_client_acts_as_the_kubeconfig_says(tmp_path: Path) -> None:
    async with served(tmp_path, Options(controllers=False, scheduler=False, nodes=0)):
        path, review = tmp_path / "kubeconfig", {"metadata": {}}
        access = yaml.safe_load(path.read_text())
        extra = {"acme.com/scopes": ["x", "y"]}
        access["users"][0]["user"] |= {"as": "ann", "as-uid": "7", "as-groups": ["a", "b"], "as-user-extra": extra}
        client = HttpClient.from_access(access_of(access, path))
        with closing(Remote(access, path)) as remote:
            answers = [
                await client.create(WHOAMI, review),
                await asyncio.to_thread(remote.post, WHOAMI.path(), review),
                await asyncio.to_thread(AdminApi(access).request, "POST", WHOAMI.path(), review),
            ]
        await client.close()
    ann = {"username": "ann", "uid": "7", "groups": ["a", "b", "system:authenticated"], "extra": extra}
    assert [answer["status"]["userInfo"] for answer in answers] == [ann] * 3
