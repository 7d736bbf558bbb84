"""When a request is sent again.

The usual policy is in the clusters: in every host, it would nearly double the time that Envoy needs for a route table.
"""

from __future__ import annotations

from dataclasses import replace

from navarch.ingress.envoy.messages import duration, extension, set_header
from navarch.ingress.model import Backend, Forward
from navarch.machinery.types import Obj

MAX_RETRIES = 10
SAFE_POLICY: Obj = {
    "retry_on": "connect-failure,refused-stream,reset-before-request",
    "num_retries": 2,
    "retry_host_predicate": [extension("previous_hosts", "retry.host.previous_hosts.v3.PreviousHostsPredicate")],
    "host_selection_retry_max_attempts": 3,
}
"""A request that no backend has seen goes to another endpoint, whatever its method."""

HEADER = "x-envoy-retry-on"
READS_AFTER_RESET = set_header(HEADER, "%CEL(request.method in ['GET', 'HEAD'] ? 'reset' : '')%")
"""A pod that ends closes its connections, perhaps just as a request is on its way. One that only reads is sent again.

A policy cannot tell methods apart, but the router also obeys this header, and removes it.
"""


def route_policy(forward: Forward) -> Obj | None:
    """Returns a route's own policy, where it needs one."""
    own: Obj = {}
    if forward.backend_timeout:
        own["per_try_timeout"] = duration(forward.backend_timeout)
    if retry := forward.retry:
        own["retry_on"] = "connect-failure,refused-stream,reset,retriable-status-codes"
        own["num_retries"] = min(max(retry.attempts, 0), MAX_RETRIES)
        own["retriable_status_codes"] = list(retry.codes)
        if retry.backoff:
            own["retry_back_off"] = {"base_interval": duration(retry.backoff)}
    return SAFE_POLICY | own if own else None


def route_backends(forward: Forward) -> tuple[Backend, ...]:
    """Returns a route's backends. A cluster's policy would beat the route's own, so then they are clusters without one."""
    if route_policy(forward) is None:
        return forward.backends
    return tuple(
        replace(each, upstream=each.upstream and replace(each.upstream, default_retries=False))
        for each in forward.backends
    )
