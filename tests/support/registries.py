"""A registry that stands for somebody else's, a stock client that pushes, and a pod that tries an image."""

from __future__ import annotations

import asyncio
import base64
import tempfile
import threading
from collections.abc import Generator
from contextlib import contextmanager
from pathlib import Path

from tests.support.harness import Cluster, run

from navarch.http.messages import Request, Response
from navarch.http.server import Limits, serve
from navarch.http.tls import TlsConfig
from navarch.images.registry.folder import FolderRegistry


def runs(cluster: Cluster, namespace: str, name: str, image: str) -> None:
    """A pod of the image runs to its end."""
    cluster.kubectl("run", name, "-n", namespace, f"--image={image}", "--restart=Never", "--command", "--", "true")
    done = "jsonpath={.status.phase}=Succeeded"
    cluster.kubectl("wait", "-n", namespace, f"pod/{name}", f"--for={done}", "--timeout=60s")


def push(archive: Path, image: str) -> None:
    """Pushes the image of an archive with buildah, in a storage of its own."""
    with tempfile.TemporaryDirectory() as folder:
        buildah = "buildah", "--root", f"{folder}/root", "--runroot", f"{folder}/run", "--storage-driver", "vfs"
        id = run(*buildah, "pull", "--quiet", f"docker-archive:{archive}").stdout.split()[-1]
        run(*buildah, "push", "--quiet", "--tls-verify=false", id, f"docker://{image}")


@contextmanager
def registry(folder: Path, login: str = "", tls: TlsConfig | None = None, address: str = "127.0.0.1") -> Generator[int]:
    """Yields its port. With `login`, which is user:password, it answers nobody else."""
    images, wanted = FolderRegistry(folder), f"Basic {base64.b64encode(login.encode()).decode()}"

    async def answer(request: Request) -> Response:
        if login and request.headers.get("authorization") != wanted:
            return Response(401, headers=[("WWW-Authenticate", 'Basic realm="test"')])
        return await images.answer(request)

    loop = asyncio.new_event_loop()
    server = loop.run_until_complete(serve(answer, address, 0, tls, limits=Limits(body_bytes=64 << 20)))
    thread = threading.Thread(target=loop.run_forever)
    thread.start()
    try:
        yield server.port
    finally:
        loop.call_soon_threadsafe(loop.stop)
        thread.join()
        loop.run_until_complete(server.close(0))
        loop.run_until_complete(loop.shutdown_default_executor())
        loop.close()
