"""Reading a kubeconfig: where the server is, and by what it knows us."""

from __future__ import annotations

import base64
from collections.abc import Mapping
from pathlib import Path
from typing import Any, NamedTuple
from urllib.parse import quote

from navarch.http.identity import Identity


class Access(NamedTuple):
    """The server, authority and credentials of the current context."""

    server: str
    ca: bytes
    """PEM; empty where it names none."""
    identity: Identity | None
    token: str
    token_file: Path | None
    certificate_file: Path | None = None
    """Where the identity's certificate is, where it is in a file."""
    acting_as: Mapping[str, str] = {}
    """The headers of the user's impersonation."""


def load(path: Path) -> Access:
    """Raises ValueError where something is missing, naming it."""
    import yaml  # lazily: who only looks into one has parsed it already

    content: Any = yaml.load(path.read_bytes(), Loader=getattr(yaml, "CSafeLoader", yaml.SafeLoader))
    if not isinstance(content, dict):
        raise ValueError(f"{path} is not a kubeconfig")
    return access_of(content, path)


def access_of(content: dict[str, Any], path: Path) -> Access:
    """Reads a kubeconfig that is parsed already; the files that it names are beside `path`. Raises as `load` does."""
    context = _named(content, "contexts", content.get("current-context", ""), path)["context"]
    cluster = _named(content, "clusters", context.get("cluster", ""), path)["cluster"]
    user = _named(content, "users", context.get("user", ""), path)["user"]
    token_file = user.get("tokenFile")
    return Access(
        cluster["server"],
        material(cluster, "certificate-authority", path),
        identity(user, path),
        user.get("token", ""),
        Path(token_file) if token_file else None,
        path.parent / user["client-certificate"] if user.get("client-certificate") else None,
        impersonation(user),
    )


def _named(content: dict[str, Any], section: str, name: str, path: Path) -> Any:
    for entry in content.get(section) or []:
        if entry.get("name") == name:
            return entry
    raise ValueError(f"{path}: there is no {name!r} in {section}")


def identity(user: dict[str, Any], path: Path) -> Identity | None:
    """The client certificate of a user of the kubeconfig at `path`. Raises OSError and ValueError."""
    certificate, key = material(user, "client-certificate", path), material(user, "client-key", path)
    return Identity(certificate, key) if certificate and key else None


def impersonation(user: dict[str, Any]) -> dict[str, str]:
    """Returns the headers by which a kubeconfig's user acts as somebody else. Without them it would have its own rights."""
    extra: dict[str, list[str]] = user.get("as-user-extra") or {}
    headers = {
        "Impersonate-User": user.get("as"),
        "Impersonate-Uid": user.get("as-uid"),
        "Impersonate-Group": ", ".join(user.get("as-groups") or ()),
        **{f"Impersonate-Extra-{quote(key, safe='')}": ", ".join(values) for key, values in extra.items()},
    }
    return {name: str(value) for name, value in headers.items() if value}


def material(entry: dict[str, Any], name: str, path: Path) -> bytes:
    """The PEM text of a certificate or key: given itself, or by its file's name; empty where neither is."""
    if data := entry.get(f"{name}-data"):
        return base64.b64decode(data)
    return (path.parent / entry[name]).read_bytes() if entry.get(name) else b""
