"""A small shop on hollow nodes, of which some parts are broken: something for the dashboard to show."""

from __future__ import annotations

from tests.support.objects import deployment

from navarch.machinery.types import Obj
from navarch.testing.client import Client

WELL = {"storefront": 5, "catalog": 3, "cart": 3, "postgres": 1, "redis": 2, "mailer": 2}


def service(name: str, app: str = "", port: int = 80) -> Obj:
    spec = {"selector": {"app": app or name}, "ports": [{"port": port}]}
    return {"apiVersion": "v1", "kind": "Service", "metadata": {"name": name}, "spec": spec}


def namespace(name: str) -> Obj:
    return {"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": name}}


def open_shop(client: Client) -> None:
    """Makes the namespace `shop`, and returns when it has settled. `reports` fits on no node, `checkout` does not get ready,
    and the Service `search` selects no pod."""
    client.apply(namespace("shop"))
    client.wait(lambda: client.get("serviceaccount", "default", "shop"))
    path = {"path": "/", "pathType": "Prefix", "backend": {"service": {"name": "storefront", "port": {"number": 80}}}}
    rules = [{"host": "shop.example.com", "http": {"paths": [path]}}]
    objects = [
        *(deployment(name, count) for name, count in WELL.items()),
        deployment("reports", requests={"cpu": "100"}),
        deployment("checkout", 2, hollow={"ready": "false"}),
        *(service(name) for name in ("storefront", "catalog", "cart", "checkout")),
        service("postgres", port=5432),
        service("search", "catalogue"),
        {
            "apiVersion": "networking.k8s.io/v1",
            "kind": "Ingress",
            "metadata": {"name": "www"},
            "spec": {"rules": rules},
        },
    ]
    client.apply(objects, "shop")
    client.wait(lambda: len(client.list("pods", "shop", fields="status.phase=Running")) == sum(WELL.values()) + 2, 60)
