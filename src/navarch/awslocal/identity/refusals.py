"""AWS's words for a caller whom it does not believe, or does not allow. Each family of services has codes of its own."""

from __future__ import annotations

from typing import NamedTuple

from navarch.cloud.aws.api import AwsError

QUERY = frozenset(
    ["autoscaling", "cloudformation", "cloudwatch", "elb", "elbv2", "iam", "rds", "route53", "ses", "sns", "sqs", "sts"]
)
REST_JSON = frozenset(["apigateway", "efs", "eks", "lambda"])


class Refusal(NamedTuple):
    message: str
    query: str
    json: str
    s3: str
    ec2: str


UNSIGNED = Refusal(
    "Request is missing Authentication Token",
    "MissingAuthenticationToken",
    "MissingAuthenticationTokenException",
    "AccessDenied",
    "AuthFailure",
)
INCOMPLETE = Refusal(
    "The request signature does not conform to AWS standards.",
    "IncompleteSignature",
    "IncompleteSignatureException",
    "AuthorizationHeaderMalformed",
    "AuthFailure",
)
UNKNOWN_KEY = Refusal(
    "The security token included in the request is invalid.",
    "InvalidClientTokenId",
    "UnrecognizedClientException",
    "InvalidAccessKeyId",
    "AuthFailure",
)
MISMATCH = Refusal(
    "The request signature we calculated does not match the signature you provided. "
    "Check your AWS Secret Access Key and signing method.",
    "SignatureDoesNotMatch",
    "InvalidSignatureException",
    "SignatureDoesNotMatch",
    "AuthFailure",
)
SKEWED = Refusal(
    "Signature expired: the difference between the request time and the current time is too large.",
    "SignatureDoesNotMatch",
    "InvalidSignatureException",
    "RequestTimeTooSkewed",
    "RequestExpired",
)
URL_EXPIRED = SKEWED._replace(message="Request has expired", s3="AccessDenied")
SESSION_EXPIRED = Refusal(
    "The security token included in the request is expired",
    "ExpiredToken",
    "ExpiredTokenException",
    "ExpiredToken",
    "RequestExpired",
)
DENIED = Refusal("", "AccessDenied", "AccessDeniedException", "AccessDenied", "UnauthorizedOperation")


def refused(service: str, refusal: Refusal, message: str = "") -> AwsError:
    message = message or refusal.message
    if service == "s3":
        return AwsError(refusal.s3, message, 400 if refusal in (INCOMPLETE, SESSION_EXPIRED) else 403)
    if service == "ec2" and refusal is DENIED:
        return AwsError(refusal.ec2, f"You are not authorized to perform this operation. {message}", 403)
    if service == "ec2":
        return AwsError(refusal.ec2, message, 401 if refusal.ec2 == "AuthFailure" else 400)
    if service in QUERY:
        return AwsError(refusal.query, message, 403)
    return AwsError(refusal.json, message, 403 if service in REST_JSON else 400)


def denied(service: str, who: str, action: str, resource: str | None, why: str = "") -> AwsError:
    where = f" on resource: {resource}" if resource not in (None, "*") else ""
    return refused(service, DENIED, f"User: {who} is not authorized to perform: {action}{where} {why}".strip())
