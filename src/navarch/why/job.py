"""Explains a Job: by the pod that failed last, or by the limit that ended it."""

from __future__ import annotations

from collections.abc import Iterator

from navarch.api.objects import condition_of, created_at, is_active, phase_of
from navarch.client.resources import PODS
from navarch.machinery.types import Obj
from navarch.why import workloads
from navarch.why.engine import Finding
from navarch.why.mending import remake
from navarch.why.subject import Checks, Subject, brief


def _holds(job: Subject, *kinds: str) -> Obj | None:
    found = (condition_of(job.status, kind) for kind in kinds)
    return next((each for each in found if each and each["status"] == "True"), None)


def _failure(job: Subject) -> Obj | None:
    return _holds(job, "Failed", "FailureTarget")


def _deadline(job: Subject) -> Iterator[Finding]:
    if (_failure(job) or {}).get("reason") == "DeadlineExceeded":
        said = f"{job} has failed: it was not done within its activeDeadlineSeconds of {job.spec.get('activeDeadlineSeconds')}"
        yield Finding("failed", said, remake(job.obj, "raise activeDeadlineSeconds"))


def _creation(job: Subject) -> Iterator[Finding]:
    goes_on = not (_failure(job) or _holds(job, "Complete", "SuccessCriteriaMet") or job.spec.get("suspend"))
    if goes_on and not job.status.get("active"):
        yield from workloads.refusals(job, workloads.newest(workloads.owned(job)))


def _progress(job: Subject) -> Iterator[Finding]:
    done = f"{job.status.get('succeeded', 0)} of {job.spec.get('completions') or 1} done"
    if _holds(job, "Complete"):
        yield Finding("ok", f"{job} is complete")
    elif _failure(job):
        return
    elif job.spec.get("suspend"):
        yield Finding("waiting", f"{job} is suspended", job.kubectl("patch", """-p '{"spec":{"suspend":false}}'"""))
    else:
        remedy = job.kubectl("logs", "--follow") if job.status.get("ready") else job.kubectl("get", "--watch")
        yield Finding("waiting", f"{job} is on its way: {done}, {job.status.get('active', 0)} at work", remedy)


def _pods(job: Subject) -> Iterator[Finding]:
    """Looks into the active pods, and into the last that failed unless one has succeeded since."""
    if _holds(job, "Complete", "SuccessCriteriaMet") or job.spec.get("suspend"):
        return
    pods = sorted(workloads.owned(job), key=created_at)
    yield from workloads.failing(job, [pod for pod in pods if is_active(pod)])
    ended = [pod for pod in pods if phase_of(pod) in (("Failed",) if _failure(job) else ("Failed", "Succeeded"))]
    if ended and (found := job.follow(PODS, ended[-1])) and found.result == "failed":
        yield found


def _limits(job: Subject) -> Iterator[Finding]:
    failure = _failure(job) or {}
    if failure.get("reason") == "BackoffLimitExceeded":
        said = f"{job} has given up: it failed more often than its backoffLimit of {job.spec.get('backoffLimit')}"
        kept = job.spec["template"]["spec"].get("restartPolicy") == "Never"
        remedy = job.kubectl("describe") if kept else remake(job.obj, "to keep its logs, set restartPolicy: Never")
        yield Finding("failed", said, remedy)
    elif failure and failure.get("reason") != "DeadlineExceeded":
        yield Finding("failed", f"{job} has failed: {brief(failure.get('message'))}", job.kubectl("describe"))


CHECKS: Checks = {"deadline": _deadline, "creation": _creation, "progress": _progress, "pods": _pods, "limits": _limits}
