"""The place of a cluster in AWS, which all its nodes and control planes agree on."""

from __future__ import annotations

from dataclasses import dataclass
from urllib.parse import urlsplit

BOX_ACCOUNT = "123456789012"


@dataclass(frozen=True, slots=True, kw_only=True)
class AwsSpec:
    region: str
    cluster: str
    """The name under which the cluster's resources are tagged."""
    endpoint: str = ""
    """The URL that answers for all services; empty on AWS itself."""
    issuer: str = ""
    """The URL by which IAM knows the cluster's service account tokens; empty where it does not."""


def box_registry(endpoint: str) -> str:
    """Returns the name of a box's registry on its machine. Clients such as Docker speak plain HTTP only to `localhost`."""
    return f"localhost:{urlsplit(endpoint).port}"
