"""Explains a Secret that holds a certificate: its key, its time, its chain, and the hosts that it is used for."""

from __future__ import annotations

import base64
from collections.abc import Iterator, Sequence
from contextlib import suppress
from typing import TYPE_CHECKING

from navarch.api.objects import annotations_of, labels_of
from navarch.client.resources import CERT_MANAGER_CERTIFICATES, INGRESSES, SECRETS
from navarch.ingress.gateway.fields import entries
from navarch.ingress.issuer import ISSUED
from navarch.machinery.clock import rfc3339
from navarch.machinery.key_pairs import key_pair_problem
from navarch.machinery.trees import get
from navarch.machinery.types import Obj, key_of
from navarch.why import mending
from navarch.why.engine import Finding, Unknown
from navarch.why.explanation import first_cause
from navarch.why.subject import Checks, Subject, brief
from navarch.why.words import some, word

if TYPE_CHECKING:
    from cryptography import x509

MANAGED_AS = "cert-manager.io/certificate-name"
SEE_CERT_MANAGER = "kubectl get pods -A -l app.kubernetes.io/name=cert-manager"
SOON_SECONDS = 14 * 86400


def _data(secret: Obj, key: str) -> bytes:
    return base64.b64decode((secret.get("data") or {}).get(key) or "")


def chain_of(pem: bytes) -> list[x509.Certificate]:
    """Returns the certificates in a text; none where it cannot be read."""
    from cryptography import x509

    try:
        return x509.load_pem_x509_certificates(pem)
    except (ValueError, x509.InvalidVersion):
        return []


def _hosts(certificate: x509.Certificate) -> list[str]:
    from cryptography import x509

    with suppress(ValueError, x509.ExtensionNotFound, x509.DuplicateExtension, x509.UnsupportedGeneralNameType):
        names = certificate.extensions.get_extension_for_class(x509.SubjectAlternativeName).value
        return [each.lower() for each in names.get_values_for_type(x509.DNSName)]
    return []


def untimely(certificate: x509.Certificate, now: float) -> str:
    """Says how a certificate is outside its time; empty where it is within."""
    begins, ends = certificate.not_valid_before_utc.timestamp(), certificate.not_valid_after_utc.timestamp()
    if now > ends:
        return f"expired at {rfc3339(ends)}"
    return f"is not valid before {rfc3339(begins)}" if now < begins else ""


def make(namespace: str, name: str) -> str:
    return f"kubectl create secret tls {word(name)} -n {word(namespace)} --cert=tls.crt --key=tls.key"


def renew(secret: Obj) -> str:
    """Returns the command by which a Secret gets a new certificate."""
    if name := annotations_of(secret).get(MANAGED_AS):  # deleted, it is lost where its Certificate is gone
        return f"cmctl renew {word(name)} -n {key_of(secret).namespace}"
    if ISSUED in labels_of(secret):
        return mending.kubectl("delete", secret)  # its issuer makes it again
    return f"{make(*key_of(secret))} --dry-run=client -o yaml | kubectl replace --force -f -"


def _failed(secret: Obj, reason: str) -> Finding:
    remedy = renew(secret)
    if "tls.crt" not in remedy:
        return Finding("failed", reason, remedy, ["it is issued again"])
    lost = mending.careful("all that the Secret holds now is lost, also for others that use it")
    return Finding("failed", reason, remedy, ["tls.crt and tls.key are the files of a good certificate", *lost])


def _lacks_host(secret: Obj, reason: str) -> Finding:
    if name := annotations_of(secret).get(MANAGED_AS):  # it would be issued for the same hosts again
        remedy = f"kubectl edit certificate.cert-manager.io/{word(name)} -n {key_of(secret).namespace}  # dnsNames"
        return Finding("failed", reason, remedy)
    return _failed(secret, reason)


def _fits(name: str, host: str) -> bool:
    """Whether a certificate's name is for a host. Its wildcard stands for one label; a wildcard host may have many certificates."""
    return name in (host, f"*.{host.partition('.')[2]}") or (host.startswith("*.") and name.endswith(host[1:]))


def wrong_host(secret: Obj, hosts: Sequence[str], user: str) -> Finding | None:
    """Finds a host that clients would not take the certificate for."""
    if not (chain := chain_of(_data(secret, "tls.crt"))):
        return None
    names, whose = _hosts(chain[0]), f"the certificate in Secret {key_of(secret).name}"
    for host in hosts:
        if not names:
            return _lacks_host(secret, f"{whose} has no alternative names, so clients do not take it for {host}")
        if not any(_fits(name, host) for name in names):
            return _lacks_host(secret, f"{whose} is for {brief(some(names))}, and {user} uses it for {host}")
    return None


def presented(subject: Subject, secret: Obj, hosts: Sequence[str]) -> Finding | None:
    """Returns why clients would refuse a Secret's certificate, which the subject shows for these hosts."""
    found = first_cause(each for each in subject.findings_of(SECRETS, secret) if each.check != "hosts")
    if found:
        return mending.via(found, f"{subject} shows the certificate of Secret {key_of(secret).name}")
    return wrong_host(secret, hosts, str(subject))


def being_made(subject: Subject, namespace: str, name: str) -> Finding | None:
    """Returns the cause of the cert-manager Certificate that should make a Secret, if there is one."""
    with suppress(Unknown):
        for each in subject.facts.list(CERT_MANAGER_CERTIFICATES, namespace):
            if get(each, "spec", "secretName") == name and (found := subject.follow(CERT_MANAGER_CERTIFICATES, each)):
                return mending.via(found, f"Certificate {key_of(each).name} is to fill Secret {name}")
    return None


def _key(subject: Subject) -> Iterator[Finding]:
    if subject.obj.get("type") != "kubernetes.io/tls":
        return
    if problem := key_pair_problem(_data(subject.obj, "tls.crt"), _data(subject.obj, "tls.key")):
        reason = f"the certificate and the key in {subject} cannot be used: {brief(problem).removeprefix('tls: ')}"
        yield being_made(subject, subject.namespace, subject.name) or _failed(subject.obj, reason)
    else:
        yield Finding("ok", f"the key in {subject} belongs to its certificate")


def _time(subject: Subject) -> Iterator[Finding]:
    if not (chain := chain_of(_data(subject.obj, "tls.crt"))):
        return
    for number, certificate in enumerate(chain):
        if problem := untimely(certificate, subject.now):
            which = f"certificate {number + 1} of the chain" if number else "the certificate"
            reason = f"{which} in {subject} {problem}"
            unrenewed = being_made(subject, subject.namespace, subject.name)
            yield mending.via(unrenewed, reason) if unrenewed else _failed(subject.obj, reason)
            return
    ends = min(each.not_valid_after_utc.timestamp() for each in chain)
    details = [f"that is soon: {renew(subject.obj)}"] if ends - subject.now < SOON_SECONDS else []
    yield Finding("ok", f"the certificate in {subject} is valid until {rfc3339(ends)}", details=details)


def _used_hosts(subject: Subject) -> Iterator[Finding]:
    if not _data(subject.obj, "tls.crt"):
        return
    for ingress in subject.facts.list(INGRESSES, subject.namespace):
        for entry in entries(ingress, "spec", "tls"):
            if entry.get("secretName") == subject.name and (hosts := entry.get("hosts")):
                user = f"Ingress {key_of(ingress).name}"
                yield wrong_host(subject.obj, hosts, user) or Finding("ok", f"it fits {some(hosts)} of {user}")


CHECKS: Checks = {"key": _key, "time": _time, "hosts": _used_hosts}
