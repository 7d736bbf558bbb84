"""The kinds that have checks of their own. Every other kind is explained by `generic.py`.

A kind's module has `CHECKS`: names, and functions from a `Subject` to findings. All of them run, in their order, and the first
failure is the cause. So a reason is a whole sentence that names its object, and a remedy is a command where there is one.
The check `deletion` of `generic.py` runs before them, unless the module has one of that name.
"""

from __future__ import annotations

from importlib import import_module

from navarch.client import resources
from navarch.client.interface import Resource
from navarch.why import generic
from navarch.why.subject import Checks

KINDS: dict[Resource, str] = {
    resources.NODES: "node",
    resources.DEPLOYMENTS: "deployment",
    resources.REPLICA_SETS: "replicaset",
    resources.STATEFUL_SETS: "statefulset",
    resources.DAEMON_SETS: "daemonset",
    resources.JOBS: "job",
    resources.CRON_JOBS: "cronjob",
    resources.PODS: "pod",
    resources.AUTOSCALERS: "hpa",
    resources.DISRUPTION_BUDGETS: "disruption_budget",
    resources.SERVICES: "service",
    resources.INGRESSES: "ingress",
    resources.GATEWAYS: "gateway",
    resources.HTTP_ROUTES: "route",
    resources.GRPC_ROUTES: "route",
    resources.TLS_ROUTES: "route",
    resources.TCP_ROUTES: "route",
    resources.UDP_ROUTES: "route",
    resources.PERSISTENT_VOLUME_CLAIMS: "claim",
    resources.PERSISTENT_VOLUMES: "volume",
    resources.SECRETS: "tls_secret",
    resources.CERTIFICATE_REQUESTS: "certificate_request",
    resources.CERT_MANAGER_CERTIFICATES: "cert_manager",
    resources.NAMESPACES: "namespace",
    resources.API_SERVICES: "api_service",
}
"""A resource, at the version that the checks read -> its module in `why/`, which is imported when it is first needed."""


def at_known_version(resource: Resource) -> Resource:
    """Returns the resource at the version that its checks read."""
    return next((each for each in KINDS if (each.group, each.plural) == (resource.group, resource.plural)), resource)


def checks_of(resource: Resource) -> Checks:
    if resource not in KINDS:
        return generic.CHECKS
    own: Checks = import_module(f"navarch.why.{KINDS[resource]}").CHECKS
    return {"deletion": generic.deletion, **own}
