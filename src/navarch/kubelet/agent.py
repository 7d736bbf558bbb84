"""A whole kubelet, from outside: it starts and ends, and its parts with it. `build.py` makes it."""

from __future__ import annotations

import asyncio
from collections.abc import Sequence
from dataclasses import dataclass, field

from navarch.controlloop.event_recorder import Recorder
from navarch.http.messages import Request, Response
from navarch.http.server import Limits, Server, serve
from navarch.http.tls import TlsConfig
from navarch.kubelet.certificate_manager import CertificateManager
from navarch.kubelet.context import KubeletConfig
from navarch.kubelet.cri import Cri
from navarch.kubelet.csi.registry import CsiRegistry
from navarch.kubelet.dra.manager import ClaimManager
from navarch.kubelet.kubelet import Kubelet
from navarch.kubelet.podresources import PodResources
from navarch.kubelet.server import KubeletServer

HEALTH_LIMITS = Limits(connections=100, body_bytes=1024)


@dataclass(slots=True, kw_only=True)
class KubeletAgent:
    """`start()` returns once the node is registered and its pods are known; `stop()` leaves them be."""

    config: KubeletConfig
    serving: TlsConfig | None
    renewed: Sequence[CertificateManager]
    cri: Cri
    recorder: Recorder
    claims: ClaimManager
    csi: CsiRegistry
    kubelet: Kubelet
    resources: PodResources
    server: KubeletServer
    _health: Server | None = field(default=None, init=False)
    _tasks: list[asyncio.Task[None]] = field(default_factory=list[asyncio.Task[None]], init=False)

    async def start(self) -> None:
        self._tasks = [asyncio.create_task(manager.run()) for manager in self.renewed]
        if port := self.config.health_port:
            self._health = await serve(_healthz, self.config.health_address, port, limits=HEALTH_LIMITS)
        if self.serving:
            everywhere = ["0.0.0.0", *("::" for ip in self.config.node_ips if ":" in ip)]
            await self.server.start(everywhere, self.config.port, self.serving)
        await self.kubelet.start()
        self._tasks.append(asyncio.create_task(self.server.history.run()))
        self.claims.drivers.start()
        await self.resources.start()
        self.csi.start()

    async def stop(self) -> None:
        for task in self._tasks:
            task.cancel()
        if self._health:
            await self._health.close()
        await self.server.stop()
        await self.kubelet.stop()
        await self.csi.stop()
        await self.resources.stop()
        await self.claims.drivers.stop()
        await self.recorder.stop()
        await self.cri.close()


async def _healthz(request: Request) -> Response:
    """Answers /healthz to those who ask without credentials (kubeadm does)."""
    return Response(200, b"ok") if request.path == "/healthz" else Response(404, b"404 page not found")
