"""Names an image where Canonical's public parameter is asked for Ubuntu 24.04, which moto does not know.

As every image of the box, it is only a description: nothing boots from it.
"""

from __future__ import annotations

from collections.abc import Mapping
from functools import partial
from typing import Any

from navarch.awslocal.interface import ACCOUNT, Call, Operation, Part
from navarch.cluster.aws.account.choices import ARCHITECTURES, UBUNTU
from navarch.machinery.types import Obj

PARAMETERS = {UBUNTU.format(word): architecture for architecture, word in ARCHITECTURES.items()}
CANONICAL = "099720109477"


class Images(Part):
    def operations(self) -> Mapping[tuple[str, str], Operation]:
        return {("ssm", "GetParameter"): self._get}

    async def _get(self, call: Call) -> Obj:
        if (name := call.params["Name"]) not in PARAMETERS:
            return await self.box.forward(call)
        id = await self.box.in_moto(partial(_image, call.region, PARAMETERS[name]), "ec2")
        return {"Parameter": {"Name": name, "Type": "String", "Value": id, "Version": 1, "DataType": "aws:ec2:image"}}


def _image(region: str, architecture: str) -> str:
    """Returns the image's ID, and makes it if the region lacks it. It runs on moto's thread."""
    from moto.ec2.models import ec2_backends
    from moto.ec2.models.amis import Ami

    ec2: Any = ec2_backends[ACCOUNT][region]
    id = f"ami-{architecture.encode().hex():0>17}"
    if id not in ec2.amis:
        name = f"ubuntu-noble-24.04-{ARCHITECTURES[architecture]}-server"
        ec2.amis[id] = Ami(
            ec2, id, name=name, owner_id=CANONICAL, public=True, architecture=architecture, region_name=f"{region}a"
        )
    return id
