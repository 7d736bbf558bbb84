"""The kubelet's edge: follows the node's pods, gives each a worker, and looks after what nobody else does."""

from __future__ import annotations

import asyncio
import logging
from collections import Counter
from collections.abc import Coroutine, Iterable, Sequence
from contextlib import suppress
from typing import Any

from navarch.api.objects import is_terminal
from navarch.client import resources
from navarch.client.informer import InformerFactory
from navarch.client.interface import Client
from navarch.kubelet.admission import Refusal, is_mirror, is_static
from navarch.kubelet.context import Context
from navarch.kubelet.cri import wait_until_ready
from navarch.kubelet.eviction_manager import Pressure
from navarch.kubelet.garbage_collection import IMAGE_SECONDS, LOG_SECONDS, Upkeep
from navarch.kubelet.node_shutdown import NodeShutdown
from navarch.kubelet.pod_admission import PodAdmission
from navarch.kubelet.pod_worker import PodWorker
from navarch.kubelet.pod_workers import PodWorkers
from navarch.kubelet.registration import Registration
from navarch.kubelet.runtime_state import Container, PodRuntime, remembered
from navarch.kubelet.static_pods import MIRROR, Mirrors, StaticPods
from navarch.kubelet.volumes.folders import remove
from navarch.machinery.types import Obj, key_of

log = logging.getLogger(__name__)

RUNTIME_SECONDS = 600.0
HOUSEKEEPING_SECONDS = 30.0
MIRROR_RETRY_SECONDS = 1.0


class Kubelet:
    """Follows the node's pods. `start()` returns once the node is registered and its pods are known; a stop leaves them running."""

    def __init__(
        self,
        context: Context,
        client: Client,
        informers: InformerFactory,
        workers: PodWorkers,
        *,
        admission: PodAdmission,
        registration: Registration,
        shutdown: NodeShutdown,
        upkeep: Upkeep,
        pressure: Pressure,
    ) -> None:
        self._context, self._informers, self._workers = context, informers, workers
        self._config, self._world, self._cache = context.config, context.world, context.cache
        self._admission, self._registration, self._shutdown = admission, registration, shutdown
        self._upkeep, self._pressure = upkeep, pressure
        self._mirrors = Mirrors(client)
        self._pods = informers.informer(resources.PODS, field_selector=f"spec.nodeName={self._config.node_name}")
        self._tasks: list[asyncio.Task[None]] = []
        self._static: StaticPods | None = None
        self._loose: set[asyncio.Task[None]] = set()
        self._judged: dict[str, Obj] = {}
        """Pods that do not seem to fit, while the API is asked what the node is like by now."""
        self.terminations: Counter[tuple[str, str, str]] = Counter()
        """(container type, exit code, reason) -> how many have ended so."""
        self._cache.on_change(self._runtime_changed)
        self._cache.on_exit(self._container_ended)

    # -- living

    async def start(self) -> None:
        context = self._context
        self._make_folders()
        await wait_until_ready(context.cri, RUNTIME_SECONDS)
        await context.learn()
        self._pressure.observe()
        await self._cache.relist()
        await self._registration.start()
        context.node.add_handler(self._node_changed)
        self._informers.start()
        await self._informers.wait_synced()
        self._take_begun()
        self._pods.add_handler(self._pod_changed)
        if self._config.manifests:
            self._static = StaticPods(self._config.manifests, self._config.node_name, self._world, self._static_pods)
            self._static.start()
        self._end_orphans()
        await context.devices.start()
        loop = asyncio.get_running_loop()
        self._tasks = [
            loop.create_task(work)
            for work in (
                self._cache.run(),
                self._housekeeping(),
                self._keep_up(),
                context.cpus.run(context.cri, self._running, self._config.cpu_seconds),
                self._shutdown.run(),
                self._pressure.run(),
            )
        ]

    def _make_folders(self) -> None:
        for folder in (self._config.root, self._config.root / "pods", self._config.log_root):
            folder.mkdir(parents=True, exist_ok=True, mode=0o750)  # volumes below them are open to every user
        if self._config.log_links:
            self._config.log_links.mkdir(parents=True, exist_ok=True)

    async def stop(self) -> None:
        if self._static:
            await self._static.stop()
        for task in [*self._tasks, *self._loose]:
            task.cancel()
            with suppress(asyncio.CancelledError):
                await task
        await asyncio.gather(*(worker.stop() for worker in self._workers.values()))
        await self._informers.stop()
        await self._context.sources.stop()
        await self._context.volumes.stop()
        await self._context.devices.stop()
        await self._registration.stop()
        await self._context.writer.stop()

    # -- what the node's server shows

    @property
    def name(self) -> str:
        return self._config.node_name

    def pods(self) -> Sequence[Obj]:
        return self._workers.pods()

    def runtime(self, uid: str) -> PodRuntime:
        return self._cache.get(uid)

    # -- changes

    def _node_changed(self, old: Obj | None, new: Obj | None) -> None:
        if new is not None:
            self._registration.observed(new)

    def _own(self, pod: Obj | None) -> Obj | None:
        """Returns a pod unless it only stands for something."""
        stand_ins = self._config.stand_ins
        return None if pod and stand_ins and stand_ins.claims(pod) else pod

    def _pod_changed(self, old: Obj | None, new: Obj | None) -> None:
        old, new = self._own(old), self._own(new)
        if old is not None and new is None and is_mirror(old):
            self._mirror_gone(old)
            return
        if old is not None and (new is None or old["metadata"]["uid"] != new["metadata"]["uid"]):
            self._judged.pop(old["metadata"]["uid"], None)
            if worker := self._workers.get(old["metadata"]["uid"]):
                worker.gone()
        if new is None:
            return
        if is_mirror(new):
            self._mirror_changed(new)
            return
        worker = self._workers.get(new["metadata"]["uid"])
        if worker is None:
            self._add(new)
            return
        rewritten = self._context.writer.observed(new)
        before = worker.pod
        self._context.sources.use(new)
        if rewritten or _spec_changed(before, new):
            worker.update(new)
        else:
            worker.pod = new

    def _take_begun(self) -> None:
        """Pods that have their share of the node come before those that want one."""
        for pod in self._pods.list():
            if self._own(pod) and not is_mirror(pod) and self._has_begun(pod):
                self._take(pod)
        for worker in self._workers.values():
            if worker.occupies:  # the policy may be newer than the pod
                self._context.cpus.admit(worker.pod, self._workers)

    def _has_begun(self, pod: Obj) -> bool:
        over = is_terminal(pod)
        return bool(self._cache.get(pod["metadata"]["uid"]).sandboxes) or over or "deletionTimestamp" in pod["metadata"]

    def _add(self, pod: Obj) -> None:
        uid = pod["metadata"]["uid"]
        if uid in self._judged:
            self._judged[uid] = pod
        elif self._has_begun(pod) or self._admission.first(pod):
            self._take(pod)
        else:
            self._judged[uid] = pod
            self._spawn(self._judge(uid))

    async def _judge(self, uid: str) -> None:
        refused = await self._admission.last(self._judged[uid])
        if (pod := self._judged.pop(uid, None)) is None:  # it has gone meanwhile
            return
        if refused:
            self._context.emit(pod, "Warning", refused.reason, refused.message)
            refused = Refusal(refused.reason, f"Pod was rejected: {refused.message}")
        self._take(pod, refused)

    def _take(self, pod: Obj, refused: Refusal | None = None) -> None:
        self._context.sources.use(pod)
        worker = self._workers[pod["metadata"]["uid"]] = PodWorker(self._context, pod, self._finished, failure=refused)
        worker.start()

    # -- static pods

    def _static_pods(self, pods: dict[str, Obj]) -> None:
        for uid, worker in self._workers.items():
            if is_static(worker.pod) and uid not in pods and not worker.is_gone:
                if worker.api_pod:
                    self._spawn(self._mirrors.delete(worker.api_pod))
                worker.gone()
        for uid in [uid for uid, pod in self._judged.items() if is_static(pod) and uid not in pods]:
            del self._judged[uid]
        for uid, pod in pods.items():
            if uid not in self._workers:
                self._add(pod)
            if mirror := self._pods.get(*key_of(pod)):
                self._mirror_changed(mirror)
            else:
                self._spawn(self._mirror(pod))

    def _mirror_changed(self, mirror: Obj) -> None:
        """A mirror whose static pod is no more is deleted, as is one that somebody wants to delete (it comes again); the
        others show their pod's status."""
        if "deletionTimestamp" in mirror["metadata"]:
            self._spawn(self._mirrors.delete(mirror))
            return
        worker = self._workers.get(mirror["metadata"]["annotations"][MIRROR])
        if worker and not worker.is_gone:
            worker.mirrored(mirror)
        elif self._static is not None:
            self._spawn(self._mirrors.delete(mirror))

    def _mirror_gone(self, mirror: Obj) -> None:
        worker = self._workers.get(mirror["metadata"]["annotations"][MIRROR])
        if worker and not worker.is_gone:
            worker.mirrored(None)
            self._spawn(self._mirror(worker.pod))

    async def _mirror(self, pod: Obj) -> None:
        while (worker := self._workers.get(pod["metadata"]["uid"])) and not worker.is_gone:
            if worker.api_pod or await self._mirrors.create(pod, self._registration.node):
                return
            await self._world.sleep(MIRROR_RETRY_SECONDS)

    def _spawn(self, work: Coroutine[Any, Any, None]) -> None:
        task = asyncio.get_running_loop().create_task(work)
        self._loose.add(task)
        task.add_done_callback(self._loose.discard)

    def _finished(self, uid: str) -> None:
        self._workers.pop(uid, None)
        self._context.devices.forget(uid)
        self._context.cpus.forget(uid)
        self._workers.freed()

    def _running(self) -> Iterable[tuple[str, Container]]:
        """Containers, each with its pod's uid."""
        return [(uid, run) for uid in self._cache.uids() for run in self._cache.get(uid).all() if run.running]

    def _runtime_changed(self, uid: str) -> None:
        if uid in self._workers:
            self._workers.wake(uid)
        elif self._tasks:
            self._end_orphan(uid)

    def _container_ended(self, uid: str, run: Container) -> None:
        spec = worker.pod["spec"] if (worker := self._workers.get(uid)) else {}
        kinds = {"initContainers": "init_container", "ephemeralContainers": "ephemeral_container"}
        named = (kind for field, kind in kinds.items() if any(c["name"] == run.name for c in spec.get(field) or ()))
        reason = run.reason or ("Error" if run.exit_code else "Completed")
        self.terminations[next(named, "container"), str(run.exit_code), reason] += 1

    # -- what nobody knows

    def _end_orphans(self) -> None:
        for uid in self._cache.uids():
            if uid not in self._workers:
                self._end_orphan(uid)

    def _end_orphan(self, uid: str) -> None:
        """Ends a pod that runs and that the API does not have: it was deleted while the kubelet was away."""
        known = self._cache.labels.get(uid)
        runtime = self._cache.get(uid)
        if known is None or not (runtime.sandboxes or runtime.containers):
            return
        pod = remembered(known["labels"], known["annotations"], list(runtime.containers))
        worker = self._workers[uid] = PodWorker(self._context, pod, self._finished, gone=True)
        worker.start()

    async def _keep_up(self) -> None:
        """Logs are kept short; images that nobody uses make room."""
        upkeep, images_at = self._upkeep, 0.0
        while True:
            await self._world.sleep(LOG_SECONDS)
            try:
                await upkeep.logs(self._workers.values())
                if self._world.monotonic() - images_at >= IMAGE_SECONDS:
                    images_at = self._world.monotonic()
                    await upkeep.images(self._workers.pods())
            except Exception:
                log.exception("upkeep")

    async def _housekeeping(self) -> None:
        """Folders, volumes and cgroups of pods that are no more go; what every pod needs comes back where it was removed."""
        while True:
            await self._world.sleep(HOUSEKEEPING_SECONDS)
            context = self._context
            known = set(self._workers)
            try:
                self._make_folders()
                for uid in context.volumes.orphans(known):
                    await context.volumes.unmount(uid)
                    await asyncio.to_thread(remove, self._config.pod_root(uid))
                for folder in self._config.log_root.iterdir():
                    if folder.name.rpartition("_")[2] not in known:
                        await asyncio.to_thread(remove, folder)
                for link in self._config.log_links.iterdir() if self._config.log_links else ():
                    if link.is_symlink() and not link.exists():
                        link.unlink(missing_ok=True)
                for uid in context.cgroups.orphans(known):
                    await context.cgroups.remove(uid)
            except Exception:
                log.exception("housekeeping")


def _spec_changed(before: Obj, after: Obj) -> bool:
    """Whether a worker has to act on a newer object (its own status coming back is no reason)."""
    if before["spec"] != after["spec"]:
        return True
    old, new = before["metadata"], after["metadata"]
    names = ("deletionTimestamp", "deletionGracePeriodSeconds", "labels", "annotations", "generation")
    if any(old.get(name) != new.get(name) for name in names):
        return True
    gates = {gate["conditionType"] for gate in after["spec"].get("readinessGates") or []}
    return bool(gates) and _conditions(before, gates) != _conditions(after, gates)


def _conditions(pod: Obj, names: set[str]) -> list[tuple[str, str]]:
    return [(c["type"], c["status"]) for c in pod.get("status", {}).get("conditions") or [] if c["type"] in names]
