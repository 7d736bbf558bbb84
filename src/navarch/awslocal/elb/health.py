"""The health of a target, as its checks add up to it, in the words of AWS. Pure functions.

Until a target has been healthy once, it is checked sooner than AWS would: nobody wants to wait minutes on a laptop."""

from __future__ import annotations

import re
from typing import NamedTuple

from navarch.awslocal.elb.model import Check
from navarch.machinery.types import Obj

FIRST_PAUSE_SECONDS = 0.5


class Verdict(NamedTuple):
    state: str
    reason: str = ""
    description: str = ""


HEALTHY = Verdict("healthy")
INITIAL = Verdict("initial", "Elb.InitialHealthChecking", "Initial health checks in progress")
FAILED = Verdict("unhealthy", "Target.FailedHealthChecks", "Health checks failed")
TIMED_OUT = Verdict("unhealthy", "Target.Timeout", "Request timed out")
ELSEWHERE = FAILED._replace(description="Health checks failed: the target is no node or pod of this machine")
DRAINING = Verdict("draining", "Target.DeregistrationInProgress", "Target deregistration is in progress")
NOT_REGISTERED = Verdict("unused", "Target.NotRegistered", "Target is not registered to the target group")
NOT_IN_USE = Verdict(
    "unused", "Target.NotInUse", "Target group is not configured to receive traffic from the load balancer"
)
STOPPED = Verdict("unused", "Target.InvalidState", "Target is in the stopped state")


class Health(NamedTuple):
    verdict: Verdict = INITIAL
    streak: int = 0
    """Checks in a row that passed; below 0, that failed."""
    proven: bool = False
    """Whether it has ever been healthy."""


def after(health: Health, found: Verdict, check: Check) -> Health:
    """Returns the health after one more check."""
    if found == HEALTHY:
        streak = max(health.streak, 0) + 1
        return Health(found if streak >= check.healthy_after or not health.proven else health.verdict, streak, True)
    streak = min(health.streak, 0) - 1
    fails = -streak >= check.unhealthy_after or health.verdict.state == found.state
    return Health(found if fails else health.verdict, streak, health.proven)


def pause(health: Health, check: Check) -> float:
    """Returns the seconds until the next check."""
    if health.proven:
        return check.interval
    return min(check.interval, FIRST_PAUSE_SECONDS * 2 ** min(-health.streak - 1, 10))


def of_status(status: int, check: Check) -> Verdict:
    if any(int(low) <= status <= int(high or low) for low, high in re.findall(r"(\d+)(?:-(\d+))?", check.codes)):
        return HEALTHY
    return Verdict("unhealthy", "Target.ResponseCodeMismatch", f"Health checks failed with these codes: [{status}]")


def target_health(verdict: Verdict) -> Obj:
    """Returns it as DescribeTargetHealth says it."""
    return {key: value for key, value in zip(("State", "Reason", "Description"), verdict, strict=True) if value}


def instance_state(verdict: Verdict) -> Obj:
    """Returns it as DescribeInstanceHealth of a classic load balancer says it."""
    state, reason, description = {
        HEALTHY: ("InService", "N/A", "N/A"),
        INITIAL: ("OutOfService", "ELB", "Instance registration is still in progress."),
        DRAINING: ("InService", "N/A", "Instance deregistration currently in progress."),
        NOT_REGISTERED: ("OutOfService", "N/A", "Instance is not currently registered with the LoadBalancer."),
        STOPPED: ("OutOfService", "Instance", "Instance is in stopped state."),
    }.get(verdict) or (
        "OutOfService",
        "Instance",
        "Instance has failed at least the UnhealthyThreshold number of health checks consecutively.",
    )
    return {"State": state, "ReasonCode": reason, "Description": description}
