"""A real kube-apiserver on loopback, for suites and benchmarks."""

from __future__ import annotations

import subprocess
from collections.abc import Generator
from contextlib import contextmanager
from pathlib import Path

from tests.support.harness import wait_for
from tests.support.ports import free_port
from tests.support.processes import Processes

from navarch.cluster.certificates import Authority
from navarch.testing.files import keep_pair, write_kubeconfig


@contextmanager
def real_apiserver(program: Path, home: Path, etcd: str, *flags: str) -> Generator[Processes]:
    """Yields when it is ready. Its log is `log` in its home."""
    home.mkdir(exist_ok=True)
    server, authority, port = Processes(home), Authority.new("real"), free_port()
    ca, _ = keep_pair(home, "ca", (authority.pem, authority.key_pem))
    cert, key = keep_pair(home, "server", authority.server("kube-apiserver", [], ["127.0.0.1"]))
    admin = authority.client("admin", "system:masters")
    write_kubeconfig(server.kubeconfig, f"https://127.0.0.1:{port}", authority.pem, admin)
    command = [
        program, f"--etcd-servers={etcd}", f"--secure-port={port}", "--bind-address=127.0.0.1",
        "--advertise-address=192.0.2.1", "--service-cluster-ip-range=10.96.0.0/16", "--authorization-mode=Node,RBAC",
        f"--client-ca-file={ca}", f"--tls-cert-file={cert}", f"--tls-private-key-file={key}",
        f"--service-account-key-file={cert}", f"--service-account-signing-key-file={key}",
        "--service-account-issuer=https://kubernetes.default.svc.cluster.local", *flags,
    ]  # fmt: skip
    with open(home / "log", "ab") as log, subprocess.Popen(command, stdout=log, stderr=log) as process:
        try:
            wait_for("kube-apiserver", lambda: server.kubectl("get", "--raw", "/readyz", check=False) == "ok", 90)
            yield server
        finally:
            process.kill()
