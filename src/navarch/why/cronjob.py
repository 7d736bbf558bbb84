"""Explains a CronJob: why it starts no Job, or why its last one failed."""

from __future__ import annotations

from collections.abc import Iterator
from datetime import UTC

from navarch.api.objects import controller_uid, created_at, time_of, uid_of
from navarch.api.schedules import ScheduleError, parse_schedule, parse_zone
from navarch.client.resources import JOBS
from navarch.controllers.cronjob.schedule_times import following
from navarch.machinery.clock import rfc3339
from navarch.machinery.trees import get
from navarch.why import workloads
from navarch.why.engine import Finding
from navarch.why.subject import Checks, Subject
from navarch.why.words import word

LATE_SECONDS = 30
"""A controller that runs has made a Job within this."""


def _creation(cron: Subject) -> Iterator[Finding]:
    """Finds a refusal that is newer than the last Job."""
    if not cron.spec.get("suspend"):
        made = time_of(cron.status.get("lastScheduleTime"))
        yield from workloads.refusals(cron, rfc3339(made + LATE_SECONDS), "its Job")


def _last_job(cron: Subject) -> Iterator[Finding]:
    listed = cron.facts.list(JOBS, cron.namespace, limit=str(workloads.MOST_LISTED))
    jobs = sorted((job for job in listed if controller_uid(job) == uid_of(cron.obj)), key=created_at)
    for job in jobs[:-3:-1]:  # while the newest is at work, the one before it tells
        found = cron.follow(JOBS, job)
        if found is None or found.result == "failed":
            yield found or Finding("ok", f"Job {job['metadata']['name']} is complete")
            return
        yield found._replace(result="ok", remedy="")


def _schedule(cron: Subject) -> Iterator[Finding]:
    text, edit = cron.spec["schedule"], cron.kubectl("edit", " # schedule")
    if cron.spec.get("suspend"):
        remedy = cron.kubectl("patch", """-p '{"spec":{"suspend":false}}'""")
        yield Finding("waiting", f"{cron} is suspended, so it starts no Jobs", remedy)
        return
    try:
        schedule = parse_schedule(text)
        zone = parse_zone(named) if (named := schedule.zone or cron.spec.get("timeZone")) else UTC
    except ScheduleError as error:
        yield Finding("failed", f'{cron} never runs: its schedule "{text}" cannot be read: {error}', edit)
        return
    if (coming := following(schedule, cron.now, zone)) is None:
        yield Finding("failed", f'{cron} never runs: its schedule "{text}" names a day that does not come', edit)
        return
    due = following(schedule, time_of(cron.status.get("lastScheduleTime")) or created_at(cron.obj), zone)
    if due is not None and due < cron.now - LATE_SECONDS:
        yield from _overdue(cron)
    yield Finding("ok", f"its next Job is due at {rfc3339(coming)}")


def _overdue(cron: Subject) -> Iterator[Finding]:
    """Finds what has kept a Job from starting. A time without one proves nothing: the schedule may have been changed since."""
    running, deadline = get(cron.status, "active", 0, "name"), cron.spec.get("startingDeadlineSeconds")
    if running and cron.spec.get("concurrencyPolicy") == "Forbid":
        said = f"{cron} starts no Job while Job {running} is at work, since its concurrencyPolicy is Forbid"
        yield Finding("waiting", said, f"navarch why job/{word(running)} -n {cron.namespace}")
    elif deadline is not None and deadline < 10:
        said = f"{cron} misses its times: its startingDeadlineSeconds of {deadline} is too short"
        yield Finding("failed", said, cron.kubectl("patch", """-p '{"spec":{"startingDeadlineSeconds":60}}'"""))


CHECKS: Checks = {"creation": _creation, "last-job": _last_job, "schedule": _schedule}
