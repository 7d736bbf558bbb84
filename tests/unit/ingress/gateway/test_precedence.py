"""Random listeners and routes, against a plain reading of the specification."""

import itertools
import random
from fnmatch import fnmatch

import pytest
from tests.support.gateways import SECRET, SERVICE, gateway, https, listener, make, route, rule_for, secret, translated

from navarch.ingress.gateway.dependencies import changes
from navarch.machinery.types import Obj

NAMES = ["*.test", "*.a.test", "a.test", "b.a.test", "b.test"]
PATHS = ["/", "/a", "/a/b", "/ab"]
PAIR = [{"name": "x", "value": "1"}]


def random_route(rng: random.Random, name: str) -> Obj:
    def match() -> Obj:
        more = rng.sample([("method", "GET"), ("headers", PAIR), ("queryParams", PAIR)], rng.randrange(3))
        return {"path": {"type": rng.choice(["Exact", "PathPrefix"]), "value": rng.choice(PATHS)}, **dict(more)}

    parent = {"name": "front"} | rng.choice([{}, {"sectionName": "l0"}, {"sectionName": "l1"}])
    rules = [{"matches": [match(), match()]} for _ in range(2)]
    made = route(*rules, name=name, hostnames=rng.sample(NAMES, rng.randrange(3)), parentRefs=[parent])
    made["metadata"]["creationTimestamp"] = f"202{rng.randrange(3)}-01-01T00:00:00Z"
    return made


def closeness(name: str) -> tuple[bool, int]:
    return "*" in name, -len(name)


def fits(match: Obj, path: str, method: str, pairs: Obj) -> bool:
    wanted, given = match["path"]["value"].replace("/", " ").split(), path.replace("/", " ").split()
    return (
        wanted == (given if match["path"]["type"] == "Exact" else given[: len(wanted)])
        and match.get("method", method) == method
        and (bool(pairs) or not {"headers", "queryParams"} & set(match))
    )


def winner(listeners: list[Obj], routes: list[Obj], host: str, *request: object) -> tuple[str, str] | None:
    names = {each.get("hostname", "*"): each["name"] for each in listeners}
    taken = min((name for name in names if fnmatch(host, name)), key=closeness)
    candidates = [
        (
            min(closeness(name), closeness(taken)),
            match["path"]["type"] != "Exact",
            -len(match["path"]["value"]),
            [field not in match for field in ("method", "headers", "queryParams")],
            each["metadata"]["creationTimestamp"],
            (each["metadata"]["name"], str(index)),
        )
        for each in routes
        if each["spec"]["parentRefs"][0].get("sectionName") in (None, names[taken])
        for name in each["spec"]["hostnames"] or ["*"]
        if fnmatch(host, name)
        for index, rule in enumerate(each["spec"]["rules"])
        for match in rule["matches"]
        if fits(match, *request)
    ]
    return min(candidates)[-1] if candidates else None


def test_the_right_rule_wins_also_after_a_change() -> None:
    for seed in range(60):
        rng = random.Random(seed)
        listeners = [
            listener("l0"),
            *(listener(f"l{n}", hostname=name) for n, name in enumerate(rng.sample(NAMES, 2), 1)),
        ]
        old, *routes = (random_route(rng, name) for name in "ccafbed")
        last = translated(gateway(*listeners), *routes, old)
        made = translated(gateway(*listeners), *routes, last=last, changed=changes("HTTPRoute", old, routes[0]))
        hosts = [name.replace("*", "x.y") for name in (*NAMES, "*")]
        for host, path, method, pairs in itertools.product(hosts, PATHS, ("GET", "PUT"), ({}, {"x": "1"})):
            rule = rule_for(made, host, path=path, method=method, headers=pairs, query=pairs)
            assert (rule and rule.source[2:]) == winner(listeners, routes, host, path, method, pairs), seed


def test_only_the_host_of_a_changed_route_is_made_anew() -> None:
    routes = [route(name=name, hostnames=[name]) for name in "abc"]
    new = route({"backendRefs": []}, name="b", hostnames=["b"])
    last = translated(*routes)
    made = translated(*routes, new, last=last, changed=changes("HTTPRoute", routes[1], new))
    before, after = (each.listeners[0].servers[0].handler.hosts for each in (last, made))
    assert [host.hostname for host, was in zip(after, before, strict=True) if host is not was] == ["b"]


def random_object(rng: random.Random) -> Obj:
    listeners = [rng.choice([listener, https])(f"l{n}", hostname=rng.choice(NAMES)) for n in range(rng.randint(1, 2))]
    made = random_route(rng, rng.choice("abcd"))
    made["spec"]["parentRefs"][0] |= rng.choice([{}, {}, {"kind": "ListenerSet"}, {"name": "another"}])
    front = gateway(*listeners, allowedListeners={"namespaces": {"from": rng.choice(["All", "None"])}})
    more = make("ListenerSet", "front", parentRef={"name": "front"}, listeners=listeners)
    return rng.choice([*[made] * 6, front, more, SERVICE, make("Service", "web"), SECRET, secret(b"", b"")])


@pytest.mark.parametrize("budget", [10, 1000])
def test_a_translation_that_is_kept_up_to_date_is_like_a_new_one(budget: int, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("navarch.ingress.gateway.placement.MAX_RULES", budget)
    rng, objects, kept = random.Random(0), {}, translated()
    for _ in range(600):
        obj = random_object(rng)
        key = obj["kind"], obj["metadata"]["name"]
        old = objects.pop(key, None)
        if rng.random() < 0.85:
            objects[key] = obj
        changed = changes(obj["kind"], old, objects.get(key))
        if obj["kind"] == "Gateway" or changed & kept.reads:
            kept = translated(*objects.values(), last=kept, changed=changed)
        fresh = translated(*objects.values())
        assert (kept.listeners, kept.placement.counts) == (fresh.listeners, fresh.placement.counts)
        assert kept.left_out == fresh.left_out


def test_an_http_route_and_a_grpc_route_share_a_host() -> None:
    made = translated(route(), route({"matches": [{"method": {"service": "shop.Cart"}}]}, kind="GRPCRoute"))
    assert [rule_for(made, path=path).source.kind for path in ("/", "/shop.Cart/Add")] == ["HTTPRoute", "GRPCRoute"]
