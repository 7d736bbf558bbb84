"""The ConfigMap kube-proxy, with its KubeProxyConfiguration. Source: pkg/proxy/apis/config."""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple

from navarch.api.settings import files
from navarch.machinery import durations
from navarch.machinery.names import parse_cidr
from navarch.machinery.types import Key, Obj

KEY, FIELD = Key("kube-system", "kube-proxy"), "config.conf"
API_VERSION, KIND = "kubeproxy.config.k8s.io/v1alpha1", "KubeProxyConfiguration"
PRIMARY = "primary"
MAX_RANGES = 64
MAX_SECONDS = 30 * 86400
METRICS_ADDRESSES = {"": None, "0.0.0.0": "", "[::]": "", "127.0.0.1": "127.0.0.1"}
FOLLOWED = (
    "conntrack.maxPerCore",
    "conntrack.min",
    "conntrack.tcpCloseWaitTimeout",
    "conntrack.tcpEstablishedTimeout",
    "metricsBindAddress",
    "nftables.masqueradeAll",
    "nodePortAddresses",
)
COMMENT = """Every node follows conntrack, nftables.masqueradeAll and nodePortAddresses at once,
and metricsBindAddress when its kube-proxy restarts. The other fields only tell how things are."""


class Conntrack(NamedTuple):
    """The room for flows, and the seconds for which quiet ones are remembered. 0 leaves the kernel's setting alone."""

    per_core: int = 32768
    least: int = 131072
    established: int = 86400
    close_wait: int = 3600


class ProxySettings(NamedTuple):
    masquerade_all: bool = False
    node_port_addresses: tuple[str, ...] = ()
    """Ranges, or PRIMARY alone. A family without any has node ports at all addresses."""
    metrics_address: str | None = None
    """Empty for all of the node's addresses, and None for the node's default."""
    conntrack: Conntrack = Conntrack()


def config_map(pod_cidrs: Sequence[str]) -> Obj:
    """Returns the ConfigMap with the settings that a proxy has without one."""
    usual = Conntrack()
    tree = {
        "apiVersion": API_VERSION,
        "kind": KIND,
        "clusterCIDR": ",".join(pod_cidrs),
        "conntrack": {
            "maxPerCore": usual.per_core,
            "min": usual.least,
            "tcpCloseWaitTimeout": f"{usual.close_wait // 3600}h0m0s",
            "tcpEstablishedTimeout": f"{usual.established // 3600}h0m0s",
        },
        "metricsBindAddress": "",
        "mode": "nftables",
        "nftables": {"masqueradeAll": False},
        "nodePortAddresses": ["::/0" if ":" in cidr else "0.0.0.0/0" for cidr in pod_cidrs],
    }
    return files.config_map(KEY, FIELD, tree, COMMENT)


def tree_of(obj: Obj) -> Obj:
    """Returns the file in the ConfigMap. Raises ValueError."""
    return files.tree_of(obj, FIELD, API_VERSION, KIND)


def read(obj: Obj | None) -> ProxySettings:
    """Returns the settings of the ConfigMap, or the defaults where there is none. Raises ValueError."""
    if obj is None:
        return ProxySettings()
    tree, usual = tree_of(obj), Conntrack()
    conntrack = Conntrack(
        _amount(tree, "conntrack.maxPerCore", usual.per_core),
        _amount(tree, "conntrack.min", usual.least),
        _seconds(tree, "conntrack.tcpEstablishedTimeout", usual.established),
        _seconds(tree, "conntrack.tcpCloseWaitTimeout", usual.close_wait),
    )
    address = files.typed(tree, "metricsBindAddress", "").removesuffix(":10249")
    if address not in METRICS_ADDRESSES:
        raise ValueError('metricsBindAddress must be "", 0.0.0.0:10249 or 127.0.0.1:10249')
    masquerade_all = files.typed(tree, "nftables.masqueradeAll", False)
    return ProxySettings(masquerade_all, _ranges(tree), METRICS_ADDRESSES[address], conntrack)


def _amount(tree: Obj, path: str, default: int) -> int:
    if (value := files.typed(tree, path, default)) < 0:
        raise ValueError(f"{path} must be greater than or equal to 0")
    return value


def _seconds(tree: Obj, path: str, default: int) -> int:
    text = files.typed(tree, path, f"{default}s")
    try:
        seconds = durations.parse(text)
    except ValueError:
        seconds = -1
    if not 0 <= seconds <= MAX_SECONDS:
        raise ValueError(f"{path} must be a time like 1h30m, of at most {MAX_SECONDS // 3600}h")
    return int(seconds)


def _ranges(tree: Obj) -> tuple[str, ...]:
    given: list[object] = files.typed(tree, "nodePortAddresses", [])
    if given == [PRIMARY]:
        return (PRIMARY,)
    ranges = [parse_cidr(str(each)) for each in given[:MAX_RANGES]]
    if len(given) > MAX_RANGES or None in ranges or any("%" in str(each) for each in given):
        raise ValueError(f"nodePortAddresses must be [{PRIMARY}], or up to {MAX_RANGES} ranges like 192.168.1.0/24")
    return tuple(str(each) for each in ranges if each and each.prefixlen)


def ignored(old: Obj, new: Obj) -> list[str]:
    """Returns the fields in which two files differ, and which no proxy follows."""
    return [path for path in files.differing(old, new) if path not in (*FOLLOWED, "apiVersion", "kind")]
