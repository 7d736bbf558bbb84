"""Explains a CertificateSigningRequest: who has to approve it, and who has to sign it."""

from __future__ import annotations

import shlex
from collections.abc import Iterator

from navarch.api.certificates.certificatesigningrequest import APPROVED, DENIED, FAILED, decoded
from navarch.api.objects import condition_of, time_of
from navarch.controllers.certificates.signer import SIGNERS, judged
from navarch.why import generic
from navarch.why.engine import Finding
from navarch.why.mending import careful
from navarch.why.subject import Checks, Subject, brief
from navarch.why.tls_secret import chain_of, untimely
from navarch.why.words import nearest

ANEW = "make a new request: this one cannot be changed"


def _request(subject: Subject) -> Iterator[Finding]:
    signer, approved = subject.spec["signerName"], condition_of(subject.status, APPROVED)
    if denied := condition_of(subject.status, DENIED):
        yield Finding("failed", f"{subject} was denied: {brief(denied.get('message') or denied.get('reason'))}", ANEW)
    elif failed := condition_of(subject.status, FAILED):
        yield Finding("failed", f"the signer {signer} refuses {subject}: {brief(failed.get('message'))}", ANEW)
    elif chain := chain_of(decoded(subject.status.get("certificate"))):
        problem = untimely(chain[0], subject.now)
        yield Finding("failed", f"the certificate of {subject} {problem}", ANEW) if problem else _issued(subject)
    elif signer in SIGNERS and (problem := judged(subject.obj).problem):
        yield Finding("failed", f"the signer {signer} will refuse {subject}: {brief(problem)}", ANEW)
    elif not approved:
        name = f"csr/{subject.name}" if subject.name.startswith("-") else subject.name  # else it would be an option
        remedy = f"kubectl certificate approve {shlex.quote(name)}"
        yield Finding("failed", f"nobody has approved {subject}", remedy, careful(_asks_for(subject)))
    else:
        like = nearest(signer, list(SIGNERS)) if signer not in SIGNERS else ""
        remedy = f"make a new request for the signer {like}" if like else f"start the controller that signs as {signer}"
        silent = Finding("failed", f"{subject} is approved, but no signer answers to the name {signer}", remedy)
        since = time_of(approved.get("lastUpdateTime"))
        yield generic.overdue(subject, f"{subject} is approved, and waits for its signer", silent, since)


def _issued(subject: Subject) -> Finding:
    command = subject.kubectl("get", "-o jsonpath='{.status.certificate}' | base64 -d")
    return Finding("ok", f"{subject} has its certificate", details=[command])


def _asks_for(subject: Subject) -> str:
    """Says what an approval would give, and to whom."""
    from cryptography import x509

    try:
        name = x509.load_pem_x509_csr(decoded(subject.spec["request"])).subject.rfc4514_string()
    except (ValueError, x509.InvalidVersion):
        name = "a name that cannot be read"
    return f"approve it only if {brief(subject.spec.get('username'))} may be known as {brief(name)}"


CHECKS: Checks = {"request": _request}
