"""kubelet.config.k8s.io/v1beta1 KubeletConfiguration: read from a file, and as GET /configz shows what is in force.

Every field is followed, or says what is done here anyway (AS_IT_IS), or tells upstream's kubelet how to go about something that
is done otherwise here (OTHERWISE); whatever else a file asks for is refused by name.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from pathlib import Path
from typing import Any, cast

from navarch.kubelet import cpu_manager, eviction, shutdown_periods
from navarch.kubelet.cgroup_tree import CGROUPFS, SYSTEMD
from navarch.kubelet.context import EVICTION_HARD, KubeletConfig
from navarch.kubelet.credential_providers import BadConfiguration
from navarch.kubelet.eviction import CRITICAL
from navarch.kubelet.shutdown_periods import Step
from navarch.machinery import durations
from navarch.machinery.decode import parse_yaml
from navarch.machinery.errors import StatusError
from navarch.machinery.quantity import Quantity
from navarch.machinery.types import Obj

KIND, VERSION = "KubeletConfiguration", "kubelet.config.k8s.io/v1beta1"
MERGE = "mergeDefaultEvictionSettings"
"""Whether `evictionHard` adds to the defaults or stands for all of them."""
SHUTDOWN = ("shutdownGracePeriod", "shutdownGracePeriodCriticalPods")


def _first(values: Any) -> str:
    if len(values) > 1:
        raise ValueError("one address is supported")
    return values[0]


def _thresholds(given: Mapping[str, str]) -> dict[str, str]:
    for signal, amount in given.items():
        if signal not in eviction.RESOURCE:
            raise ValueError(f"{signal!r} is no signal")
        eviction.threshold(amount, 0)
    return dict(given)


def _patience(given: Mapping[str, str]) -> dict[str, float]:
    return {signal: durations.parse(text) for signal, text in given.items()}


def _restarts(given: Obj) -> float:
    return durations.parse(given.get("maxContainerRestartPeriod") or "5m")


def _policy(name: str) -> str:
    if name not in (cpu_manager.NONE, cpu_manager.STATIC):
        raise ValueError("there is no such policy")
    return name


def _options(given: Mapping[str, str]) -> frozenset[str]:
    if unknown := sorted(given.keys() - {cpu_manager.WHOLE_CORES, cpu_manager.STRICT}):
        raise ValueError(f"{unknown[0]!r} is not supported")
    return frozenset(name for name, value in given.items() if value == "true")


def _reserved(given: Mapping[str, str]) -> dict[str, str]:
    if unknown := sorted(given.keys() - {"cpu", "memory", "ephemeral-storage", "pid"}):
        raise ValueError(f"{unknown[0]!r} cannot be reserved")
    return {name: str(Quantity.of(value)) for name, value in given.items()}


def _steps(given: Sequence[Obj]) -> list[Step]:
    return sorted(Step(int(each["priority"]), int(each["shutdownGracePeriodSeconds"])) for each in given)


def _root(path: str) -> str:
    return path.rstrip("/")


def _driver(name: str) -> str:
    if name not in (CGROUPFS, SYSTEMD):
        raise ValueError("there is no such driver")
    return name


CGROUPS: Mapping[str, tuple[str, Callable[[Any], str]]] = {
    "cgroupDriver": ("driver", _driver),
    "cgroupRoot": ("root", _root),
}
"""Field -> (attribute of CgroupTree, how its value is read). Raises ValueError, AttributeError."""
FOLLOWED: Mapping[str, tuple[str, Callable[[Any], Any]]] = {
    "allowedUnsafeSysctls": ("allowed_unsafe_sysctls", tuple),
    "clusterDNS": ("cluster_dns", _first),
    "clusterDomain": ("cluster_domain", str),
    "containerLogMaxFiles": ("log_files", int),
    "containerLogMaxSize": ("log_bytes", lambda text: Quantity.parse(text).value()),
    "cpuManagerPolicy": ("cpu_policy", _policy),
    "cpuManagerPolicyOptions": ("cpu_options", _options),
    "cpuManagerReconcilePeriod": ("cpu_seconds", durations.parse),
    "crashLoopBackOff": ("longest_restart", _restarts),
    "evictionHard": ("eviction_hard", _thresholds),
    "evictionMaxPodGracePeriod": ("eviction_grace", int),
    "evictionMinimumReclaim": ("eviction_reclaim", _thresholds),
    "evictionPressureTransitionPeriod": ("pressure_seconds", durations.parse),
    "evictionSoft": ("eviction_soft", _thresholds),
    "evictionSoftGracePeriod": ("eviction_patience", _patience),
    "healthzBindAddress": ("health_address", str),
    "healthzPort": ("health_port", int),
    "imageGCHighThresholdPercent": ("images_high", lambda percent: percent / 100),
    "imageGCLowThresholdPercent": ("images_low", lambda percent: percent / 100),
    "imageMaximumGCAge": ("images_oldest", durations.parse),
    "imageMinimumGCAge": ("images_age", durations.parse),
    "kubeReserved": ("kube_reserved", _reserved),
    "maxParallelImagePulls": ("parallel_pulls", int),
    "maxPods": ("max_pods", int),
    "nodeLeaseDurationSeconds": ("lease_seconds", int),
    "nodeStatusReportFrequency": ("report_seconds", durations.parse),
    "nodeStatusUpdateFrequency": ("status_seconds", durations.parse),
    "nodeStatusMaxImages": ("images_shown", int),
    "podLogsDir": ("log_root", Path),
    "podPidsLimit": ("pod_pids", lambda count: max(int(count), 0)),
    "podsPerCore": ("pods_per_core", int),
    "port": ("port", int),
    "providerID": ("provider_id", str),
    "registerWithTaints": ("taints", tuple),
    "reservedSystemCPUs": ("reserved_cpus", cpu_manager.parse),
    "resolvConf": ("resolv_conf", Path),
    "seccompDefault": ("seccomp", bool),
    "serializeImagePulls": ("parallel_pulls", lambda one: 1 if one else 5),
    "shutdownGracePeriodByPodPriority": ("shutdown", _steps),
    "staticPodPath": ("manifests", Path),
    "systemReserved": ("system_reserved", _reserved),
}
"""Field -> (attribute of KubeletConfig, how its value is read). Raises ValueError, TypeError."""
AS_IT_IS: Mapping[str, Any] = {
    "address": "0.0.0.0",
    "authentication": {"anonymous": {"enabled": False}, "webhook": {"enabled": True}},
    "authorization": {"mode": "Webhook"},
    "cgroupsPerQOS": True,
    "cpuCFSQuota": True,
    "cpuCFSQuotaPeriod": "100ms",
    "enableContentionProfiling": False,
    "enableControllerAttachDetach": True,
    "enableDebugFlagsHandler": False,
    "enableDebuggingHandlers": True,
    "enableProfilingHandler": False,
    "enableServer": True,
    "enableSystemLogHandler": True,
    "enableSystemLogQuery": False,
    "enforceNodeAllocatable": ["pods"],
    "failCgroupV1": False,
    "failSwapOn": False,
    "imagePullCredentialsVerificationPolicy": "NeverVerifyPreloadedImages",
    "localStorageCapacityIsolation": True,
    "memoryManagerPolicy": "None",
    "memorySwap": {"swapBehavior": "NoSwap"},
    "protectKernelDefaults": False,
    "registerNode": True,
    "runOnce": False,
    "topologyManagerPolicy": "none",
    "topologyManagerScope": "container",
}
OTHERWISE = frozenset(
    (
        "configMapAndSecretChangeDetectionStrategy", "containerLogMaxWorkers", "containerLogMonitorInterval", "contentType", "eventBurst", "eventRecordQPS", "fileCheckFrequency", "hairpinMode", "httpCheckFrequency", "iptablesDropBit", "iptablesMasqueradeBit", "kernelMemcgNotification", "kubeAPIBurst", "kubeAPIQPS", "logging", "makeIPTablesUtilChains", "maxOpenFiles", "oomScoreAdj", "registryBurst", "registryPullQPS", "runtimeRequestTimeout", "showHiddenMetricsForVersion", "streamingConnectionIdleTimeout", "syncFrequency", "volumeStatsAggPeriod",
    )
)  # fmt: skip


def read(path: Path) -> Obj:
    """The fields of a file. Raises BadConfiguration and OSError."""
    try:
        content: Any = parse_yaml(path.read_bytes())
    except StatusError as error:
        raise BadConfiguration(f"{path}: {error.message}") from None
    if not isinstance(content, dict) or (content.get("kind"), content.get("apiVersion")) != (KIND, VERSION):
        raise BadConfiguration(f"{path} is no {KIND} of {VERSION}")
    return {name: value for name, value in content.items() if name not in ("kind", "apiVersion")}


def follow(given: Obj, config: KubeletConfig) -> KubeletConfig:
    """`config` with what is given. Raises BadConfiguration, naming the field."""
    wanted: dict[str, Any] = {}
    cgroups: dict[str, str] = {}
    for name, value in given.items():
        if _is_unset(value) or name in OTHERWISE or (name, value) == ("serializeImagePulls", False):
            continue
        if (name == MERGE and isinstance(value, bool)) or name in SHUTDOWN:
            continue
        if name in CGROUPS:
            attribute, convert = CGROUPS[name]
            cgroups[attribute] = _converted(name, value, convert)
        elif name in FOLLOWED:
            attribute, convert = FOLLOWED[name]
            wanted[attribute] = _converted(name, value, convert)
        elif name not in (fixed := _fixed(config)) or not _says(value, fixed[name]):
            here = f"; here it is {fixed[name]!r}" if name in fixed else ""
            raise BadConfiguration(f"{name}: {value!r} is not supported{here}")
    if periods := _periods(given):
        wanted["shutdown"] = periods
    if given.get(MERGE) and "eviction_hard" in wanted:
        wanted["eviction_hard"] = {**EVICTION_HARD, **wanted["eviction_hard"]}
    if "log_root" in wanted:
        wanted["log_links"] = wanted["log_root"].parent / "containers"
    made = replace(config, cgroups=replace(config.cgroups, **cgroups), **wanted)
    if made.cpu_policy == cpu_manager.STATIC and not made.reserved().get("cpu"):
        raise BadConfiguration(
            "cpuManagerPolicy: static needs CPUs for the system: reservedSystemCPUs, or systemReserved"
        )
    if missing := sorted(made.eviction_soft.keys() - made.eviction_patience.keys()):
        raise BadConfiguration(f"evictionSoft: {missing[0]} needs an evictionSoftGracePeriod")
    return made


def _periods(given: Obj) -> list[Step]:
    """The two periods of a shutdown, as steps. Raises BadConfiguration."""
    whole, critical = (_converted(name, given.get(name) or "0s", durations.parse) for name in SHUTDOWN)
    if critical > whole:
        raise BadConfiguration(f"{SHUTDOWN[1]} is longer than {SHUTDOWN[0]}")
    if whole and given.get("shutdownGracePeriodByPodPriority"):
        raise BadConfiguration(f"{SHUTDOWN[0]} and shutdownGracePeriodByPodPriority: only one can be followed")
    return shutdown_periods.steps(whole, critical)


def _shown(steps: Sequence[Step]) -> Obj:
    """The steps of a shutdown as fields."""
    if [step.priority for step in steps] == [0, CRITICAL]:
        periods = (sum(step.seconds for step in steps), steps[1].seconds)
        return {name: durations.show(seconds) for name, seconds in zip(SHUTDOWN, periods, strict=True)}
    named = [{"priority": step.priority, "shutdownGracePeriodSeconds": step.seconds} for step in steps]
    return {"shutdownGracePeriodByPodPriority": named}


def _converted(name: str, value: Any, convert: Callable[[Any], Any]) -> Any:
    try:
        return convert(value)
    except (ValueError, TypeError, AttributeError, KeyError) as error:
        raise BadConfiguration(f"{name}: Invalid value: {value!r}: {error}") from None


def _is_unset(value: Any) -> bool:
    """Zero values, which upstream's own files are full of, ask for defaults."""
    if isinstance(value, dict):
        return all(map(_is_unset, cast("Obj", value).values()))
    return value in (None, "", "0s") or value == [] or (value == 0 and not isinstance(value, bool))


def _says(given: Any, here: Any) -> bool:
    """Whether what is given asks for nothing else than what is done."""
    if isinstance(given, dict) and isinstance(here, dict):
        fields, known = cast("Obj", given), cast("Obj", here)
        return all(_is_unset(value) or _says(value, known.get(name)) for name, value in fields.items())
    return given == here


def _fixed(config: KubeletConfig) -> Mapping[str, Any]:
    return {**AS_IT_IS, "rotateCertificates": config.renews_client, "serverTLSBootstrap": config.renews_serving}


def configuration(config: KubeletConfig, socket: Path) -> Obj:
    """Returns what is in force."""
    return {
        **_fixed(config),
        "allowedUnsafeSysctls": list(config.allowed_unsafe_sysctls),
        "cgroupDriver": config.cgroups.driver,
        "cgroupRoot": config.cgroups.root or "/",
        "clusterDNS": [config.cluster_dns],
        "clusterDomain": config.cluster_domain,
        "containerLogMaxFiles": config.log_files,
        "containerLogMaxSize": str(Quantity.parse(str(config.log_bytes))),
        "containerRuntimeEndpoint": f"unix://{socket}",
        "cpuManagerPolicy": config.cpu_policy,
        "cpuManagerPolicyOptions": dict.fromkeys(sorted(config.cpu_options), "true"),
        "cpuManagerReconcilePeriod": durations.show(config.cpu_seconds),
        "crashLoopBackOff": {"maxContainerRestartPeriod": durations.show(config.longest_restart)},
        "evictionHard": dict(config.eviction_hard),
        "evictionMaxPodGracePeriod": config.eviction_grace,
        "evictionMinimumReclaim": dict(config.eviction_reclaim),
        "evictionPressureTransitionPeriod": durations.show(config.pressure_seconds),
        "evictionSoft": dict(config.eviction_soft),
        "evictionSoftGracePeriod": {name: durations.show(each) for name, each in config.eviction_patience.items()},
        "healthzBindAddress": config.health_address,
        "healthzPort": config.health_port,
        "imageGCHighThresholdPercent": round(config.images_high * 100),
        "imageGCLowThresholdPercent": round(config.images_low * 100),
        "imageMaximumGCAge": durations.show(config.images_oldest),
        "imageMinimumGCAge": durations.show(config.images_age),
        "kubeReserved": dict(config.kube_reserved),
        "maxParallelImagePulls": config.parallel_pulls,
        "maxPods": config.max_pods,
        "nodeLeaseDurationSeconds": config.lease_seconds,
        "nodeStatusReportFrequency": durations.show(config.report_seconds),
        "nodeStatusUpdateFrequency": durations.show(config.status_seconds),
        "nodeStatusMaxImages": config.images_shown,
        "podLogsDir": str(config.log_root),
        "podPidsLimit": config.pod_pids or -1,
        "podsPerCore": config.pods_per_core,
        "port": config.port,
        "providerID": config.provider_id,
        "registerWithTaints": list(config.taints),
        "reservedSystemCPUs": cpu_manager.show(config.reserved_cpus),
        "resolvConf": str(config.resolv_conf),
        "seccompDefault": config.seccomp,
        "serializeImagePulls": config.parallel_pulls == 1,
        **_shown(config.shutdown),
        "staticPodPath": str(config.manifests) if config.manifests else "",
        "systemReserved": dict(config.system_reserved),
    }
