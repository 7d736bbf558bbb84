"""What policies decide, and the rules that they become."""

from __future__ import annotations

import itertools
from pathlib import Path

import pytest
from tests.support import network_policies as made
from tests.support.network_policies import DNS_IPS, NODES, app, cluster_policy, node_ips, pod_ips, policy
from tests.support.plain_policies import PLACES, PORTS, PROTOCOLS, RandomCluster

from navarch.machinery.types import Obj
from navarch.netpol import rules
from navarch.netpol.evaluate import Connection, evaluate
from navarch.netpol.policies import parse
from navarch.netpol.table import transaction

PODS = [made.pod("web", 1, 2), made.pod("db", 1, 3, ports=[{"name": "sql", "containerPort": 5432}])]
WEB, DB = pod_ips(1, 2)[0], pod_ips(1, 3)[0]
TO_DB = Connection(WEB, DB, "TCP", 5432)
FROM_WEB = policy("from-web", app("db"), ingress=[{"from": [app("web")], "ports": [{"port": "sql"}]}])


def denial(*policies: Obj, connection: Connection = TO_DB, pods: list[Obj] = PODS) -> str:
    found = evaluate(connection, policies=policies, pods=pods, namespaces=[], nodes=NODES, dns_ips=DNS_IPS).denial
    return f"{found[0]} {', '.join(map(str, found[1].policies))} {found[1].path}".strip() if found else ""


def test_verdicts_are_those_of_a_plain_model_on_random_clusters() -> None:
    pairs = itertools.permutations([*(pod_ips(*place) for place in PLACES), node_ips(9)], 2)
    cases = itertools.product(pairs, (0, 1), PROTOCOLS, PORTS)
    connections = [Connection(one[family], other[family], *port) for (one, other), family, *port in cases]
    for seed in range(100):
        cluster = RandomCluster(seed)
        for each in connections[seed % 37 :: 37]:
            spaces = cluster.namespaces.values()
            verdict = evaluate(each, policies=cluster.policies, pods=cluster.pods, namespaces=spaces, nodes=NODES)
            assert verdict.allowed == cluster.allows(*each), (seed, each)


def test_a_denial_names_the_rule_or_all_policies_that_isolate() -> None:
    both = policy("a", {}, ingress=[]), policy("b", app("db"), ingress=[])
    assert denial(*both) == "ingress NetworkPolicy default/a, NetworkPolicy default/b"
    assert not denial(*both, FROM_WEB)
    egress = [{"action": "Accept", "to": [{"nodes": {}}]}, {"action": "Deny", "to": [{"namespaces": {}}]}]
    assert denial(FROM_WEB, cluster_policy("c", egress=egress)) == "egress ClusterNetworkPolicy c spec.egress[1]"


def test_a_pod_is_always_reached_by_itself_and_its_node() -> None:
    sources = DB, node_ips(1)[0], node_ips(2)[0]
    assert [bool(denial(FROM_WEB, connection=TO_DB._replace(source=each))) for each in sources] == [False, False, True]


def test_pods_that_have_ended_or_use_the_network_of_the_host_are_no_peers() -> None:
    web, db = PODS
    assert denial(FROM_WEB, pods=[web | {"status": web["status"] | {"phase": "Succeeded"}}, db])
    assert denial(FROM_WEB, pods=[web | {"spec": web["spec"] | {"hostNetwork": True}}, db])


def test_an_address_that_two_pods_name_is_not_of_the_one_that_is_deleted() -> None:
    web, db = PODS
    leaving = web | {"metadata": web["metadata"] | {"deletionTimestamp": "2026-01-01T00:00:00Z"}}
    assert not denial(FROM_WEB, pods=[leaving, db])
    assert denial(FROM_WEB, pods=[made.pod("heir", 1, 2), leaving, db])


@pytest.mark.parametrize("peer", [{}, {"domainNames": ["example.com"]}, {"networks": ["1; flush ruleset"]}, 7])
def test_a_rule_that_is_not_understood_fails_closed(peer: Obj) -> None:
    accept, passing = (cluster_policy("c", egress=[{"action": each, "to": [peer]}]) for each in ("Accept", "Pass"))
    assert denial(passing) and not denial(accept) and denial(accept, policy("a", {}, egress=[]))
    assert parse(accept).problems[0].startswith("spec.egress[0]: ")


@pytest.mark.parametrize(
    "ingress",
    [
        [{"ports": [{"port": port} for port in range(1, 3000)]}],
        [{"ports": [{"port": port, "endPort": 9000 - port}]} for port in range(1, 400)],
        [*[{}] * 300, {"from": [{"ipBlock": {"cidr": f"10.0.{number}.0/32"}} for number in range(250)]}],
    ],
    ids=["many ports", "ports that overlap", "peers that overlap"],
)
def test_too_many_combinations_cut_off_only_their_own_pod(monkeypatch: pytest.MonkeyPatch, ingress: list[Obj]) -> None:
    monkeypatch.setattr(rules, "MAX_STEPS", 2000)
    large = policy("large", app("web"), ingress=ingress)
    ruleset = made.compiled(1, [large, FROM_WEB], PODS)
    assert [each.name for each in ruleset.oversized] == ["large"]
    assert f"{WEB} : drop, {DB} : goto peers-" in "".join(ruleset.chains["ingress"])


def test_pods_share_the_budget_of_their_namespace_and_of_no_other(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(rules, "MAX_STEPS", 2000)
    ingress = [{"ports": [{"port": port} for port in range(1, 600)]}]
    homes = {"a": "greedy", "b": "greedy", "c": "other"}
    pods = [made.pod(name, 1, number, home) for number, (name, home) in enumerate(homes.items(), 2)]
    policies = [parse(policy(name, app(name), home, ingress=ingress)) for name, home in homes.items()]
    ruleset = rules.compile_rules(made.settings(1), policies, made.inventory(pods))
    assert [each.name for each in ruleset.oversized] == ["b"]
    assert not rules.compile_rules(made.settings(1), policies, made.inventory(pods[1:]), ruleset).oversized


def test_selectors_count_even_if_they_find_nobody(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(rules, "MAX_STEPS", 2000)
    pods = [*PODS, *(made.pod("far", 2, number) for number in range(2, 99))]
    nobody = [{"podSelector": {"matchExpressions": [{"key": f"k{i}", "operator": "Exists"}]}} for i in range(50)]
    as_peers = [policy("a", app("web"), ingress=[{"from": nobody}])]
    as_subjects = [policy(f"p{i}", each, ingress=[]) for i, each in enumerate(nobody)]
    for policies in (as_peers, as_subjects):
        assert f"{WEB} : drop" in "".join(made.compiled(1, policies, pods).chains["ingress"])


def test_a_pod_that_is_no_peer_has_nothing_compiled_again() -> None:
    policies = [parse(FROM_WEB)]
    before = rules.compile_rules(made.settings(1), policies, made.inventory(PODS))
    after = rules.compile_rules(made.settings(1), policies, made.inventory([*PODS, made.pod("new", 1, 4)]), before)
    (name,) = (name for name in before.chains if name.startswith("peers-"))
    assert after.chains[name] is before.chains[name]


@pytest.mark.parametrize("budget", [500, rules.MAX_STEPS])
def test_reused_rules_equal_new_ones_while_pods_change(monkeypatch: pytest.MonkeyPatch, budget: int) -> None:
    monkeypatch.setattr(rules, "MAX_STEPS", budget)
    for seed in range(30):
        cluster, ruleset = RandomCluster(seed), None
        policies = [parse(each) for each in cluster.policies]
        for place, pod in enumerate([*RandomCluster(-seed - 1).pods, made.pod("new", 3, 9, "z")]):
            cluster.pods[place : place + 1] = [pod]
            inventory = made.inventory(cluster.pods, cluster.namespaces.values())
            ruleset = rules.compile_rules(made.settings(1), policies, inventory, ruleset)
            assert ruleset.chains == rules.compile_rules(made.settings(1), policies, inventory).chains, seed


def test_the_rules_are_those_of_the_golden_file() -> None:
    outside = {"ipBlock": {"cidr": "0.0.0.0/0", "except": ["10.0.0.0/8"]}}
    egress = [{"to": [outside], "ports": [{"port": 8000, "endPort": 8099}]}, {"to": [{"namespaceSelector": {}}]}]
    metadata = cluster_policy("metadata", egress=[{"action": "Deny", "to": [{"networks": ["169.254.0.0/16"]}]}])
    ruleset = made.compiled(1, [FROM_WEB, policy("out", app("web"), egress=egress), metadata], PODS)
    assert transaction(made.TABLE, None, ruleset) == Path(__file__).with_name("rules.nft").read_text()
    assert not transaction(made.TABLE, ruleset, ruleset)
