"""Text that must not reach a proxy."""

import pytest

from navarch.ingress.validation import header_problem, path_problem, regex_problem


@pytest.mark.parametrize("pattern", ["", "(", "(?=a)", r"(a)\1", r"\Qa", "a)(b", ".{999}", "a\n", "\ud800"])
def test_bad_expressions(pattern: str) -> None:
    assert regex_problem(pattern)


@pytest.mark.parametrize("name", ["", "a b", "a\n", ":path", "Host", "Content-Length", "X-Envoy-Max-Retries"])
def test_headers_that_cannot_be_changed(name: str) -> None:
    assert header_problem(name, "a")


@pytest.mark.parametrize("value", ["a\r\nb: c", "\0", "é" * 3000], ids=len)
def test_bad_header_values(value: str) -> None:
    assert header_problem("a", value)


@pytest.mark.parametrize("path", ["", "a", "/a?b", "/a#b", "/a HTTP/1.1", "/\0"])
def test_bad_paths(path: str) -> None:
    assert path_problem(path)


def test_ordinary_text_passes() -> None:
    assert not regex_problem("(?i)/api/v[0-9]+(/|$)(.*)")
    assert not header_problem("X-A", '100% "é"')
    assert not header_problem("host", "a", matching=True)
    assert not path_problem("/a%20b/")
