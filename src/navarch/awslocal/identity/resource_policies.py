"""The policies of buckets, queues, secrets, repositories and tables. Source: the IAM user guide, "Policy evaluation logic".

Everything here runs on moto's thread.
"""

from __future__ import annotations

import importlib
from collections.abc import Callable, Iterable
from typing import Any

from navarch.awslocal.identity.policy import Question, Verdict, doubt, evaluate
from navarch.awslocal.identity.principals import THE_ACCOUNT, Principal
from navarch.awslocal.interface import ACCOUNT
from navarch.cluster.aws.box import ADMINISTRATOR

ROOT = f"arn:aws:iam::{ACCOUNT}:user/{ADMINISTRATOR}"
UNLOCKING = {
    *("s3:DeleteBucketPolicy", "sqs:SetQueueAttributes", "ecr:DeleteRepositoryPolicy"),
    *("secretsmanager:DeleteResourcePolicy", "dynamodb:DeleteResourcePolicy"),
}
"""The box has no root user to take away a policy that locks everybody out, so its administrator may."""
KEPT: dict[str, Callable[[Any], Iterable[tuple[str, Any]]]] = {
    "s3": lambda s3: ((name, each.policy) for name, each in s3.buckets.items()),
    "sqs": lambda sqs: ((name, _of_queue(each)) for name, each in sqs.queues.items()),
    "ecr": lambda ecr: ((name, each.policy) for name, each in ecr.repositories.items()),
    "secretsmanager": lambda secrets: (
        (HOLDER["secretsmanager"](each.arn.split(":", 5)[5]), getattr(each, "source", each).policy)
        for each in secrets.secrets.values()
    ),
    "dynamodb": lambda db: (
        (arn.rpartition("/")[2], each.policy_doc)
        for arn, each in db.resource_policies.items()
        if arn.rpartition("/")[2] in db.tables
    ),
}
"""Reads names and policies from a backend of moto. A secret's replica has the policy of its source."""
HOLDER: dict[str, Callable[[str], str]] = {
    "s3": lambda rest: rest.partition("/")[0],
    "sqs": lambda rest: rest,
    "ecr": lambda rest: rest.removeprefix("repository/"),
    "secretsmanager": lambda rest: rest.removeprefix("secret:").rpartition("-")[0],
    "dynamodb": lambda rest: rest.removeprefix("table/").partition("/")[0],
}
"""Finds, in the last part of an ARN, the name of what has the policy."""


def refusal(caller: Principal, question: Question, region: str) -> str:
    """Returns why the caller may not, by their own policies and the resource's; "" where they may."""
    is_root = caller.arn == ROOT and question.action in UNLOCKING
    documents = [] if is_root else _documents(question, region)
    if not documents:
        return caller.refusal(question)
    full = question._replace(context={**question.context, **caller.context()})
    itself = frozenset({("AWS", caller.caller), ("AWS", "*")})
    own = itself | {("AWS", caller.arn)}
    as_itself, named, in_account = (
        evaluate(documents, full._replace(principals=names)) for names in (itself, own, own | THE_ACCOUNT)
    )
    if Verdict.DENIED in (named, in_account):  # a NotPrincipal that has only the account spares nobody
        remark = doubt(documents, full._replace(principals=own | THE_ACCOUNT))
        return f"with an explicit deny in a resource-based policy{remark}"
    trusted = named is Verdict.ALLOWED and question.resource is not None  # to name the account leaves it to IAM
    return caller.refusal(question, trusted, unbounded=trusted and as_itself is Verdict.ALLOWED)


def _of_queue(queue: Any) -> str | None:
    """Returns a queue's policy. moto keeps any JSON for one, and then fails to read what is no object."""
    try:
        return queue.policy
    except AttributeError:
        return None


def _documents(question: Question, region: str) -> list[str]:
    """Returns the resource's policy; where the resource is not known, that of each which it might be."""
    service, name = question.action.partition(":")[0], None
    if service not in KEPT or question.resource == "*":
        return []
    if question.resource is not None:
        *_, region, _, rest = question.resource.split(":", 5)
        name = HOLDER[service](rest)
    backends = getattr(importlib.import_module(f"moto.{service}.models"), f"{service}_backends")[ACCOUNT]
    place = "aws" if service == "s3" else region
    kept = KEPT[service](backends[place]) if place in backends else ()
    found = (policy for holder, policy in kept if policy and name in (None, holder))
    return [each.decode(errors="replace") if isinstance(each, bytes) else each for each in found]
