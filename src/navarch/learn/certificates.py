"""Makes the certificates of an exercise when it begins, so that no key is the same for two learners."""

from __future__ import annotations

import json

import msgspec

from navarch.cluster.certificates import YEAR_SECONDS, YEARS, Authority
from navarch.learn.lesson import Lesson, filled

OTHER_HOST = "old-shop.example"


def with_certificates(exercise: Lesson, now: float) -> Lesson:
    """Returns the exercise with the files and blanks that `Lesson.certified` describes. The authority's key is not kept."""
    if not (host := exercise.certified):
        return exercise
    earlier = Authority.new("Navarch's lesson", now - (YEARS + 0.1) * YEAR_SECONDS)
    authority = Authority(earlier.pem, earlier.key_pem, now)
    good = _fields(authority, host)
    made = {"good": good, "expired": _fields(earlier, host), "foreign": _fields(authority, OTHER_HOST)}
    files = exercise.files | good | {"ca.crt": authority.pem.decode()}
    blanks = {f"{name}_certificate": json.dumps(fields) for name, fields in made.items()}
    return filled(msgspec.structs.replace(exercise, files=files), blanks)


def _fields(authority: Authority, host: str) -> dict[str, str]:
    certificate, key = authority.server(host, [host], [])
    return {"tls.crt": certificate.decode(), "tls.key": key.decode()}
