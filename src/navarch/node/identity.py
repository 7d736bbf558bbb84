"""The identity of a node: a kubeconfig, the certificate that it shows the API server, and the one that its kubelet serves with.

Each certificate is in one file with its key, so that both change at once.
"""

from __future__ import annotations

import json

from navarch.host.files import write_if_changed
from navarch.node.layout import MachineLayout

GROUP = "system:nodes"


def user(node_name: str) -> str:
    return f"system:node:{node_name}"


class IdentityFiles:
    def __init__(self, layout: MachineLayout) -> None:
        self.kubeconfig = layout.identity / "kubeconfig"
        self.ca = layout.identity / "ca.crt"
        self.client = layout.identity / "client.pem"
        self.serving = layout.identity / "serving.pem"

    def write_kubeconfig(self, server: str, ca: bytes) -> None:
        content = {
            "apiVersion": "v1",
            "kind": "Config",
            "clusters": [{"name": "node", "cluster": {"server": server, "certificate-authority": self.ca.name}}],
            "users": [
                {"name": "node", "user": {"client-certificate": self.client.name, "client-key": self.client.name}}
            ],
            "contexts": [{"name": "node", "context": {"cluster": "node", "user": "node"}}],
            "current-context": "node",
        }
        write_if_changed(self.ca, ca)
        write_if_changed(self.kubeconfig, json.dumps(content, indent=2).encode())

    def remove(self) -> None:
        for file in (self.kubeconfig, self.client, self.serving):
            file.unlink(missing_ok=True)
