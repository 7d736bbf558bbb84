"""A cluster's access entries and pod identity associations: what EKS keeps outside of the cluster's own API.

They are a file in the cluster's folder, which the box writes for EKS's calls. A cluster without that file has `entries.py`.
"""

from __future__ import annotations

import logging
import os
from collections.abc import Iterable
from dataclasses import dataclass, field
from pathlib import Path

from navarch.host import config_file
from navarch.host.files import private_folder

log = logging.getLogger(__name__)

API, BOTH, CONFIG_MAP = "API", "API_AND_CONFIG_MAP", "CONFIG_MAP"
POLICY_PREFIX = "arn:aws:eks::aws:cluster-access-policy/"
CLUSTER_ADMIN, ADMIN_VIEW = f"{POLICY_PREFIX}AmazonEKSClusterAdminPolicy", f"{POLICY_PREFIX}AmazonEKSAdminViewPolicy"
POLICIES = {
    CLUSTER_ADMIN: "cluster-admin",
    f"{POLICY_PREFIX}AmazonEKSAdminPolicy": "admin",
    f"{POLICY_PREFIX}AmazonEKSEditPolicy": "edit",
    f"{POLICY_PREFIX}AmazonEKSViewPolicy": "view",
    ADMIN_VIEW: "",
}
"""Access policy -> the cluster role that has its rules. No role stands for reading everything."""
POD_AUDIENCE = "pods.eks.amazonaws.com"
RESERVED = ("system:", "eks:", "aws:", "amazon:", "iam:")


@dataclass(frozen=True, slots=True, kw_only=True)
class Grant:
    """An access policy that is associated with an entry."""

    policy: str
    namespaces: tuple[str, ...] = ()
    """Names, or beginnings with a `*` after them. None at all: the whole cluster."""
    created: float = 0


@dataclass(frozen=True, slots=True, kw_only=True)
class AccessEntry:
    principal: str
    """The ARN of a user or a role."""
    username: str
    groups: tuple[str, ...] = ()
    grants: tuple[Grant, ...] = ()
    type: str = "STANDARD"
    tags: dict[str, str] = field(default_factory=dict[str, str])
    created: float = 0
    modified: float = 0


@dataclass(frozen=True, slots=True, kw_only=True)
class Association:
    """The pods of a service account have a role."""

    id: str
    namespace: str
    service_account: str
    role: str
    tags: dict[str, str] = field(default_factory=dict[str, str])
    created: float = 0
    modified: float = 0


@dataclass(frozen=True, slots=True, kw_only=True)
class Access:
    mode: str = BOTH
    """Whether access entries count, or the ConfigMap aws-auth, or both."""
    creator: str = ""
    """Who is the administrator where only the ConfigMap counts. Otherwise the creator has an entry."""
    entries: tuple[AccessEntry, ...] = ()
    associations: tuple[Association, ...] = ()

    def entry(self, arn: str) -> AccessEntry | None:
        wanted = canonical(arn)
        entries = self.entries if self.mode != CONFIG_MAP else ()
        return next((entry for entry in entries if canonical(entry.principal) == wanted), None)

    def association(self, namespace: str, account: str) -> Association | None:
        return next((a for a in self.associations if (a.namespace, a.service_account) == (namespace, account)), None)


def canonical(arn: str) -> str:
    """Returns the role of a session, and a role without its path, which sessions do not tell. Other ARNs stay as they are."""
    match arn.split(":", 5):
        case ["arn", partition, "sts", _, account, name] if name.startswith("assumed-role/"):
            return f"arn:{partition}:iam::{account}:role/{name.split('/')[1]}"
        case ["arn", partition, "iam", _, account, name] if name.startswith("role/"):
            return f"arn:{partition}:iam::{account}:role/{name.rpartition('/')[2]}"
        case _:
            return arn


def default_username(principal: str) -> str:
    arn = canonical(principal)
    if ":role/" not in arn:
        return arn
    return arn.replace(":iam:", ":sts:", 1).replace(":role/", ":assumed-role/", 1) + "/{{SessionName}}"


def check_names(username: str, groups: Iterable[str]) -> None:
    """Raises ValueError where an entry may not have these."""
    if username.startswith(RESERVED):
        raise ValueError(f"The username must not begin with any of {', '.join(RESERVED)}")
    for group in groups:
        if group.startswith("system:"):
            raise ValueError(f"The kubernetes group name {group} is invalid, it cannot start with system:")


def of_creator(arn: str, now: float, mode: str = BOTH) -> Access:
    """Returns the access to a new cluster, whose creator is its administrator."""
    grants = (Grant(policy=CLUSTER_ADMIN, created=now),)
    entry = AccessEntry(
        principal=canonical(arn), username=default_username(arn), grants=grants, created=now, modified=now
    )
    return Access(mode=mode, creator=canonical(arn), entries=(entry,))


def file_in(state: Path) -> Path:
    return state / "aws" / "access.json"


def load(state: Path) -> Access:
    """Raises OSError."""
    return config_file.read(file_in(state), Access) or Access()


def save(state: Path, access: Access) -> None:
    private_folder(file_in(state).parent)
    config_file.write(file_in(state), access)


class AccessFile:
    """The file as it is now."""

    def __init__(self, state: Path) -> None:
        self._state, self._path = state, file_in(state)
        self._seen: tuple[int, int, int] | None = None
        self._access: Access | None = None

    def now(self) -> Access | None:
        """Returns None where there is no file. One that cannot be read lets nobody in."""
        try:
            found = os.stat(self._path)
            if (seen := (found.st_ino, found.st_mtime_ns, found.st_size)) != self._seen:
                self._seen, self._access = seen, load(self._state)
        except FileNotFoundError:
            self._seen, self._access = None, None
        except OSError as error:
            log.error("no user of IAM can log in: %s", error)
            self._seen, self._access = None, Access(mode=API)
        return self._access
