"""The ConfigMap kubeadm-config, with its ClusterConfiguration. Source: cmd/kubeadm/app/apis/kubeadm/v1beta4."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Any

from navarch.api import features
from navarch.api.settings import files
from navarch.machinery import names
from navarch.machinery.trees import get
from navarch.machinery.types import Key, Obj

KEY, FIELD = Key("kube-system", "kubeadm-config"), "ClusterConfiguration"
API_VERSION, KIND = "kubeadm.k8s.io/v1beta4", "ClusterConfiguration"
GATES, VERSIONS = "feature-gates", "runtime-config"
NAMES, ARGUMENTS = "apiServer.certSANs", "apiServer.extraArgs"
MAX_NAMES = 100
FOLLOWED = f"{NAMES}, and {GATES} and {VERSIONS} in {ARGUMENTS}"
COMMENT = f"""{NAMES} is followed at once. In {ARGUMENTS}, {GATES} and {VERSIONS}
are followed when kube-apiserver restarts. The other fields only tell how things are."""


@dataclass(frozen=True, slots=True)
class Editable:
    """The settings that an edit of the ConfigMap changes."""

    names: tuple[str, ...] = ()
    feature_gates: str = ""
    runtime_config: str = ""

    def edited(self, before: Editable, after: Editable) -> Editable:
        """Returns these settings with what an edit has changed, and only that."""
        kept = (name for name in self.names if name in after.names or name not in before.names)
        return Editable(
            tuple(dict.fromkeys((*kept, *(name for name in after.names if name not in before.names)))),
            self.feature_gates if before.feature_gates == after.feature_gates else after.feature_gates,
            self.runtime_config if before.runtime_config == after.runtime_config else after.runtime_config,
        )


def config_map(editable: Editable, fixed: Obj) -> Obj:
    """Returns the ConfigMap. `fixed` has the fields that only tell how things are."""
    arguments = ((GATES, editable.feature_gates), (VERSIONS, editable.runtime_config))
    server = {"certSANs": list(editable.names), "extraArgs": [{"name": n, "value": v} for n, v in arguments if v]}
    return files.config_map(
        KEY, FIELD, {"apiVersion": API_VERSION, "kind": KIND, "apiServer": server, **fixed}, COMMENT
    )


def tree_of(obj: Obj) -> Obj:
    """Returns the file in the ConfigMap. Raises ValueError."""
    return files.tree_of(obj, FIELD, API_VERSION, KIND)


def read(obj: Obj, release: str) -> Editable:
    """Returns the settings, if an API server of that release can start with them. Raises ValueError."""
    tree = tree_of(obj)
    given: list[Any] = files.typed(tree, NAMES, [])
    if len(given) > MAX_NAMES:
        raise ValueError(f"{NAMES} may have {MAX_NAMES} names at most")
    for name in given:
        if not _is_name_or_address(name):
            raise ValueError(f"{NAMES}: {name!r} is neither an IP address nor a DNS name in lower case")
    arguments = _arguments(tree)
    found = Editable(tuple(given), arguments.get(GATES, ""), arguments.get(VERSIONS, ""))
    features.parse(found.feature_gates, found.runtime_config, release)
    return found


def _is_name_or_address(name: object) -> bool:
    if not isinstance(name, str):
        return False
    labels = name.removeprefix("*.").split(".")
    return not names.ip(name) or (len(name) <= names.SUBDOMAIN_LENGTH and not any(map(names.dns1123_label, labels)))


def _arguments(tree: Obj) -> dict[str, str]:
    if not isinstance(get(tree, "apiServer", "extraArgs", default=[]), list):
        raise ValueError(f"{ARGUMENTS} must be a list like [{{name: {GATES}, value: GATE=true}}]")
    found: dict[str, str] = {}
    for each in files.typed(tree, ARGUMENTS, []):
        name, value = get(each, "name"), get(each, "value")
        if name not in (GATES, VERSIONS):
            raise ValueError(f"{ARGUMENTS}: {name} cannot be set here; only {GATES} and {VERSIONS} can")
        if name in found or not isinstance(value, str):
            raise ValueError(f"{ARGUMENTS}: {name} must be there once, with a text as its value")
        found[name] = value
    return found


def fixed(old: Obj, new: Obj) -> list[str]:
    """Returns the fields in which two files differ, and which no edit can change."""
    return [path for path in files.differing(old, new) if path not in (NAMES, ARGUMENTS)]
