"""Help, and what is said to those who mistype, or ask for what needs root."""

from __future__ import annotations

import sys
from collections.abc import Iterator
from pathlib import Path

import click
import pytest
from click.testing import CliRunner

from navarch.cli.main import cli
from navarch.cluster.preflight import with_sudo


def groups(command: click.Group, path: tuple[str, ...] = ()) -> Iterator[tuple[str, ...]]:
    """The words of each command that has commands of its own."""
    yield path
    context = click.Context(command)
    for name in command.list_commands(context):
        found = command.get_command(context, name)
        if isinstance(found, click.Group):
            yield from groups(found, (*path, name))


def said(*words: str) -> str:
    return CliRunner().invoke(cli, words, prog_name="navarch").output


@pytest.mark.parametrize("path", list(groups(cli)), ids=" ".join)
def test_lists_of_commands_have_whole_sentences(path: tuple[str, ...]) -> None:
    commands = said(*path, "--help").partition("\n\n")[2]
    assert "..." not in commands


@pytest.mark.parametrize(
    ("typed", "remedy"),
    [
        ("stauts", "Did you mean 'status'?"),
        ("up two", "--name CLUSTER"),
        ("down two", "--name CLUSTER"),
        ("certificate revoke admin", "--user USER"),
        ("upgrade plan 1.37", "--kubernetes-version RELEASE"),
        ("history -A a b c", "name one object"),
        ("why pod", "navarch why KIND/NAME"),
        ("why pod a b", "navarch why KIND/NAME"),
        ("why connection web", "navarch why connection POD SERVICE:PORT"),
        ("why pod/a -A", "-A goes with no object"),
    ],
)
def test_the_remedy_is_named(typed: str, remedy: str) -> None:
    assert remedy in said(*typed.split())


@pytest.mark.parametrize("typed", ["pod a", "pods a", "pod/a"])
def test_a_pod_is_named_as_for_kubectl(typed: str, tmp_path: Path) -> None:
    places = ("--state-root", str(tmp_path), "--run-root", str(tmp_path), "--name", "a")
    assert "there is no cluster" in said("why", *places, *typed.split())


def test_an_ordinary_user_is_given_a_command_that_sudo_finds(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    program = tmp_path / "navarch"
    program.touch(0o755)
    monkeypatch.setattr(sys, "argv", [str(program), "down", "--name", "two"])
    assert with_sudo() == f"sudo {program} down --name two"
    assert with_sudo("kubeconfig") == f"sudo {program} kubeconfig"


def test_the_shell_completes_what_why_is_asked() -> None:
    environment = {"_NAVARCH_COMPLETE": "bash_complete", "COMP_WORDS": "navarch why p", "COMP_CWORD": "2"}
    assert CliRunner().invoke(cli, [], prog_name="navarch", env=environment).output.strip() == "plain,pod"
