"""Operations of `elbv2` in which moto differs from AWS in a way that controllers and the `aws` command meet."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, TypeVar

from navarch.awslocal.elb.model import ENCRYPTED, WEB, weights
from navarch.awslocal.elb.reading import backend, link_groups
from navarch.awslocal.interface import Box, Call, Operation
from navarch.cloud.aws.api import AwsError
from navarch.cloud.aws.tags import as_dict
from navarch.machinery.names import parse_ip
from navarch.machinery.types import Obj

T = TypeVar("T")
SERVICE = "elbv2"
MAX_TAGS = 50


class Mended:
    def __init__(self, box: Box) -> None:
        self._box = box

    def operations(self) -> dict[str, Operation]:
        return {
            "AddTags": self._add_tags,
            "CreateListener": self._create_listener,
            "CreateTargetGroup": self._create_group,
            "DeleteLoadBalancer": self._delete_balancer,
            "DeregisterTargets": self._deregister,
            "DescribeTargetGroups": self._describe_groups,
            "ModifyListener": self._modify_listener,
            "ModifyTargetGroup": self._modify_group,
            "RegisterTargets": self._register,
            "SetRulePriorities": self._set_priorities,
        }

    async def _read(self, call: Call, function: Callable[[Any], T]) -> T:
        return await self._box.in_moto(lambda: function(backend(SERVICE, call.region)))

    async def _write(self, call: Call, function: Callable[[Any], T]) -> T:
        return await self._box.in_moto(lambda: function(backend(SERVICE, call.region)), SERVICE)

    async def _ask(self, call: Call, operation: str, **params: Any) -> Obj:
        return await self._box.api_in(call.region).call(SERVICE, operation, **params)

    async def same_balancer(self, call: Call) -> Obj | None:
        """Returns the answer to a CreateLoadBalancer that was made before. moto would make a second one of that name."""
        name, given = call.params["Name"], call.params
        if not await self._read(call, lambda kept: name in [each.name for each in kept.load_balancers.values()]):
            return None
        answer = await self._ask(call, "describe_load_balancers", Names=[name])
        (found,) = answer["LoadBalancers"]
        if (found["Type"], found["Scheme"]) != (given.get("Type", "application"), given["Scheme"]):
            message = f"A load balancer with the same name '{name}' exists, but with different settings"
            raise AwsError("DuplicateLoadBalancerName", message)
        return answer

    async def _delete_balancer(self, call: Call) -> Obj:
        arn = call.params["LoadBalancerArn"]
        found = await self._read(call, lambda kept: kept.load_balancers.get(arn))
        if found and found.attrs.get("deletion_protection.enabled") == "true":
            message = f"Load balancer '{arn}' cannot be deleted because deletion protection is enabled"
            raise AwsError("OperationNotPermitted", message)
        return await self._box.forward(call)

    async def _create_listener(self, call: Call) -> Obj:
        """A port has one listener. Asking for the same again is no error."""
        given = call.params
        listeners = await self._ask(call, "describe_listeners", LoadBalancerArn=given["LoadBalancerArn"])
        for each in listeners["Listeners"]:
            if each.get("Port") == given.get("Port"):
                actions = [[(one["Type"], weights(one)) for one in it["DefaultActions"]] for it in (each, given)]
                if each.get("Protocol") != given.get("Protocol") or actions[0] != actions[1]:
                    raise AwsError("DuplicateListener", "A listener already exists on this port for this load balancer")
                return {"Listeners": [each]}
        if given.get("Protocol") in ENCRYPTED and not given.get("Certificates"):
            raise AwsError("ValidationError", f"A certificate must be specified for {given['Protocol']} listeners")
        return await self._box.forward(call)

    async def _modify_listener(self, call: Call) -> Obj:
        """moto knows no TLS and UDP here, and forgets the certificates for SNI when the default one changes."""
        arn = call.params["ListenerArn"]
        (before,) = (await self._ask(call, "describe_listeners", ListenerArns=[arn]))["Listeners"]
        protocol = call.params.pop("Protocol", before.get("Protocol"))
        default = [each["CertificateArn"] for each in call.params.pop("Certificates", [])[:1]]
        if protocol not in (WEB if before.get("Protocol") in WEB else ("TCP", "TLS", "UDP", "TCP_UDP")):
            raise AwsError("UnsupportedProtocol", f"Protocol {protocol} is not supported")
        if protocol in ENCRYPTED and not (default or before.get("Certificates")):
            raise AwsError("ValidationError", f"A certificate must be specified for {protocol} listeners")
        if default and not await self._read(call, lambda kept: kept._certificate_exists(default[0])):
            raise AwsError("CertificateNotFound", f"Certificate '{default[0]}' not found")
        await self._box.forward(call)

        def change(kept: Any) -> None:
            for listener in kept.describe_listeners(None, [arn]):
                certificates = [*(default or listener.certificates[:1]), *listener.certificates[1:]]
                listener.protocol = protocol
                listener.certificates = certificates if protocol in ENCRYPTED else []
                listener.certificate = next(iter(listener.certificates), None)

        await self._write(call, change)
        return await self._ask(call, "describe_listeners", ListenerArns=[arn])

    async def _set_priorities(self, call: Call) -> Obj:
        """Rules may swap their priorities."""
        wanted = {each["RuleArn"]: each["Priority"] for each in call.params["RulePriorities"]}
        await self._ask(call, "describe_rules", RuleArns=list(wanted))

        def change(kept: Any) -> None:
            rules = kept.describe_rules(None, list(wanted))
            if any(rule.is_default for rule in rules):
                raise AwsError("OperationNotPermitted", "The priority of the default rule cannot be set")
            for listener in {rule.listener_arn for rule in rules}:
                taken = [wanted.get(each.arn, each.priority) for each in kept.describe_rules(listener, None)]
                if len(set(taken)) < len(taken):
                    raise AwsError("PriorityInUse", "One or more priorities are already in use")
            for rule in rules:
                rule.priority = wanted[rule.arn]

        await self._write(call, change)
        return await self._ask(call, "describe_rules", RuleArns=list(wanted))

    async def _create_group(self, call: Call) -> Obj:
        """Asking for the same again is no error, and a Network Load Balancer takes redirects for health."""
        given = call.params
        if given.get("HealthCheckProtocol") in WEB and given.get("Protocol") not in WEB:
            given.setdefault("Matcher", {"HttpCode": "200-399"})
        try:
            return await self._box.forward(call)
        except AwsError as error:
            if error.code != "DuplicateTargetGroupName":
                raise
            answer = await self._ask(call, "describe_target_groups", Names=[given["Name"]])
            (found,) = answer["TargetGroups"]
            if any(found.get(key) != given[key] for key in ("Protocol", "Port", "VpcId", "TargetType") if key in given):
                raise
            return answer

    async def _modify_group(self, call: Call) -> Obj:
        """moto keeps no new matcher for the group of a Network Load Balancer."""
        arn, matcher = call.params["TargetGroupArn"], call.params.get("Matcher")
        await self._box.forward(call)
        if matcher:
            await self._write(call, lambda kept: setattr(_group(kept, arn), "matcher", matcher))
        return await self._ask(call, "describe_target_groups", TargetGroupArns=[arn])

    async def _describe_groups(self, call: Call) -> Obj:
        await self._read(call, link_groups)
        try:
            return await self._box.forward(call)
        except AwsError as error:
            if error.code == "TargetGroupNotFound" and "LoadBalancerArn" in call.params:
                return {"TargetGroups": []}
            raise

    async def _register(self, call: Call) -> Obj:
        """A target may be there with several ports. moto has room for one under its id; the others get keys of their own."""

        def change(kept: Any) -> Obj:
            group = _group(kept, call.params["TargetGroupArn"])
            targets = [{"Id": each["Id"], "Port": each.get("Port", group.port)} for each in call.params["Targets"]]
            for target in targets:
                _check_target(group, target["Id"], target["Port"])
            for target in targets:
                if target not in group.targets.values():
                    name = target["Id"]
                    group.targets[f"{name}:{target['Port']}" if name in group.targets else name] = target
            return {}

        return await self._write(call, change)

    async def _deregister(self, call: Call) -> Obj:
        """A target that is not registered is no error."""

        def change(kept: Any) -> Obj:
            group = _group(kept, call.params["TargetGroupArn"])
            gone = [{"Id": each["Id"], "Port": each.get("Port", group.port)} for each in call.params["Targets"]]
            group.targets = {key: target for key, target in group.targets.items() if target not in gone}
            return {}

        return await self._write(call, change)

    async def _add_tags(self, call: Call) -> Obj:
        """moto stops at ten."""
        arns, tags = call.params["ResourceArns"], call.params["Tags"]
        await self._ask(call, "remove_tags", ResourceArns=arns, TagKeys=["aws:none"])  # says what is not there

        def change(kept: Any) -> Obj:
            for old in kept.describe_tags(arns).values():
                if len(old | as_dict(tags)) > MAX_TAGS:
                    raise AwsError("TooManyTags", "The quota for the number of tags of a resource has been reached")
            for arn in arns:
                kept.tagging_service.tag_resource(arn, tags)
            return {}

        return await self._write(call, change)


def _group(kept: Any, arn: str) -> Any:
    if arn not in kept.target_groups:
        raise AwsError("TargetGroupNotFound", f"Target groups '{arn}' not found")
    return kept.target_groups[arn]


def _check_target(group: Any, name: str, port: int | None) -> None:
    if port is not None and not 0 < port < 65536:
        raise AwsError("ValidationError", f"The port '{port}' must be between 1 and 65535")
    if group.target_type == "ip" and not parse_ip(name):
        raise AwsError("ValidationError", f"The IP address '{name}' is not a valid IP address")
    if group.target_type == "instance":
        instance = group.ec2_backend.get_instance_by_id(name)
        if not instance or instance.state != "running":
            message = f"The following targets are not in a running state and cannot be registered: '{name}'"
            raise AwsError("InvalidTarget", message)
