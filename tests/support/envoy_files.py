"""A real Envoy on the loopback address, which gets translated models as files: the translation alone is under test."""

from __future__ import annotations

import json
import subprocess
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any
from urllib.parse import quote

import httpx
from tests.support.harness import wait_for

from navarch.ingress.envoy.endpoints import assignment
from navarch.ingress.envoy.messages import ADS
from navarch.ingress.envoy.resources import Translator
from navarch.ingress.envoy.routes import RUNTIME
from navarch.ingress.model import Listener, Proxy
from navarch.machinery.types import Key, Obj

TYPES = {
    "sds": "extensions.transport_sockets.tls.v3.Secret",
    "eds": "config.endpoint.v3.ClusterLoadAssignment",
    "cds": "config.cluster.v3.Cluster",
    "rds": "config.route.v3.RouteConfiguration",
    "lds": "config.listener.v3.Listener",
}
SOURCE_FIELDS = {"sds_config": "sds", "eds_config": "eds", "config_source": "rds"}


class FileEnvoy:
    def __init__(self, program: str, folder: Path, address: str = "127.0.0.1") -> None:
        self._folder = folder
        self._translator = Translator(address)
        self._version = 0
        self._write("cds", "all", [])
        self._write("lds", "all", [])
        bootstrap = {
            "node": {"id": "test", "cluster": "test"},
            "admin": {"address": {"pipe": {"path": str(folder / "admin")}}},
            "dynamic_resources": {f"{kind}_config": self._source(kind, "all") for kind in ("cds", "lds")},
            "layered_runtime": {"layers": [{"name": "static", "static_layer": RUNTIME}]},
        }
        options = "--disable-hot-restart --concurrency 1 --drain-time-s 0 --file-flush-interval-msec 10 -l warn"
        command = [program, "--config-yaml", json.dumps(bootstrap), *options.split()]
        with (folder / "access.log").open("w") as out, (folder / "envoy.log").open("w") as errors:
            self.process = subprocess.Popen(command, stdout=out, stderr=errors)
        self.admin = httpx.Client(
            transport=httpx.HTTPTransport(uds=str(folder / "admin"), retries=7), base_url="http://a", timeout=60
        )

    def close(self) -> None:
        self.admin.close()
        self.process.kill()
        self.process.wait()

    def serve(self, *listeners: Listener, endpoints: Mapping[str, Sequence[int]] | None = None) -> None:
        """Returns when Envoy has taken it all. An upstream is at its own port, or those that `endpoints` has for its name."""
        resources = self._translator.translate(Proxy(key=Key("test", "test"), listeners=listeners))
        log = self._folder / "envoy.log"
        logged = len(log.read_text())
        self._version += 1
        for name, secret in resources.secrets.items():
            self._write("sds", name, [secret])
        for name, upstream in resources.upstreams.items():
            ports = (endpoints or {}).get(upstream.service.name, [upstream.port])
            self._write("eds", name, [assignment(name, [("127.0.0.1", port) for port in ports])])
        self._write("cds", "all", list(resources.clusters.values()))
        for name, table in resources.routes.items():
            self._write("rds", name, [table])
        self._write("lds", "all", list(resources.listeners.values()))

        def complaints() -> list[str]:
            return [line for line in log.read_text()[logged:].splitlines() if "config update" in line]

        wait_for("Envoy's new configuration", lambda: complaints() or self._is_current())
        assert not complaints()

    def stats(self, pattern: str) -> dict[str, str]:
        lines = self.admin.get("/stats", params={"filter": pattern}).text.splitlines()
        return dict(line.split(": ", 1) for line in lines)

    def access_log(self) -> list[Obj]:
        return [json.loads(line) for line in (self._folder / "access.log").read_text().split("\n")[:-1]]

    def _is_current(self) -> bool:
        wanted = {
            "cluster_manager.cds.version_text": f'"{self._version}"',
            "cluster_manager.warming_clusters": "0",
            "listener_manager.lds.version_text": f'"{self._version}"',
            "listener_manager.total_listeners_warming": "0",
            "listener_manager.workers_started": "1",
        }
        return wanted.items() <= self.stats("_manager").items()

    def _path(self, kind: str, name: str) -> Path:
        return self._folder / f"{kind}-{quote(name, safe='')}.json"

    def _source(self, kind: str, name: str) -> Obj:
        return {"path_config_source": {"path": str(self._path(kind, name))}}

    def _write(self, kind: str, name: str, resources: list[Obj]) -> None:
        typed = [{"@type": f"type.googleapis.com/envoy.{TYPES[kind]}", **self._from_files(each)} for each in resources]
        draft = self._folder / "draft"
        draft.write_text(json.dumps({"version_info": str(self._version), "resources": typed}))
        draft.rename(self._path(kind, name))

    def _from_files(self, value: Any, name: str = "") -> Any:
        """Returns a message with a file wherever it names the xDS server."""
        if isinstance(value, list):
            return [self._from_files(each) for each in value]
        if not isinstance(value, dict):
            return value
        name = value.get("route_config_name") or value.get("name") or name
        return {
            key: self._source(SOURCE_FIELDS[key], name) if each is ADS else self._from_files(each, name)
            for key, each in value.items()
        }
