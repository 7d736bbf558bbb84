"""The images Navarch can make by itself: the sandbox's pause, busybox, and nginx."""

from __future__ import annotations

import hashlib
import shutil
from collections.abc import Callable, Iterable
from pathlib import Path

from navarch.images import debian, userland
from navarch.images.archive import Image, write

ACCOUNTS = {
    "etc/passwd": b"root:x:0:0:root:/root:/bin/sh\nwww-data:x:33:33:www-data:/var/www:/sbin/nologin\n"
    b"nginx:x:101:101:nginx:/nonexistent:/sbin/nologin\n"
    b"nobody:x:65534:65534:nobody:/:/sbin/nologin\n",
    "etc/group": b"root:x:0:\nwww-data:x:33:\nnginx:x:101:\nnogroup:x:65534:\n",
    "etc/nsswitch.conf": b"hosts: files dns\n",
}
MERGED = ("bin/", "sbin/", "lib/", "lib64/")
"""Folders that are links into /usr, as the distribution has them."""
BASE_DIRECTORIES = {"tmp": 0o1777, "root": 0o700, "proc": 0o555, "sys": 0o555, "dev": 0o755, "run": 0o755}

NGINX_CONF = b"""\
user www-data;
worker_processes auto;
pid /run/nginx.pid;
error_log /var/log/nginx/error.log notice;
events { worker_connections 1024; }
http {
    include /etc/nginx/mime.types;
    default_type application/octet-stream;
    access_log /var/log/nginx/access.log;
    sendfile on;
    keepalive_timeout 65;
    include /etc/nginx/conf.d/*.conf;
}
"""
NGINX_DEFAULT_SITE = b"""\
server {
    listen 80;
    listen [::]:80;
    server_name localhost;
    location / {
        root /usr/share/nginx/html;
        index index.html index.htm;
    }
}
"""


def pause(name: str) -> Image:
    """The sandbox's first process: waits, reaps, and does nothing else."""
    binary = _installed("catatonit")
    if not binary:
        files = debian.contents(["catatonit"])
        found = next(files[path] for path in ("usr/bin/catatonit", "bin/catatonit") if path in files)
        assert isinstance(found, bytes)
        binary = found
    return Image(name=name, files={"bin/pause": binary}, entrypoint=["/bin/pause", "-P"])


def _installed(program: str) -> bytes:
    """A program of this machine that needs no libraries; empty where there is none."""
    path = shutil.which(program)
    content = Path(path).read_bytes() if path else b""
    return b"" if debian.needed(content) else content


def system(available: dict[str, bytes | str], programs: Iterable[str]) -> tuple[dict[str, bytes], dict[str, str]]:
    """Files and links of a small system: the usual commands, these programs, and the libraries that they need."""
    picked = debian.with_libraries([*userland.programs(available), *programs], available)
    files = {f"usr/{path}" if path.startswith(MERGED) else path: data for path, data in picked.items()}
    commands, links = userland.commands(available, "usr/bin")
    links = {path: target for path, target in links.items() if path not in files}
    links |= {"bin": "usr/bin", "sbin": "usr/sbin", "lib": "usr/lib", "lib64": "usr/lib64"}
    for loader in (path for path in files if path.rpartition("/")[2].startswith("ld-linux")):
        if not loader.startswith("usr/lib64/"):
            links[f"usr/lib64/{loader.rpartition('/')[2]}"] = f"/{loader}"
    return {**files, **commands, **ACCOUNTS}, links


def busybox(name: str) -> Image:
    """Busybox with all its applets, as the image of that name has."""
    files, links = system(debian.contents(userland.PACKAGES), ())
    directories = {**BASE_DIRECTORIES, "home": 0o755, "var": 0o755, "usr/sbin": 0o755, "usr/lib64": 0o755}
    return Image(name=name, files=files, links=links, directories=directories, command=["sh"])


def nginx(name: str) -> Image:
    """nginx with its welcome page on port 80, logging to its standard streams, with bash and curl, as the image of that name."""
    packages = ["nginx-light", "bash", "curl", *userland.PACKAGES]
    available = debian.contents(debian.closure(packages))
    places = (("usr/sbin/nginx", "sbin/nginx"), ("usr/bin/bash", "bin/bash"), ("usr/bin/curl",))
    files, links = system(available, [next(path for path in place if path in available) for place in places])
    for path in ("etc/nginx/mime.types", "usr/share/nginx/html/index.html"):
        content = available[path]
        assert isinstance(content, bytes)
        files[path] = content
    files |= {"etc/nginx/nginx.conf": NGINX_CONF, "etc/nginx/conf.d/default.conf": NGINX_DEFAULT_SITE}
    links |= {"var/log/nginx/access.log": "/dev/stdout", "var/log/nginx/error.log": "/dev/stderr"}
    return Image(
        name=name,
        files=files,
        links=links,
        directories={**BASE_DIRECTORIES, "var/lib/nginx": 0o755, "var/cache/nginx": 0o755, "usr/lib64": 0o755},
        command=["nginx", "-g", "daemon off;"],
        ports=["80/tcp"],
        stop_signal="SIGQUIT",
    )


RECIPES: dict[str, Callable[[str], Image]] = {"pause": pause, "busybox": busybox, "nginx": nginx}


def build(recipe: str, name: str, path: Path) -> None:
    """Makes the image `name` by its recipe and writes the archive to `path`. Raises debian.PackageError."""
    write(RECIPES[recipe](name), path)


def fingerprint() -> str:
    """Changes with the recipes: archives made by others are out of date."""
    content = b"".join(path.read_bytes() for path in sorted(Path(__file__).parent.glob("*.py")))
    return hashlib.sha256(content).hexdigest()[:8]
