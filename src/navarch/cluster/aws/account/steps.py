"""Plans for an account, and the loop that carries them out.

A plan is a list of stages, each with the calls that are still missing. Only the first stage that has any is carried out; then
the account is looked at again. So nothing has to be remembered, and a command may be killed at any moment.
"""

from __future__ import annotations

import asyncio
import time
from collections.abc import Awaitable, Callable
from typing import Any, NamedTuple

from navarch.cloud.aws.api import AwsApi, AwsError
from navarch.cluster.errors import ClusterError
from navarch.cluster.progress import REMINDER, Progress
from navarch.machinery.types import Obj

PATIENCE_SECONDS, PAUSE_SECONDS = 900.0, 5.0
"""How long one stage may take, and how often it is looked at meanwhile."""
PASSING = (
    "NotFound",
    "NoSuch",
    "AlreadyExists",
    "AlreadyOwned",
    "ResourceExists",
    "Duplicate",
    "InUse",
    "DependencyViolation",
    "InProgress",
    "InvalidTarget",
    "InvalidInstanceId",
    "OperationAborted",
    "Throttl",
    "RequestLimitExceeded",
    "IAM Instance Profile",
    "scheduled for deletion",
)
"""Words in refusals that pass: what AWS has just made or removed is not known everywhere in it at once."""


class Step(NamedTuple):
    """One call. `what` says it for people, and tells it from the plan's other steps. Without a service, it is a wait."""

    what: str
    service: str = ""
    operation: str = ""
    params: Obj | None = None


Plan = list[list[Step]]


def call(what: str, service: str, operation: str, /, **params: Any) -> Step:
    return Step(what, service, operation, params)


async def carry_out(api: AwsApi, plan: Callable[[], Awaitable[Plan]], progress: Progress) -> None:
    """Returns when the plan is empty. No step is taken twice, since AWS may not show at once what it has done.

    Raises ClusterError and AwsError."""
    taken: set[str] = set()
    moved = told = time.monotonic()
    while stage := await _first_stage(plan):
        due, refusal = [step for step in stage if step.service and step.what not in taken], ""
        for step in due:
            if refusal := await _take(api, step):
                break
            taken.add(step.what)
            progress.say(f"  * {step.what}")
            moved = told = time.monotonic()
        if due and not refusal:
            continue
        now, waits_for = time.monotonic(), refusal or stage[0].what
        if now - moved > PATIENCE_SECONDS:
            raise ClusterError(f"after {PATIENCE_SECONDS / 60:.0f} minutes it still waits: {waits_for}")
        if now - told > REMINDER:
            progress.say(f"  . waiting: {waits_for} ({now - moved:.0f} s)")
            told = now
        await asyncio.sleep(PAUSE_SECONDS)


async def _first_stage(plan: Callable[[], Awaitable[Plan]]) -> list[Step]:
    """AWS may list a thing and then not know it, just after it was made or removed. That is waited out."""
    try:
        return next(filter(None, await plan()), [])
    except AwsError as error:
        if not _may_pass(error):
            raise
        return [Step(str(error))]


def _may_pass(error: AwsError) -> bool:
    return error.status >= 500 or any(word in str(error) for word in PASSING)


async def _take(api: AwsApi, step: Step) -> str:
    """Returns a refusal that may pass; empty where the step is done. Raises ClusterError for any other."""
    try:
        await api.call(step.service, step.operation, **step.params or {})
    except AwsError as error:
        if not _may_pass(error):
            raise ClusterError(f"{step.what}: {error}") from None
        return f"{step.what}: {error}"
    return ""
