"""Further steps for the situations of `why`, which make what would be long to write. Each takes the stage first.

- service: [NAME, SPEC]                     port 80 of the pods with `app: NAME`, unless the spec says otherwise
- ingress: [NAME, CHANGES]                  HOST to Service `web`; `backend`, `metadata`, `spec`; it gets an address
- gateway: [NAME, SPEC, NAMESPACE]          HTTP on port 80; reported as programmed
- route: [KIND/NAME, SPEC]                  from Gateway `door` to Service `web`
- claim: [NAME, SPEC], volume: [NAME, SPEC] 1Gi, ReadWriteOnce, of the class `$ns`
- storage_class: [PROVISIONER, MORE]        the class `$ns`
- certificate: [NAME, CHANGES]              a TLS Secret; see `key_pair`
- request: [NAME, SPEC]                     a CertificateSigningRequest
- custom: [KIND/NAME, FIELDS, OWNER]        an object of cert-manager
- role: [KIND/NAME, RULE, NAMESPACE], binding: [KIND/NAME, ROLE, SUBJECT, NAMESPACE]
- namespace: NAME
- run: COMMAND
"""

from __future__ import annotations

import base64
import datetime
import os
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import TYPE_CHECKING

from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec, ed25519

from navarch.api.gateway.bundle import definitions
from navarch.ingress.model import CONTROLLER
from navarch.machinery.types import Obj

if TYPE_CHECKING:
    from tests.support.situations import Stage

HOST = "shop.example.com"
GATEWAY_API = "gateway.networking.k8s.io/v1"
RBAC = "rbac.authorization.k8s.io/v1"
PEM = serialization.Encoding.PEM


def _made(api_version: str, kind: str, name: str, space: str = "", **more: object) -> Obj:
    metadata = {"name": name, "namespace": space} if space else {"name": name}
    return {"apiVersion": api_version, "kind": kind, "metadata": metadata, **more}


def _without_nulls(spec: Obj) -> Obj:
    return {key: value for key, value in spec.items() if value is not None}


def run(stage: Stage, command: str) -> str:
    """Runs a command as the administrator, beside the files of a good certificate, and returns its errors."""
    home = stage.cluster.directory
    path = f"{Path(sys.executable).parent}{os.pathsep}{os.environ['PATH']}"
    env = {"PATH": path, "HOME": str(home), "KUBECONFIG": str(stage.cluster.kubeconfig)}
    with tempfile.TemporaryDirectory() as folder:
        for name, content in zip(("tls.crt", "tls.key"), key_pair({}), strict=True):
            Path(folder, name).write_bytes(content)
        words = ["bash", "-o", "pipefail", "-c", command]
        done = subprocess.run(words, cwd=folder, env=env, capture_output=True, text=True, timeout=60, check=False)
    assert done.returncode == 0, f"{command}\n{done.stderr}"
    return done.stderr


def namespace(stage: Stage, name: str) -> None:
    stage.client.create(_made("v1", "Namespace", name))
    stage.client.apply(_made("v1", "ServiceAccount", "default"), name)


def service(stage: Stage, name: str, spec: Obj | None = None, space: str = "") -> None:
    usual = {"selector": {"app": name}, "ports": [{"port": 80}]}
    stage.apply(_made("v1", "Service", name, space, spec=_without_nulls(usual | (spec or {}))))


def ingress(stage: Stage, name: str, changes: Obj | None = None) -> None:
    changes, version = changes or {}, "networking.k8s.io/v1"
    stage.client.apply(_made(version, "IngressClass", "navarch", spec={"controller": CONTROLLER}))
    backend = changes.get("backend", {"service": {"name": "web", "port": {"number": 80}}})
    path = {"path": changes.get("path", f"/{stage.namespace}"), "pathType": "Prefix", "backend": backend}
    rules = [{"host": changes.get("host", f"{stage.namespace}.example.com"), "http": {"paths": [path]}}]
    spec = _without_nulls({"ingressClassName": "navarch", "rules": rules} | changes.get("spec", {}))
    made = _made(version, "Ingress", name, spec=spec)
    stage.apply(made | {"metadata": made["metadata"] | changes.get("metadata", {})})
    stage.afterwards.callback(stage.remove, "ingress", name)  # hosts are the whole cluster's
    if changes.get("address", True):
        stage.status(f"ingress/{name}", {"loadBalancer": {"ingress": [{"ip": "192.0.2.1"}]}})


def _gateway_api(stage: Stage) -> None:
    if not stage.client.list("crd", fields="metadata.name=gateways.gateway.networking.k8s.io"):
        stage.apply(*definitions())
        stage.client.apply(_made(GATEWAY_API, "GatewayClass", "navarch", spec={"controllerName": CONTROLLER}))


def gateway(stage: Stage, name: str, spec: Obj | None = None, space: str = "") -> None:
    _gateway_api(stage)
    spec = {"gatewayClassName": "navarch", "listeners": [{}], **(spec or {})}
    spec["listeners"] = [{"name": "http", "port": 80, "protocol": "HTTP", **each} for each in spec["listeners"]]
    reported = spec.pop("reported", True)
    stage.apply(_made(GATEWAY_API, "Gateway", name, space, spec=spec))
    said = {"status": "True", "message": "", "lastTransitionTime": "2026-01-01T00:00:00Z"}
    status = {"conditions": [{"type": kind, "reason": kind, **said} for kind in ("Accepted", "Programmed")]}
    if reported:
        stage.client.patch("gateway", name, {"status": status}, space or stage.namespace, subresource="status")


def route(stage: Stage, what: str, spec: Obj | None = None) -> None:
    _gateway_api(stage)
    kind, _, name = what.partition("/")
    spec = dict(spec or {})
    rules = [{"backendRefs": [{"name": "web", "port": 80, **spec.pop("backend", {})}]}]
    stage.apply(_made(GATEWAY_API, kind, name, spec={"parentRefs": [{"name": "door"}], "rules": rules, **spec}))


def storage_class(stage: Stage, provisioner: str, more: Obj | None = None) -> None:
    stage.apply(_made("storage.k8s.io/v1", "StorageClass", stage.namespace, provisioner=provisioner, **(more or {})))


def _storage(stage: Stage, spec: Obj | None) -> tuple[Obj, Obj]:
    made = _without_nulls({"accessModes": ["ReadWriteOnce"], "storageClassName": stage.namespace, **(spec or {})})
    return made, {"storage": made.pop("size", "1Gi")}


def claim(stage: Stage, name: str, spec: Obj | None = None) -> None:
    made, size = _storage(stage, spec)
    stage.apply(_made("v1", "PersistentVolumeClaim", name, spec={**made, "resources": {"requests": size}}))
    stage.afterwards.callback(stage.remove, "pvc", name)


def volume(stage: Stage, name: str, spec: Obj | None = None) -> None:
    made, size = _storage(stage, spec)
    source = {} if "csi" in made else {"hostPath": {"path": "/nonexistent/data"}}
    stage.apply(_made("v1", "PersistentVolume", name, spec={**source, **made, "capacity": size}))
    stage.wait(f"pv/{name}", {"status": {"phase": "Available"}})


def key_pair(changes: Obj) -> tuple[bytes, bytes]:
    """Makes a certificate for `hosts`, valid `from` and `until` so many days from now, with its key."""
    edwards = changes.get("key") == "ed25519"
    key = ed25519.Ed25519PrivateKey.generate() if edwards else ec.generate_private_key(ec.SECP256R1())
    name, now = x509.Name.from_rfc4514_string(f"CN={HOST}"), datetime.datetime.now(datetime.UTC).replace(tzinfo=None)
    begins, ends = (
        now + datetime.timedelta(days=changes.get(word, days)) for word, days in (("from", -30), ("until", 90))
    )
    builder = x509.CertificateBuilder(name, name, key.public_key(), 1, begins, ends)
    if hosts := changes.get("hosts", [HOST]):
        builder = builder.add_extension(x509.SubjectAlternativeName([x509.DNSName(each) for each in hosts]), False)
    pem = builder.sign(key, None if edwards else hashes.SHA256()).public_bytes(PEM)
    pem += key_pair(changes["chain"])[0] if "chain" in changes else b""
    own = key.private_bytes(PEM, serialization.PrivateFormat.PKCS8, serialization.NoEncryption())
    match changes.get("key"):
        case "other":
            return pem, key_pair({})[1]
        case "switched":
            return own, pem
        case "empty":
            return b"", b""
        case _:
            return pem, own


def certificate(stage: Stage, name: str, changes: Obj | None = None, space: str = "") -> None:
    pair = (base64.b64encode(each).decode() for each in key_pair(changes or {}))
    data = dict(zip(("tls.crt", "tls.key"), pair, strict=True))
    stage.apply(_made("v1", "Secret", name, space, type="kubernetes.io/tls", data=data))


def request(stage: Stage, name: str, spec: Obj | None = None) -> None:
    builder = x509.CertificateSigningRequestBuilder(x509.Name.from_rfc4514_string("CN=jane,O=dev"))
    pem = builder.sign(ec.generate_private_key(ec.SECP256R1()), hashes.SHA256()).public_bytes(PEM)
    usual = {"signerName": "kubernetes.io/kube-apiserver-client", "usages": ["client auth"]}
    spec = {"request": base64.b64encode(pem).decode(), **usual, **(spec or {})}
    stage.apply(_made("certificates.k8s.io/v1", "CertificateSigningRequest", name, spec=spec))


def _group_of(kind: str) -> str:
    return "acme.cert-manager.io" if kind in ("Order", "Challenge") else "cert-manager.io"


def custom(stage: Stage, what: str, fields: Obj, owner: str = "") -> None:
    schema = {"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": True}}
    if not stage.client.list("crd", fields="metadata.name=issuers.cert-manager.io"):
        for kind in ("Certificate", "CertificateRequest", "Order", "Challenge", "ClusterIssuer", "Issuer"):
            spec = {
                "group": _group_of(kind),
                "scope": "Cluster" if kind == "ClusterIssuer" else "Namespaced",
                "names": {"kind": kind, "plural": f"{kind.lower()}s"},
                "versions": [{"name": "v1", "served": True, "storage": True, "schema": schema}],
            }
            name = f"{kind.lower()}s.{_group_of(kind)}"
            stage.apply(_made("apiextensions.k8s.io/v1", "CustomResourceDefinition", name, spec=spec))
    kind, _, name = what.partition("/")
    made = _made(f"{_group_of(kind)}/v1", kind, name, **fields)
    for each in stage.find(owner) if owner else ():
        reference = {key: each[key] for key in ("apiVersion", "kind")} | {
            k: each["metadata"][k] for k in ("name", "uid")
        }
        made["metadata"]["ownerReferences"] = [reference]
    stage.apply(made)


def role(stage: Stage, what: str, rule: Obj, space: str = "") -> None:
    kind, _, name = what.partition("/")
    usual = {} if "nonResourceURLs" in rule else {"apiGroups": [""], "resources": ["pods"]}
    stage.apply(_made(RBAC, kind, name, space, rules=[{"verbs": ["get", "list", "watch"], **usual, **rule}]))


def binding(stage: Stage, what: str, bound: str, subject: Obj | None = None, space: str = "") -> None:
    """The subject is the user `u$ns` unless it is given."""
    (kind, name), reference = what.split("/"), dict(zip(("kind", "name"), bound.split("/"), strict=True))
    subjects = [{"kind": "User", "name": f"u{stage.namespace}", **(subject or {})}]
    stage.apply(_made(RBAC, kind, name, space, roleRef=reference, subjects=subjects))
