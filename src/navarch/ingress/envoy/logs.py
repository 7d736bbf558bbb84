"""Access logs: a line of JSON on standard output for each request, connection or UDP session."""

from __future__ import annotations

from navarch.ingress.envoy.messages import extension, literal
from navarch.ingress.model import Source
from navarch.machinery.types import Obj

_COMMON = {
    "start_time": "%START_TIME%",
    "client": "%DOWNSTREAM_REMOTE_ADDRESS_WITHOUT_PORT%",
    "service": "%UPSTREAM_CLUSTER%",
    "endpoint": "%UPSTREAM_HOST%",
    "duration_ms": "%DURATION%",
    "bytes_received": "%BYTES_RECEIVED%",
    "bytes_sent": "%BYTES_SENT%",
    "flags": "%RESPONSE_FLAGS%",
}
_HTTP = {
    "route": "%ROUTE_NAME%",
    "method": "%REQ(:METHOD)%",
    "host": "%REQ(X-FORWARDED-HOST):256%",
    "path": "%PATH(NQ:ORIG_OR_PATH):1024%",  # Without the query, which often holds secrets.
    "protocol": "%PROTOCOL%",
    "status": "%RESPONSE_CODE%",
    "details": "%RESPONSE_CODE_DETAILS%",
    "request_id": "%REQ(X-REQUEST-ID)%",
    "user_agent": "%REQ(USER-AGENT):256%",
}


def route_name(source: Source) -> str:
    return "/".join(part for part in source if part)


def request_log() -> list[Obj]:
    return _log(_HTTP)


def stream_log(source: Source) -> list[Obj]:
    return _log({"route": literal(route_name(source))})


def session_log(source: Source) -> list[Obj]:
    counts = {name: f"%DYNAMIC_METADATA(udp.proxy.session:{name})%" for name in ("bytes_received", "bytes_sent")}
    return _log({"route": literal(route_name(source)), **counts})


def _log(fields: dict[str, str]) -> list[Obj]:
    log_format = {"json_format": _COMMON | fields}
    return [extension("envoy.access_loggers.stdout", "access_loggers.stream.v3.StdoutAccessLog", log_format=log_format)]
