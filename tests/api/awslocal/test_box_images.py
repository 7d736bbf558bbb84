"""The box names an image of Ubuntu, so that `navarch aws create` needs no --image there."""

from __future__ import annotations

from tests.support.aws import running_box

from navarch.cluster.aws.account import procedure
from navarch.cluster.aws.account.settings import NodeGroup
from navarch.cluster.aws.account.wheel import Wheel

WHEEL = Wheel(f"wheels/{'0' * 64}/navarch.whl", b"wheel")


async def test_a_cluster_is_planned_without_an_image_and_other_parameters_are_as_they_were() -> None:
    async with running_box() as box:
        api, place = box.admin, await procedure.locate(box.admin, "shop")
        usual = await procedure.settings_for(api, place, {}, WHEEL)
        on_arm = {"instance_type": "t4g.medium", "node_groups": (NodeGroup(instance_type="t4g.medium"),)}
        assert (await procedure.settings_for(api, place, on_arm, WHEEL)).image != usual.image
        plan = await procedure.plan_making(api, place, usual, WHEEL)
        assert "run_instances" in {step.operation for stage in plan for step in stage}

        await api.call("ssm", "put_parameter", Name="own", Value="a", Type="SecureString")
        assert (await api.call("ssm", "get_parameter", Name="own", WithDecryption=True))["Parameter"]["Value"] == "a"
