"""Builds a Dockerfile with buildah. Base images come through the node, so a build has what pods have: its images, mirrors and credentials."""

from __future__ import annotations

import asyncio
import os
import resource
import subprocess
import sys
import time
from collections.abc import Callable, Generator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

import orjson

from navarch.cluster import processes
from navarch.cluster.errors import ClusterError
from navarch.cluster.images.dockerfile import needed_images
from navarch.host.files import exclusively, private_folder
from navarch.host.platform import program
from navarch.host.supervisor import Process
from navarch.kernel import namespaces
from navarch.kubelet.credential_providers import read_docker_config
from navarch.kubelet.cri import CriError, connect
from navarch.kubelet.pull_records import repository
from navarch.kubelet.volumes.folders import remove_all
from navarch.machinery.image_names import short
from navarch.node import runtime
from navarch.node.layout import MachineLayout
from navarch.node.preload import IMPORT_SECONDS

KEPT_SECONDS = 7 * 24 * 3600
"""How long the layers of an image that has lost its name are kept for other builds."""
STOP_SECONDS = 10.0
MOST_FILES = 1024 * 1024
"""The open files that buildah allows a step by default."""
SHARED_CACHE = Path("/var/lib/containers")
"""Where buildah keeps notes on layers, whatever its storage is."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Build:
    context: Path
    dockerfile: Path
    image: str
    """The whole name of the result."""
    arguments: Mapping[str, str]
    options: tuple[str, ...] = ()
    """More options of `buildah build`."""


class Builder:
    """buildah, with the storage of one cluster. Made by `builder`. Methods raise ClusterError."""

    def __init__(self, layout: MachineLayout, scratch: Path) -> None:
        self._layout, self._scratch = layout, scratch
        storage = "--root", str(layout.builds / "storage"), "--runroot", str(layout.run / "builds")
        self._command = program("buildah"), *storage, "--storage-driver", "overlay"
        self._environment = {**os.environ, **runtime.proxy_variables(layout), "TMPDIR": str(scratch)}
        if layout.docker_config.exists():
            self._environment["REGISTRY_AUTH_FILE"] = str(layout.docker_config)

    def build(self, build: Build, say: Callable[[str], None], quiet: bool) -> list[int]:
        """Builds the image, and returns the TCP ports that it exposes. The steps are shown on standard error."""
        for base in needed_images(build.dockerfile.read_text(errors="replace"), build.arguments):
            if "@" not in base:  # an archive does not keep a digest, so buildah pulls these itself
                self._take_from_node(base, say)
        command = [
            *self._command, "build", "--layers", "--force-rm", "--format", "docker", "--network", "host",
            "--pull=missing", "--runtime", program("crun"), "--cgroup-manager", "cgroupfs", *_limits(),
            *(f"--build-arg={name}={value}" for name, value in build.arguments.items()), *build.options,
            "--file", str(build.dockerfile), "--tag", build.image, str(build.context),
        ]  # fmt: skip
        shown = subprocess.DEVNULL if quiet else sys.stderr
        with subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=shown, env=self._environment) as running:
            if started := Process.of(running.pid):
                try:
                    started.write(self._layout.run / f"{processes.BUILDER}.pid")
                    running.wait()
                except SystemExit:  # a signal for this process alone; Ctrl-C reaches buildah too
                    started.stop(STOP_SECONDS)
                    raise
        if running.returncode:
            raise ClusterError(f"{build.dockerfile} could not be built; the lines above say why")
        self._prune()
        config = orjson.loads(self._run("inspect", "--type", "image", build.image))["OCIv1"]["config"]
        exposed = [port.partition("/") for port in config.get("ExposedPorts") or ()]
        return sorted(int(port) for port, _, protocol in exposed if port.isdecimal() and protocol in ("", "tcp"))

    def archive(self, image: str) -> Path:
        file = self._scratch / "built.tar"
        self._run("push", "--quiet", image, f"docker-archive:{file}:{image}")
        return file

    def push_to_own_registry(self, image: str) -> None:
        self._run("push", "--quiet", "--tls-verify=false", image)

    def _take_from_node(self, image: str, say: Callable[[str], None]) -> None:
        id = asyncio.run(self._on_node(image, say)).removeprefix("sha256:")
        if id not in self._run("images", "--all", "--quiet", "--no-trunc"):
            file = self._scratch / "base.tar"
            try:
                runtime.ctr(self._layout, "images", "export", str(file), image, timeout=IMPORT_SECONDS)
            except RuntimeError as error:
                raise ClusterError(f"the node does not hand out {image}: {error}") from None
            id = self._run("pull", "--quiet", f"docker-archive:{file}").split()[-1]
            file.unlink()
        self._run("tag", id, image, short(image))  # the second becomes localhost/NAME, which FROM prefers

    async def _on_node(self, image: str, say: Callable[[str], None]) -> str:
        """Returns the id of an image, which the node pulls if it lacks it."""
        async with connect(self._layout.containerd_socket) as cri:
            try:
                if found := await cri.image(image):
                    return found["id"]
                say(f"pulling {image}")
                auths = read_docker_config(self._layout.docker_config, repository(image))
                return await cri.pull_image(image, next(iter(auths), None))
            except CriError as error:
                raise ClusterError(
                    f"the Dockerfile needs {image}, which the cluster does not have and cannot pull: {error}\n"
                    "`navarch image ls` shows what it has, and `navarch image load` brings more"
                ) from None

    def _prune(self) -> None:
        oldest = time.time() - KEPT_SECONDS
        nameless = orjson.loads(self._run("images", "--json", "--filter", "dangling=true") or "null") or ()
        if old := [each["id"] for each in nameless if each["created"] < oldest]:
            self._run("rmi", "--force", *old)

    def _run(self, *words: str) -> str:
        try:
            done = subprocess.run(
                [*self._command, *words], capture_output=True, text=True, env=self._environment,
                timeout=IMPORT_SECONDS, check=False,
            )  # fmt: skip
        except subprocess.TimeoutExpired:
            raise ClusterError(f"buildah {words[0]} did not end within {IMPORT_SECONDS:.0f} s") from None
        if done.returncode:
            raise ClusterError(f"buildah {words[0]}: {done.stderr.strip()}")
        return done.stdout


def _limits() -> list[str]:
    """Returns options that keep a build within this process's limits. buildah would raise them, which root in a container may not."""
    options: list[str] = []
    usual = {"nofile": MOST_FILES, "nproc": int(Path("/proc/sys/kernel/pid_max").read_text())}
    for name, which in (("nofile", resource.RLIMIT_NOFILE), ("nproc", resource.RLIMIT_NPROC)):
        hard = resource.getrlimit(which)[1]
        most = usual[name] if hard == resource.RLIM_INFINITY else min(hard, usual[name])
        options.append(f"--ulimit={name}={most}:{most}")
    return options


@contextmanager
def builder(layout: MachineLayout) -> Generator[Builder]:
    """Waits for other builds, and moves this process into a mount namespace, so that no mount outlasts it. Raises MissingError."""
    program("buildah")
    private_folder(layout.builds / "cache")
    namespaces.unshare(namespaces.MOUNT)
    subprocess.run([program("mount"), "--make-rslave", "/"], check=True)
    processes.hide_hybrid_cgroups()
    SHARED_CACHE.mkdir(exist_ok=True, mode=0o700)
    subprocess.run([program("mount"), "--bind", layout.builds / "cache", SHARED_CACHE], check=True)
    with exclusively(layout.builds):
        if orphan := processes.process(layout, processes.BUILDER):  # of a command that was killed, like its files
            orphan.stop(STOP_SECONDS)
        scratch = layout.builds / "scratch"
        remove_all(scratch)
        private_folder(scratch)
        try:
            yield Builder(layout, scratch)
        finally:
            remove_all(scratch)
