"""Which tokens of `aws eks get-token` are sent to STS at all, and who their signers are in the cluster."""

from __future__ import annotations

import base64
from dataclasses import replace

import pytest

from navarch.apiserver.auth.authenticators import BadToken
from navarch.cloud.aws.spec import AwsSpec
from navarch.cluster.aws.identity import access, entries
from navarch.cluster.aws.identity.login import origins, read_token
from navarch.cluster.aws.identity.users import Caller, parse_aws_auth, user_of

SIGNED = 1_700_000_000
HOST = "sts.eu-west-1.amazonaws.com"
URL = (
    f"https://{HOST}/?Action=GetCallerIdentity&Version=2011-06-15&X-Amz-Algorithm=AWS4-HMAC-SHA256"
    "&X-Amz-Credential=KEY%2F20231114%2Feu-west-1%2Fsts%2Faws4_request&X-Amz-Date=20231114T221320Z&X-Amz-Expires=60"
    "&X-Amz-SignedHeaders=host%3Bx-k8s-aws-id&X-Amz-Signature=00"
)
ORIGINS = origins(AwsSpec(region="eu-west-1", cluster="c"))
IAM, STS = "arn:aws:iam::111122223333:", "arn:aws:sts::111122223333:"
AWS_AUTH = {
    "mapRoles": f"""
- rolearn: {IAM}role/team/Dev
  username: dev:{{{{SessionName}}}}
  groups: [developers]
- rolearn: {IAM}role/node
  username: system:node:{{{{EC2PrivateDNSName}}}}
- nonsense""",
    "mapUsers": f"- {{userarn: '{IAM}user/ann', groups: [system:masters]}}",
    "mapAccounts": "{ broken",
}


def token(url: str) -> str:
    return "k8s-aws-v1." + base64.urlsafe_b64encode(url.encode()).decode().rstrip("=")


def test_a_token_holds_for_a_quarter_of_an_hour() -> None:
    assert read_token(token(URL), ORIGINS, SIGNED + 899).key_id == "KEY"
    with pytest.raises(BadToken, match="expired"):
        read_token(token(URL), ORIGINS, SIGNED + 901)


@pytest.mark.parametrize(
    ("old", "new"),
    [
        ("https", "http"),
        (HOST, f"{HOST}.example.com"),
        (HOST, f"{HOST}@example.com"),
        (HOST, f"{HOST}:8443"),
        ("/?", "/other?"),
        ("GetCallerIdentity", "AssumeRole"),
        ("&Version", "&action=AssumeRole&Version"),
        ("&Version", "&RoleArn=a&Version"),
        ("2011-06-15", "1;Action=AssumeRole"),
        ("%3Bx-k8s-aws-id", ""),
        ("Expires=60", "Expires=901"),
        ("T221320Z", ""),
        ("Signature=00", "Signature=00 HTTP/1.1\r\nHost: other"),
        ("Signature=00", "Signature=" + "0" * 4096),
    ],
    ids=lambda text: text[:20],
)
def test_no_other_url_is_asked(old: str, new: str) -> None:
    with pytest.raises(BadToken):
        read_token(token(URL.replace(old, new)), ORIGINS, SIGNED)


@pytest.mark.parametrize(
    ("mode", "arn", "expected"),
    [
        (access.BOTH, f"{STS}assumed-role/Dev/a@b", ("dev:a-b", "developers")),
        (access.BOTH, f"{IAM}user/ann", (f"{IAM}user/ann", "system:masters")),
        (access.BOTH, f"{IAM}user/stranger", None),
        (access.BOTH, f"{STS}assumed-role/node/i-1", None),
        (access.BOTH, f"{STS}assumed-role/maker/today", (f"{STS}assumed-role/maker/today",)),
        (access.API, f"{IAM}user/ann", None),
        (access.CONFIG_MAP, f"{STS}assumed-role/maker/today", ("kubernetes-admin", "system:masters")),
    ],
)
def test_who_a_caller_is(mode: str, arn: str, expected: tuple[str, ...] | None) -> None:
    given = replace(access.of_creator(f"{STS}assumed-role/maker/then", 0), mode=mode)
    user = user_of(Caller(arn, "ID", "111122223333", "KEY"), given, parse_aws_auth(AWS_AUTH))
    assert (user and (user.name, *user.groups)) == (expected and (*expected, "system:authenticated"))


ANN = f"principalArn: {IAM}user/ann\n"


@pytest.mark.parametrize(
    ("text", "why"),
    [
        ("{ broken", "yaml"),
        ("", "got `null`"),
        ("principalArn: ann", "ARN of a user or a role"),
        (ANN + "groups: [a]", "unknown field `groups`"),
        (ANN + "kubernetesGroups: ['system:masters']", "cannot start with system:"),
        (ANN + "accessPolicies: [{policyArn: a, accessScope: {type: cluster}}]", "one of AmazonEKS"),
        (ANN + f"accessPolicies: [{{policyArn: '{access.ADMIN_VIEW}'}}]", "missing required field `accessScope`"),
        (
            ANN + f"accessPolicies: [{{policyArn: '{access.ADMIN_VIEW}', accessScope: {{type: namespace}}}}]",
            "has names",
        ),
    ],
)
def test_a_malformed_entry_lets_nobody_in_and_locks_nobody_out(text: str, why: str) -> None:
    made, problems = entries.parse({"bad": text, "good": f"principalArn: {IAM}role/team/Dev\nkubernetesGroups: [dev]"})
    assert why in problems["bad"]
    (entry,) = made.entries
    assert (entry.username, entry.groups) == (STS + "assumed-role/Dev/{{SessionName}}", ("dev",))
