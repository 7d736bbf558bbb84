"""Keeps moto from what it must not do in the box: to wait, to work on other threads, to send requests, and to make things without end."""

from __future__ import annotations

import asyncio
from collections.abc import Mapping
from contextlib import suppress

from navarch.awslocal.interface import Call, Operation, Part
from navarch.cloud.aws.api import AwsError
from navarch.machinery.types import Obj

MAX_WAIT_SECONDS = 20
LOOK_SECONDS = 0.5
"""A message also appears without a write, when its delay or its visibility timeout ends."""
MAX_OBJECT_BYTES = 1 << 30
"""moto joins the parts of an object in memory."""
LEFT_OUT = {("dynamodb", "ExportTableToPointInTime"), ("dynamodb", "ImportTable"), ("ecr", "StartImageScan")}
MAX_INSTANCES = 500
"""Of a region. Each write to EC2 keeps them all."""
COUNTS: dict[str, dict[str, str]] = {
    "ec2": {
        **dict.fromkeys(("TargetCapacity", "TotalTargetCapacity"), "InstanceLimitExceeded"),
        **dict.fromkeys(("OnDemandTargetCapacity", "SpotTargetCapacity"), "InstanceLimitExceeded"),
        **dict.fromkeys(("SecondaryPrivateIpAddressCount", "Ipv6AddressCount"), "PrivateIpAddressLimitExceeded"),
        "Quantity": "HostLimitExceeded",
    },
    "autoscaling": dict.fromkeys(("MinSize", "DesiredCapacity"), "LimitExceeded"),
}
"""Parameters that moto counts up to, or notes, before it meets the quota; and the error for too many."""


def judge_counts(value: object, codes: Mapping[str, str], name: str = "") -> None:
    """Raises AwsError where a parameter, at any depth, asks for more than a region can have."""
    if isinstance(value, dict):
        for key, each in value.items():
            judge_counts(each, codes, key)
    elif isinstance(value, list):
        for each in value:
            judge_counts(each, codes, name)
    elif name in codes and isinstance(value, int) and value > MAX_INSTANCES:
        raise AwsError(codes[name], f"In the box, {name} may be at most {MAX_INSTANCES}.")
    elif name == "WeightedCapacity" and isinstance(value, float) and not value >= 1 / MAX_INSTANCES:
        raise AwsError("InvalidParameterValue", f"In the box, {name} must be at least {1 / MAX_INSTANCES}.")


class Limits(Part):
    def operations(self) -> Mapping[tuple[str, str], Operation]:
        return {("sqs", "ReceiveMessage"): self._receive}

    async def admit(self, call: Call) -> None:
        what = call.service, call.operation
        if what in LEFT_OUT:
            raise AwsError("NotImplemented", f"The box does not have {call.operation} of {call.service}.", 501)
        if call.service in COUNTS:
            judge_counts(call.params, COUNTS[call.service])
        if what == ("sns", "Subscribe") and call.params.get("Protocol") != "sqs":
            raise AwsError("NotImplemented", "In the box, topics deliver to queues only: Protocol must be sqs.", 501)
        if what == ("s3", "CompleteMultipartUpload") and await self._uploaded(call) > MAX_OBJECT_BYTES:
            raise AwsError("EntityTooLarge", f"In the box, an object may have {MAX_OBJECT_BYTES} bytes.")

    async def _uploaded(self, call: Call) -> int:
        upload = {name: call.params[name] for name in ("Bucket", "Key", "UploadId")}
        listed = await self.box.api.call("s3", "list_parts", MaxParts=10000, **upload)
        return sum(part["Size"] for part in listed.get("Parts", ()))

    async def _receive(self, call: Call) -> Obj:
        """Waits here for a message: on moto's thread, nobody could send one meanwhile."""
        seconds = call.params.get("WaitTimeSeconds")
        if seconds is None:
            name, api = "ReceiveMessageWaitTimeSeconds", self.box.api_in(call.region)
            found = await api.call(
                "sqs", "get_queue_attributes", QueueUrl=call.params["QueueUrl"], AttributeNames=[name]
            )
            seconds = int(found.get("Attributes", {}).get(name, 0))
        if not 0 <= seconds <= MAX_WAIT_SECONDS:
            raise AwsError("InvalidParameterValue", f"WaitTimeSeconds must be from 0 to {MAX_WAIT_SECONDS}.")
        call.params["WaitTimeSeconds"] = 0
        end, changed = self.box.world.monotonic() + seconds, self.box.changes("sqs")
        while True:
            changed.clear()
            answer = await self.box.forward(call)
            left = end - self.box.world.monotonic()
            if answer.get("Messages") or left <= 0:
                return answer
            with suppress(TimeoutError):
                await asyncio.wait_for(changed.wait(), min(left, LOOK_SECONDS))
