"""The objects that run a proxy: a ServiceAccount, a DaemonSet of Envoy, and a Service of type LoadBalancer."""

from __future__ import annotations

from collections.abc import Mapping

from navarch.api.well_known import ENVOY_IMAGE
from navarch.client.interface import Resource
from navarch.client.resources import DAEMON_SETS, SERVICE_ACCOUNTS, SERVICES
from navarch.ingress.envoy.bootstrap import AUDIENCE, METRICS_PATH, READY_PATH, Bootstrap, arguments
from navarch.ingress.envoy.drain import drain_arguments
from navarch.ingress.model import Proxy
from navarch.machinery.types import Obj

PROXY_LABEL = "navarch.io/proxy"
LEAVING_SECONDS = 5
"""How long a pod goes on serving after it was taken out of its Service."""
DRAIN_SECONDS = 60
"""How long it then waits for connections to end."""
NOBODY = 65534


def objects(
    proxy: Proxy, bootstrap: Bootstrap, labels: Mapping[str, str], annotations: Mapping[str, str], address: str
) -> dict[Resource, Obj]:
    """A field that is None must not be set."""
    selector = {PROXY_LABEL: proxy.key.name}
    labels = {**labels, **selector}
    metadata = {**proxy.key._asdict(), "labels": labels, "annotations": dict(annotations)}
    scraping = {
        "prometheus.io/scrape": "true",
        "prometheus.io/port": str(bootstrap.status_port),
        "prometheus.io/path": METRICS_PATH,
    }
    service = {
        "type": "LoadBalancer",
        "externalTrafficPolicy": "Local",
        "ipFamilyPolicy": "PreferDualStack",
        "loadBalancerIP": address or None,
        "selector": selector,
        "ports": _ports(proxy),
    }
    daemon_set = {
        "selector": {"matchLabels": selector},
        "updateStrategy": {"type": "RollingUpdate", "rollingUpdate": {"maxSurge": "25%", "maxUnavailable": 0}},
        "template": {
            "metadata": {"labels": labels, "annotations": {**scraping, **annotations}},
            "spec": _pod_spec(proxy.key.name, bootstrap),
        },
    }
    return {
        SERVICE_ACCOUNTS: {"metadata": metadata},
        SERVICES: {"metadata": metadata, "spec": service},
        DAEMON_SETS: {"metadata": metadata, "spec": daemon_set},
    }


def _ports(proxy: Proxy) -> list[Obj]:
    tcp = {(each.port, "TCP") for each in proxy.listeners if each.transport != "udp"}
    udp = {(each.port, "UDP") for each in proxy.listeners if each.transport == "udp" or each.http3}
    return [
        {"name": f"{protocol.lower()}-{port}", "protocol": protocol, "port": port, "targetPort": port}
        for port, protocol in sorted(tcp | udp)
    ]


def _pod_spec(account: str, bootstrap: Bootstrap) -> Obj:
    """It passes Pod Security `restricted`, and does not change with the listeners."""
    ready = {"path": READY_PATH, "port": bootstrap.status_port}
    container = {
        "name": "envoy",
        "image": ENVOY_IMAGE,
        "imagePullPolicy": "Never",
        "command": ["envoy"],
        "args": arguments(bootstrap),
        "ports": [{"name": "metrics", "containerPort": bootstrap.status_port}],
        "resources": {"requests": {"cpu": "10m", "memory": "32Mi"}},
        "readinessProbe": {"httpGet": ready, "periodSeconds": 1, "timeoutSeconds": 5},
        "lifecycle": {"preStop": {"exec": {"command": ["envoy", *drain_arguments(bootstrap, LEAVING_SECONDS)]}}},
        "volumeMounts": [{"name": "xds", "mountPath": bootstrap.credentials, "readOnly": True}],
        "securityContext": {
            "allowPrivilegeEscalation": False,
            "readOnlyRootFilesystem": True,
            "capabilities": {"drop": ["ALL"]},
        },
    }
    credentials = [
        {"serviceAccountToken": {"audience": AUDIENCE, "path": "token"}},
        {"configMap": {"name": "kube-root-ca.crt"}},
    ]
    return {
        "serviceAccountName": account,
        "automountServiceAccountToken": False,
        "terminationGracePeriodSeconds": LEAVING_SECONDS + DRAIN_SECONDS,
        "enableServiceLinks": False,
        # The first machine's address leads only to a proxy that runs there.
        "tolerations": [{"key": "node-role.kubernetes.io/control-plane", "operator": "Exists", "effect": "NoSchedule"}],
        "securityContext": {
            "runAsNonRoot": True,
            "runAsUser": NOBODY,
            "runAsGroup": NOBODY,
            "seccompProfile": {"type": "RuntimeDefault"},
            "sysctls": [{"name": "net.ipv4.ip_unprivileged_port_start", "value": "0"}],
        },
        "containers": [container],
        "volumes": [{"name": "xds", "projected": {"sources": credentials}}],
    }
