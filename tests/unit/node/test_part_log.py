"""A part's pod shows the lines of that part and that run."""

from __future__ import annotations

from pathlib import Path

import pytest

from navarch.host import supervisor
from navarch.host.part_logs import stamp
from navarch.kubelet.logs import LogOptions
from navarch.node.part_log import Reader, Wanted, read

DNS = Wanted("coredns", "kubelet", 10.0, None)


def append(log: Path, *lines: tuple[float, str, str]) -> None:
    with log.open("a") as file:
        file.writelines(f"{stamp(at)} I {part} x: {text}\n" for at, part, text in lines)


def words(text: bytes) -> str:
    return "".join(line[-1] for line in text.decode().splitlines())


@pytest.mark.parametrize(
    ("wanted", "options", "said"),
    [
        (DNS, LogOptions(), "bde"),
        (DNS, LogOptions(tail=2), "de"),
        (DNS, LogOptions(tail=0), ""),
        (DNS, LogOptions(since="1970-01-01T00:00:13Z"), "e"),
        (DNS, LogOptions(limit=4), "0"),
        (DNS._replace(start=1.0, end=10.0), LogOptions(), "a"),
    ],
)
async def test_lines_are_chosen(tmp_path: Path, wanted: Wanted, options: LogOptions, said: str) -> None:
    log = tmp_path / "node.log"
    append(
        log,
        (9, "coredns", "a"),
        (10, "coredns", "b"),
        (11, "kube-proxy", "c"),
        (12, "coredns", "d"),
        (13, "coredns", "e"),
    )
    assert words(b"".join([piece async for piece in read(log, wanted, options, lambda: False)])) == said


async def test_a_log_is_followed_until_the_run_ends(tmp_path: Path) -> None:
    log, over = tmp_path / "node.log", list[bool]()
    append(log, (10, "coredns", "a"))
    pieces = read(log, DNS, LogOptions(follow=True), lambda: bool(over))
    assert words(await anext(pieces)) == "a"
    append(log, (11, "coredns", "b"))
    over.append(True)
    assert [words(piece) async for piece in pieces] == ["b"]


def test_no_line_is_lost_or_repeated_when_the_log_is_moved_aside(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(supervisor, "LOG_BYTES", 1)
    log = tmp_path / "node.log"
    append(log, (10, "coredns", "a"))
    reader = Reader(log, DNS, LogOptions())
    assert words(reader.more(None)) == "a"
    append(log, (11, "coredns", "b"))
    supervisor.rotate(log)
    append(log, (12, "coredns", "c"))
    assert words(reader.more(None)) == "bc"
    assert words(Reader(log, DNS, LogOptions()).more(None)) == "abc"
