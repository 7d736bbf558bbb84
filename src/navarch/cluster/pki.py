"""The cluster's certificates: one CA, and what it signs. Made once, renewed at half their life or when addresses change."""

from __future__ import annotations

import base64
import ipaddress
import json
import time
from collections.abc import Sequence
from dataclasses import dataclass, replace
from functools import cached_property
from pathlib import Path

from navarch.cluster.certificates import CA_YEARS, YEAR_SECONDS, Authority, new_key_pem
from navarch.cluster.config import LOOPBACK, ClusterConfig
from navarch.host import hostname
from navarch.host.files import exclusively, write_atomically, write_if_changed
from navarch.machinery.types import Obj
from navarch.node import identity
from navarch.node.config import NodeConfig
from navarch.node.identity import IdentityFiles

FRONT_PROXY = "front-proxy-client"
KUBELET_CLIENT = "kube-apiserver-kubelet-client"
ADMINISTRATORS = "navarch:cluster-admins"
"""A group that has its rights by a binding, so that they can be taken away."""
ETCD_CA_YEARS = 100
"""etcd reads its authority only when it starts, so a renewal would not reach it."""
NODE_MARGIN_SECONDS = 30 * 86400


@dataclass(frozen=True, slots=True, kw_only=True)
class Renewal:
    """Says which certificates are due."""

    now: float | None = None
    """None: the machine's time."""
    margin: float = YEAR_SECONDS / 2
    """Those with fewer seconds left."""
    forced: frozenset[Path] = frozenset()
    """And those in these files."""


@dataclass(frozen=True, slots=True)
class Pair:
    """A certificate and its key, as PEM files."""

    cert: Path
    key: Path


class Paths:
    """The files of each certificate."""

    def __init__(self, directory: Path) -> None:
        self.directory = directory
        self.ca_cert = directory / "ca.crt"
        self.ca_key = directory / "ca.key"
        self.sa_key = directory / "sa.key"
        """Signs service account tokens."""

    @property
    def front_proxy_ca(self) -> Pair:
        """The authority of those who may speak for others: of this server, before extension servers."""
        return self.pair("front-proxy-ca")

    @property
    def front_proxy(self) -> Pair:
        return self.pair("front-proxy-client")

    def pair(self, name: str) -> Pair:
        return Pair(self.directory / f"{name}.crt", self.directory / f"{name}.key")

    def authority(self) -> tuple[bytes, bytes]:
        """The certificate and the key of the CA."""
        return self.ca_cert.read_bytes(), self.ca_key.read_bytes()

    @cached_property
    def apiserver(self) -> Pair:
        return self.pair("apiserver")

    @cached_property
    def admin(self) -> Pair:
        return self.pair("admin")

    @property
    def break_glass(self) -> Path:
        """A kubeconfig of the group system:masters, which passes every authorizer: for when the administrators' binding is lost."""
        return self.directory / "super-admin.kubeconfig"

    @cached_property
    def kubelet_client(self) -> Pair:
        """The API server's client certificate for kubelets."""
        return self.pair("apiserver-kubelet-client")


def paths(config: ClusterConfig) -> Paths:
    return Paths(config.pki)


def ensure(config: ClusterConfig, renewal: Renewal = Renewal()) -> Paths:
    """Makes what is missing, runs out soon, or names other addresses than the machine now has."""
    pki_paths, spec = paths(config), config.spec
    names = ["kubernetes", "kubernetes.default", "kubernetes.default.svc", f"kubernetes.default.svc.{spec.dns_domain}"]
    names += ["localhost", config.node_name, *config.api_names]
    names += [LOOPBACK, spec.api_service_ip, config.api_address, *hostname.addresses()]
    config.pki.mkdir(parents=True, exist_ok=True)
    with exclusively(config.pki):
        signer = _Signer(pki_paths.ca_cert, pki_paths.ca_key, "kubernetes", renewal)
        signer.server(pki_paths.apiserver, "kube-apiserver", names, with_authority=True)
        signer.client(pki_paths.admin, "kubernetes-admin", ADMINISTRATORS)
        signer.client(pki_paths.kubelet_client, KUBELET_CLIENT)
        signer.client(master := pki_paths.pair("super-admin"), "kubernetes-super-admin", "system:masters")
        write_if_changed(pki_paths.break_glass, json.dumps(kubeconfig(config, master), indent=2).encode())
        signer.renewal = replace(renewal, margin=NODE_MARGIN_SECONDS)
        for node in config.nodes:
            _node_identity(signer, node, pki_paths.ca_cert.read_bytes())
        _common(pki_paths, renewal)
    if config.has_own_etcd:
        ensure_etcd(config, renewal)
    return pki_paths


def ensure_etcd(config: ClusterConfig, renewal: Renewal = Renewal()) -> None:
    """The same for the cluster's own etcd. It has another authority, since it obeys whoever has a certificate of that."""
    authority, file = paths(config).pair("etcd-ca"), config.own_etcd().cert
    assert file
    addresses = [LOOPBACK, config.peer_address, *hostname.addresses()] if config.peer_address else [LOOPBACK]
    with exclusively(config.pki):
        signer = _Signer(authority.cert, authority.key, "etcd-ca", renewal, ETCD_CA_YEARS)
        signer.peer(Pair(file, file), config.node_name, addresses)


def _node_identity(signer: _Signer, node: NodeConfig, ca: bytes) -> None:
    """Gives a node of this machine what another gets by joining. From then on it renews them itself, long before they are due here."""
    files, user = IdentityFiles(node.layout), identity.user(node.name)
    signer.client(Pair(files.client, files.client), user, identity.GROUP)
    if not _good(serving := Pair(files.serving, files.serving), set(), signer.renewal):
        signer.server(serving, user, [node.name, *node.addresses()], identity.GROUP)
    files.write_kubeconfig(node.api_url, ca)


def ensure_alone(directory: Path) -> Paths:
    """The same for an API server by itself: its own certificate, an administrator's, and the key of tokens."""
    pki_paths = Paths(directory)
    signer = _Signer(pki_paths.ca_cert, pki_paths.ca_key, "kubernetes")
    names = ["kubernetes", "kubernetes.default", "kubernetes.default.svc", "localhost"]
    signer.server(pki_paths.apiserver, "kube-apiserver", [*names, "127.0.0.1", "::1", *hostname.addresses()])
    signer.client(pki_paths.admin, "kubernetes-admin", "system:masters")
    _common(pki_paths)
    return pki_paths


def _common(pki_paths: Paths, renewal: Renewal = Renewal()) -> None:
    """Makes what every API server needs besides: the front proxy's certificate, and the key of tokens."""
    authority = pki_paths.front_proxy_ca
    _Signer(authority.cert, authority.key, "front-proxy-ca", renewal).client(pki_paths.front_proxy, FRONT_PROXY)
    if not pki_paths.sa_key.exists():
        write_atomically(pki_paths.sa_key, new_key_pem())


def kubeconfig(config: ClusterConfig, pair: Pair, server: str = "") -> Obj:
    """A kubeconfig with everything in it, for the holder of a certificate."""
    return kubeconfig_of(paths(config).ca_cert, pair, server or f"https://127.0.0.1:{config.api_port}")


def kubeconfig_of(ca: Path, pair: Pair, address: str) -> Obj:
    return kubeconfig_with(ca.read_bytes(), (pair.cert.read_bytes(), pair.key.read_bytes()), address)


def kubeconfig_with(ca: bytes, identity: tuple[bytes, bytes], address: str) -> Obj:
    """A kubeconfig of PEM: the authority, and a user's certificate and key."""
    encoded, certificate, key = (base64.b64encode(pem).decode() for pem in (ca, *identity))
    cluster = {"server": address, "certificate-authority-data": encoded}
    user = {"client-certificate-data": certificate, "client-key-data": key}
    return {
        "apiVersion": "v1",
        "kind": "Config",
        "preferences": {},
        "clusters": [{"name": "navarch", "cluster": cluster}],
        "users": [{"name": "navarch", "user": user}],
        "contexts": [{"name": "navarch", "context": {"cluster": "navarch", "user": "navarch"}}],
        "current-context": "navarch",
    }


def admin_kubeconfig(config: ClusterConfig) -> Obj:
    return kubeconfig(config, paths(config).admin)


class _Signer:
    """A CA in a cluster's files, which is made or renewed where need be; keeps what is good still."""

    def __init__(
        self, certificate: Path, key: Path, name: str, renewal: Renewal = Renewal(), years: int = CA_YEARS
    ) -> None:
        self.renewal = renewal
        if certificate.exists() and key.exists():
            kept = Authority(certificate.read_bytes(), key.read_bytes(), renewal.now)
            self._authority = kept.renewed(forced=certificate in renewal.forced)
        else:
            self._authority = Authority.new(name, renewal.now, years)
            write_atomically(key, self._authority.key_pem)
        write_if_changed(certificate, self._authority.pem, 0o644)

    def server(
        self, pair: Pair, common_name: str, hosts: Sequence[str], group: str = "", with_authority: bool = False
    ) -> None:
        """Issues a serving certificate, unless the present one is good.

        `hosts` are names and addresses. `with_authority`: the server shows that, too, for machines that join."""
        chain = self._authority.pem if with_authority else b""
        if not (_good(pair, set(hosts), self.renewal) and pair.cert.read_bytes().endswith(chain)):
            addresses = [host for host in hosts if _is_address(host)]
            names = [host for host in hosts if host not in addresses]
            certificate, key = self._authority.server(common_name, names, addresses, group)
            _keep(pair, (certificate + chain, key))

    def peer(self, pair: Pair, common_name: str, addresses: Sequence[str]) -> None:
        if not _good(pair, set(addresses), self.renewal):
            _keep(pair, self._authority.peer(common_name, addresses))

    def client(self, pair: Pair, common_name: str, *groups: str) -> None:
        if not _good(pair, set(), self.renewal):
            _keep(pair, self._authority.client(common_name, *groups))


def _keep(pair: Pair, made: tuple[bytes, bytes]) -> None:
    certificate, key = made
    if pair.cert == pair.key:
        write_atomically(pair.cert, certificate + key)
    else:
        pair.cert.unlink(missing_ok=True)  # after a crash here both are made anew
        write_atomically(pair.key, key)
        write_atomically(pair.cert, certificate)


def _is_address(host: str) -> bool:
    try:
        return bool(ipaddress.ip_address(host).version)
    except ValueError:
        return False


def _good(pair: Pair, wanted: set[str], renewal: Renewal) -> bool:
    """Whether the certificate is there, holds for a while, and names all of these."""
    from cryptography import x509

    if pair.cert in renewal.forced or not (pair.cert.exists() and pair.key.exists()):
        return False
    certificate = x509.load_pem_x509_certificate(pair.cert.read_bytes())
    begins, ends = certificate.not_valid_before_utc.timestamp(), certificate.not_valid_after_utc.timestamp()
    if not begins <= (renewal.now or time.time()) <= ends - renewal.margin:
        return False
    return not wanted or wanted <= names_in(pair.cert)


def names_in(file: Path) -> frozenset[str]:
    """Returns the names and addresses that a server's certificate is for."""
    from cryptography import x509

    extensions = x509.load_pem_x509_certificate(file.read_bytes()).extensions
    return frozenset(str(name.value) for name in extensions.get_extension_for_class(x509.SubjectAlternativeName).value)
