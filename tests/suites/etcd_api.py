"""A real kube-apiserver keeps its objects in the embedded store, by `navarch apiserver --etcd-socket`."""

from __future__ import annotations

import json
import re
import sys
import tempfile
from pathlib import Path

from tests.support.harness import wait_for
from tests.support.processes import Processes
from tests.support.real_apiserver import real_apiserver

FLAGS = ("--etcd-prefix=/real", "--event-ttl=3s", "--etcd-compaction-interval=2s")
MAPS = "/api/v1/namespaces/default/configmaps"


def check(real: Processes, endpoint: str) -> None:
    print(f"- kube-apiserver {json.loads(real.kubectl('get', '--raw', '/version'))['gitVersion']} is ready")
    for name in "abc":
        real.kubectl("create", "configmap", name)
    since = real.get("configmap", "c")["metadata"]["resourceVersion"]
    assert "already exists" in real.kubectl("create", "configmap", "a", check=False)
    real.kubectl("label", "configmap", "a", "x=y")
    real.kubectl("delete", "configmap", "b")
    events = real.kubectl("get", "--raw", f"{MAPS}?watch=1&timeoutSeconds=2&resourceVersion={since}")
    assert [json.loads(line)["type"] for line in events.splitlines()] == ["MODIFIED", "DELETED"]
    assert len(real.get("configmaps", "--chunk-size=1")["items"]) == 2
    print("- creates, updates, deletes, watches and lists in pages")

    real.get("pods")
    reads = re.findall(r'consistent_read_total\{.*"pods".*', real.kubectl("get", "--raw", "/metrics"))
    assert reads and all('fallback="false"' in line and 'success="true"' in line for line in reads), reads
    print("- consistent lists come from its cache, by progress notifications")

    event = {"apiVersion": "v1", "kind": "Event", "metadata": {"name": "e"}, "involvedObject": {"namespace": "default"}}
    real.kubectl("create", "-f", "-", input=json.dumps(event))
    wait_for("the event's end", lambda: "NotFound" in real.kubectl("get", "event", "e", check=False), 30)
    print("- an event ends with its lease")

    old = f"--endpoints={endpoint}", "get", "x", f"--rev={since}"
    wait_for("a compaction", lambda: "compacted" in real.kubectl(*old, program="etcdctl", check=False), 30)
    print("- its compactor compacts")


def main(program: Path, home: Path) -> None:
    ours, socket = Processes(home), home / "etcd.sock"
    try:
        first = ours.api_server(f"--etcd-socket={socket}")
        with real_apiserver(program, home / "real", f"unix://{socket}", *FLAGS) as real:
            check(real, f"unix://{socket}")
            first.kill()
            first.wait()
            ours.api_server(f"--etcd-socket={socket}")
            real.kubectl("create", "configmap", "d")
            assert [each["metadata"]["name"] for each in real.get("configmaps")["items"]] == ["a", "c", "d"]
            print("- it goes on after the store was killed")
    finally:
        ours.stop()


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as folder:
        main(Path(sys.argv[1]), Path(folder))
