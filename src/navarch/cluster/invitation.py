"""Hands the cluster's configuration and keys to a new control plane's machine. Source: kubeadm's --upload-certs.

They lie in a Secret that one token may read and that goes with that token, sealed with a key that only the printed line has.
"""

from __future__ import annotations

import base64
import secrets
from dataclasses import dataclass, replace

from cryptography.exceptions import InvalidTag
from cryptography.hazmat.primitives.ciphers.aead import AESGCM

from navarch.cluster import etcd_members, lifecycle, options, tokens
from navarch.cluster.adminapi import AdminApi
from navarch.cluster.config import EMBEDDED, ClusterConfig
from navarch.cluster.errors import ClusterError
from navarch.cluster.progress import Progress
from navarch.host import config_file
from navarch.machinery.types import Obj

SHARED = (
    *(f"pki/{authority}.{ending}" for authority in ("ca", "front-proxy-ca", "etcd-ca") for ending in ("crt", "key")),
    "pki/sa.key",
    "encryption.yaml",
    "authentication.yaml",
    "tokens.csv",
    "token-webhook.kubeconfig",
    "front-proxy-ca.crt",
    "audit-policy.yaml",
    "admission.yaml",
)
"""The files of a data folder that all control planes must have alike."""
RBAC = "/apis/rbac.authorization.k8s.io/v1/namespaces/kube-system"
NONCE_BYTES = 12


@dataclass(frozen=True, slots=True)
class Invitation:
    config: ClusterConfig
    """That of the machine that invites."""
    files: dict[str, bytes]


def secret_name(token: str) -> str:
    return f"navarch-certs-{token.partition('.')[0]}"


def open_to_peers(config: ClusterConfig, progress: Progress) -> ClusterConfig:
    """Makes a running cluster fit for control planes on other machines. Raises ClusterError."""
    if config.store == EMBEDDED:
        raise ClusterError("--control-plane: control planes share an etcd; first: navarch up --store etcd")
    if not config.peer_address:
        wanted = options.balanced(replace(config, peer_address=tokens.reachable_address(config)))
        config = lifecycle.change(config, wanted, progress)
    if config.has_own_etcd:
        with progress.step("etcd open to other machines"):
            etcd_members.open_to_peers(config)
    lifecycle.wait_for_planes(config, progress)
    return config


def upload(config: ClusterConfig, token: str) -> str:
    """Returns the key. Raises OSError."""
    api, id, name = AdminApi.of(config), token.partition(".")[0], secret_name(token)
    files = {each: path.read_bytes() for each in SHARED if (path := config.layout.state / each).exists()}
    key, nonce = AESGCM.generate_key(256), secrets.token_bytes(NONCE_BYTES)
    sealed = nonce + AESGCM(key).encrypt(nonce, config_file.encode(Invitation(config, files)).encode(), None)
    owner = api.request("GET", f"{tokens.SECRETS}/{tokens.PREFIX}{id}")["metadata"]
    owners = [{"apiVersion": "v1", "kind": "Secret", "name": owner["name"], "uid": owner["uid"]}]
    named: Obj = {"metadata": {"name": name, "ownerReferences": owners}}
    rule = {"apiGroups": [""], "resources": ["secrets"], "resourceNames": [name], "verbs": ["get"]}
    binding = {
        "roleRef": {"kind": "Role", "name": name},
        "subjects": [{"kind": "User", "name": f"system:bootstrap:{id}"}],
    }
    api.request("POST", tokens.SECRETS, named | {"data": {"sealed": base64.b64encode(sealed).decode()}})
    api.request("POST", f"{RBAC}/roles", named | {"rules": [rule]})
    api.request("POST", f"{RBAC}/rolebindings", named | binding)
    return key.hex()


def unseal(secret: Obj, key: str) -> Invitation:
    """Raises ClusterError."""
    try:
        sealed = base64.b64decode(secret["data"]["sealed"])
        plain = AESGCM(bytes.fromhex(key)).decrypt(sealed[:NONCE_BYTES], sealed[NONCE_BYTES:], None)
    except (InvalidTag, KeyError, ValueError):
        raise ClusterError(
            "--certificate-key: it is not this token's; `navarch token create --control-plane` prints the whole line"
        ) from None
    return config_file.decode(plain, Invitation)
