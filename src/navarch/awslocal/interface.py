"""The box as its parts see it. A part takes over some of AWS's operations from moto, or acts on what moto keeps."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import Protocol, TypeAlias, TypeVar

from navarch.cloud.aws.api import AwsApi
from navarch.cloud.aws.spec import BOX_ACCOUNT
from navarch.http.messages import Request, Response
from navarch.machinery.clock import World
from navarch.machinery.types import Obj
from navarch.node.layout import MachineLayout

ACCOUNT = BOX_ACCOUNT
T = TypeVar("T")
P = TypeVar("P", bound="Part")


@dataclass(slots=True)
class Call:
    """One request to AWS's API."""

    service: str
    """As boto3 names it: `elbv2`."""
    operation: str
    """As AWS names it: `DescribeTargetHealth`."""
    region: str
    params: Obj
    """Named and typed as in boto3, but as they were sent: what boto3 encodes by itself, such as UserData, stays encoded."""
    request: Request
    caller: str = ""
    """The ARN of who has signed it, once it is admitted."""
    signer: object = None
    """The gate's note of who that is, so that a signature is checked once."""


Operation: TypeAlias = Callable[[Call], Awaitable[Obj]]
"""Returns the answer as boto3 would show it, or raises AwsError."""


class Box(Protocol):
    folder: Path
    """For data that is kept with the cluster. Each part has a folder of its own below it."""
    place: MachineLayout | None
    """The cluster that the box came with; None where there is none, as in tests without root."""
    endpoint: str
    """The box's URL, for this machine, its nodes and their pods."""
    world: World
    api: AwsApi
    """moto's own answers in the box's default region, with all rights, past all parts."""

    def api_in(self, region: str) -> AwsApi:
        """Returns the same for another region."""
        ...

    @property
    def regions(self) -> set[str]:
        """The regions in which anything was ever written."""
        ...

    async def forward(self, call: Call) -> Obj:
        """Returns moto's own answer to a call, with its `params` as they are now. Raises AwsError."""
        ...

    async def in_moto(self, function: Callable[[], T], *changes: str) -> T:
        """Calls a function that touches moto's backends, on their thread. `changes` are the services that it writes to."""
        ...

    def arn_of(self, call: Call) -> str | None:
        """Returns the first answer of a part's `arn_of`."""
        ...

    def changes(self, *services: str) -> asyncio.Event:
        """Returns an event that is set now, and after each write to one of the services. Its user clears it."""
        ...

    def part(self, kind: type[P]) -> P: ...


class Part:
    """A part overrides what it needs. It loads nothing of moto, and costs nothing, before its services are used."""

    def __init__(self, box: Box) -> None:
        self.box = box

    def operations(self) -> Mapping[tuple[str, str], Operation]:
        """Returns the operations that it answers in moto's place, by service and name."""
        return {}

    async def screen(self, call: Call) -> None:
        """Is asked before the request is read, which can cost much: `operation` and `params` are empty. Raises AwsError."""

    def arn_of(self, call: Call) -> str | None:
        """Returns the ARN of what a call is about, where the part keeps it and the parameters do not tell all of it."""
        return None

    async def admit(self, call: Call) -> None:
        """Is asked before any call is answered. Raises AwsError to refuse it."""

    def serve(self, request: Request) -> Response | Awaitable[Response] | None:
        """Answers a request that is no call to AWS's API, such as one to a registry; None where it is not this part's."""
        return None

    async def run(self) -> None:
        """Works in the background until it is cancelled. It starts again when it fails."""

    def remove(self, keep_data: bool) -> None:
        """Takes off the machine what it has left there. Called by `navarch down`, when the box has ended: there is no moto.

        `down` holds the machine's lock (`state.locked`) meanwhile."""
