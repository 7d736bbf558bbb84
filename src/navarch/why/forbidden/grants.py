"""Roles and bindings as far as the asker may read them, and the commands that give a right."""

from __future__ import annotations

import re
import shlex
from collections.abc import Iterator, Sequence
from contextlib import suppress
from functools import cached_property

from navarch.apiserver.auth.interface import Attributes
from navarch.apiserver.auth.rbac import SERVICE_ACCOUNT, Rule, subject_key, subjects_of
from navarch.client.interface import Resource
from navarch.client.resources import CLUSTER_ROLE_BINDINGS, CLUSTER_ROLES, ROLE_BINDINGS, ROLES
from navarch.machinery.types import Key, Obj, key_of
from navarch.why.engine import Facts, Unknown
from navarch.why.words import word

TIGHT = 3
"""A role that allows no more than so many things is given rather than a new one, as for get, list and watch."""
ANY = 1000
"""A wildcard counts as so many verbs, groups or resources."""
NOT_FOR_PEOPLE = ("system:", "navarch:", "kubeadm:")
"""The roles of the cluster's own parts begin so."""


def rules_of(role: Obj | None) -> list[Rule]:
    return [Rule.of(each) for each in (role or {}).get("rules") or ()]


def breadth(role: Obj) -> int:
    """Counts the pairs of a verb and a resource that a role allows."""

    def count(words: Sequence[str]) -> int:
        return sum(ANY if "*" in each else 1 for each in words)

    return sum(
        count(each.verbs) * (count(each.groups) * count(each.resources) + count(each.urls)) for each in rules_of(role)
    )


def resource_of(asked: Attributes) -> str:
    """Names what is asked for as `kubectl create role` takes it: `deployments.apps/scale`."""
    return asked.resource + (f".{asked.group}" if asked.group else "") + f"/{asked.subresource}".rstrip("/")


class Grants:
    """Answers about one question. What the asker may not read is left out, and noted in `hidden`."""

    def __init__(self, facts: Facts, asked: Attributes) -> None:
        self.facts, self.asked = facts, asked
        self.hidden = False

    def _list(self, resource: Resource) -> Sequence[Obj]:
        for namespace in dict.fromkeys(("", self.asked.namespace if resource.namespaced else "")):
            with suppress(Unknown):
                return self.facts.list(resource, namespace)
            self.hidden = True
        return ()

    @cached_property
    def roles(self) -> dict[Key, Obj]:
        return {key_of(each): each for resource in (ROLES, CLUSTER_ROLES) for each in self._list(resource)}

    @cached_property
    def bindings(self) -> list[Obj]:
        return [*self._list(ROLE_BINDINGS), *self._list(CLUSTER_ROLE_BINDINGS)]

    def role_key(self, binding: Obj) -> Key:
        reference = binding["roleRef"]
        return Key(key_of(binding).namespace if reference["kind"] == "Role" else "", reference["name"])

    def role_of(self, binding: Obj) -> Obj | None:
        return self.roles.get(self.role_key(binding))

    def is_missing(self, key: Key) -> bool:
        """Whether a role is known not to exist."""
        with suppress(Unknown):
            resource = ROLES if key.namespace else CLUSTER_ROLES
            return key not in self.roles and self.facts.get(resource, key.name, key.namespace) is None
        return False

    def allows(self, role: Obj | None) -> bool:
        return any(rule.allows(self.asked) for rule in rules_of(role))

    def names_user(self, binding: Obj) -> bool:
        own = set(subjects_of(self.asked.user))
        return any(subject_key(each, key_of(binding).namespace) in own for each in binding.get("subjects") or ())

    def holds_here(self, obj: Obj) -> bool:
        return key_of(obj).namespace in ("", self.asked.namespace)

    def own(self) -> Iterator[Obj]:
        """Yields the user's bindings that hold where the question is."""
        return (each for each in self.bindings if self.holds_here(each) and self.names_user(each))

    def least(self) -> Obj | None:
        """Returns the role that allows it and least besides."""
        fitting = (
            role
            for key, role in self.roles.items()
            if self.holds_here(role) and not key.name.startswith(NOT_FOR_PEOPLE) and self.allows(role)
        )
        return min(fitting, key=breadth, default=None)

    def _free(self, wanted: str) -> str:
        """Returns a name that no role or binding has."""
        taken = {key_of(each).name for each in (*self.roles.values(), *self.bindings) if self.holds_here(each)}
        name = re.sub(r"[^a-z0-9.]+", "-", wanted.lower()).strip("-.")[:200]
        return next(each for n in range(1, len(taken) + 2) if (each := name if n == 1 else f"{name}-{n}") not in taken)

    def _short_user(self) -> str:
        return self.asked.user.name.rpartition(":")[2]

    def make_role(self, key: Key) -> str:
        """Returns the command for a role that allows just what is asked."""
        asked = self.asked
        words = ["role", word(key.name), "-n", key.namespace] if key.namespace else ["clusterrole", word(key.name)]
        words.append(f"--verb={asked.verb}")
        words.append(f"--resource={resource_of(asked)}" if asked.is_resource else f"--non-resource-url={asked.path}")
        if asked.name and (asked.verb != "create" or asked.subresource):  # a new object has no name to go by
            words.append(f"--resource-name={asked.name}")
        return shlex.join(["kubectl", "create", *words])

    def bind(self, role: Key, name: str = "") -> str:
        """Returns the command that gives the user a role, where the question is."""
        user, namespace = self.asked.user.name, self.asked.namespace
        name = name or self._free(f"{self._short_user()}-{role.name}")
        words = ["rolebinding", name, "-n", namespace] if namespace else ["clusterrolebinding", name]
        words.append(f"--role={role.name}" if role.namespace else f"--clusterrole={role.name}")
        is_account = user.startswith(SERVICE_ACCOUNT)
        words.append(f"--serviceaccount={user.removeprefix(SERVICE_ACCOUNT)}" if is_account else f"--user={user}")
        return shlex.join(["kubectl", "create", *words])

    def bind_if_tight(self, role: Key) -> str:
        """Returns the command that gives a role; empty where that allows much more than is asked."""
        return self.bind(role) if breadth(self.roles[role]) <= TIGHT else ""

    def exact(self) -> str:
        """Returns the commands that give the user just what is asked."""
        asked = self.asked
        name = self._free(f"{self._short_user()}-{asked.verb}-{asked.resource or asked.path}-{asked.subresource}")
        role = Key(asked.namespace, name)
        return f"{self.make_role(role)} && {self.bind(role, name)}"
