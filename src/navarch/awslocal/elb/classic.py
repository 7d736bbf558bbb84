"""Operations of `elb`, the classic load balancers, in which moto differs from AWS."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from navarch.awslocal.elb.reading import backend, instance_protocol
from navarch.awslocal.interface import Box, Call, Operation
from navarch.cloud.aws.api import AwsError
from navarch.machinery.types import Obj

SERVICE = "elb"


def not_found(name: str) -> AwsError:
    return AwsError("LoadBalancerNotFound", f"There is no ACTIVE Load Balancer named '{name}'")


class Classic:
    def __init__(self, box: Box) -> None:
        self._box = box

    def operations(self) -> dict[str, Operation]:
        return {
            "CreateLoadBalancerListeners": self._create_listeners,
            "DeleteLoadBalancerListeners": self._delete_listeners,
            "DeregisterInstancesFromLoadBalancer": self._set_instances,
            "DescribeLoadBalancers": self._describe,
            "RegisterInstancesWithLoadBalancer": self._set_instances,
        }

    async def _change(self, call: Call, function: Callable[[Any], Obj | None]) -> Obj:
        def change() -> Obj:
            name = call.params["LoadBalancerName"]
            if not (balancer := backend(SERVICE, call.region).get_load_balancer(name)):
                raise not_found(name)
            return function(balancer) or {}

        return await self._box.in_moto(change, SERVICE)

    async def complete(self, call: Call) -> None:
        """Does what moto has left out of a CreateLoadBalancer. The security group that AWS makes by itself lets clients in."""
        await self._note_listeners(call)
        if not call.params.get("SecurityGroups"):
            (group,) = (await self._change(call, lambda balancer: {"ids": balancer.security_groups}))["ids"]
            ports = {each["LoadBalancerPort"] for each in call.params["Listeners"]}
            everybody = {"IpProtocol": "tcp", "IpRanges": [{"CidrIp": "0.0.0.0/0"}]}
            permissions = [{**everybody, "FromPort": port, "ToPort": port} for port in ports]
            api = self._box.api_in(call.region)
            await api.call("ec2", "authorize_security_group_ingress", GroupId=group, IpPermissions=permissions)

    async def _create_listeners(self, call: Call) -> Obj:
        await self._box.forward(call)
        return await self._note_listeners(call)

    async def _note_listeners(self, call: Call) -> Obj:
        """moto forgets InstanceProtocol, and takes policies only for the ports that a load balancer began with."""
        from_call = {each["LoadBalancerPort"]: each.get("InstanceProtocol", "") for each in call.params["Listeners"]}

        def note(balancer: Any) -> None:
            from moto.elb.models import FakeBackend

            for each in balancer.listeners:
                if each.load_balancer_port in from_call:
                    each.backend_protocol = from_call[each.load_balancer_port].upper()
                if each.instance_port not in [one.instance_port for one in balancer.backends]:
                    balancer.backends.append(FakeBackend(each.instance_port))

        return await self._change(call, note)

    async def _delete_listeners(self, call: Call) -> Obj:
        def delete(balancer: Any) -> None:
            ports = call.params["LoadBalancerPorts"]
            balancer.listeners = [each for each in balancer.listeners if each.load_balancer_port not in ports]

        return await self._change(call, delete)

    async def _set_instances(self, call: Call) -> Obj:
        """An instance is there once, and the answer lists all."""
        named = [each["InstanceId"] for each in call.params["Instances"]]

        def change(balancer: Any) -> Obj:
            kept = [each for each in balancer.instance_sparse_ids if each not in named]
            if call.operation.startswith("Register"):
                if not all(map(backend("ec2", call.region).get_instance_by_id, named)):
                    raise AwsError("InvalidInstance", "The requested instance was not found")
                kept += dict.fromkeys(named)
            balancer.instance_sparse_ids = kept
            return {"Instances": balancer.instances}

        return await self._change(call, change)

    async def _describe(self, call: Call) -> Obj:
        answer = await self._box.forward(call)

        def protocols() -> dict[tuple[str, int], str]:
            balancers = backend(SERVICE, call.region).load_balancers.values()
            return {
                (b.name, each.load_balancer_port): instance_protocol(each) for b in balancers for each in b.listeners
            }

        found = await self._box.in_moto(protocols)
        for balancer in answer["LoadBalancerDescriptions"]:
            for listener in (each["Listener"] for each in balancer["ListenerDescriptions"]):
                key = balancer["LoadBalancerName"], listener["LoadBalancerPort"]
                listener["InstanceProtocol"] = found.get(key, listener["InstanceProtocol"])
        return answer
