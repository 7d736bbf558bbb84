"""Every part serves the metrics that kube-prometheus' rules and dashboards ask for, to the identity that it scrapes with, where
its ServiceMonitors look for them."""

from __future__ import annotations

import re
import ssl
import urllib.error
import urllib.request
from collections.abc import Mapping

import pytest
from tests.support.harness import Cluster, wait_for

ACCOUNT = """
apiVersion: v1
kind: ServiceAccount
metadata: {name: prometheus, namespace: default}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: prometheus}
rules:
- {apiGroups: [""], resources: [nodes/metrics], verbs: [get]}
- {nonResourceURLs: [/metrics, /metrics/slis], verbs: [get]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: prometheus}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: prometheus}
subjects: [{kind: ServiceAccount, name: prometheus, namespace: default}]
"""
WORK = """
apiVersion: v1
kind: Pod
metadata: {name: watched}
spec:
  volumes: [{name: v, emptyDir: {}}]
  containers:
  - name: main
    image: busybox
    command: [sh, -c, "trap 'exit 0' TERM; while true; do sleep 0.2; done"]
    volumeMounts: [{name: v, mountPath: /v}]
    livenessProbe: {exec: {command: ["true"]}, periodSeconds: 1}
"""
PROCESS = "process_cpu_seconds_total process_resident_memory_bytes process_start_time_seconds go_goroutines"
QUEUES = {
    "workqueue_adds_total": "name",
    "workqueue_depth": "name",
    "workqueue_queue_duration_seconds_bucket": "le name",
}
REST = {
    "rest_client_requests_total": "code method",
    "rest_client_request_duration_seconds_bucket": "le verb",
}
POD = "namespace pod"
PARTS: Mapping[str, tuple[str, Mapping[str, str]]] = {
    "apiserver": ("default/kubernetes/https/metrics", {
        "apiserver_request_total": "code resource verb",
        "apiserver_request_sli_duration_seconds_bucket": "le resource scope subresource verb",
        "apiserver_request_sli_duration_seconds_count": "subresource verb",
        "apiserver_client_certificate_expiration_seconds_bucket": "le",
        "kubernetes_build_info": "git_version",
        **QUEUES,
    }),
    "controllers": ("kube-system/kube-controller-manager/https-metrics/metrics", {**QUEUES, **REST}),
    "scheduler": ("kube-system/kube-scheduler/https-metrics/metrics", {
        "scheduler_pod_scheduling_sli_duration_seconds_bucket": "attempts le",
        "scheduler_scheduling_algorithm_duration_seconds_bucket": "le",
        "scheduler_scheduling_attempt_duration_seconds_bucket": "le profile result",
        "scheduler_schedule_attempts_total": "profile result",
        "scheduler_pending_pods": "queue",
        **REST,
    }),
    "dns": ("kube-system/kube-dns/metrics/metrics", {
        "coredns_dns_requests_total": "family proto server type zone",
        "coredns_dns_responses_total": "rcode server zone",
        "coredns_dns_request_duration_seconds_bucket": "le server zone",
        "coredns_cache_entries": "server type",
    }),
    "kubelet": ("node//metrics", {
        "kubelet_node_name": "node",
        "kubelet_running_pods": "",
        "kubelet_running_containers": "container_state",
        "kubelet_runtime_operations_total": "operation_type",
        "kubelet_runtime_operations_duration_seconds_bucket": "le operation_type",
        "kubelet_pod_start_duration_seconds_bucket": "le",
        "kubelet_pod_worker_duration_seconds_bucket": "le operation_type",
        "kubelet_pleg_relist_duration_seconds_bucket": "le",
        "kubelet_cgroup_manager_duration_seconds_bucket": "le operation_type",
        "kubelet_certificate_manager_client_ttl_seconds": "",
        "kubelet_certificate_manager_server_ttl_seconds": "",
        "storage_operation_duration_seconds_bucket": "le operation_name volume_plugin",
        "volume_manager_total_volumes": "state",
        **REST,
    }),
    "containers": ("node//metrics/cadvisor", {
        name: f"{POD} {more}"
        for names, more in (
            ("cpu_usage_seconds_total cpu_cfs_periods_total cpu_cfs_throttled_periods_total memory_cache memory_rss "
             "memory_swap memory_working_set_bytes", "container image"),
            ("network_receive_bytes_total network_transmit_bytes_total network_receive_packets_total "
             "network_transmit_packets_total network_receive_packets_dropped_total "
             "network_transmit_packets_dropped_total", "interface"),
        )
        for name in (f"container_{part}" for part in names.split())
    }),
    "probes": ("node//metrics/probes", {"prober_probe_total": f"{POD} container probe_type result"}),
    "proxy": ("kube-system/kube-proxy/metrics/metrics", {
        "kubeproxy_sync_proxy_rules_duration_seconds_bucket": "le",
        "kubeproxy_network_programming_duration_seconds_bucket": "le",
        **REST,
    }),
}  # fmt: skip
"""Part -> where it is (namespace/service/port/path, or on the node), and its metrics with the labels that are asked for."""
SAMPLE = re.compile(r"^(\w+)(?:\{(.*)\})? ([^ ]+)$", re.MULTILINE)


@pytest.fixture(scope="module")
def token(cluster: Cluster) -> str:
    """Prometheus'; a pod runs, and its Service's name was asked for."""
    cluster.kubectl("apply", "-f", "-", input=ACCOUNT)
    cluster.kubectl("apply", "-f", "-", input=WORK)
    cluster.kubectl("expose", "pod", "watched", "--port=80", "--labels=run=watched", "--selector=none=none")
    cluster.kubectl("wait", "--for=condition=Ready", "pod/watched", "--timeout=60s")
    cluster.kubectl("exec", "watched", "--", "nslookup", "watched.default.svc.cluster.local", check=False)
    return cluster.kubectl("create", "token", "prometheus").stdout.strip()


def places(cluster: Cluster, where: str) -> str:
    """The URL of a part, found as Prometheus finds it: by the Service's endpoints."""
    config = cluster.config
    if where.startswith("node//"):
        return f"https://127.0.0.1:{config.layout.kubelet_port}/{where.removeprefix('node//')}"
    namespace, service, port, path = where.split("/", 3)
    selector = f"kubernetes.io/service-name={service}"
    (piece,) = cluster.get("endpointslices", "-n", namespace, "-l", selector)["items"]
    number = next(p["port"] for p in piece["ports"] if p["name"] == port)
    scheme = "https" if port.startswith("https") else "http"
    return f"{scheme}://{piece['endpoints'][0]['addresses'][0]}:{number}/{path}"


def scrape(url: str, token: str) -> dict[str, tuple[set[str], float]]:
    """Metric -> the names of its labels, and the sum of its samples."""
    unjudged = ssl.create_default_context()
    unjudged.check_hostname, unjudged.verify_mode = False, ssl.CERT_NONE
    asked = urllib.request.Request(url, headers={"Authorization": f"Bearer {token}"} if token else {})
    with urllib.request.urlopen(asked, timeout=20, context=unjudged if url.startswith("https") else None) as answer:
        text = answer.read().decode()
    found: dict[str, tuple[set[str], float]] = {}
    for name, labels, value in SAMPLE.findall(text):
        names, total = found.get(name, (set[str](), 0.0))
        found[name] = names | set(re.findall(r'(\w+)="', labels)), total + float(value)
    return found


@pytest.mark.parametrize("part", PARTS)
def test_a_part_tells_what_dashboards_ask(cluster: Cluster, token: str, part: str) -> None:
    where, metrics = PARTS[part]
    wanted = {**metrics, **({} if part in ("containers", "probes") else dict.fromkeys(PROCESS.split(), ""))}
    url = places(cluster, where)

    def missing() -> dict[str, str]:
        found = scrape(url, token)
        return {
            name: labels
            for name, labels in wanted.items()
            if name not in found or not set(labels.split()) <= found[name][0]
        }

    def complete() -> bool:
        left = missing()
        assert not left, f"not there, or not with these labels: {left}"
        return True

    wait_for(f"the metrics of {part}", complete, 30)


def test_values_are_those_of_what_runs(cluster: Cluster, token: str) -> None:
    scheduler = scrape(places(cluster, PARTS["scheduler"][0]), token)
    before = scheduler["scheduler_schedule_attempts_total"][1]
    cluster.kubectl("run", "another", "--image=busybox", "--restart=Never", "--", "true")
    wait_for(
        "one more attempt",
        lambda: scrape(places(cluster, PARTS["scheduler"][0]), token)["scheduler_schedule_attempts_total"][1] > before,
    )
    kubelet = scrape(places(cluster, PARTS["kubelet"][0]), token)
    assert 0 < kubelet["kubelet_certificate_manager_server_ttl_seconds"][1] < 400 * 86400
    cluster.kubectl("delete", "pod/another", "--wait=false")


@pytest.mark.parametrize("part", ["apiserver", "controllers", "scheduler", "kubelet"])
def test_health_is_a_metric(cluster: Cluster, token: str, part: str) -> None:
    assert scrape(f"{places(cluster, PARTS[part][0])}/slis", token)["kubernetes_healthcheck"][1] >= 1


@pytest.mark.parametrize("part", ["controllers", "scheduler"])
def test_strangers_see_health_alone(cluster: Cluster, part: str) -> None:
    url = places(cluster, PARTS[part][0])
    for credentials, code in (("", "403"), ("nobody's", "401")):
        with pytest.raises(urllib.error.HTTPError, match=code):
            scrape(url, credentials)
    scrape(url.replace("/metrics", "/healthz"), "")
