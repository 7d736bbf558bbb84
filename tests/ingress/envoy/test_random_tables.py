"""A real Envoy chooses the rule that the plain model chooses."""

import random
from urllib.parse import urlencode

import pytest
from tests.support.proxy_models import SOURCE, listener, server
from tests.support.proxy_traffic import Site

from navarch.ingress.matching import Request, find_rule
from navarch.ingress.model import Match, PathMatch, Respond, RouteTable, Rule, ValueMatch, VirtualHost

HOSTNAMES = ["*", "*.test", "*.a.test", "a.test", "b.a.test"]
HOSTS = ["test", "a.test", "ba.test", "b.a.test", "c.b.a.test", "other"]
PATHS = ["/", "/a", "/A", "/ab", "/a/b", "/a.b", "/b", "/%61", "/a%3Ab", "/a%3ab", "/a:b"]
VALUES = ["1", "12", "x", "X"]


def random_match(chance: random.Random) -> Match:
    def values() -> tuple[ValueMatch, ...]:
        names = [name for name in "pq" if chance.random() < 0.2]
        return tuple(ValueMatch(name, chance.choice([*VALUES, "."]), chance.random() < 0.5) for name in names)

    kind = chance.choice(["exact", "prefix", "prefix", "regex"])
    path = PathMatch(kind, chance.choice([*PATHS, "/a.*", "/a|/b"]))
    host = (ValueMatch("host", r"[^.]+\.test(:\d+)?", regex=True),) if chance.random() < 0.1 else ()
    return Match(path=path, method=chance.choice(["", "", "GET", "PUT"]), headers=values() + host, query=values())


def random_request(chance: random.Random) -> Request:
    headers, query = ({name: chance.choice(VALUES) for name in "pq" if chance.random() < 0.7} for _ in range(2))
    path = chance.choice([*PATHS, "/a/", "/a/b/c", "/a;v=1", "/a;v=1/b"])
    return Request(
        host=chance.choice(HOSTS), path=path, method=chance.choice(["GET", "PUT"]), headers=headers, query=query
    )


@pytest.mark.parametrize("seed", range(8))
def test_envoy_and_the_model_agree(site: Site, seed: int) -> None:
    chance = random.Random(seed)
    statuses = iter(range(500, 600))

    def rules() -> tuple[Rule, ...]:
        return tuple(Rule(source=SOURCE, match=random_match(chance), action=Respond(next(statuses))) for _ in range(25))

    routes = RouteTable("random", tuple(VirtualHost(name, rules()) for name in chance.sample(HOSTNAMES, 3)))
    site.envoy.serve(listener(site.port, server(routes)))
    for request in (random_request(chance) for _ in range(200)):
        headers = {**request.headers, "host": request.host + chance.choice(["", ":81", "."])}
        answer = site.ask(f"{request.path}?{urlencode(request.query)}", headers, method=request.method)
        expected = find_rule(routes, request)
        assert Respond(answer.status) == (expected.action if expected else Respond(404)), request
