"""Authorizers that need no configuration of their own: several in turn, and one that allows everything."""

from __future__ import annotations

from collections.abc import Sequence

from navarch.apiserver.auth.interface import Attributes, Authorizer, Decision

ALLOWED, NO_OPINION = Decision(True), Decision(False)


class AlwaysAllow:
    """Upstream's authorization mode of this name."""

    def authorize(self, attributes: Attributes) -> Decision:
        return ALLOWED


class PrivilegedGroups:
    """Allows some groups everything, whatever others say (authorizerfactory.NewPrivilegedGroups)."""

    def __init__(self, *groups: str) -> None:
        self._groups = frozenset(groups)

    def authorize(self, attributes: Attributes) -> Decision:
        return NO_OPINION if self._groups.isdisjoint(attributes.user.groups) else ALLOWED


class SelfAuthorizingPaths:
    """Lets every known user reach the paths below a prefix, whose handler asks for each object that it shows."""

    def __init__(self, prefix: str) -> None:
        self._prefix = prefix

    def authorize(self, attributes: Attributes) -> Decision:
        below = not attributes.is_resource and attributes.path.startswith(self._prefix)
        return ALLOWED if below and "system:authenticated" in attributes.user.groups else NO_OPINION


class UnionAuthorizer:
    """Asks several authorizers in turn: the first that decides, decides."""

    def __init__(self, authorizers: Sequence[Authorizer]) -> None:
        self._authorizers = authorizers

    def authorize(self, attributes: Attributes) -> Decision:
        reason = ""
        for authorizer in self._authorizers:
            decision = authorizer.authorize(attributes)
            if decision.allowed or decision.denied:
                return decision
            if decision.reason:
                reason = f"{reason}\n{decision.reason}" if reason else decision.reason
        return Decision(False, reason=reason)
