"""Checks users' text before it enters the model: Envoy refuses a whole route table for one bad value in it.

Each function says what is wrong, and returns "" where nothing is.
"""

from __future__ import annotations

import re

from navarch.machinery.patterns import compiled

MAX_PROGRAM_SIZE = 1000
"""RE2's measure of what an expression costs. Envoy's own limit must be well above it, since rewrites add to it."""
MAX_REPEATS = 2 * MAX_PROGRAM_SIZE
MAX_LENGTH = 4096
MAX_BCRYPT_COST = 10

_PROGRAM_BYTES = 64 * 1024
_TOKEN = re.compile(r"[A-Za-z0-9!#$%&'*+.^_`|~-]{1,256}")
_CONTROL = re.compile(r"[\x00-\x08\x0a-\x1f\x7f\ud800-\udfff]")
_PROXY_HEADERS = ("host", "content-length", "transfer-encoding")
_PASSWORD_HASH = re.compile(
    r"\{SHA\}[A-Za-z0-9+/]{27}="
    r"|\$(apr)?1\$[./A-Za-z0-9]{0,8}\$[./A-Za-z0-9]{22}"
    r"|\$2[aby]\$(?P<cost>[0-9]{2})\$[./A-Za-z0-9]{53}"
)


def text_problem(text: str) -> str:
    if _CONTROL.search(text):
        return "must not contain control characters"
    if len(text.encode()) > MAX_LENGTH:
        return f"must not be longer than {MAX_LENGTH} bytes"
    return ""


def regex_problem(pattern: str) -> str:
    if not pattern:
        return "a regular expression must not be empty"
    if problem := text_problem(pattern):
        return f"a regular expression {problem}"
    if (
        problem := _cost_problem(pattern)
        or _bytes_problem(pattern)
        or compiled(pattern).why
        or compiled(anchored(pattern)).why
    ):
        return problem
    if (size := compiled(pattern).expression.programsize) > MAX_PROGRAM_SIZE:
        return f"the regular expression is too complex: its program size is {size}, and the limit {MAX_PROGRAM_SIZE}"
    return ""


def _cost_problem(pattern: str) -> str:
    """Finds what RE2 would work on for long, before it could tell the size."""
    if {"p", "P"} & set(re.findall(r"\\(.)", pattern)):
        return "a regular expression is matched against bytes, and must not have Unicode classes"
    if sum(map(int, re.findall(r"\{(?:\d+,)?(\d{1,4}),?\}", pattern))) > MAX_REPEATS:
        return f"the regular expression is too complex: it has more than {MAX_REPEATS} repeats"
    return ""


def _bytes_problem(pattern: str) -> str:
    """Compiles an expression as Envoy does, as Latin-1. With little memory, a large one is given up early."""
    import re2

    options = re2.Options()
    options.log_errors, options.encoding, options.max_mem = False, re2.Options.Encoding.LATIN1, _PROGRAM_BYTES
    try:
        re2.compile(pattern.encode(), options)
    except re2.error as error:
        return f"error parsing regexp: {error.args[0].decode(errors='replace')}"
    return ""


def anchored(pattern: str) -> str:
    """Returns the expression that finds only a whole text."""
    return f"^(?:{pattern})$"


def header_problem(name: str, value: str = "", *, matching: bool = False) -> str:
    """Checks a header that is set, added or removed; with `matching`, one that is only looked at."""
    if not _TOKEN.fullmatch(name):
        return f"{name[:64]!r} is not a header name"
    if not matching and (name.lower() in _PROXY_HEADERS or name.lower().startswith("x-envoy-")):
        return f"the header {name} cannot be changed"
    if problem := text_problem(value):
        return f"the value of the header {name} {problem}"
    return ""


def path_problem(path: str) -> str:
    """Checks a path that is matched, or that replaces another."""
    if not path.startswith("/"):
        return "a path must begin with /"
    if re.search(r"[?#\s]", path):
        return "a path must not contain ?, # or white space"
    if problem := text_problem(path):
        return f"a path {problem}"
    return ""


def password_hash_problem(hashed: str) -> str:
    """Checks a hash of an htpasswd file. Its user cannot log in if there is a problem."""
    found = _PASSWORD_HASH.fullmatch(hashed)
    if found is None:
        return "a password must be hashed with MD5 (apr1), bcrypt or SHA-1"
    if found["cost"] and not 4 <= int(found["cost"]) <= MAX_BCRYPT_COST:
        return f"the cost of bcrypt must be from 4 to {MAX_BCRYPT_COST}"
    return ""
