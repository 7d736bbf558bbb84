"""Names of container images, by the grammar of distribution's reference package."""

from __future__ import annotations

import re
from typing import NamedTuple

DEFAULT_REGISTRY, LEGACY_REGISTRY = "docker.io", "index.docker.io"
NAME_LIMIT = 255
_PART = r"[a-z0-9]+(?:(?:\.|_|__|-+)[a-z0-9]+)*"
_LABEL = r"[A-Za-z0-9](?:[A-Za-z0-9-]*[A-Za-z0-9])?"
_HOST = re.compile(rf"(?:{_LABEL}(?:\.{_LABEL})*|\[[0-9a-fA-F:]+\])(?::[0-9]+)?", re.ASCII)
_REFERENCE = re.compile(
    rf"(?P<path>{_PART}(?:/{_PART})*)"
    r"(?::(?P<tag>[A-Za-z0-9_][A-Za-z0-9_.-]{0,127}))?"
    r"(?:@(?P<digest>sha256:[0-9a-f]{64}|sha384:[0-9a-f]{96}|sha512:[0-9a-f]{128}))?",
    re.ASCII,
)
"""A name without its registry."""
_IDENTIFIER = re.compile(r"[a-f0-9]{64}", re.ASCII)


class ImageName(NamedTuple):
    registry: str
    path: str
    tag: str
    """`latest` where neither tag nor digest is given."""
    digest: str


def parse(image: str) -> ImageName:
    """Raises ValueError for what is no image name."""
    host, slash, rest = image.partition("/")
    if not slash or not (host == "localhost" or "." in host or ":" in host or host != host.lower()):
        host, rest = DEFAULT_REGISTRY, image
    elif host == LEGACY_REGISTRY:
        host = DEFAULT_REGISTRY
    if host == DEFAULT_REGISTRY and "/" not in rest:
        rest = f"library/{rest}"
    match = _REFERENCE.fullmatch(rest)
    if match is None or len(match["path"]) > NAME_LIMIT or not _HOST.fullmatch(host) or _IDENTIFIER.fullmatch(image):
        raise ValueError(image)
    digest = match["digest"] or ""
    return ImageName(host, match["path"], match["tag"] or ("" if digest else "latest"), digest)


def normalised(image: str) -> str:
    """The whole name the runtime knows an image by. Raises ValueError for what is no image name.

    `nginx`, `docker.io/nginx` and `index.docker.io/library/nginx:latest` are all docker.io/library/nginx:latest."""
    name = parse(image)
    return f"{name.registry}/{name.path}" + (f"@{name.digest}" if name.digest else f":{name.tag}")


def short(whole: str) -> str:
    """Returns a whole name as people write it: docker.io/library/nginx:latest is nginx:latest."""
    for prefix in (f"{DEFAULT_REGISTRY}/library/", f"{DEFAULT_REGISTRY}/"):
        if whole.startswith(prefix) and normalised(rest := whole.removeprefix(prefix)) == whole:
            return rest
    return whole
