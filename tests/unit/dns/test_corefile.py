"""What Corefiles mean: their answers, their errors, and what they let the cache keep."""

from __future__ import annotations

import pytest
from tests.support.dns import NoObjects, Told

from navarch.dns import answers, cache, corefile, wire
from navarch.dns.cache import AnswerCache, Query
from navarch.dns.wire import Record, Reply

TEXT = r"""
.:53 {  # all else
    rewrite continue name prefix old- new-
    rewrite name substring .stage. .prod.
    rewrite stop {
        name regex (.*)\.(\w+)\.short\.$ {2}-{1}.long
        answer auto
    }
    rewrite name exact storage NAS.home.
    rewrite type ANY HINFO
    hosts /etc/coredns/NodeHosts {
        192.0.2.7 nas.home files.home
        2001:db8:0::7 nas.home
        fallthrough
    }
    kubernetes cluster.local other.local 10.96.0.0/12
    forward lab 192.0.2.2:5353 { except public.lab }
    forward . /etc/resolv.conf
    log
}
corp, dns://172.16.0.0/15:53 {
    forward . 2001:db8::53 [2001:db8::54]:54
}
closed { hosts }
tls://secret { forward . 192.0.2.3 }
import custom/*.server
"""
CORP = [("2001:db8::53", 53), ("2001:db8::54", 54)]


def outcome(text: str, name: str, kind: int = wire.A) -> object:
    found = answers.resolve(corefile.parse(text), NoObjects(), name, kind)
    if isinstance(found, answers.Forwarded):
        return found.name, found.forward.servers
    return found.code or Told(wire.pack_answer(wire.parse_question(wire.pack_question(1, name, kind)), found)).words


@pytest.mark.parametrize(
    ("name", "kind", "expected"),
    [
        ("files.home", wire.A, ["files.home 192.0.2.7"]),
        ("files.home", wire.AAAA, []),
        ("storage", wire.AAAA, ["storage 2001:db8::7"]),
        ("7.2.0.192.in-addr.arpa", wire.PTR, [f"7.2.0.192.in-addr.arpa {host}.home" for host in ("nas", "files")]),
        ("old-a.stage.short", wire.A, ("new-a.prod.short", [None])),
        ("a.b.short", wire.A, ("b-a.long", [None])),
        (f"{'a' * 40}.{'b' * 40}.short", wire.A, wire.SERVFAIL),
        ("dns-version.other.local", wire.TXT, ["1.1.0"]),
        ("1.0.111.10.in-addr.arpa", wire.PTR, wire.NXDOMAIN),
        ("1.0.112.10.in-addr.arpa", wire.PTR, ("1.0.112.10.in-addr.arpa", [None])),
        ("a.lab", wire.A, ("a.lab", [("192.0.2.2", 5353)])),
        ("a.public.lab", wire.A, ("a.public.lab", [None])),
        ("old-a.corp", wire.A, ("old-a.corp", CORP)),
        ("acorp", wire.A, ("acorp", [None])),
        ("1.0.17.172.in-addr.arpa", wire.PTR, ("1.0.17.172.in-addr.arpa", CORP)),
        ("a.closed", wire.A, wire.SERVFAIL),
        ("", wire.NS, ("", [None])),
    ],
)
def test_who_answers(name: str, kind: int, expected: object) -> None:
    assert outcome(TEXT, name, kind) == expected


def test_only_the_zones_of_one_port_are_served() -> None:
    text = "a:1053 { forward . ::1 }\nb:54 { forward . ::1 }"
    assert (outcome(text, "a"), outcome(text, "b")) == (("a", [("::1", 53)]), wire.REFUSED)


def test_what_has_no_effect_is_listed() -> None:
    assert sorted(each.line for each in corefile.parse(TEXT).ignored) == [10, 11, 19, 25, 26]
    assert not corefile.parse(corefile.default_text("cluster.local")).ignored


@pytest.mark.parametrize(
    ("text", "why"),
    [
        ("", "no server block"),
        (". {\n cache {\n}", "line 1: .: its { is never closed"),
        (". { cache }\n}", "line 2: unexpected }"),
        (". { cache }\n.:53 { cache }", "earlier server block"),
        (". { forward . tls://192.0.2.1 }", "TLS is not supported"),
        (". { forward . /etc/shadow }", "a name server is ADDRESS"),
        (". { forward . 192.0.2.1:70000 }", "from 1 to 65535"),
        (". { kubernetes a { pods all } }", "one of disabled, insecure, verified"),
        (". { kubernetes a..b }", "not a domain name"),
        (". { rewrite name regex ( a }", "missing closing"),
    ],
)
def test_errors_say_where_and_what(text: str, why: str) -> None:
    with pytest.raises(corefile.CorefileError) as raised:
        corefile.parse(text)
    assert why in str(raised.value)


QUERY = Query("", "a.test", wire.A, 0)
DENIED = Reply(wire.NXDOMAIN, authority=[Record("test", wire.SOA, 600, wire.pack_soa("test", 1, 20))])


def found(ttl: int) -> Reply:
    return Reply(wire.NOERROR, [Record("a.test", wire.A, ttl, bytes(4))])


def put(kept: AnswerCache, plugin: str, reply: Reply, query: Query = QUERY) -> None:
    message = wire.pack_answer(wire.parse_question(wire.pack_question(1, "a.test", wire.A)), reply)
    kept.put(query, message, corefile.parse(f". {{ {plugin} }}").blocks[""].cache, 0)


@pytest.mark.parametrize(
    ("plugin", "reply", "seconds"),
    [
        ("cache 30", found(600), 30),
        ("cache", found(60), 60),
        ("cache", found(1), 5),
        ("cache { success 9984 30 0 }", found(1), 1),
        ("cache 30", DENIED, 20),
        ("cache 30 { denial 9984 7 }", DENIED, 7),
        ("cache { disable denial test }", DENIED, 0),
        ("cache 30 other", found(60), 0),
        ("cache", Reply(wire.NXDOMAIN), 0),
        ("cache", wire.FAILED, 0),
    ],
)
def test_cached_answers_count_down(plugin: str, reply: Reply, seconds: int) -> None:
    put(kept := AnswerCache(), plugin, reply)
    replies = [each for now in range(100) if (each := kept.get(QUERY, now))]
    assert [(each.answers or each.authority)[0].ttl for each in replies] == list(range(seconds, 0, -1))


def test_a_full_cache_keeps_what_is_asked_for(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(cache, "MAX_BYTES", 10 * cache.ENTRY_BYTES)
    put(kept := AnswerCache(), "cache", found(60))
    for number in range(100):
        put(kept, "cache", found(60), QUERY._replace(name=f"{number}.test"))
        assert kept.get(QUERY, 0) and kept.count("success") < 10


def test_compressed_names_in_the_data_of_others_are_written_out() -> None:
    message = bytes.fromhex(
        "0001 8180 0001 0001 0000 0000 016100 000f 0001 c00c 000f 0001 0000003c 0007 000a 026d78c00c"
    )
    assert wire.parse_answer(message).answers == [Record("a", wire.MX, 60, b"\0\n\2mx\1a\0")]
