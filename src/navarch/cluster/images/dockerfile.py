"""Reads from a Dockerfile which other images it needs. Source: the Dockerfile reference."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from contextlib import suppress

from navarch.machinery.image_names import normalised

VARIABLE = re.compile(r"\$(?:(\w+)|\{(\w+)(?::?([-+])([^}]*))?\})")
ARGUMENT = re.compile(r"""(\w+)(?:=("[^"]*"|'[^']*'|\S*))?""")
FROM_OPTION = re.compile(r"--(?:from|mount=(?:\S*,)?from)=([^\s,]+)")
HEREDOC = re.compile(r"""<<-?["']?(\w+)["']?[^\n]*\n.*?^\t*\1$""", re.DOTALL | re.MULTILINE)


def needed_images(text: str, given: Mapping[str, str]) -> list[str]:
    """Returns the whole names of the images that stages begin with or copy from. `given` are the build's arguments."""
    variables: dict[str, str] = {}
    stages, found, begun = {"scratch"}, list[str](), False
    for instruction, rest in _instructions(text):
        words = [word for word in rest.split() if not word.startswith("--")]
        named: list[str] = FROM_OPTION.findall(rest) if instruction in ("COPY", "RUN") else []
        if instruction == "ARG" and not begun:
            for name, default in ARGUMENT.findall(rest):
                variables[name] = given.get(name, _expanded(default.strip("\"'"), variables))
        elif instruction == "FROM":
            begun, named = True, words[:1]
        for name in (_expanded(each, variables).strip("\"'") for each in named):
            if name.lower() not in stages and not name.isdecimal():
                with suppress(ValueError):  # the builder says what is wrong with it
                    found.append(normalised(name))
        if instruction == "FROM":
            stages.update(word.lower() for word in words[2:3])
    return list(dict.fromkeys(found))


def _instructions(text: str) -> Iterator[tuple[str, str]]:
    lines = [line for line in HEREDOC.sub("", text).splitlines() if line.strip() and not line.lstrip().startswith("#")]
    for line in re.sub(r"\\[ \t]*\n", "", "\n".join(lines)).splitlines():
        instruction, *rest = line.split(None, 1)
        yield instruction.upper(), "".join(rest)


def _expanded(text: str, variables: Mapping[str, str]) -> str:
    def value(found: re.Match[str]) -> str:
        has = variables.get(found[1] or found[2], "")
        return (has and found[4]) if found[3] == "+" else (has or found[4] or "")

    return VARIABLE.sub(value, text)
