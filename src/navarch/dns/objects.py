"""The objects that names are made of, as the node's informers have them."""

from __future__ import annotations

from collections.abc import Callable, Sequence

from navarch.api.objects import pod_ips
from navarch.client.backends import Backends
from navarch.client.informer import InformerFactory
from navarch.client.resources import NAMESPACES, PODS
from navarch.dns.records import addresses_of
from navarch.machinery.types import Key, Obj

INDEX = "dns-address"


class WatchedObjects:
    """Implements `records.Objects`. `informers` are those to wait for."""

    def __init__(self, informers: InformerFactory) -> None:
        self._factory = informers
        self._backends = Backends(informers)
        self._services, self._slices = self._backends.services, self._backends.slices
        self._namespaces = informers[NAMESPACES]
        self._services.add_index(INDEX, _cluster_ips)
        self._slices.add_index(INDEX, addresses_of)
        self._handler: Callable[[], None] = lambda: None
        self._unsubscribe: list[Callable[[], None]] = []
        self.informers = [self._services, self._slices, self._namespaces]

    def watch_pods(self) -> None:
        """Makes `has_pod` work. Few clusters need it, and pods are many."""
        if (pods := self._factory[PODS]) not in self.informers:
            pods.add_index(INDEX, pod_ips)
            self._unsubscribe.append(pods.add_handler(lambda old, new: self._handler()))
            self.informers.append(pods)

    def on_change(self, handler: Callable[[], None]) -> None:
        """Calls `handler` whenever a name may lead elsewhere."""
        self._handler = handler
        for informer in self.informers:
            self._unsubscribe.append(informer.add_handler(lambda old, new: handler()))
            informer.synced.add_done_callback(lambda _: handler())

    def close(self) -> None:
        for remove in self._unsubscribe:
            remove()

    @property
    def synced(self) -> bool:
        return all(informer.synced.done() for informer in (self._services, self._slices, self._namespaces))

    @property
    def revision(self) -> int:
        return max(self._services.observed_revision, self._slices.observed_revision)

    def service(self, namespace: str, name: str) -> Obj | None:
        return self._services.get(namespace, name)

    def slices(self, namespace: str, name: str) -> Sequence[Obj]:
        return self._backends.slices_of(Key(namespace, name))

    def services_at(self, address: str) -> Sequence[Obj]:
        return self._services.by_index(INDEX, address)

    def slices_at(self, address: str) -> Sequence[Obj]:
        return self._slices.by_index(INDEX, address)

    def has_namespace(self, name: str) -> bool:
        return self._namespaces.get("", name) is not None

    def has_pod(self, namespace: str, address: str) -> bool:
        return any(pod["metadata"]["namespace"] == namespace for pod in self._factory[PODS].by_index(INDEX, address))


def _cluster_ips(service: Obj) -> list[str]:
    spec = service["spec"]
    found = spec.get("clusterIPs") or [spec.get("clusterIP")]
    return [address for address in found if address and address != "None"]
