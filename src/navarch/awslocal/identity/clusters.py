"""The box's clusters as identity sees them: what a new one is given, and their OpenID Connect documents."""

from __future__ import annotations

from functools import lru_cache
from pathlib import Path
from urllib.parse import urlsplit

from navarch.awslocal.identity.principals import CONTROL_PLANE, CONTROL_PLANE_ID
from navarch.awslocal.identity.sessions import Seal, Session
from navarch.cloud.aws.spec import AwsSpec
from navarch.cluster import pki, state
from navarch.cluster.aws.identity import access, issuer
from navarch.cluster.config import ClusterConfig
from navarch.host.files import private_folder, write_atomically
from navarch.machinery.types import Obj
from navarch.node.layout import MachineLayout

NEVER = 2.0**40


def prepare(box_folder: Path, cluster_state: Path, cluster: str, creator: access.Access) -> None:
    """Gives a cluster's folder the credentials of its control plane, and its first access entry unless it has entries.

    `creator` comes from `access.of_creator`. The box need not run."""
    session = Session(principal=CONTROL_PLANE, principal_id=CONTROL_PLANE_ID, name=cluster, end=NEVER)
    key_id, secret, token = Seal.of_box(box_folder).issue(session)
    private_folder(cluster_state / "aws")
    write_atomically(
        cluster_state / "aws" / "credentials",
        f"[default]\naws_access_key_id = {key_id}\naws_secret_access_key = {secret}\naws_session_token = {token}\n",
    )
    if not access.file_in(cluster_state).exists():
        access.save(cluster_state, creator)


def in_box(place: MachineLayout | None, endpoint: str) -> list[tuple[ClusterConfig, AwsSpec]]:
    """Reads the machine's clusters, and returns those of this box."""
    found = [each for each in state.all_clusters(place) if not each.is_isolated] if place else []
    return [(each, aws) for each in found if (aws := each.spec.aws) and aws.endpoint == endpoint]


def document_at(place: MachineLayout | None, endpoint: str, path: str) -> Obj | None:
    for cluster, aws in in_box(place, endpoint):
        below = path.removeprefix(urlsplit(aws.issuer).path)
        if aws.issuer and below != path and below in (issuer.DISCOVERY, issuer.KEYS):
            return documents_of(cluster, aws).get(below)
    return None


def documents_of(cluster: ClusterConfig, aws: AwsSpec) -> dict[str, Obj]:
    """A cluster that has no key yet has none."""
    try:
        return _documents(aws.issuer, pki.paths(cluster).sa_key.read_bytes())
    except FileNotFoundError:
        return {}


_documents = lru_cache(maxsize=state.MAX_CLUSTERS)(issuer.documents)
