"""The namespace in which an exercise happens, as set-up and judge reach it."""

from __future__ import annotations

import urllib.error
from typing import Any

from navarch.api.objects import is_deleting
from navarch.client import resources
from navarch.client.interface import Resource
from navarch.cluster.adminapi import AdminApi
from navarch.machinery.types import Obj

GROUP = "learn.example"
"""The group of the lessons' custom resources. A kind that is not in `KINDS` is one of them."""
KINDS = {
    "configmap": resources.CONFIG_MAPS,
    "customresourcedefinition": resources.CUSTOM_RESOURCE_DEFINITIONS,
    "deployment": resources.DEPLOYMENTS,
    "horizontalpodautoscaler": Resource("autoscaling", "v2", "horizontalpodautoscalers"),
    "ingress": resources.INGRESSES,
    "node": resources.NODES,
    "persistentvolumeclaim": resources.PERSISTENT_VOLUME_CLAIMS,
    "pod": resources.PODS,
    "resourcequota": resources.RESOURCE_QUOTAS,
    "role": resources.ROLES,
    "rolebinding": resources.ROLE_BINDINGS,
    "secret": resources.SECRETS,
    "service": resources.SERVICES,
    "serviceaccount": resources.SERVICE_ACCOUNTS,
}


class Place:
    """Reads the exercise's objects, each kind once: make a new one to look again. Methods raise OSError."""

    def __init__(self, api: AdminApi, namespace: str, simulated: bool) -> None:
        self.api, self.namespace, self.simulated = api, namespace, simulated
        self._read: dict[str, list[Obj]] = {}

    def anew(self) -> Place:
        return Place(self.api, self.namespace, self.simulated)

    def path(self, what: str) -> str:
        """Returns the path of `KIND` or `KIND/NAME`."""
        kind, _, name = what.partition("/")
        resource = KINDS.get(kind.lower()) or Resource(GROUP, "v1", f"{kind.lower()}s")
        if not resource.namespaced and not self.simulated:
            raise ValueError(f"a lesson on a real cluster keeps to its namespace, and {kind} is in none")
        return resource.path(self.namespace, name)

    def all(self, kind: str) -> list[Obj]:
        """Returns the objects of a kind that are not being deleted."""
        if kind not in self._read:
            try:
                items = self.api.get(self.path(kind))["items"]
            except urllib.error.HTTPError as error:
                if error.code != 404:
                    raise
                items = []
            self._read[kind] = [item for item in items if not is_deleting(item)]
        return self._read[kind]

    def get(self, kind: str, name: str) -> Obj | None:
        return next((each for each in self.all(kind) if each["metadata"]["name"] == name), None)

    def allows(self, user: str, verb: str, resource: str) -> bool:
        """Asks the API server whether a user may do something here. The resource is of the core group."""
        plural, _, subresource = resource.partition("/")
        asked = {"namespace": self.namespace, "verb": verb, "resource": plural, "subresource": subresource}
        spec = {"user": user, "groups": ["system:authenticated"], "resourceAttributes": asked}
        path = "/apis/authorization.k8s.io/v1/subjectaccessreviews"
        return self.api.request("POST", path, {"spec": spec})["status"]["allowed"]

    def page(self, service: str, port: int) -> Any:
        """Returns what a pod behind a Service answers, by way of the API server; None where none does."""
        try:
            return self.api.get(f"{self.path(f'service/{service}')}:{port}/proxy/")
        except (urllib.error.HTTPError, TimeoutError, ValueError):
            return None
