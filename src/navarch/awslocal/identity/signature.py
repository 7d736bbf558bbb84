"""Checks the signature of a request. Source: the IAM user guide, "Create a signed AWS API request".

Version 4, in a header or in a presigned URL; and version 2 in URLs of S3, which boto3 still makes by default.
"""

from __future__ import annotations

import base64
import hashlib
import hmac
import re
from datetime import UTC, datetime
from typing import NamedTuple
from urllib.parse import parse_qsl, quote, urlsplit

from navarch.awslocal.identity.refusals import INCOMPLETE, MISMATCH, SKEWED, UNSIGNED, URL_EXPIRED, refused
from navarch.cloud.aws.api import AwsError
from navarch.http.messages import Request

ALGORITHM, UNSIGNED_PAYLOAD = "AWS4-HMAC-SHA256", "UNSIGNED-PAYLOAD"
SKEW_SECONDS, LONGEST_SECONDS = 900, 7 * 86400
FIELD = re.compile(r"(Credential|SignedHeaders|Signature)=([^,\s]+)")
UNSIGNED_2 = {
    *("AWSAccessKeyId", "Expires", "Signature", "content-type", "content-md5"),
    *("list-type", "prefix", "delimiter", "encoding-type", "fetch-owner", "start-after", "continuation-token"),
    *("marker", "key-marker", "version-id-marker", "upload-id-marker", "part-number-marker"),
    *("max-keys", "max-uploads", "max-parts", "max-buckets", "bucket-region"),
}
"""What a URL of version 2 may have besides the subresources that it signs: the signature itself, and how to list."""


class Signature(NamedTuple):
    """The claims of a signed request."""

    key_id: str
    session_token: str
    value: str
    scope: str = ""
    """Day, region, service and `aws4_request`; empty for version 2."""
    date: str = ""
    headers: tuple[str, ...] = ()
    in_url: bool = False


def read(request: Request, service: str, now: float) -> Signature:
    """Raises AwsError for a signature that is missing, malformed, or not of this time."""
    try:
        if "authorization" in request.headers:
            return _in_header(request, service, now)
        if request.param("X-Amz-Algorithm"):
            return _in_url(request, service, now)
        if service == "s3" and request.param("AWSAccessKeyId"):
            if now > int(request.param("Expires")):
                raise refused(service, URL_EXPIRED)
            token = request.param("x-amz-security-token")
            return Signature(request.param("AWSAccessKeyId"), token, request.param("Signature"), in_url=True)
    except (KeyError, ValueError):
        raise refused(service, INCOMPLETE) from None
    raise refused(service, UNSIGNED)


def _in_header(request: Request, service: str, now: float) -> Signature:
    algorithm, _, rest = request.headers["authorization"].partition(" ")
    token, date = request.headers.get("x-amz-security-token", ""), request.headers["x-amz-date"]
    found = _version_4(algorithm, dict(FIELD.findall(rest)), date, token)
    if abs(now - _time(date)) > SKEW_SECONDS:
        raise refused(service, SKEWED)
    return found


def _in_url(request: Request, service: str, now: float) -> Signature:
    said = {name.removeprefix("X-Amz-"): values[0] for name, values in request.query.items()}
    found = _version_4(said["Algorithm"], said, said["Date"], said.get("Security-Token", ""))
    seconds, age = int(said["Expires"]), now - _time(found.date)
    if not 0 <= seconds <= LONGEST_SECONDS:
        raise ValueError(seconds)
    # STS takes a URL for a quarter of an hour, whatever it says: the tokens of `aws eks get-token` rely on that.
    if age < -SKEW_SECONDS or age > (SKEW_SECONDS if service == "sts" else seconds):
        raise refused(service, URL_EXPIRED)
    return found._replace(in_url=True)


def _version_4(algorithm: str, fields: dict[str, str], date: str, token: str) -> Signature:
    key_id, day, region, service, end = fields["Credential"].split("/")
    headers = tuple(fields["SignedHeaders"].split(";"))
    if (algorithm, day, end) != (ALGORITHM, date[:8], "aws4_request") or "host" not in headers:
        raise ValueError(algorithm)
    return Signature(key_id, token, fields["Signature"], f"{day}/{region}/{service}/{end}", date, headers)


def _time(date: str) -> float:
    return datetime.strptime(date, "%Y%m%dT%H%M%SZ").replace(tzinfo=UTC).timestamp()


def check(request: Request, service: str, signature: Signature, secret: str) -> None:
    """Raises AwsError unless the request is what the owner of the secret has signed."""
    right = _sign_4(request, service, signature, secret) if signature.scope else _sign_2(request, secret)
    if not hmac.compare_digest(right.encode(), _bytes(signature.value)):
        raise refused(service, MISMATCH)
    if not signature.scope and (name := _uncovered_2(request)):
        raise AwsError("AccessDenied", f"Signature Version 2 does not cover {name[:100]!r}: use version 4.", 403)
    if service == "s3" and signature.scope:
        amz = {name for name in request.headers if name.startswith("x-amz-")} - {"x-amz-content-sha256"}
        if not amz <= set(signature.headers):
            raise AwsError("AccessDenied", "There were headers present in the request which were not signed", 403)


def _bytes(text: str) -> bytes:
    return text.encode("latin-1", "replace")  # as the server has read them


def _sign_4(request: Request, service: str, signature: Signature, secret: str) -> str:
    pairs = parse_qsl(request.raw_query, keep_blank_values=True)
    query = sorted((quote(name, ""), quote(value, "")) for name, value in pairs if name != "X-Amz-Signature")
    canonical = (
        request.method,
        request.path if service == "s3" else quote(re.sub("/+", "/", request.path)),
        "&".join(f"{name}={value}" for name, value in query),
        "".join(f"{name}:{' '.join(request.headers.get(name, '').split())}\n" for name in signature.headers),
        ";".join(signature.headers),
        _payload(request, service, signature),
    )
    digest = hashlib.sha256(_bytes("\n".join(canonical))).hexdigest()
    key = f"AWS4{secret}".encode()
    for part in (*signature.scope.split("/"), f"{ALGORITHM}\n{signature.date}\n{signature.scope}\n{digest}"):
        key = hmac.digest(key, _bytes(part), "sha256")
    return key.hex()


def _payload(request: Request, service: str, signature: Signature) -> str:
    """Only S3 lets a body go unsigned. Of one that comes in signed chunks, only the first signature is checked."""
    said = request.headers.get("x-amz-content-sha256", "")
    if service == "s3" and signature.in_url:
        return UNSIGNED_PAYLOAD
    if service == "s3" and (said == UNSIGNED_PAYLOAD or said.startswith("STREAMING-")):
        return said
    return hashlib.sha256(request.body).hexdigest()


def _uncovered_2(request: Request) -> str:
    """Returns a parameter that anybody could have added. Names count as they are written: `%61cl` is not signed as `acl` is."""
    from botocore.auth import HmacV1Auth

    names = (pair.partition("=")[0] for pair in request.raw_query.split("&") if pair)
    known = {*UNSIGNED_2, *HmacV1Auth.QSAOfInterest}
    return next((name for name in names if name and name not in known and not name.lower().startswith("x-amz-")), "")


def _sign_2(request: Request, secret: str) -> str:
    from botocore.auth import HmacV1Auth
    from botocore.credentials import Credentials

    said = {**{name.lower(): values[0] for name, values in request.query.items()}, **request.headers}
    path = request.path + "/" if request.path.count("/") == 1 and request.path != "/" else request.path
    signer = HmacV1Auth(Credentials("", secret))
    lines = (
        request.method,
        said.get("content-md5", ""),
        said.get("content-type", ""),
        request.param("Expires"),
        *(f"{name}:{said[name]}" for name in sorted(said) if name.startswith("x-amz-")),
        signer.canonical_resource(urlsplit("")._replace(path=path, query=request.raw_query)),
    )
    return base64.b64encode(hmac.digest(secret.encode(), "\n".join(lines).encode(), "sha1")).decode()
