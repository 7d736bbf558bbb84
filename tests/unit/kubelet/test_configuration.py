"""KubeletConfiguration files: followed, or refused by name."""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest
import yaml

from navarch.cli.kubelet import Places, configured
from navarch.kubelet.cgroup_tree import CgroupTree
from navarch.kubelet.configuration import (
    AS_IT_IS,
    CGROUPS,
    FOLLOWED,
    MERGE,
    OTHERWISE,
    SHUTDOWN,
    configuration,
    follow,
    read,
)
from navarch.kubelet.context import KubeletConfig
from navarch.kubelet.credential_providers import BadConfiguration
from navarch.kubelet.shutdown_periods import steps

CONFIG = KubeletConfig(
    node_name="n",
    node_ips=("192.0.2.1",),
    root=Path("/r"),
    log_root=Path("/l/pods"),
    cgroups=CgroupTree(),
    cluster_dns="10.96.0.10",
)
FIELDS = frozenset(
    [
        "address",
        "allowedUnsafeSysctls",
        "authentication",
        "authorization",
        "cgroupDriver",
        "cgroupRoot",
        "cgroupsPerQOS",
        "clusterDNS",
        "clusterDomain",
        "configMapAndSecretChangeDetectionStrategy",
        "containerLogMaxFiles",
        "containerLogMaxSize",
        "containerLogMaxWorkers",
        "containerLogMonitorInterval",
        "containerRuntimeEndpoint",
        "contentType",
        "cpuCFSQuota",
        "cpuCFSQuotaPeriod",
        "cpuManagerPolicy",
        "cpuManagerPolicyOptions",
        "cpuManagerReconcilePeriod",
        "crashLoopBackOff",
        "enableContentionProfiling",
        "enableControllerAttachDetach",
        "enableDebugFlagsHandler",
        "enableDebuggingHandlers",
        "enableProfilingHandler",
        "enableServer",
        "enableSystemLogHandler",
        "enableSystemLogQuery",
        "enforceNodeAllocatable",
        "eventBurst",
        "eventRecordQPS",
        "evictionHard",
        "evictionMaxPodGracePeriod",
        "evictionMinimumReclaim",
        "evictionPressureTransitionPeriod",
        "evictionSoft",
        "evictionSoftGracePeriod",
        "failCgroupV1",
        "failSwapOn",
        "featureGates",
        "fileCheckFrequency",
        "hairpinMode",
        "healthzBindAddress",
        "healthzPort",
        "httpCheckFrequency",
        "imageGCHighThresholdPercent",
        "imageGCLowThresholdPercent",
        "imageMaximumGCAge",
        "imageMinimumGCAge",
        "imagePullCredentialsVerificationPolicy",
        "imageServiceEndpoint",
        "iptablesDropBit",
        "iptablesMasqueradeBit",
        "kernelMemcgNotification",
        "kubeAPIBurst",
        "kubeAPIQPS",
        "kubeletCgroups",
        "kubeReserved",
        "kubeReservedCgroup",
        "localStorageCapacityIsolation",
        "logging",
        "makeIPTablesUtilChains",
        "maxOpenFiles",
        "maxParallelImagePulls",
        "maxPods",
        "memoryManagerPolicy",
        "memoryReservationPolicy",
        "memorySwap",
        "memoryThrottlingFactor",
        "mergeDefaultEvictionSettings",
        "nodeLeaseDurationSeconds",
        "nodeStatusMaxImages",
        "nodeStatusReportFrequency",
        "nodeStatusUpdateFrequency",
        "oomScoreAdj",
        "podCIDR",
        "podLogsDir",
        "podPidsLimit",
        "podsPerCore",
        "port",
        "preloadedImagesVerificationAllowlist",
        "protectKernelDefaults",
        "providerID",
        "qosReserved",
        "readOnlyPort",
        "registerNode",
        "registerWithTaints",
        "registryBurst",
        "registryPullQPS",
        "reservedMemory",
        "reservedSystemCPUs",
        "resolvConf",
        "rotateCertificates",
        "runOnce",
        "runtimeRequestTimeout",
        "seccompDefault",
        "serializeImagePulls",
        "serverTLSBootstrap",
        "showHiddenMetricsForVersion",
        "shutdownGracePeriod",
        "shutdownGracePeriodByPodPriority",
        "shutdownGracePeriodCriticalPods",
        "singleProcessOOMKill",
        "staticPodPath",
        "staticPodURL",
        "staticPodURLHeader",
        "streamingConnectionIdleTimeout",
        "syncFrequency",
        "systemCgroups",
        "systemReserved",
        "systemReservedCgroup",
        "tlsCertFile",
        "tlsCipherSuites",
        "tlsCurvePreferences",
        "tlsMinVersion",
        "tlsPrivateKeyFile",
        "topologyManagerPolicy",
        "topologyManagerPolicyOptions",
        "topologyManagerScope",
        "tracing",
        "userNamespaces",
        "volumePluginDir",
        "volumeStatsAggPeriod",
    ]
)
"""All of upstream's."""
KUBEADM = """
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
authentication: {anonymous: {enabled: false}, webhook: {cacheTTL: 0s, enabled: true}}
authorization: {mode: Webhook, webhook: {cacheAuthorizedTTL: 0s, cacheUnauthorizedTTL: 0s}}
cgroupDriver: systemd
clusterDNS: [10.96.0.53]
clusterDomain: cluster.example
containerLogMaxSize: 5Mi
cpuManagerReconcilePeriod: 0s
crashLoopBackOff: {maxContainerRestartPeriod: 60s}
evictionHard: {memory.available: 200Mi}
mergeDefaultEvictionSettings: true
evictionPressureTransitionPeriod: 0s
fileCheckFrequency: 0s
healthzBindAddress: 127.0.0.1
healthzPort: 10248
imageMaximumGCAge: 0s
logging: {flushFrequency: 0, options: {json: {infoBufferSize: "0"}}, verbosity: 0}
memorySwap: {}
nodeStatusUpdateFrequency: 20s
registerWithTaints: [{key: a, effect: NoSchedule}]
resolvConf: /run/systemd/resolve/resolv.conf
shutdownGracePeriod: 0s
staticPodPath: /etc/kubernetes/manifests
"""


def test_a_stock_file_is_followed(tmp_path: Path) -> None:
    (tmp_path / "config.yaml").write_text(KUBEADM)
    found = follow(read(tmp_path / "config.yaml"), CONFIG)
    assert (found.cluster_dns, found.cluster_domain, found.log_bytes) == ("10.96.0.53", "cluster.example", 5 << 20)
    assert (found.longest_restart, found.status_seconds, found.pressure_seconds) == (60.0, 20.0, 300.0)
    assert found.eviction_hard["memory.available"] == "200Mi" and found.eviction_hard["nodefs.available"] == "10%"
    assert (found.health_address, found.health_port) == ("127.0.0.1", 10248)
    assert found.cgroups.driver == "systemd"
    assert found.manifests == Path("/etc/kubernetes/manifests") and found.taints[0]["key"] == "a"


def test_a_kubelet_by_itself_also_knows_where_its_files_are(tmp_path: Path) -> None:
    """As kubeadm writes it, whole. Options are stronger."""
    more = "rotateCertificates: true\ncontainerRuntimeEndpoint: ''\nmaxPods: 50\nport: 1\n"
    text = KUBEADM.replace("authentication: {", "authentication: {x509: {clientCAFile: /etc/kubernetes/pki/ca.crt}, ")
    (tmp_path / "config.yaml").write_text(text + more)
    places = Places("unix:///run/containerd/containerd.sock", None, None, None)
    found, where = configured(tmp_path / "config.yaml", {"port"}, CONFIG, places)
    assert (found.max_pods, found.port) == (50, CONFIG.port)
    assert where == places._replace(authority=Path("/etc/kubernetes/pki/ca.crt"), renews=True)


@pytest.mark.parametrize(
    ("field", "value"),
    [
        ("cgroupDriver", "other"),
        ("cpuManagerPolicy", "static"),
        ("evictionSoft", {"memory.available": "1Gi"}),
        ("authentication", {"anonymous": {"enabled": True}}),
        ("evictionHard", {"memory": "1Gi"}),
        ("shutdownGracePeriodCriticalPods", "10s"),
        ("maxPods", "many"),
        ("nonsense", 1),
    ],
)
def test_what_is_not_done_is_refused_by_name(field: str, value: Any) -> None:
    with pytest.raises(BadConfiguration, match=field):
        follow({field: value}, CONFIG)


def test_what_is_shown_can_be_read_again(tmp_path: Path) -> None:
    """GET /configz, as a file."""
    config = replace(
        CONFIG, log_links=Path("/l/containers"), max_pods=7, log_bytes=3 << 20, parallel_pulls=2, shutdown=steps(30, 10)
    )
    shown = yaml.safe_load(yaml.safe_dump(configuration(config, tmp_path)))
    del shown["containerRuntimeEndpoint"]
    again = follow(shown, CONFIG)
    assert configuration(again, tmp_path) == configuration(config, tmp_path)


def test_what_is_reserved_is_summed_up() -> None:
    given = {"systemReserved": {"cpu": "500m", "memory": "1Gi"}, "kubeReserved": {"cpu": 1}}
    assert follow(given, CONFIG).reserved() == {"cpu": 1500, "memory": 1 << 30}
    assert follow({**given, "reservedSystemCPUs": "0,4-5"}, CONFIG).reserved()["cpu"] == 3000
    static = {"cpuManagerPolicy": "static", "cpuManagerPolicyOptions": {"full-pcpus-only": "true"}}
    assert follow(given | static, CONFIG).cpu_options == {"full-pcpus-only"}


def test_every_field_is_followed_or_refused_by_name() -> None:
    assert FOLLOWED.keys() | CGROUPS.keys() | AS_IT_IS.keys() | OTHERWISE | {MERGE, *SHUTDOWN} <= FIELDS
    for field in FIELDS - OTHERWISE - FOLLOWED.keys():
        with pytest.raises(BadConfiguration, match=rf"^{field}\b"):
            follow({field: ["something else"]}, CONFIG)


def test_each_field_is_known_once() -> None:
    assert not (FOLLOWED.keys() & AS_IT_IS.keys() or OTHERWISE & (FOLLOWED.keys() | AS_IT_IS.keys()))
