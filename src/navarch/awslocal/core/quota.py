"""EC2's quota of instances. moto has none, and groups, fleets and spot requests all start theirs through one method."""

from __future__ import annotations

from typing import Any

from moto.ec2.exceptions import EC2ClientError
from moto.ec2.models import EC2Backend
from moto.ec2.models.instances import InstanceBackend

from navarch.awslocal import limits


def impose() -> None:
    EC2Backend.run_instances = _run_instances


def lift() -> None:
    del EC2Backend.run_instances


def _run_instances(self: Any, image_id: str, count: int, *more: Any, **named: Any) -> Any:
    instances = (each for reservation in self.reservations.values() for each in reservation.instances)
    if count + sum(each.state != "terminated" for each in instances) > limits.MAX_INSTANCES:
        raise EC2ClientError(
            "InstanceLimitExceeded", f"A region of the box has at most {limits.MAX_INSTANCES} instances."
        )
    return InstanceBackend.run_instances(self, image_id, count, *more, **named)
