"""Finds an image among those that Docker, Podman, buildah or another containerd have on this machine."""

from __future__ import annotations

import os
import pwd
import shutil
import subprocess
import tempfile
from collections.abc import Generator, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

from navarch.cluster.errors import ClusterError
from navarch.host.platform import SEARCH_PATH
from navarch.machinery.image_names import normalised, parse
from navarch.node.preload import IMPORT_SECONDS

KINDS = "docker", "podman", "containerd"
SOCKETS = "/run/containerd/containerd.sock", "/run/k3s/containerd/containerd.sock"
ASK_SECONDS = 20.0
NOT_THERE = "no such image", "not known", "not found", "reference does not exist"
"""The words in which the programs say that they lack an image."""


@dataclass(frozen=True, slots=True)
class Store:
    """A place where images are kept. `command` is the program that knows it, with its options."""

    kind: str
    title: str
    command: tuple[str, ...]
    user: pwd.struct_passwd | None = None
    """The user as whom the program runs; None is root."""

    def save(self, image: str, file: Path) -> None:
        """Writes an archive in which the image has the name that a pod would find it by. Raises RuntimeError."""
        whole = normalised(image)
        tagged = f"{image}:latest" if parse(image).tag == "latest" and not image.endswith(":latest") else image
        if self.kind == "docker":
            self.run("save", "--output", str(file), tagged, timeout=IMPORT_SECONDS)
        elif self.kind == "podman":  # it calls `app` localhost/app
            self.run("push", "--quiet", tagged, f"docker-archive:{file}:{whole}", timeout=IMPORT_SECONDS)
        else:
            self.run("images", "export", str(file), whole, timeout=IMPORT_SECONDS)

    def run(self, *words: str, timeout: float = ASK_SECONDS) -> str:
        """Returns what the program prints. Raises RuntimeError with the last line of its complaint."""
        user, environment = self.user, dict(os.environ)
        if user:
            environment |= {"HOME": user.pw_dir, "USER": user.pw_name, "LOGNAME": user.pw_name}
            environment.pop("XDG_RUNTIME_DIR", None)
            if (session := Path(f"/run/user/{user.pw_uid}")).is_dir():
                environment["XDG_RUNTIME_DIR"] = str(session)
        try:
            done = subprocess.run(
                [*self.command, *words], capture_output=True, text=True, timeout=timeout, check=False,
                stdin=subprocess.DEVNULL, cwd="/", env=environment,
                user=user and user.pw_uid, group=user and user.pw_gid,
                extra_groups=user and os.getgrouplist(user.pw_name, user.pw_gid),
            )  # fmt: skip
        except subprocess.TimeoutExpired:
            raise RuntimeError(f"no answer within {timeout:.0f} s") from None
        except OSError as error:
            raise RuntimeError(str(error)) from None
        if done.returncode:
            raise RuntimeError(done.stderr.strip().rpartition("\n")[2] or f"exit status {done.returncode}")
        return done.stdout


def user_behind_sudo() -> pwd.struct_passwd | None:
    try:
        user = pwd.getpwuid(int(os.environ.get("SUDO_UID", "0")))
    except (KeyError, ValueError):
        return None
    return user if user.pw_uid else None


def _installed(name: str) -> str | None:
    return shutil.which(name, path=os.pathsep.join([os.environ.get("PATH", ""), SEARCH_PATH]))


def stores(kind: str, more_sockets: Sequence[Path]) -> Iterator[Store]:
    """Yields the machine's stores of one kind: that of the user behind sudo before root's."""
    if kind == "containerd":
        yield from _containerds([os.environ.get("CONTAINERD_ADDRESS", ""), *SOCKETS, *map(str, more_sockets)])
    elif path := _installed(kind) or (_installed("buildah") if kind == "podman" else None):  # they share a store
        if user := user_behind_sudo():
            yield Store(kind, f"{Path(path).name} of {user.pw_name}", (path,), user)
        yield Store(kind, Path(path).name, (path,))


def _containerds(sockets: Sequence[str]) -> Iterator[Store]:
    ctr = _installed("ctr") or "ctr"
    for socket in dict.fromkeys(each for each in sockets if Path(each).is_socket()):
        whole = Store("containerd", f"containerd at {socket}", (ctr, "--address", socket, "--connect-timeout", "2s"))
        try:
            namespaces = whole.run("namespaces", "list", "--quiet").split()
        except RuntimeError:
            namespaces = []
        if not namespaces:
            yield whole  # so that it is told what is wrong with it
        for namespace in namespaces:
            yield Store(whole.kind, f"{whole.title} ({namespace})", (*whole.command, "--namespace", namespace))


@contextmanager
def saved(image: str, kinds: Sequence[str], more_sockets: Sequence[Path]) -> Generator[tuple[Store, Path]]:
    """Yields the first store that has the image, and an archive of it. Raises ClusterError, which says where it has looked."""
    looked: list[str] = []
    for kind in kinds:
        before = len(looked)
        for store in stores(kind, more_sockets):
            with tempfile.TemporaryDirectory(dir="/var/tmp", prefix="navarch-image-") as folder:
                if store.user:
                    os.chown(folder, store.user.pw_uid, store.user.pw_gid)
                try:
                    store.save(image, file := Path(folder, "image.tar"))
                except RuntimeError as error:
                    lacks = any(words in str(error).lower() for words in NOT_THERE)
                    looked.append(f"{store.title}: {'does not have it' if lacks else error}")
                    continue
                yield store, file
                return
        if len(looked) == before:
            looked.append(f"{kind}: {'no other runs' if kind == 'containerd' else 'not installed'}")
    lines = "".join(f"\n  {line}" for line in looked)
    remedy = f"To make it of a Dockerfile: navarch image build FOLDER -t {image}"
    raise ClusterError(f"there is no file and no image called {image}. Looked in:{lines}\n{remedy}")
