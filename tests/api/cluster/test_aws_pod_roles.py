"""Pods of a cluster on AWS get the role of their service account."""

from __future__ import annotations

import pickle
from dataclasses import replace
from pathlib import Path

from tests.support.apiserver import api_server

from navarch.apiserver.config import ApiServerConfig
from navarch.client.resources import PODS, SERVICE_ACCOUNTS
from navarch.cloud.aws.spec import AwsSpec
from navarch.cluster.aws.identity import access
from navarch.cluster.aws.identity.server import with_identity
from navarch.machinery.types import Obj

AWS = AwsSpec(region="eu-west-1", cluster="c", issuer="https://issuer.example/c")
ROLE = "arn:aws:iam::123456789012:role/app"
FOLDER = "/var/run/secrets/eks.amazonaws.com/serviceaccount"


async def admitted(config: ApiServerConfig, of_account: Obj, of_pod: Obj, *containers: Obj) -> Obj:
    def metadata(said: Obj) -> Obj:
        return {"name": "app", "annotations": {f"eks.amazonaws.com/{key}": value for key, value in said.items()}}

    async with api_server(config=config) as server:
        await server.system.create(SERVICE_ACCOUNTS, {"metadata": metadata(of_account)}, "default")
        spec = {"serviceAccountName": "app", "containers": [{"image": "i", **each} for each in containers]}
        return (await server.system.create(PODS, {"metadata": metadata(of_pod), "spec": spec}, "default"))["spec"]


def env(container: Obj) -> dict[str, str]:
    return {each["name"]: each["value"] for each in container.get("env", ())}


def token(spec: Obj) -> Obj:
    (volume,) = (each for each in spec["volumes"] if each["name"] == "aws-iam-token")
    return volume["projected"]["sources"][0]["serviceAccountToken"]


async def test_containers_get_the_role_and_keep_what_they_say_themselves(tmp_path: Path) -> None:
    config = pickle.loads(pickle.dumps(with_identity(ApiServerConfig(), AWS, tmp_path)))  # as a sibling gets it
    own = {"name": "own", "env": [{"name": "AWS_REGION", "value": "us-west-2"}]}
    of_pod = {"skip-containers": "other, skipped", "token-expiration": "5"}
    spec = await admitted(config, {"role-arn": ROLE}, of_pod, {"name": "plain"}, own, {"name": "skipped"})
    plain, own, skipped = spec["containers"]
    role = {
        "AWS_ROLE_ARN": ROLE,
        "AWS_WEB_IDENTITY_TOKEN_FILE": f"{FOLDER}/token",
        "AWS_STS_REGIONAL_ENDPOINTS": "regional",
    }
    assert env(plain) == role | {"AWS_REGION": "eu-west-1", "AWS_DEFAULT_REGION": "eu-west-1"}
    assert env(own) == role | {"AWS_REGION": "us-west-2"}
    assert {"name": "aws-iam-token", "readOnly": True, "mountPath": FOLDER} in plain["volumeMounts"]
    assert not env(skipped) and len(skipped["volumeMounts"]) == 1
    assert token(spec) == {"audience": "sts.amazonaws.com", "expirationSeconds": 600, "path": "token"}


async def test_without_a_role_a_pod_only_learns_where_the_box_is(tmp_path: Path) -> None:
    on_aws = await admitted(with_identity(ApiServerConfig(), AWS, tmp_path), {}, {}, {"name": "a"})
    assert not env(on_aws["containers"][0])
    config = with_identity(ApiServerConfig(), replace(AWS, endpoint="http://box"), tmp_path)
    in_box = await admitted(config, {}, {}, {"name": "a"})
    region = {"AWS_REGION": "eu-west-1", "AWS_DEFAULT_REGION": "eu-west-1"}
    assert env(in_box["containers"][0]) == {"AWS_ENDPOINT_URL": "http://box", **region}


async def test_an_association_comes_before_the_annotation(tmp_path: Path) -> None:
    association = access.Association(id="a-1", namespace="default", service_account="app", role=ROLE)
    access.save(tmp_path, access.Access(associations=(association,)))
    spec = await admitted(with_identity(ApiServerConfig(), AWS, tmp_path), {"role-arn": "other"}, {}, {"name": "a"})
    assert env(spec["containers"][0])["AWS_ROLE_ARN"] == ROLE
    assert token(spec) == {"audience": "pods.eks.amazonaws.com", "expirationSeconds": 86400, "path": "token"}
