"""The line that names an etcd."""

from __future__ import annotations

import pytest

from navarch.store.engines import parse


@pytest.mark.parametrize(
    "text",
    ["etcd://127.0.0.1:1,[::1]:2", "etcd://a:1?tls=off", "etcd://ann@a:1?ca=/a+b&cert=/c&key=/k&password-file=/p"],
)
def test_it_is_written_as_it_is_read(text: str) -> None:
    assert str(parse(text)) == text


@pytest.mark.parametrize(
    ("text", "remedy"),
    [
        ("etcd://", "HOST:PORT"),
        ("https://a:2379", "etcd://HOST"),
        ("etcd://a", "ca=FILE for TLS"),
        ("etcd://ann:secret@localhost", "password-file"),
        ("etcd://a?ca=a&cert=b", "key=FILE"),
        ("etcd://a?cacert=a", "no option cacert"),
    ],
)
def test_a_bad_one_is_told_what_to_write(text: str, remedy: str) -> None:
    with pytest.raises(ValueError, match=remedy):
        parse(text)
