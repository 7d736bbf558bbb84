"""The ways to spell one path. Envoy undoes the escapes of unreserved characters, and leaves all others as they come."""

from __future__ import annotations

import re
from urllib.parse import quote, unquote

from navarch.ingress.model import PathMatch

_UNRESERVED = re.compile(r"[A-Za-z0-9._~-]")
_ESCAPE = "%[0-9A-Fa-f]{2}"
_REGEX_TOKEN = re.compile(
    r"""
      \\Q.*?\\E                                # quoted text
    | \[\^?\]?(?:\[:\^?\w+:\]|\\.|[^]\\])*+\]  # a class
    | \(\?(?:P?<\w+>|[\w-]*:)                  # the start of a group
    | \{\d+,\d*\}                              # a repeat
    | \\[A-Za-z0-9/%.~_-]
    | (?P<escapable>\\.|[^][A-Za-z0-9/%.~_(){}|*+?^$-])
    """,
    re.VERBOSE,
)


def normalized(path: str) -> str:
    """Undoes the escapes that Envoy undoes before it chooses a rule."""

    def plain(escape: re.Match[str]) -> str:
        character = unquote(escape[0])
        return character if _UNRESERVED.match(character) else escape[0]

    return re.sub(_ESCAPE, plain, path)


def spellings(path: str) -> str:
    """Returns a pattern that takes `/a:b`, `/a%3Ab` and `/a%3ab`, which are the same to a backend."""
    return "".join(map(_spellings_of_character, re.findall(f"{_ESCAPE}|.", path)))


def regex_spellings(pattern: str) -> str:
    """Returns a valid expression with `spellings` of its literal characters. Classes stay as they are."""
    return _REGEX_TOKEN.sub(lambda token: spellings(token[0][-1]) if token["escapable"] else token[0], pattern)


def _spellings_of_character(written: str) -> str:
    character = unquote(written)
    if written == "/" or _UNRESERVED.match(character):
        return re.escape(character)
    if written != character and (character in "/%" or not "!" <= character <= "~"):
        return f"(?i:{written})"
    return f"(?:{re.escape(character)}|(?i:{quote(character)}))"


def pattern_of(match: PathMatch) -> str:
    """Returns any match as a regular expression."""
    if match.type == "regex":
        return match.value
    return spellings(match.value) if match.type == "exact" else spellings(match.value.rstrip("/")) + "(?:/.*)?"


def needs_pattern(match: PathMatch) -> bool:
    """Whether comparing characters is not enough."""
    return match.type == "regex" or "%" in match.value
