"""Issues and renews certificates for the Ingresses and Gateways that ask by annotation.

Anybody who may write an Ingress gets any name. So the authority is one of its own, which no part of the cluster trusts.
"""

from __future__ import annotations

import base64
from collections.abc import Sequence
from typing import NamedTuple, Protocol

from navarch.api.objects import annotations_of, labels_of
from navarch.client.resources import CONFIG_MAPS, GATEWAYS, INGRESSES, SECRETS
from navarch.controlloop.plan import Action, Caches, Create, Plan, RecordEvent, Update, Watch
from navarch.ingress.gateway.fields import entries
from navarch.machinery.names import dns1123_subdomain
from navarch.machinery.types import Key, Obj, key_of

ISSUE = "navarch.io/issue-certificate"
ISSUED = "navarch.io/issued"
"""The label of the Secrets that are ours to write."""
AUTHORITY = Key("kube-system", "navarch-ingress-ca")
PUBLISHED = Key("kube-public", AUTHORITY.name)
RENEW_SECONDS = 90 * 86400
CHECK_SECONDS = 1800.0
MAX_NAMES = 100
_ASKERS = (INGRESSES, GATEWAYS)
_BY_SECRET = "issued-secrets"


class Authority(Protocol):
    pem: bytes
    key_pem: bytes

    def renewed(self) -> Authority: ...

    def server(self, common_name: str, names: Sequence[str], addresses: Sequence[str]) -> tuple[bytes, bytes]: ...


class Authorities(Protocol):
    """Loads an authority, or makes one: the class `Authority` of `cluster/certificates.py`."""

    def __call__(self, pem: bytes, key_pem: bytes, now: float) -> Authority: ...

    def new(self, common_name: str, now: float) -> Authority: ...


def wanted(obj: Obj) -> dict[Key, set[str]]:
    """Returns the host names that an Ingress or a Gateway wants in each Secret of its own namespace."""
    if annotations_of(obj).get(ISSUE) != "true":
        return {}
    namespace = key_of(obj).namespace
    named = {host for each in entries(obj, "spec", "rules") if (host := each.get("host")) and isinstance(host, str)}
    ruled = sorted(named)[: MAX_NAMES + 1]  # enough to be refused
    asked = [(each.get("secretName"), each.get("hosts") or ruled) for each in entries(obj, "spec", "tls")]
    for listener in entries(obj, "spec", "listeners"):
        asked += [
            (each.get("name"), [listener.get("hostname")])
            for each in entries(listener, "tls", "certificateRefs")
            if each.get("kind", "Secret") == "Secret" and each.get("namespace", namespace) == namespace
        ]
    found: dict[Key, set[str]] = {}
    for name, hosts in asked[:MAX_NAMES]:
        if isinstance(name, str) and not dns1123_subdomain(name) and Key(namespace, name) != AUTHORITY:
            valid = (each for each in hosts if isinstance(each, str) and not dns1123_subdomain(each.removeprefix("*.")))
            found.setdefault(Key(namespace, name), set()).update(valid)
    return found


class Observed(NamedTuple):
    key: Key
    askers: list[Obj]
    names: list[str]
    secret: Obj | None
    authority: Obj | None
    published: Obj | None
    fresh: Obj | None = None
    """The data of a new Secret, where one is due: the authority's if there is none yet."""
    renewed_authority: str = ""
    """The authority's next certificate, where that is due."""

    def refusal(self) -> str:
        if self.secret and ISSUED not in labels_of(self.secret):
            return f"Secret {self.key.name} is somebody else's, and is left as it is"
        return "" if 0 < len(self.names) <= MAX_NAMES else f"Secret {self.key.name} needs 1 to {MAX_NAMES} host names"


class Issuer:
    """Its keys are those of the Secrets."""

    name = "ingress-certificate-controller"

    def __init__(self, authorities: Authorities) -> None:
        self.watches: Sequence[Watch] = (
            *(Watch(each, _wanted_keys, {_BY_SECRET: _index_values}, optional=each is GATEWAYS) for each in _ASKERS),
            Watch(SECRETS, _concerned_keys),
            Watch(CONFIG_MAPS, _concerned_keys),
        )
        self._authorities = authorities

    def observe(self, key: Key, caches: Caches) -> Observed | None:
        askers = [obj for each in _ASKERS for obj in caches[each].by_index(_BY_SECRET, str(key))]
        if not askers:
            return None
        names, secrets = sorted({name for each in askers for name in wanted(each)[key]}), caches[SECRETS]
        return Observed(
            key, askers, names, secrets.get(*key), secrets.get(*AUTHORITY), caches[CONFIG_MAPS].get(*PUBLISHED)
        )

    async def fetch(self, observed: Observed, client: object, now: float) -> Observed:
        """Makes the keys, which are random."""
        if observed.refusal():
            return observed
        if observed.authority is None:
            authority = self._authorities.new(AUTHORITY.name, now)
            chain, key = authority.pem, authority.key_pem
        else:
            authority = self._authorities(
                _field(observed.authority, "tls.crt"), _field(observed.authority, "tls.key"), now
            )
            if (pem := authority.renewed().pem) != authority.pem:
                return observed._replace(renewed_authority=base64.b64encode(pem).decode())
            if observed.secret and _is_good(observed.secret, observed.names, authority, now):
                return observed
            chain, key = authority.server("navarch-ingress", observed.names, ())
        data = {"tls.crt": chain, "tls.key": key, "ca.crt": authority.pem}
        return observed._replace(fresh={name: base64.b64encode(each).decode() for name, each in data.items()})

    def reconcile(self, observed: Observed, now: float) -> Plan:
        if refusal := observed.refusal():
            return Plan([RecordEvent(each, "Warning", "NotIssued", refusal) for each in observed.askers], CHECK_SECONDS)
        secret = {"type": "kubernetes.io/tls", "data": observed.fresh}
        if observed.authority is None:
            return Plan([Create(SECRETS, _named(AUTHORITY) | secret, exists_ok=True)])
        if pem := observed.renewed_authority:
            data = observed.authority["data"] | {"tls.crt": pem, "ca.crt": pem}
            return Plan([Update(SECRETS, observed.authority | {"data": data})])
        actions: list[Action] = []
        if observed.fresh and observed.secret:
            actions.append(Update(SECRETS, observed.secret | {"data": observed.fresh}))
        elif observed.fresh:
            actions.append(Create(SECRETS, _named(observed.key) | secret))
        public = {"ca.crt": _field(observed.authority, "tls.crt").decode()}
        if observed.published is None:
            actions.append(Create(CONFIG_MAPS, _named(PUBLISHED) | {"data": public}, exists_ok=True))
        elif observed.published.get("data") != public:
            actions.append(Update(CONFIG_MAPS, observed.published | {"data": public}))
        return Plan(actions, CHECK_SECONDS)


def _is_good(secret: Obj, names: list[str], authority: Authority, now: float) -> bool:
    from cryptography import x509

    from navarch.ingress.certificates import read_certificate

    try:
        certificate = x509.load_pem_x509_certificate(read_certificate(secret).chain.encode())
        has = certificate.extensions.get_extension_for_class(x509.SubjectAlternativeName).value
    except (ValueError, x509.ExtensionNotFound):
        return False
    lasts = certificate.not_valid_after_utc.timestamp() - now > RENEW_SECONDS
    return lasts and has.get_values_for_type(x509.DNSName) == names and _field(secret, "ca.crt") == authority.pem


def _field(secret: Obj, name: str) -> bytes:
    return base64.b64decode((secret.get("data") or {}).get(name, ""))


def _named(key: Key) -> Obj:
    return {"metadata": {"namespace": key.namespace, "name": key.name, "labels": {ISSUED: "true"}}}


def _index_values(obj: Obj) -> list[str]:
    return [str(key) for key in wanted(obj)]


def _wanted_keys(old: Obj | None, new: Obj | None, caches: Caches) -> list[Key]:
    return [key for each in (old, new) if each for key in wanted(each)]


def _concerned_keys(old: Obj | None, new: Obj | None, caches: Caches) -> list[Key]:
    if (changed := key_of(new or old or {})) not in (AUTHORITY, PUBLISHED):
        return [changed]
    return [key for each in _ASKERS for obj in caches[each].list() for key in wanted(obj)]
