"""The place of a cluster in AWS, which all its nodes and control planes agree on."""

from __future__ import annotations

from dataclasses import dataclass


@dataclass(frozen=True, slots=True, kw_only=True)
class AwsSpec:
    region: str
    cluster: str
    """The name under which the cluster's resources are tagged."""
    endpoint: str = ""
    """The URL that answers for all services; empty on AWS itself."""
    issuer: str = ""
    """The URL by which IAM knows the cluster's service account tokens; empty where it does not."""
