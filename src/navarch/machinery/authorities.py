"""Bundles of certificate authorities, which are renewed on their own keys."""

from __future__ import annotations

from functools import lru_cache


@lru_cache(maxsize=16)
def with_renewed(bundle: bytes, offered: bytes) -> bytes:
    """Returns the bundle (PEM) with each authority replaced by a later certificate that it has given itself.

    All else that is offered is ignored, so it may come from anybody."""
    if offered in bundle:
        return bundle
    from cryptography import x509
    from cryptography.exceptions import InvalidSignature, UnsupportedAlgorithm
    from cryptography.hazmat.primitives.serialization import Encoding

    def renews(new: x509.Certificate, old: x509.Certificate) -> bool:
        try:
            new.verify_directly_issued_by(old)
        except (ValueError, TypeError, InvalidSignature, UnsupportedAlgorithm):
            return False
        is_same = (new.subject, new.public_key()) == (old.subject, old.public_key())
        return is_same and new.not_valid_after_utc > old.not_valid_after_utc

    try:
        before, candidates = x509.load_pem_x509_certificates(bundle), x509.load_pem_x509_certificates(offered)
    except (ValueError, x509.InvalidVersion):
        return bundle
    after = [next((new for new in candidates if renews(new, old)), old) for old in before]
    return bundle if after == before else b"".join(each.public_bytes(Encoding.PEM) for each in after)
