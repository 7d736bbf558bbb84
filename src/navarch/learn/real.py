"""A namespace for an exercise on the user's real cluster. Nothing outside it is ever written."""

from __future__ import annotations

import urllib.error
from contextlib import suppress

from navarch.client.resources import NAMESPACES, NODES
from navarch.cluster import kubeconfig
from navarch.cluster.adminapi import AdminApi, hindrance_of
from navarch.machinery.types import Obj

LABEL = "navarch.learn/lesson"


def find(preferred: str, not_this: str) -> Obj | None:
    """Returns a kubeconfig of a cluster of Navarch on this machine that runs containers.

    It tries the current context and the preferred one before the others. No other machine is asked."""
    files = kubeconfig.merged_files()
    for context in sorted(
        kubeconfig.contexts(files), key=lambda c: c.name not in (files["current-context"], preferred)
    ):
        local = context.server.startswith("https://127.0.0.1:")
        if local and context.is_navarch and not context.forked_from and context.name != not_this:
            access = kubeconfig.only(files, context.name)
            with suppress(OSError, ValueError):
                if any(_runs_containers(node) for node in AdminApi(access).get(NODES.path())["items"]):
                    return access
    return None


def _runs_containers(node: Obj) -> bool:
    return not hindrance_of(node) and not node["status"]["nodeInfo"]["containerRuntimeVersion"].startswith("hollow")


def make_namespace(api: AdminApi, lesson: str) -> tuple[str, str]:
    """Returns name and uid of a new namespace. A new name each time spares the wait for the last one to go."""
    made = api.request("POST", NAMESPACES.path(), {"metadata": {"generateName": "learn-", "labels": {LABEL: lesson}}})
    return made["metadata"]["name"], made["metadata"]["uid"]


def remove_namespace(api: AdminApi, name: str, uid: str) -> None:
    """Deletes the very namespace that was made, and no other of its name. Raises OSError."""
    try:
        api.request("DELETE", NAMESPACES.path(name=name), {"preconditions": {"uid": uid}})
    except urllib.error.HTTPError as error:
        if error.code not in (404, 409):
            raise
