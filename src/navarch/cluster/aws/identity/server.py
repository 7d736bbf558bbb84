"""Gives an API server what it needs on AWS."""

from __future__ import annotations

from dataclasses import dataclass, replace
from pathlib import Path

from navarch.apiserver.admission.interface import Plugin
from navarch.apiserver.auth.authenticators import TokenSource
from navarch.apiserver.auth.interface import Authorizer
from navarch.apiserver.auth.rbac import RbacAuthorizer
from navarch.apiserver.auth.tokens import Lookup
from navarch.apiserver.config import ApiServerConfig
from navarch.cloud.aws.spec import AwsSpec
from navarch.cluster.aws.identity.access import AccessFile
from navarch.cluster.aws.identity.entries import CurrentAccess, EntryCheck
from navarch.cluster.aws.identity.login import IamTokens
from navarch.cluster.aws.identity.pod_roles import PodRoles
from navarch.cluster.aws.identity.users import AccessPolicies
from navarch.machinery.clock import World


def with_identity(config: ApiServerConfig, aws: AwsSpec, state: Path) -> ApiServerConfig:
    """`state` is the cluster's folder."""
    issuer = aws.issuer or config.issuer
    return replace(config, issuer=issuer, cloud=AwsIdentity(aws, issuer, state))


@dataclass(frozen=True, slots=True)
class AwsIdentity:
    aws: AwsSpec
    audience: str
    state: Path

    def token_source(self, lookup: Lookup, world: World) -> TokenSource:
        return IamTokens(self.aws, self.audience, lookup, self._access(lookup), world)

    def authorizer(self, rbac: RbacAuthorizer, lookup: Lookup) -> Authorizer:
        return AccessPolicies(self._access(lookup), rbac)

    def admission_plugins(self, lookup: Lookup) -> list[Plugin]:
        return [PodRoles(self.aws, lookup, self._access(lookup)), EntryCheck(AccessFile(self.state))]

    def _access(self, lookup: Lookup) -> CurrentAccess:
        return CurrentAccess(AccessFile(self.state), lookup)
