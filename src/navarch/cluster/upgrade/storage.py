"""Stores objects anew whose storage version has changed. Not every release has StorageVersionMigration to ask for it."""

from __future__ import annotations

from urllib.error import HTTPError
from urllib.parse import quote

from navarch.client.interface import Resource
from navarch.cluster.adminapi import AdminApi

PAGE = 500


def versions(api: AdminApi) -> dict[str, tuple[Resource, str]]:
    """Returns each resource that the server stores, with the hash of its storage version, by its full name."""
    found: dict[str, tuple[Resource, str]] = {}
    served = [(group["name"], each["version"]) for group in api.get("/apis")["groups"] for each in group["versions"]]
    for group, version in [("", "v1"), *served]:
        try:
            resources = api.get(f"/apis/{group}/{version}" if group else f"/api/{version}")["resources"]
        except HTTPError as error:
            if error.code not in (404, 503):  # else it is of another release, or of an extension server that is away
                raise
            continue
        for each in resources:
            if digest := each.get("storageVersionHash"):
                resource = Resource(group, version, each["name"], each["namespaced"])
                found[f"{each['name']}.{group}".rstrip(".")] = resource, digest
    return found


def migrate(api: AdminApi, before: dict[str, str]) -> list[str]:
    """Rewrites the resources whose hash was another before, and returns their names. Raises OSError."""
    changed = {name: resource for name, (resource, now) in versions(api).items() if before.get(name, now) != now}
    for resource in changed.values():
        _rewrite(api, resource)
    return sorted(changed)


def _rewrite(api: AdminApi, resource: Resource) -> None:
    token = ""
    while True:
        page = api.request("GET", f"{resource.path()}?limit={PAGE}&continue={quote(token)}")
        for metadata in (obj["metadata"] for obj in page["items"]):
            path = resource.path(metadata.get("namespace", ""), metadata["name"])
            try:
                api.request("PATCH", path, {"metadata": {"resourceVersion": metadata["resourceVersion"]}})
            except HTTPError as error:
                if error.code not in (404, 409):  # else somebody has written it since
                    raise
        if not (token := page["metadata"].get("continue")):
            return
