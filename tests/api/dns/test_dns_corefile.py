"""Cluster DNS follows the Corefile in its ConfigMap while it runs."""

from __future__ import annotations

import asyncio
import urllib.request
from pathlib import Path

import pytest
from tests.support.dns import HOST, cluster_dns, name_server
from tests.support.ports import free_port

from navarch.client.interface import Client
from navarch.client.resources import CONFIG_MAPS, EVENTS, PODS, SERVICE_ACCOUNTS, SERVICES
from navarch.dns import corefile, wire
from navarch.testing.inprocess import api_server, until

DEFAULT = corefile.default_text("cluster.local")
HOSTS = DEFAULT + "test {\n hosts {\n 192.0.2.7 nas.test\n }\n}\n"
API = "kubernetes.default.svc.cluster.local"


async def write(api: Client, text: str) -> None:
    config_map = corefile.default_config_map("") | {"data": {"Corefile": text}}
    await api.patch(CONFIG_MAPS, "coredns", config_map, "kube-system", type="apply", field_manager="test")


async def warning(api: Client, reason: str) -> str:
    async def message() -> str:
        selector = f"reason={reason},involvedObject.kind=ConfigMap,involvedObject.name=coredns"
        events = await api.list(EVENTS, "kube-system", field_selector=selector)
        return events.items[0]["message"] if events.items else ""

    return await until(reason, message)


async def test_a_stub_domain_comes_and_goes(tmp_path: Path) -> None:
    async with (
        api_server() as server,
        cluster_dns(server.system, tmp_path) as client,
        name_server("192.0.2.99", "::1") as stub,
    ):
        alias = {"metadata": {"name": "db"}, "spec": {"type": "ExternalName", "externalName": "www.corp"}}
        await server.system.create(SERVICES, alias, "default")
        assert await client.address("www.corp") == "192.0.2.80"
        await write(server.system, DEFAULT + f"corp:53 {{\n forward . [::1]:{stub.port}\n}}")
        await client.until("www.corp", "192.0.2.99")
        await client.until("db.default.svc.cluster.local", "192.0.2.99")
        assert stub.asked == 2, "this block has no cache"
        assert await client.address("www.example.org") == "192.0.2.80"
        await server.system.delete(CONFIG_MAPS, "coredns", "kube-system")
        await client.until("www.corp", "192.0.2.80")


async def test_a_broken_corefile_leaves_the_last_good_one_in_force_even_over_a_restart(tmp_path: Path) -> None:
    async with api_server() as server:
        async with cluster_dns(server.system, tmp_path) as client:
            await write(server.system, HOSTS.replace("errors", "autopath @kubernetes"))
            assert "line 12: autopath @kubernetes" in await warning(server.system, "IgnoredDirectives")
            await write(server.system, ". {\n forward . nowhere\n}")
            assert "line 2: forward . nowhere" in await warning(server.system, "InvalidCorefile")
            assert await client.address("nas.test") == "192.0.2.7"
        async with cluster_dns(server.system, tmp_path) as client:
            assert await client.address("nas.test") == "192.0.2.7"
        await server.system.delete(CONFIG_MAPS, "coredns", "kube-system")
        async with cluster_dns(server.system, tmp_path) as client:
            await client.until("nas.test", wire.NXDOMAIN)


async def test_before_the_api_server_has_answered_only_names_of_the_cluster_fail(tmp_path: Path) -> None:
    (tmp_path / "Corefile").write_text(HOSTS)
    async with api_server() as server, cluster_dns(server.system, tmp_path, start=False) as client:
        assert await client.address("www.example.org") == "192.0.2.80"
        assert await client.address("nas.test") == "192.0.2.7"
        assert await client.address("none.default.svc.cluster.local") == wire.SERVFAIL
        await write(server.system, HOSTS)
        await client.server.start()
        assert await client.address("none.default.svc.cluster.local") == wire.NXDOMAIN


async def test_a_loop_is_named_and_the_next_server_answers(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("navarch.dns.upstream.TIMEOUT", 1.0)
    async with api_server() as server, cluster_dns(server.system, tmp_path) as client:
        await write(server.system, HOSTS.replace("forward .", f"forward . {HOST}:{client.port} {HOST}:{free_port()}"))
        await client.until("nas.test", "192.0.2.7")
        await client.until("www.example.org", "192.0.2.80")
        assert f"{HOST} sends questions back" in await warning(server.system, "ForwardingLoop")


async def test_rewritten_names_are_answered_under_the_name_that_was_asked_for(tmp_path: Path) -> None:
    async with api_server() as server, cluster_dns(server.system, tmp_path) as client:
        rules = f"rewrite name api.test {API}\nrewrite name suffix .old .example.org"
        await write(server.system, DEFAULT.replace("errors", rules).replace("policy sequential", "force_tcp"))
        await client.until("api.test", "10.96.0.1")
        assert (await client.ask("api.test")).words == ["api.test 10.96.0.1"]
        assert (await client.ask("www.old")).words == ["www.old a.example.org", "a.example.org 192.0.2.80"]
        assert client.upstream.asked_over_tcp == 1


async def test_names_of_pods_and_the_time_to_live(tmp_path: Path) -> None:
    async with api_server() as server, cluster_dns(server.system, tmp_path) as client:
        api, name = server.system, "10-244-0-9.default.pod.cluster.local"
        await write(api, DEFAULT.replace("insecure", "verified").replace("ttl 30", "ttl 7"))
        await client.until(name, wire.NXDOMAIN)
        await api.create(SERVICE_ACCOUNTS, {"metadata": {"name": "default"}}, "default")
        pod = {"metadata": {"name": "p"}, "spec": {"containers": [{"name": "c", "image": "i"}]}}
        await api.create(PODS, pod, "default")
        await api.patch(PODS, "p", {"status": {"podIP": "10.244.0.9"}}, "default", subresource="status")
        await client.until(name, "10.244.0.9")
        assert (await client.ask(name)).records[0].ttl == 7
        assert await client.address(name.replace("default", "kube-system")) == wire.NXDOMAIN
        await write(api, DEFAULT.replace("pods insecure", ""))
        await client.until(name, wire.NXDOMAIN)


async def test_metrics_count_questions_and_the_cache(tmp_path: Path) -> None:
    port = free_port()
    async with api_server() as server, cluster_dns(server.system, tmp_path, metrics_port=port) as client:
        for _ in range(3):
            await client.ask("www.example.org")
        await client.send(wire.pack_question(1, API, wire.AAAA), True, "::1")
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        text = await asyncio.to_thread(lambda: opener.open(f"http://[::1]:{port}/metrics").read().decode())

        def total(name: str, *labels: str) -> float:
            lines = [line for line in text.splitlines() if line.startswith(f"coredns_{name}{{")]
            return sum(float(line.split()[-1]) for line in lines if all(label in line for label in labels))

        assert total("dns_requests_total", 'family="2"', 'proto="tcp"', 'type="AAAA"', 'zone="."') == 1
        assert total("dns_request_duration_seconds_count") == total("dns_responses_total", "NOERROR") == 4
        assert (total("cache_hits_total"), total("cache_misses_total"), total("cache_entries")) == (2, 1, 1)
