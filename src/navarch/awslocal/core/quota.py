"""EC2's quota of instances. moto has none, and groups, fleets and spot requests all start theirs through one method."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from moto.autoscaling.models import FakeAutoScalingGroup
from moto.ec2.exceptions import EC2ClientError
from moto.ec2.models import EC2Backend
from moto.ec2.models.instances import InstanceBackend

from navarch.awslocal import limits

_RESIZING = {name: getattr(FakeAutoScalingGroup, name) for name in ("update", "set_desired_capacity")}
"""They note a group's new size before they start its instances."""


def impose() -> None:
    EC2Backend.run_instances = _run_instances
    for name, method in _RESIZING.items():
        setattr(FakeAutoScalingGroup, name, _undone_if_refused(method))


def lift() -> None:
    del EC2Backend.run_instances
    for name, method in _RESIZING.items():
        setattr(FakeAutoScalingGroup, name, method)


def _undone_if_refused(method: Callable[..., None]) -> Callable[..., None]:
    def resize(group: Any, *more: Any, **named: Any) -> None:
        before = dict(vars(group))
        try:
            method(group, *more, **named)
        except EC2ClientError:
            vars(group).update(before)
            raise

    return resize


def _run_instances(self: Any, image_id: str, count: int, *more: Any, **named: Any) -> Any:
    instances = (each for reservation in self.reservations.values() for each in reservation.instances)
    if count + sum(each.state != "terminated" for each in instances) > limits.MAX_INSTANCES:
        raise EC2ClientError(
            "InstanceLimitExceeded", f"A region of the box has at most {limits.MAX_INSTANCES} instances."
        )
    return InstanceBackend.run_instances(self, image_id, count, *more, **named)
