"""Short ways to write Ingresses, and to see what becomes of them."""

from typing import Any

from tests.support.gateways import SERVICE, caches, make, rule_for

from navarch.ingress.ingresses.annotations import PREFIX
from navarch.ingress.ingresses.translate import Translation, translate
from navarch.ingress.model import Forward
from navarch.machinery.types import Obj

OTHER = make("Service", "other", **SERVICE["spec"])


def ingress(name: str = "a", url: str = "app.test/", to: str = "web", kind: str = "Prefix", **annotations: str) -> Obj:
    (host, _, path), (namespace, _, name) = url.partition("/"), name.rpartition("/")
    paths = [{"path": f"/{path}", "pathType": kind, "backend": {"service": {"name": to, "port": {"name": "http"}}}}]
    annotations = {PREFIX + key.replace("_", "-"): value for key, value in annotations.items()}
    return {
        "apiVersion": "networking.k8s.io/v1",
        "kind": "Ingress",
        "metadata": {"name": name, "namespace": namespace or "default", "annotations": annotations},
        "spec": {"rules": [{"host": host, "http": {"paths": paths}}]},
    }


def secured(obj: Obj, secret: str = "tls") -> Obj:
    return obj | {"spec": obj["spec"] | {"tls": [{"hosts": ["app.test"], "secretName": secret}]}}


def translated(*objects: Obj) -> Translation:
    others = [each for each in objects if each["kind"] != "Ingress"]
    return translate("ours", [each for each in objects if each not in others], caches(OTHER, *others))


def answer(translation: Any, url: str = "app.test/", **headers: str) -> str | int:
    """Returns the Services that get a request at the last listener, or else its status."""
    host, _, path = url.partition("/")
    rule = rule_for(translation, host, path=f"/{path}", headers=headers)
    if rule and isinstance(rule.action, Forward):
        return " ".join(each.upstream.service.name for each in rule.action.backends)
    return rule.action.status if rule else 404
