"""The lines of a log name the part that wrote them."""

import logging

from navarch.host.part_logs import CONTROLLERS, Attribution, Formatter, acting_as


def written(logger: str, text: str) -> bytes:
    record = logging.makeLogRecord({"name": logger, "msg": text, "levelname": "INFO", "created": 86400.25})
    return Formatter("kube-apiserver").format(record).encode()


def test_a_line_is_its_rooms_or_else_that_of_the_part_that_acts() -> None:
    assert (
        written("navarch.client.informer", "a")
        == b"1970-01-02T00:00:00.250Z I kube-apiserver navarch.client.informer: a"
    )
    with acting_as(CONTROLLERS):
        texts = [written("navarch.client.informer", "a"), written("navarch.store.sqlite", "b")]
    assert [line.part for line in Attribution("main").lines(texts)] == [CONTROLLERS, "etcd"]


def test_no_message_passes_for_another_parts_line_and_last_words_are_the_main_parts() -> None:
    forged = written("navarch.dns.server", "a\n" + written("navarch.proxy.proxy", "b").decode())
    lines = list(Attribution("kubelet").lines([*forged.splitlines(), b"Traceback (most recent call last):"]))
    assert [line.part for line in lines] == ["coredns", "coredns", "kubelet"]
    assert {line.time for line in lines} == {"1970-01-02T00:00:00.250Z"}
