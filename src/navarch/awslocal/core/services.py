"""The services that the box has, and which of them a request is for. Pure functions."""

from __future__ import annotations

import re
from typing import NamedTuple
from urllib.parse import unquote_plus

from navarch.cloud.aws.api import AwsError
from navarch.http.messages import Request


class Service(NamedTuple):
    responder: str
    """The class in moto's `responses` that answers; empty where only parts do."""
    group: str
    """The file that it is kept in. Services whose objects point at each other share one."""
    also: tuple[str, ...] = ()
    """Other services that a write to it may change."""


SERVICES = {
    "acm": Service("AWSCertificateManagerResponse", "acm"),
    "autoscaling": Service("AutoScalingResponse", "ec2", ("ec2", "elb", "elbv2")),
    "cloudwatch": Service("CloudWatchResponse", "cloudwatch"),
    "dynamodb": Service("DynamoHandler", "dynamodb"),
    "dynamodbstreams": Service("DynamoDBStreamsHandler", "dynamodb"),
    "ec2": Service("EC2Response", "ec2", ("autoscaling", "kms")),
    "ecr": Service("ECRResponse", "ecr"),
    "eks": Service("EKSResponse", "eks"),
    "eks-auth": Service("", "eks-auth"),
    "elb": Service("ELBResponse", "ec2"),
    "elbv2": Service("ELBV2Response", "ec2"),
    "iam": Service("IamResponse", "iam"),
    "kms": Service("KmsResponse", "kms"),
    "logs": Service("LogsResponse", "logs", ("s3",)),
    "route53": Service("Route53", "route53"),
    "s3": Service("S3Response", "s3", ("sns", "sqs")),
    "secretsmanager": Service("SecretsManagerResponse", "secretsmanager"),
    "sns": Service("SNSResponse", "sns", ("sqs",)),
    "sqs": Service("SQSResponse", "sqs"),
    "ssm": Service("SimpleSystemManagerResponse", "ssm"),
    "sts": Service("TokenResponse", "iam", ("iam",)),
}
"""By boto3's names. Those of moto that run programs or send requests (Lambda, Batch, EventBridge) are left out."""
FORM = "application/x-www-form-urlencoded"
MAX_FORM_BYTES = 2 << 20
_SCOPE = re.compile(r"[^/]*/\d{8}/([a-z0-9-]{1,40})/([a-z0-9-]{1,60})/aws4_request")
_CREDENTIAL = re.compile(r"Credential=([^,\s]*)")
_READS = re.compile(
    "Describe|Get(?!SessionToken|FederationToken)|List|Head|Query|Scan|BatchGet|BatchCheck|TransactGet|Filter|Select|Search"
    "|Simulate|Encrypt|Decrypt|Sign|Verify|GenerateDataKey|ReceiveMessage"
)


def writes(operation: str) -> bool:
    """Whether an operation may change what must be kept. A message that was received may come again, as on AWS."""
    return not _READS.match(operation)


def changed_with(*services: str) -> set[str]:
    return {each for service in services for each in (service, *SERVICES[service].also)}


def addressed(request: Request, default_region: str) -> tuple[str, str]:
    """Returns service and region, which are those that the request is signed for. Raises AwsError."""
    named = _CREDENTIAL.search(request.headers.get("authorization", ""))
    credential = named[1] if named else request.param("X-Amz-Credential")
    if not credential:
        if _field(request, "Action") == "AssumeRoleWithWebIdentity":
            return "sts", default_region
        if "x-amz-target" in request.headers or _field(request, "Action"):
            raise AwsError("MissingAuthenticationToken", "The request is not signed with Signature Version 4.", 403)
        return "s3", default_region
    if not (scope := _SCOPE.fullmatch(credential)):
        raise AwsError("IncompleteSignature", "The credential must be KEY/DATE/REGION/SERVICE/aws4_request.")
    region, service = scope.groups()
    if service == "elasticloadbalancing":
        return "elb" if _field(request, "Version") == "2012-06-01" else "elbv2", region
    if service == "dynamodb" and request.headers.get("x-amz-target", "").startswith("DynamoDBStreams"):
        return "dynamodbstreams", region
    service = "cloudwatch" if service == "monitoring" else service
    if service not in SERVICES:
        raise AwsError("NotImplemented", f"The box does not have {service}. It has: {', '.join(SERVICES)}.", 501)
    return service, region


def _field(request: Request, name: str) -> str:
    """Returns a parameter of the query, or of a form."""
    is_form = request.method == "POST" and request.headers.get("content-type", "").startswith(FORM)
    if is_form and 0 < len(request.body) <= MAX_FORM_BYTES:
        value = (b"&" + request.body).partition(f"&{name}=".encode())[2]  # to parse all of it would hold up the box
        return unquote_plus(value[:100].partition(b"&")[0].decode("latin-1"))
    return request.param(name)
