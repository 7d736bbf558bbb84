"""Real connections through the load balancers of a box, on loopback."""

from __future__ import annotations

import asyncio
import json
import socket
import ssl
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import AsyncExitStack, suppress
from ipaddress import IPv4Network
from pathlib import Path
from typing import Any

import pytest
from tests.support.aws import running_box

from navarch.awslocal.elb.part import LoadBalancers
from navarch.awslocal.elb.reading import backend
from navarch.cloud.aws.api import AwsApi, AwsError
from navarch.dns import box_names
from navarch.machinery.types import Obj

PORT = 28080
"""Every load balancer has an address of its own, so all can have the same port."""
TRUSTING = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
TRUSTING.check_hostname, TRUSTING.verify_mode = False, ssl.CERT_NONE
Reader, Writer = asyncio.StreamReader, asyncio.StreamWriter


class Account:
    def __init__(self, api: AwsApi, part: LoadBalancers, subnets: list[Obj], stack: AsyncExitStack) -> None:
        self.api, self.part, self._stack = api, part, stack
        self.subnets, self.vpc = [each["SubnetId"] for each in subnets[:2]], subnets[0]["VpcId"]

    async def call(self, operation: str, service: str = "elbv2", **params: Any) -> Obj:
        answer = await self.api.call(service, operation, **params)
        await self.part.settle()
        return answer

    async def server(self, serve: Callable[[Reader, Writer], Awaitable[None]]) -> int:
        async def handle(reader: Reader, writer: Writer) -> None:
            with suppress(OSError, EOFError):
                await serve(reader, writer)
            writer.close()

        server = await asyncio.start_server(handle, "127.0.0.1", 0)
        self._stack.callback(server.close)
        return server.sockets[0].getsockname()[1]

    async def group(self, name: str, protocol: str, *ports: int, address: str = "127.0.0.1", **more: Any) -> str:
        given = {"Name": name, "Protocol": protocol, "Port": 80, "VpcId": self.vpc, "TargetType": "ip"}
        arn = (await self.call("create_target_group", **given, **more))["TargetGroups"][0]["TargetGroupArn"]
        if ports:
            await self.call("register_targets", TargetGroupArn=arn, Targets=[{"Id": address, "Port": p} for p in ports])
        return arn

    async def balancer(self, name: str, kind: str, protocol: str, group: str, **more: Any) -> tuple[str, Obj]:
        """Returns its address, and its listener."""
        (made,) = (await self.call("create_load_balancer", Name=name, Type=kind, Subnets=self.subnets))["LoadBalancers"]
        given = {"LoadBalancerArn": made["LoadBalancerArn"], "Protocol": protocol, "Port": PORT}
        (listener,) = (await self.call("create_listener", DefaultActions=[to(group)], **given, **more))["Listeners"]
        address = box_names.address_of(made["DNSName"])
        assert f"{address} {made['DNSName']} " in self.part.machine.hosts.read_text()
        return address, listener

    async def health(self, group: str) -> dict[int, str]:
        """Returns the reason, or else the state, of each port, once no check is the first any more."""
        async with asyncio.timeout(60):
            while True:
                found = (await self.call("describe_target_health", TargetGroupArn=group))["TargetHealthDescriptions"]
                if all(each["TargetHealth"]["State"] != "initial" for each in found):
                    return {each["Target"]["Port"]: [*each["TargetHealth"].values()][:2][-1] for each in found}
                await asyncio.sleep(0.1)

    async def certificate(self, name: str) -> Obj:
        return {"CertificateArn": (await self.call("request_certificate", "acm", DomainName=name))["CertificateArn"]}


@pytest.fixture
async def account() -> AsyncIterator[Account]:
    async with running_box() as box, AsyncExitStack() as stack:
        subnets = (await box.api.call("ec2", "describe_subnets"))["Subnets"]
        yield Account(box.admin, box.part(LoadBalancers), subnets, stack)


def to(group: str) -> Obj:
    return {"Type": "forward", "TargetGroupArn": group}


async def echo(reader: Reader, writer: Writer) -> None:
    while data := await reader.read(1 << 16):
        writer.write(data)
        await writer.drain()


def web(status: int) -> Callable[[Reader, Writer], Awaitable[None]]:
    """A server that answers with the request as it came."""

    async def serve(reader: Reader, writer: Writer) -> None:
        head = await reader.readuntil(b"\r\n\r\n")
        if b"websocket" in head:
            writer.write(b"HTTP/1.1 101 Switching Protocols\r\nUpgrade: websocket\r\nConnection: upgrade\r\n\r\n")
            await echo(reader, writer)
        elif b"/silent" in head:
            await reader.read()
        elif b"/garbage" not in head:
            writer.write(b"HTTP/1.1 %d So\r\nSet-Cookie: a=1\r\nSet-Cookie: b=2\r\n\r\n%b" % (status, head))
            if b"chunked" in head:
                await echo(reader, writer)

    return serve


async def exchange(address: str, data: bytes) -> bytes:
    """Sends all, closes its half, and returns all that comes back."""
    reader, writer = await asyncio.open_connection(address, PORT)
    writer.write(data)
    writer.write_eof()
    try:
        return await reader.read()
    finally:
        writer.close()


def get(path: str) -> bytes:
    return f"GET {path} HTTP/1.1\r\nHost: shop.test\r\nX-Forwarded-For: 192.0.2.7\r\n\r\n".encode()


async def test_a_network_load_balancer_keeps_connections_through_changes(account: Account) -> None:
    port = await account.server(echo)
    group = await account.group("a", "TCP", port)
    assert await account.health(group) == {port: "Target.NotInUse"}
    address, listener = await account.balancer("a", "network", "TCP", group)
    assert ":listener/net/" in listener["ListenerArn"]
    assert await account.balancer("a", "network", "TCP", group) == (address, listener)
    assert await exchange(address, b"x" * 3_000_000) == b"x" * 3_000_000
    reader, writer = await asyncio.open_connection(address, PORT)

    proxied = [{"Key": "proxy_protocol_v2.enabled", "Value": "true"}]
    await account.call("modify_target_group_attributes", TargetGroupArn=group, Attributes=proxied)
    header = await exchange(address, b"")
    assert header[:16] == b"\r\n\r\n\0\r\nQUIT\n\x21\x11\0\x0c"
    assert (socket.inet_ntoa(header[20:24]), int.from_bytes(header[26:])) == (address, PORT)

    await account.call("deregister_targets", TargetGroupArn=group, Targets=[{"Id": "127.0.0.1", "Port": port}])
    assert await account.health(group) == {port: "Target.DeregistrationInProgress"}
    with pytest.raises((ConnectionError, EOFError)):
        await (await asyncio.open_connection(address, PORT))[0].readexactly(1)
    writer.write(b"still")
    assert await reader.readexactly(5) == b"still"

    others = [{"Id": "127.0.0.1", "Port": await account.server(web(status))} for status in (201, 202)]
    await account.call("register_targets", TargetGroupArn=group, Targets=others)
    await account.health(group)
    for sticky, answers in ("false", 2), ("true", 1):
        attributes = [{"Key": "stickiness.enabled", "Value": sticky}, {**proxied[0], "Value": "false"}]
        await account.call("modify_target_group_attributes", TargetGroupArn=group, Attributes=attributes)
        assert len({await exchange(address, get("/")) for _ in range(2)}) == answers

    await account.call("delete_load_balancer", LoadBalancerArn=listener["LoadBalancerArn"])
    assert await reader.read() == b""
    assert account.part.machine.hosts.read_text() == ""
    writer.close()


async def test_security_groups_judge_clients_and_udp_is_carried(account: Account) -> None:
    loop = asyncio.get_running_loop()
    with socket.socket(type=socket.SOCK_DGRAM) as target, socket.socket(type=socket.SOCK_DGRAM) as client:
        target.bind(("127.0.0.1", port := await account.server(echo)))
        address, listener = await account.balancer("a", "network", "TCP_UDP", await account.group("a", "TCP_UDP", port))
        target.setblocking(False)
        client.setblocking(False)
        client.connect((address, PORT))
        client.send(b"ping")
        data, peer = await asyncio.to_thread(lambda: (target.settimeout(60), target.recvfrom(9))[1])
        target.sendto(data + b"!", peer)
        assert await loop.sock_recv(client, 9) == b"ping!"

    made = await account.call("create_security_group", "ec2", GroupName="a", Description="a", VpcId=account.vpc)
    await account.call(
        "set_security_groups", LoadBalancerArn=listener["LoadBalancerArn"], SecurityGroups=[made["GroupId"]]
    )
    for protocol, port, cidr in (
        ("tcp", PORT, "10.0.0.0/8"),
        ("udp", PORT, "0.0.0.0/0"),
        ("tcp", 1, "0.0.0.0/0"),
        ("tcp", PORT, "127.0.0.0/8"),
    ):
        with pytest.raises(OSError):
            await exchange(address, b"hello")
        rule = {"IpProtocol": protocol, "FromPort": port, "ToPort": port, "CidrIp": cidr}
        await account.call("authorize_security_group_ingress", "ec2", GroupId=made["GroupId"], **rule)
    assert await exchange(address, b"hello") == b"hello"


async def test_an_application_load_balancer_routes_and_tells_what_went_wrong(account: Account) -> None:
    good, bad = await account.server(web(200)), await account.server(web(418))
    mixed, sick = await account.group("mixed", "HTTP", good, bad), await account.group("sick", "HTTP", bad)
    far = await account.group("far", "HTTP", good, address="0.0.0.0")  # if it were dialled, it would answer
    address, listener = await account.balancer("a", "application", "HTTP", mixed)
    actions = {
        "/sick": to(sick),
        "/far": to(far),
        "/empty": to(await account.group("empty", "HTTP")),
        "/moved": {"Type": "redirect", "RedirectConfig": {"Path": "/new", "StatusCode": "HTTP_301"}},
        "/m*": {"Type": "fixed-response", "FixedResponseConfig": {"StatusCode": "404", "MessageBody": "not here"}},
    }
    arns = []
    for priority, (path, action) in enumerate(actions.items(), 6):
        rule = {"Conditions": [{"Field": "path-pattern", "Values": [path]}], "Actions": [action], "Priority": priority}
        arns.append(
            (await account.call("create_rule", ListenerArn=listener["ListenerArn"], **rule))["Rules"][0]["RuleArn"]
        )
    assert await account.health(mixed) == {good: "healthy", bad: "Target.ResponseCodeMismatch"}
    assert await account.health(far) == {good: "Target.FailedHealthChecks"}

    twice = await exchange(address, get("/") * 2)
    for line in (
        b"HTTP/1.1 200 So",
        b"Set-Cookie: a=1",
        b"X-Forwarded-For: 192.0.2.7, 127.",
        b"X-Forwarded-Proto: http\r",
    ):
        assert twice.count(line) == 2
    idle = [{"Key": "idle_timeout.timeout_seconds", "Value": "1"}]
    for path, status in {"/sick": 418, "/far": 504, "/empty": 503, "/garbage": 502, "/mm": 404, "/ /": 400}.items():
        assert (await exchange(address, get(path))).startswith(b"HTTP/1.1 %d " % status), path
    assert b"Location: http://shop.test:%d/new\r" % PORT in await exchange(address, get("/moved"))
    swapped = [{"RuleArn": arns[3], "Priority": 10}, {"RuleArn": arns[4], "Priority": 9}]
    await account.call("set_rule_priorities", RulePriorities=swapped)
    assert (await exchange(address, get("/moved"))).endswith(b"not here")

    for more in b"Transfer-Encoding: chunked", b"Connection: Upgrade\r\nUpgrade: websocket":
        reader, writer = await asyncio.open_connection(address, PORT)
        writer.write(b"GET / HTTP/1.1\r\nHost: a\r\n%b\r\n\r\n" % more)
        for word in b"first", b"later":  # each comes back while the request has not ended
            writer.write(b"5\r\n%b\r\n" % word)
            await reader.readuntil(word)
        writer.close()
    await account.call("modify_load_balancer_attributes", LoadBalancerArn=listener["LoadBalancerArn"], Attributes=idle)
    assert (await exchange(address, get("/silent"))).startswith(b"HTTP/1.1 504 ")


async def test_tls_ends_at_the_load_balancer_with_the_certificate_for_the_name(account: Account) -> None:
    first, second = await account.certificate("first.test"), await account.certificate("*.shop.test")
    pages = await account.group("web", "HTTP", await account.server(web(200)))
    secure, listener = await account.balancer("a", "application", "HTTPS", pages, Certificates=[first])
    await account.call("add_listener_certificates", ListenerArn=listener["ListenerArn"], Certificates=[second])
    plain, listener = await account.balancer(
        "b", "network", "TCP", await account.group("b", "TCP", await account.server(echo))
    )
    await account.call("modify_listener", ListenerArn=listener["ListenerArn"], Protocol="TLS", Certificates=[first])
    for address, name, shown, expected in (
        (secure, "www.shop.test", b"*.shop.test", b"X-Forwarded-Proto: https"),
        (secure, "other.test", b"first.test", b"200 So"),
        (plain, "other.test", b"first.test", get("/")),
    ):
        reader, writer = await asyncio.open_connection(address, PORT, ssl=TRUSTING, server_hostname=name)
        assert shown in writer.get_extra_info("ssl_object").getpeercert(True)
        writer.write(get("/"))
        await reader.readuntil(expected)
        writer.transport.abort()


async def test_a_classic_load_balancer_reaches_only_instances_that_are_here(account: Account) -> None:
    port = await account.server(echo)
    started = await account.call("run_instances", "ec2", ImageId="ami-12345678", MinCount=2, MaxCount=2)
    here, invented = (each["InstanceId"] for each in started["Instances"])

    def move() -> None:
        next(
            iter(backend("ec2", account.api.spec.region).get_instance(here).nics.values())
        ).private_ip_address = "127.0.0.1"

    async def classic(operation: str, **params: Any) -> Obj:
        return await account.call(operation, "elb", LoadBalancerName="old", **params)

    await account.part.box.in_moto(move, "ec2")
    listeners = [{"Protocol": "TCP", "LoadBalancerPort": PORT + n, "InstancePort": port} for n in range(3)]
    made = await classic("create_load_balancer", Listeners=listeners, Subnets=account.subnets)
    await classic("delete_load_balancer_listeners", LoadBalancerPorts=[PORT + 1, PORT + 2])
    (described,) = (await account.call("describe_load_balancers", "elb"))["LoadBalancerDescriptions"]
    assert (described["DNSName"], len(described["ListenerDescriptions"])) == (made["DNSName"], 1)
    await classic("register_instances_with_load_balancer", Instances=[{"InstanceId": here}, {"InstanceId": invented}])
    on = [{"AttributeName": "ProxyProtocol", "AttributeValue": "true"}]
    await classic(
        "create_load_balancer_policy", PolicyName="p", PolicyTypeName="ProxyProtocolPolicyType", PolicyAttributes=on
    )
    await classic("set_load_balancer_policies_for_backend_server", InstancePort=port, PolicyNames=["p"])
    address = box_names.address_of(made["DNSName"])
    for _ in range(2):
        words = (await exchange(address, b"hello")).decode().split()
        assert (words[:2], words[3], words[5:]) == (["PROXY", "TCP4"], address, [str(PORT), "hello"])
    async with asyncio.timeout(60):
        while [each["ReasonCode"] for each in (await classic("describe_instance_health"))["InstanceStates"]] != [
            "N/A",
            "Instance",
        ]:
            await asyncio.sleep(0.1)

    pages, certificate = await account.server(web(200)), (await account.certificate("old.test"))["CertificateArn"]
    for front, protocol, expected in (PORT + 1, "HTTPS", b"X-Forwarded-Proto: https"), (PORT + 2, "SSL", get("/")):
        listener = {"Protocol": protocol, "LoadBalancerPort": front, "InstancePort": pages}
        await classic("create_load_balancer_listeners", Listeners=[{**listener, "SSLCertificateId": certificate}])
        reader, writer = await asyncio.open_connection(address, front, ssl=TRUSTING)
        writer.write(get("/"))
        await reader.readuntil(expected)
        writer.transport.abort()


async def test_a_successor_of_the_same_name_has_another_host_name() -> None:
    async with running_box() as box:
        box.part(LoadBalancers).machine.range = lambda: IPv4Network("127.9.9.0/24")  # one range, as in a cluster
        call, listener = box.admin.call, {"Protocol": "TCP", "LoadBalancerPort": 8080, "InstancePort": 80}
        subnets = [(await call("ec2", "describe_subnets"))["Subnets"][0]["SubnetId"]]
        old = await call("elb", "create_load_balancer", LoadBalancerName="web", Listeners=[listener], Subnets=subnets)
        await call("elb", "delete_load_balancer", LoadBalancerName="web")
        made = await call("elbv2", "create_load_balancer", Name="web", Type="network", Subnets=subnets)
        assert made["LoadBalancers"][0]["DNSName"] != old["DNSName"]


async def test_what_aws_refuses_is_refused(account: Account) -> None:
    group = await account.group("a", "TCP")
    _, listener = await account.balancer("a", "network", "TCP", group)
    balancer = {"LoadBalancerArn": listener["LoadBalancerArn"]}
    protected = [{"Key": "deletion_protection.enabled", "Value": "true"}]
    await account.call("modify_load_balancer_attributes", **balancer, Attributes=protected)
    await account.call("add_tags", ResourceArns=[group], Tags=[{"Key": f"k{n}", "Value": ""} for n in range(50)])
    for code, operation, params in (
        ("ValidationError", "create_load_balancer", {"Name": "a\n1.2.3.4 bank.example", "Subnets": account.subnets}),
        ("DuplicateLoadBalancerName", "create_load_balancer", {"Name": "a", "Subnets": account.subnets}),
        (
            "DuplicateListener",
            "create_listener",
            {**balancer, "Port": PORT, "Protocol": "UDP", "DefaultActions": [to(group)]},
        ),
        ("OperationNotPermitted", "delete_load_balancer", balancer),
        ("ValidationError", "register_targets", {"TargetGroupArn": group, "Targets": [{"Id": "example.com"}]}),
        ("TooManyTags", "add_tags", {"ResourceArns": [group], "Tags": [{"Key": "more", "Value": ""}]}),
    ):
        with pytest.raises(AwsError, match=f"^{code}:"):
            await account.call(operation, **params)
    await account.call("delete_listener", ListenerArn=listener["ListenerArn"])
    assert not (await account.call("describe_target_groups", **balancer))["TargetGroups"]


async def test_load_balancers_come_back_with_the_box_and_their_names_go_with_it(tmp_path: Path) -> None:
    async with AsyncExitStack() as stack:
        async with running_box(tmp_path) as box:
            subnets = (await box.api.call("ec2", "describe_subnets"))["Subnets"]
            account = Account(box.admin, box.part(LoadBalancers), subnets, stack)
            group = await account.group("a", "TCP", await account.server(echo))
            address, _ = await account.balancer("a", "network", "TCP", group)
        account.part.remove(keep_data=True)
        assert account.part.machine.hosts.read_text() == ""
        async with running_box(tmp_path) as box:
            await box.part(LoadBalancers).settle()
            assert await exchange(address, b"again") == b"again"
            assert address in account.part.machine.hosts.read_text()


async def test_records_of_route_53_lead_to_a_load_balancer_while_it_is_there(account: Account) -> None:
    (made,) = (await account.call("create_load_balancer", Name="web", Subnets=account.subnets))["LoadBalancers"]
    zone = (await account.call("create_hosted_zone", "route53", Name="a.test", CallerReference="1"))["HostedZone"]["Id"]
    alias = {"DNSName": f"dualstack.{made['DNSName']}.", "HostedZoneId": "Z1", "EvaluateTargetHealth": False}
    sets = [{"Name": name, "Type": "A", "AliasTarget": alias} for name in ("a.test.", "*.a.test")]
    for name, target in (("WWW", "a.test."), ("far", "b.test"), ("loop", "loop.a.test"), ("x#y", "a.test")):
        sets.append({"Name": f"{name}.a.test", "Type": "CNAME", "TTL": 60, "ResourceRecords": [{"Value": target}]})
    changes = {"Changes": [{"Action": "CREATE", "ResourceRecordSet": each} for each in sets]}
    await account.call("change_resource_record_sets", "route53", HostedZoneId=zone, ChangeBatch=changes)
    real = (await account.call("create_hosted_zone", "route53", Name="real.org", CallerReference="2"))["HostedZone"][
        "Id"
    ]
    changes = {"Changes": [{"Action": "CREATE", "ResourceRecordSet": {**sets[0], "Name": "real.org"}}]}
    await account.call("change_resource_record_sets", "route53", HostedZoneId=real, ChangeBatch=changes)
    machine, address = account.part.machine, box_names.address_of(made["DNSName"])
    lines = {tuple(line.split()[:2]) for line in machine.hosts.read_text().splitlines()}
    assert lines == {(address, name) for name in ("a.test", "www.a.test", made["DNSName"])}
    records = json.loads(machine.records.read_text())
    names = "a.test", "www.a.test", "x.y.a.test", "far.a.test", "x.far.a.test", "loop.a.test", "b.test"
    assert [box_names.recorded(records, name) for name in names] == [address] * 3 + [""] * 4
    assert box_names.recorded(records, "real.org") == address  # for pods alone
    await account.call("delete_load_balancer", LoadBalancerArn=made["LoadBalancerArn"])
    assert not machine.hosts.read_text() and not any(json.loads(machine.records.read_text()).values())
