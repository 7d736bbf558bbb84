"""Reads a request as a call, has moto answer it, and writes answers and errors in the service's protocol.

Parts judge a call by its operation and parameters, so moto must find no others in the request. But it looks in many places,
and S3 chooses operations by rules of its own. So moto gets a request without anything that the operation's model does not have.
Everything here runs on moto's thread.
"""

from __future__ import annotations

import importlib
import re
import uuid
import zlib
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any, NamedTuple
from xml.parsers.expat import ExpatError

import xmltodict
from botocore.awsrequest import HeadersDict, create_request_object, prepare_request_dict
from botocore.parsers import create_parser
from botocore.serialize import create_serializer
from moto.core.model import OperationModel
from moto.core.parse import PROTOCOL_PARSERS
from moto.core.request import Request as MotoRequest
from moto.core.request import determine_request_protocol
from moto.core.routing import get_service_router
from moto.core.serialize import SerializationContext, get_serializer_class
from moto.core.utils import get_service_model
from werkzeug.exceptions import HTTPException, NotFound

from navarch.awslocal.core.services import SERVICES
from navarch.awslocal.interface import ACCOUNT
from navarch.cloud.aws.api import AwsError
from navarch.http.messages import Request
from navarch.machinery.types import Obj

MAX_CALL_BYTES = 16 << 20
"""The body of a call, but for an object of S3: as much as DynamoDB takes."""
_EVERYWHERE = {
    "cors",
    "encryption",
    "lifecycle",
    "ownershipControls",
    "policy",
    "publicAccessBlock",
    "replication",
    "tagging",
    "website",
}
_READ_AND_SET = {"accelerate", "acl", "inventory", "logging", "notification", "object-lock", "versioning", *_EVERYWHERE}
S3_SUBRESOURCES = {
    ("GET", False): {"list-type", "location", "policyStatus", "uploads", "versions", *_READ_AND_SET},
    ("PUT", False): _READ_AND_SET,
    ("DELETE", False): _EVERYWHERE,
    ("POST", False): {"delete"},
    ("GET", True): {"acl", "attributes", "legal-hold", "tagging"},
    ("PUT", True): {"acl", "legal-hold", "retention", "tagging"},
    ("DELETE", True): {"tagging"},
    ("POST", True): {"restore", "uploads"},
}
"""What moto knows, by method and by whether there is a key. It takes any other for none: DELETE ?metrics would delete the bucket."""
_NOT_IN_XML = re.compile(r"[\x00-\x08\x0b\x0c\x0e-\x1f\ufffe\uffff]")
_IAM_FORMS = {
    **dict.fromkeys(("UserName", "RoleName", "GroupName", "PolicyName"), r"[\w+=,.@-]+"),
    **dict.fromkeys(("NewUserName", "NewGroupName"), r"[\w+=,.@-]+"),
    **dict.fromkeys(("Path", "NewPath"), r"/|/[!-~]+/"),
}
"""moto takes any. But an ARN is path and name, and its last part must be the name: `app/admin` would pass for `admin`."""
_SIGNATURE_2 = ("AWSAccessKeyId", "Expires", "Signature", "content-type", "content-md5")
_NOT_FOR_S3 = ("host", "content-length", "transfer-encoding", "expect")
_FOR_OTHERS = ("x-amz", "accept", "authorization", "content-type", "smithy-protocol")


class Answer(NamedTuple):
    status: int
    headers: dict[str, str]
    body: bytes


@dataclass(frozen=True, slots=True)
class Parsed:
    service: str
    operation: Any
    params: Obj
    request: Any
    """As moto is to see it."""

    @property
    def name(self) -> str:
        return self.operation.name

    @property
    def missing(self) -> list[str]:
        shape = self.operation.input_shape
        return [name for name in (shape.required_members if shape else ()) if name not in self.params]


class _WithPayload(MotoRequest):
    """The body is the payload, whatever its content type."""

    @property
    def want_form_data_parsed(self) -> bool:
        return False


def parse(service: str, request: Request, endpoint: str) -> Parsed:
    """Raises AwsError."""
    model = get_service_model(service)
    try:
        plain = _plain(service, request, endpoint)
        operation, labels = get_service_router(service).match(plain)
        parser = PROTOCOL_PARSERS[determine_request_protocol(model, plain)](operation)
        given: Any = {"method": plain.method, "values": plain.values, "headers": plain.headers, "body": plain.data}
        params = parser.parse(given | {"url_path": plain.path, "url_params": labels})
    except AwsError:
        raise
    except NotFound:
        raise AwsError("InvalidAction", f"This is no operation of {service}.") from None
    except Exception as error:  # moto's parsers take the types of values on trust
        raise AwsError("SerializationException", f"The request cannot be read: {str(error)[:200]}") from None
    parsed = Parsed(service, operation, dict(params), plain)
    if isinstance(plain, _WithPayload):
        _judge_query(parsed)
    if service == "s3":
        _judge_s3(parsed)
    if service == "iam":
        _judge_iam(parsed)
    return parsed


def _plain(service: str, request: Request, endpoint: str) -> Any:
    """Returns the request with its parameters in one place only: moto would also take them from headers and the query."""
    method, body, url = request.method, request.body, f"{endpoint}{request.path}?{request.raw_query}"
    # moto takes `_` for `-`: it would obey `x_amz_copy_source`, which no signature has to cover.
    given = {
        name: value for name, value in request.headers.items() if "_" not in name or name.startswith("x-amz-meta-")
    }
    if service == "s3":
        headers = {name: value for name, value in given.items() if name not in _NOT_FOR_S3}
        return _WithPayload.from_primitives(method, url, headers, body)
    headers = {name: value for name, value in given.items() if name.startswith(_FOR_OTHERS)}
    if request.headers.get("content-encoding", "").lower() == "gzip":
        body = zlib.decompressobj(31).decompress(body, MAX_CALL_BYTES + 1)
    if len(body) > MAX_CALL_BYTES:
        raise AwsError("RequestEntityTooLarge", f"A call may have {MAX_CALL_BYTES} bytes.", 413)
    head = _WithPayload.from_primitives(method, url, headers)
    protocol = determine_request_protocol(get_service_model(service), head)
    if protocol in ("query", "ec2"):
        return MotoRequest.from_primitives(method, f"{endpoint}/?{'' if body else request.raw_query}", headers, body)
    if protocol == "json":
        url, body = f"{endpoint}/", body or b"{}"
    if protocol.endswith("json"):  # moto also reads it as if it were a form
        body = body.replace(b"&", rb"\u0026").replace(b"=", rb"\u003d")
    return _WithPayload.from_primitives(method, url.partition("?")[0] if "cbor" in protocol else url, headers, body)


def _judge_query(parsed: Parsed) -> None:
    """Refuses a query with more than the operation takes, or with an empty value where it needs one."""
    shape, args = parsed.operation.input_shape, parsed.request.args
    members = [member.serialization for member in shape.members.values()] if shape else []
    known = {each.get("name") for each in members if each.get("location") == "querystring"}
    known |= {*parsed.operation.http_trait.query_args, "x-id", *(_SIGNATURE_2 if parsed.service == "s3" else ())}
    for name in args:
        if name not in known and not name.lower().startswith("x-amz-"):
            raise AwsError("InvalidArgument", f"{parsed.name} has no parameter {name[:100]!r}.")
    for name in shape.required_query_args if shape else ():
        if not args.get(name):
            raise AwsError("InvalidArgument", f"{parsed.name} needs a value for {name!r}.")


def _judge_s3(parsed: Parsed) -> None:
    known = S3_SUBRESOURCES.get((parsed.request.method, "Key" in parsed.params), ())
    if any(name not in known for name in parsed.operation.http_trait.query_args):
        raise not_implemented(parsed)
    if parsed.params.get("Bucket", "") != parsed.request.raw_path.split("/")[1]:
        raise AwsError("InvalidBucketName", "The specified bucket is not valid.")
    if _NOT_IN_XML.search(parsed.params.get("Key") or ""):  # moto could list the bucket no more
        raise AwsError("InvalidArgument", "In the box, a key must have only characters that XML 1.0 has.")
    if parsed.name == "DeleteObjects" and not _deletes_as_parsed(parsed):
        raise AwsError(
            "MalformedXML", "The XML you provided was not well-formed or did not validate against our schema."
        )


def _deletes_as_parsed(parsed: Parsed) -> bool:
    """moto reads this body again with another parser, to which namespaces and entities mean something else."""
    try:
        again = xmltodict.parse(parsed.request.data, "utf-8", strip_whitespace=False, force_list=("Object",))
        readings = again["Delete"]["Object"], parsed.params["Delete"]["Objects"]
        first, second = ([(each["Key"], each.get("VersionId") or "") for each in reading] for reading in readings)
    except (ExpatError, KeyError, TypeError, ValueError):
        return False
    return first == second


def _judge_iam(parsed: Parsed) -> None:
    for name, form in _IAM_FORMS.items():
        if parsed.params.get(name) and not re.fullmatch(form, parsed.params[name], re.ASCII):
            raise AwsError("ValidationError", f"The specified value for {name} is invalid. It must match {form}")


def not_implemented(parsed: Parsed) -> AwsError:
    return AwsError("NotImplemented", f"The box does not have {parsed.name} of {parsed.service}.", 501)


def execute(parsed: Parsed, region: str) -> Answer:
    """Returns moto's answer. Raises AwsError where it has none."""
    if not (name := SERVICES[parsed.service].responder):
        raise not_implemented(parsed)
    responder = getattr(importlib.import_module(f"moto.{parsed.service}.responses"), name)()
    responder.get_current_account = lambda: ACCOUNT  # whatever a header or the URL says
    responder.get_region_from_url = lambda *_: region
    respond = responder._dispatch
    if parsed.service == "s3":
        _leave_policies_to_iam()
        respond = responder.key_response if "Key" in parsed.params else responder.bucket_response
    request = parsed.request
    try:
        status, headers, body = respond(request, request.raw_url, request.headers)
    except HTTPException as error:
        status, headers, body = error.code or 400, dict(error.get_headers()), error.get_body()
    except NotImplementedError as error:
        raise AwsError("NotImplemented", f"{not_implemented(parsed).message} ({error})", 501) from None
    return _answer(status, headers, body)


def _leave_policies_to_iam() -> None:
    """Stops moto from judging by a bucket's policy: it heeds no condition, and takes the method for the action."""
    from moto.iam.access_control import PermissionResult
    from moto.s3.models import FakeBucket

    FakeBucket.get_permission = lambda self, action, resource: PermissionResult.NEUTRAL


def _answer(status: int, headers: Mapping[str, Any], body: str | bytes | None) -> Answer:
    named = {name.lower(): str(value) for name, value in headers.items() if name != "status"}
    return Answer(int(status), named, body.encode() if isinstance(body, str) else bytes(body or b""))


def serialize(parsed: Parsed, result: Obj) -> Answer:
    """Returns the wire form of a part's answer."""
    model = parsed.operation.service_model
    return _serialized(parsed.operation, determine_request_protocol(model, parsed.request), result)


def refusal(service: str, request: Request, error: AwsError) -> Answer:
    """Returns an error as the client expects it, also that of a service which the box does not have."""
    media = request.headers.get("content-type", "")
    if service not in SERVICES:
        is_json = "json" in media or request.path != "/"
        service = "ssm" if is_json else "ec2" if "/ec2/" in request.headers.get("authorization", "") else "sts"
    model = get_service_model(service)
    asked = "smithy-rpc-v2-cbor" if "cbor" in media else "json" if "json" in media else "query"
    protocol = asked if asked in model.metadata.get("protocols", ()) else str(model.protocol)
    answer = _serialized(OperationModel({"name": "Unknown"}, model), protocol, error)
    return answer if error.status == 400 else answer._replace(status=error.status)


def _serialized(operation: Any, protocol: str, result: Obj | AwsError) -> Answer:
    identifier = str(uuid.uuid4())
    kind = get_serializer_class(operation.service_model.service_name, protocol)
    written = kind(operation, SerializationContext(identifier), value_picker=_member).serialize(result)
    return _answer(written["status_code"], {**written["headers"], "x-amzn-requestid": identifier}, written["body"])


def _member(context: Any) -> Any:
    if isinstance(context.obj, AwsError):
        return context.obj.message if context.key.lower() == "message" else None
    return context.obj.get(context.key)


def request_of(prepared: Any, like: Request | None = None) -> Request:
    """Returns what botocore would send. It is of the same caller as `like`."""
    path, _, query = ("/" + prepared.url.split("/", 3)[3]).partition("?")
    headers = {
        name.lower(): each.decode() if isinstance(each, bytes) else each for name, each in prepared.headers.items()
    }
    if like and "authorization" in like.headers:
        headers["authorization"] = like.headers["authorization"]
    body: Any = prepared.body or b""
    body = body.read() if hasattr(body, "read") else body
    connection: Any = None
    return Request(prepared.method, path, query, headers, body.encode() if isinstance(body, str) else body, connection)


def forward(service: str, name: str, params: Obj, region: str, like: Request, endpoint: str) -> Obj:
    """Returns moto's answer to an operation, with parameters and answer as the wire has them. Raises AwsError."""
    model = get_service_model(service)
    operation = model.operation_model(name)
    written: Any = create_serializer(model.protocol, include_validation=False).serialize_to_request(params, operation)
    prepare_request_dict(written, endpoint)
    request = request_of(create_request_object(written).prepare(), like)
    status, headers, body = execute(parse(service, request, endpoint), region)
    given = {"status_code": status, "headers": HeadersDict(headers), "body": body}
    result: Any = create_parser(model.protocol).parse(given, operation.output_shape)
    if status >= 300:
        error = result.get("Error", {})
        raise AwsError(error.get("Code") or str(status), error.get("Message", ""), status)
    return result
