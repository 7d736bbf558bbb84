"""The user's kubeconfig: a context is merged in at `up` and taken out at `down`, as kind and minikube do."""

from __future__ import annotations

import base64
import os
import pwd
from pathlib import Path
from typing import TYPE_CHECKING, Any, NamedTuple

import yaml

from navarch.machinery.trees import get
from navarch.machinery.types import Obj
from navarch.node.layout import DEFAULT_NAME

if TYPE_CHECKING:
    from navarch.cluster.config import ClusterConfig

AUTHORITY = "certificate-authority-data"
SECTIONS = ("clusters", "users", "contexts")
FILES = ("certificate-authority", "client-certificate", "client-key", "tokenFile")
"""The fields that name other files."""
FORK = "-fork."
"""Stands between the context of a cluster and the name of its fork. No cluster has a dot in its name."""
LESSON = "navarch-learn.lesson"
"""The context of `navarch learn`. No cluster has a dot in its name, so `up` never makes a context of this one."""
PREVIOUS = "navarch/previous-context"
"""The extension of a context that names the one which was current before it."""


class Context(NamedTuple):
    """A context of the user's files, with what it leads to."""

    name: str
    cluster: str
    """The name of its entry in `clusters`."""
    server: str
    authority: str
    """The certificate of who signs for the server, as the file has it (base64 of PEM)."""
    namespace: str

    def leads_to(self, config: ClusterConfig) -> bool:
        """Whether this is the cluster's own server, and not an earlier cluster's at the same port."""
        try:
            authority = base64.b64encode((config.pki / "ca.crt").read_bytes()).decode()
        except OSError:
            return False
        return (self.server, self.authority) == (server_of(config), authority)

    @property
    def is_navarch(self) -> bool:
        """Whether `up`, or `navarch apiserver`, wrote the entry."""
        return self.cluster.partition("-")[0] == DEFAULT_NAME

    @property
    def forked_from(self) -> str:
        """The name of the cluster whose fork it leads to; empty where it leads to no fork."""
        if not self.is_navarch or FORK not in self.cluster:
            return ""
        return self.cluster.partition(FORK)[0].removeprefix(f"{DEFAULT_NAME}-")


def context_name(config: ClusterConfig) -> str:
    return name_of_context(config.name)


def name_of_context(cluster: str) -> str:
    """Returns what `up` calls the context of a cluster, and the entry that it leads to."""
    return "navarch" if cluster == DEFAULT_NAME else f"navarch-{cluster}"


def server_of(config: ClusterConfig) -> str:
    """The API server's address as clients on this machine know it."""
    return f"https://127.0.0.1:{config.api_port}"


# -- where it is


def user_files() -> list[Path]:
    """Returns where kubectl looks: the paths of $KUBECONFIG, else ~/.kube/config of the person behind sudo."""
    if paths := [Path(path) for path in os.environ.get("KUBECONFIG", "").split(os.pathsep) if path]:
        return paths
    return [_home() / ".kube" / "config"]


def user_file() -> Path:
    """The one that is written to: the first that exists, or else the last, as kind chooses it."""
    paths = user_files()
    return next((path for path in paths if path.exists()), paths[-1])


def _home() -> Path:
    try:
        return Path(pwd.getpwuid(_owner()[0]).pw_dir) if "SUDO_UID" in os.environ else Path.home()
    except (KeyError, RuntimeError):  # a user without an account, and without HOME
        return Path("/root" if os.geteuid() == 0 else "/")


# -- what is in it


def merged_files() -> Obj:
    """The user's files as kubectl sees them together: of entries with one name, the first counts."""
    merged: Obj = {section: [] for section in SECTIONS} | {"current-context": ""}
    for path in user_files():
        try:
            content = read(path)
        except (OSError, ValueError):
            continue
        merged["current-context"] = merged["current-context"] or content.get("current-context") or ""
        for section in SECTIONS:
            known = {entry["name"] for entry in merged[section]}
            merged[section] += [
                _anchored(e, path) for e in content.get(section) or [] if e.get("name", "") not in known
            ]
    return merged


def _anchored(entry: Obj, path: Path) -> Obj:
    """Returns an entry with the whole paths of the files that it names: they are relative to the file that has it."""
    for part in ("cluster", "user"):
        if files := {key: str(path.absolute().parent / name) for key in FILES if (name := get(entry, part, key))}:
            entry = {**entry, part: entry[part] | files}
    return entry


def contexts(content: Obj) -> list[Context]:
    """The contexts that lead somewhere, the current one first."""
    clusters = {entry["name"]: entry.get("cluster") or {} for entry in content["clusters"]}
    found: list[Context] = []
    for entry in content["contexts"]:
        context = entry.get("context") or {}
        if cluster := clusters.get(name := context.get("cluster", "")):
            server, authority = cluster.get("server", ""), cluster.get(AUTHORITY, "")
            found.append(Context(entry["name"], name, server, authority, context.get("namespace", "")))
    return sorted(found, key=lambda context: context.name != content["current-context"])


def current(content: Obj) -> Context | None:
    """The current context, if it leads somewhere."""
    return next((context for context in contexts(content) if context.name == content["current-context"]), None)


def context_of(content: Obj, config: ClusterConfig) -> Context | None:
    """A context that leads to the cluster; the current one where several do."""
    return next((context for context in contexts(content) if context.leads_to(config)), None)


def only(content: Obj, name: str) -> Obj:
    """A kubeconfig with nothing but this context."""
    context = next(entry for entry in content["contexts"] if entry["name"] == name)
    named = {"clusters": context["context"]["cluster"], "users": context["context"].get("user", ""), "contexts": name}
    picked = {section: [e for e in content[section] if e["name"] == named[section]] for section in SECTIONS}
    return {"apiVersion": "v1", "kind": "Config", **picked, "current-context": name}


# -- what `up` and `down` do to it


def merge(existing: Obj, own: Obj) -> Obj:
    """`existing` with the entries of `own` added or replaced, and its context made current; the one before is remembered."""
    merged: Obj = {"apiVersion": "v1", "kind": "Config", "preferences": {}, **existing}
    name = own["current-context"]
    before = existing.get("current-context") or ""
    if before == name:
        before = _previous(existing, name)
    for section in SECTIONS:
        names = {entry["name"] for entry in own[section]}
        merged[section] = [e for e in existing.get(section) or [] if e.get("name") not in names] + own[section]
    merged["contexts"] = [_with_previous(e, before) if e["name"] == name else e for e in merged["contexts"]]
    merged["current-context"] = name
    return merged


def without(existing: Obj, name: str) -> Obj:
    """`existing` without the entries called `name`. Where that was the current context, the one before it is again."""
    left = dict(existing)
    before = _previous(existing, name)
    for section in SECTIONS:
        left[section] = [e for e in existing.get(section) or [] if e.get("name") != name]
    left["contexts"] = [_with_previous(e, before) if _previous_of(e) == name else e for e in left["contexts"]]
    if left.get("current-context") == name:
        left["current-context"] = before if any(e.get("name") == before for e in left["contexts"]) else ""
    return left


def _previous(content: Obj, name: str) -> str:
    return next((_previous_of(e) for e in content.get("contexts") or [] if e.get("name") == name), "")


def _previous_of(entry: Obj) -> str:
    extensions = (entry.get("context") or {}).get("extensions") or []
    return next((e["extension"].get("context", "") for e in extensions if e.get("name") == PREVIOUS), "")


def _with_previous(entry: Obj, previous: str) -> Obj:
    context = dict(entry["context"])
    others = [e for e in context.pop("extensions", None) or [] if e.get("name") != PREVIOUS]
    if previous:
        others.append({"name": PREVIOUS, "extension": {"context": previous}})
    return {**entry, "context": {**context, "extensions": others} if others else context}


def add_to_user_file(config: ClusterConfig, admin: Obj) -> Path:
    """Merges the cluster's admin kubeconfig into the user's file; returns its path."""
    path = user_file()
    own, existing = renamed(admin, context_name(config)), read(path)
    for entry in existing.get("contexts") or []:
        if entry.get("name") == own["current-context"] and (namespace := entry["context"].get("namespace")):
            own["contexts"][0]["context"]["namespace"] = namespace
    write(path, merge(existing, own))
    return path


def add_context(own: Obj) -> None:
    """Merges a kubeconfig into the user's file, whose current context stays."""
    path = user_file()
    existing = read(path)
    write(path, merge(existing, own) | {"current-context": existing.get("current-context") or ""})


def use_context(own: Obj) -> None:
    """Merges a kubeconfig into the user's file and makes its context the current one, until it is removed."""
    path = user_file()
    write(path, merge(read(path), own))


def remove_from_user_file(config: ClusterConfig) -> None:
    """Takes out what `up`, a lesson and, in a box, `aws eks update-kubeconfig` have written for this cluster."""
    for context in contexts(merged_files()):
        of_eks = config.spec.aws and context.cluster.startswith("arn:aws:eks:")
        if (of_eks or context.name == LESSON) and context.leads_to(config):
            remove_context(context.name)
            remove_context(context.cluster)  # another name, after --alias
    remove_context(context_name(config))


def remove_context(name: str) -> None:
    """Takes a context out of every file of the user's that has it."""
    for path in user_files():
        existing = read(path)
        if any(entry.get("name") == name for section in SECTIONS for entry in existing.get(section) or []):
            write(path, without(existing, name))


def renamed(kubeconfig: Obj, name: str) -> Obj:
    """The one-context kubeconfig with cluster, user and context all called `name`."""
    return {
        **kubeconfig,
        "clusters": [{**kubeconfig["clusters"][0], "name": name}],
        "users": [{**kubeconfig["users"][0], "name": name}],
        "contexts": [{"name": name, "context": {"cluster": name, "user": name}}],
        "current-context": name,
    }


def read(path: Path) -> Obj:
    """Raises ValueError for what is not a kubeconfig."""
    try:
        loaded: Any = yaml.load(path.read_bytes(), Loader=getattr(yaml, "CSafeLoader", yaml.SafeLoader))
    except FileNotFoundError:
        return {}
    except yaml.YAMLError as error:
        raise ValueError(f"{path} is not a kubeconfig: {error}") from None
    if loaded is not None and not isinstance(loaded, dict):
        raise ValueError(f"{path} is not a kubeconfig")
    return loaded or {}


def write(path: Path, content: Obj) -> None:
    """The file keeps its owner; a new one in the home of the person behind sudo is that person's."""
    from navarch.host.files import write_atomically  # lazily: most commands only read

    path = path.resolve()  # dotfiles are often links
    made = not path.parent.exists()
    owner = (found.st_uid, found.st_gid) if (found := _stat(path)) else _owner()
    write_atomically(path, yaml.safe_dump(content, sort_keys=False), 0o600)
    if os.geteuid() == 0:
        os.chown(path, *owner)
        if made:
            os.chown(path.parent, *owner)


def _stat(path: Path) -> os.stat_result | None:
    try:
        return path.stat()
    except FileNotFoundError:
        return None


def _owner() -> tuple[int, int]:
    return int(os.environ.get("SUDO_UID", "0")), int(os.environ.get("SUDO_GID", "0"))
