"""The configuration of an API server."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from pathlib import Path
from typing import Protocol

from navarch.api.features import NONE as NO_FEATURES
from navarch.api.features import Features
from navarch.apiserver.admission.interface import Plugin
from navarch.apiserver.admission.settings import Settings
from navarch.apiserver.audit.log import LogFile
from navarch.apiserver.audit.policy import Policy
from navarch.apiserver.auth.authenticators import TokenSource
from navarch.apiserver.auth.configuration import Authentication
from navarch.apiserver.auth.interface import Authorizer
from navarch.apiserver.auth.rbac import RbacAuthorizer
from navarch.apiserver.auth.tokens import Lookup
from navarch.apiserver.outbound.reverse_proxy import KubeletAccess
from navarch.apiserver.request import User
from navarch.history.config import HistoryConfig
from navarch.machinery.clock import World
from navarch.store.encryption.configuration import Rules


class CloudIdentity(Protocol):
    """Makes what a cloud adds to a server, where upstream would call its webhooks. It is pickled for other API processes."""

    def token_source(self, lookup: Lookup, world: World) -> TokenSource: ...

    def authorizer(self, rbac: RbacAuthorizer, lookup: Lookup) -> Authorizer: ...

    def admission_plugins(self, lookup: Lookup) -> list[Plugin]: ...


@dataclass(frozen=True, slots=True, kw_only=True)
class ApiServerConfig:
    """Addresses, certificates, policies and limits. Everything has a default that suits a test."""

    service_cidrs: tuple[str, ...] = ("10.96.0.0/16",)
    """One range for each family; the first is the primary one."""
    node_port_range: tuple[int, int] = (30000, 32767)
    """First and last."""
    free_node_ports: tuple[int, int] | None = None
    """Where node ports that nobody asked for by number come from first; None: from all of the range."""
    advertise_address: str = "127.0.0.1"
    """Where the `kubernetes` service leads: this server's address as pods reach it."""
    advertise_port: int = 6443
    issuer: str = "https://kubernetes.default.svc.cluster.local"
    """The issuer of service account tokens."""
    extend_token_expiration: bool = True
    """Whether pods' tokens hold for a year instead of an hour, for clients that never read theirs again."""
    authority_files: tuple[Path, ...] = ()
    """Where authorities of clients and of front proxies appear when they are renewed."""
    client_ca_pem: bytes = b""
    """PEM bundle of the authorities whose client certificates name users; empty: certificates say nothing."""
    fixed_tokens: Mapping[str, User] = field(default_factory=dict[str, User])
    """Bearer tokens that the composition root hands out."""
    kubelets: KubeletAccess | None = None
    """How nodes are reached for logs, exec and the like; None: without a certificate, which real ones refuse."""
    authentication: Authentication = field(default_factory=Authentication)
    """Who else is believed: OpenID Connect issuers, front proxies, a webhook; and what anonymous users may ask."""
    cloud: CloudIdentity | None = None
    """Lets the cloud's users in, and gives pods the cloud's roles."""
    always_allow: bool = False
    """Anybody may do anything, as upstream's authorization mode AlwaysAllow has it; for tests."""
    audit: tuple[Policy, LogFile] | None = None
    """What is logged of requests, and where; None: nothing."""
    encryption: Rules = ()
    """How values are encrypted in the store, by prefix of their keys."""
    history: HistoryConfig | None = None
    """Where the log of changes is kept; None: nowhere."""
    fairness: bool = True
    """API Priority and Fairness; without it, only how many reads and writes are under way is bounded."""
    max_reads: int = 400
    max_writes: int = 200
    """Their sum is the number of seats that priority levels share."""
    proxy_client: tuple[Path, Path] | None = None
    """PEM files of the certificate and key by which extension servers know this one; None: none believes it."""
    admission: Settings = field(default_factory=Settings)
    """Which admission plugins run besides the usual ones, or not, and how they are configured."""
    features: Features = NO_FEATURES
    """Which alpha features are on, and which alpha versions are served."""
    flags: Mapping[str, str] = field(default_factory=dict[str, str])
    """The command line's options, as /flagz shows them."""
    token_key_pem: bytes = b""
    """PEM of the private key that signs service account tokens; empty: a new one for this server's life."""
    has_settings: bool = False
    """Whether its cluster follows the ConfigMaps kube-proxy and kubeadm-config, so that edits of them are judged."""
    isolated: bool = False
    """The server has a copy of another cluster's objects: it calls nobody, and shares no token with that cluster
    (isolation.py). Whoever sets this gives it a certificate authority of its own."""
