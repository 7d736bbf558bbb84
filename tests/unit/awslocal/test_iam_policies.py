"""IAM's policy language, and what calls need leave for."""

from __future__ import annotations

import json
from fnmatch import fnmatchcase

import pytest
from hypothesis import given
from hypothesis import strategies as st

from navarch.awslocal.identity.actions import Asked, needs
from navarch.awslocal.identity.policy import Question, Verdict, evaluate, like
from navarch.machinery.types import Obj

CONTEXT = {"name": ("ann",), "absent": (), "many": ("a", "b"), "tag/": (), "ip": ("10.0.0.1",), "n": ("5",)}
ASKED = Question("s3:GetObject", "arn:aws:s3:::home/ann/file", CONTEXT)
ALL = {"Effect": "Allow", "Action": "*", "Resource": "*"}


def verdict(question: Question, *statements: Obj) -> Verdict:
    return evaluate([json.dumps({"Statement": statements})], question)


def applies(statement: Obj, question: Question = ASKED) -> bool | None:
    """None: it allows nothing, and yet it denies."""
    allows = verdict(question, statement | {"Effect": "Allow"}) is Verdict.ALLOWED
    denies = verdict(question, ALL, statement | {"Effect": "Deny"}) is Verdict.DENIED
    assert denies or not allows
    return allows if allows == denies else None


@pytest.mark.parametrize(
    ("statement", "expected"),
    [
        ({"Action": "S3:get*", "Resource": "arn:aws:s3:::home/*"}, True),
        ({"Action": ["s3:Put*", "sqs:*"], "Resource": "*"}, False),
        ({"Action": "*", "Resource": "arn:aws:s3:::HOME/*"}, False),
        ({"NotAction": "iam:*", "Resource": "*"}, True),
        ({"NotAction": ["iam:*", "s3:*"], "Resource": "*"}, False),
        ({"Action": "*", "NotResource": "arn:aws:s3:::home/*"}, False),
        ({"Action": "*", "NotResource": "arn:aws:s3:::other/*"}, True),
        ({"Action": "*", "Resource": "arn:aws:s3:::home/${Name}/*"}, True),
        ({"Action": "*", "Resource": "arn:aws:s3:::home/${absent}*"}, False),
        ({"Action": "*", "Resource": "arn:aws:s3:::home/${unknown}*"}, None),
    ],
)
def test_actions_and_resources(statement: Obj, expected: bool | None) -> None:
    assert applies(statement) is expected


@pytest.mark.parametrize(
    ("name", "key", "value", "expected"),
    [
        ("StringEquals", "NAME", ["bob", "ann"], True),
        ("StringEquals", "name", "a*", False),
        ("StringLike", "name", "a*", True),
        ("StringNotEquals", "name", ["bob", "ann"], False),
        ("StringNotEqualsIgnoreCase", "name", "ANN", False),
        ("StringEquals", "absent", "a", False),
        ("StringNotLike", "tag/team", "a", True),
        ("StringEqualsIfExists", "absent", "a", True),
        ("ForAllValues:StringEquals", "many", ["a"], False),
        ("ForAllValues:StringEquals", "absent", ["a"], True),
        ("ForAnyValue:StringEquals", "many", ["a"], True),
        ("ForAnyValue:StringNotEquals", "absent", ["a"], False),
        ("Null", "absent", True, True),
        ("Null", "name", "true", False),
        ("NotIpAddress", "ip", "10.0.0.0/8", False),
        ("NumericLessThan", "n", 10, True),
        ("DateGreaterThan", "n", "2020-01-01T00:00:00Z", False),
        ("NumericLessThan", "name", 10, None),
        ("BinaryEquals", "name", "ann", None),
        ("StringNotEquals", "aws:ResourceTag/team", "a", None),
    ],
)
def test_conditions(name: str, key: str, value: object, expected: bool | None) -> None:
    assert applies(ALL | {"Condition": {name: {key: value}}}) is expected


def test_what_the_box_cannot_tell_is_refused() -> None:
    unknown = ASKED._replace(resource=None)
    assert applies(ALL, unknown) is True
    assert applies({"Action": "*", "Resource": "arn:aws:s3:::a"}, unknown) is None
    assert applies({"Action": "*", "NotResource": "arn:aws:s3:::a"}, unknown) is None
    assert evaluate([json.dumps({"Statement": ALL}), "[broken"], ASKED) is Verdict.DENIED
    assert evaluate([], ASKED) is Verdict.NOT_ALLOWED


@given(st.text("ab*?", max_size=7), st.text("ab", max_size=7))
def test_wildcards(pattern: str, text: str) -> None:
    assert like(pattern, text) == fnmatchcase(text, pattern)


@pytest.mark.parametrize(
    ("call", "params", "expected"),
    [
        ("dynamodb Query", {"TableName": "t", "IndexName": "i"}, ["Query table/t/index/i"]),
        (
            "dynamodb BatchWriteItem",
            {"RequestItems": {"a": [], "b": []}},
            ["BatchWriteItem table/a", "BatchWriteItem table/b"],
        ),
        ("dynamodb TransactWriteItems", {"TransactItems": [{"Delete": {"TableName": "t"}}]}, ["DeleteItem table/t"]),
        ("dynamodb ImportTable", {}, ["ImportTable None", "GetObject None"]),
        (
            "secretsmanager RotateSecret",
            {"SecretId": "s", "RotationLambdaARN": "f"},
            ["RotateSecret secret:s-XXXXXX", "RotateSecret None"],
        ),
        ("s3 PutObject", {"Bucket": "b", "Key": "k", "ACL": "private"}, ["PutObject b/k", "PutObjectAcl b/k"]),
        ("sqs SendMessage", {"QueueUrl": "a/q"}, ["SendMessage a/q"]),
        ("dynamodb PutItem", {}, ["PutItem None"]),
        (
            "s3 CopyObject",
            {"Bucket": "b", "Key": "k", "CopySource": "//x/c/a%20b"},
            ["PutObject b/k", "GetObject c/a b"],
        ),
        ("s3 DeleteObjects", {"Bucket": "b", "Delete": {"Objects": [{"Key": "k"}]}}, ["DeleteObject b/k"]),
        ("s3 HeadObject", {"Bucket": "b", "Key": "k", "VersionId": "1"}, ["GetObjectVersion b/k"]),
        ("sqs SendMessageBatch", {"QueueUrl": "http://box/1/q"}, ["SendMessage q"]),
        ("ecr PutImage", {"repositoryName": "a/b"}, ["PutImage repository/a/b"]),
        ("eks DescribeCluster", {"name": "c"}, ["DescribeCluster cluster/c"]),
        ("eks CreateCluster", {"roleArn": "arn:aws:iam::1:role/r"}, ["CreateCluster *", "PassRole role/r"]),
        ("iam CreateRole", {"RoleName": "r", "Path": "/a/"}, ["CreateRole role/a/r"]),
        ("ec2 TerminateInstances", {"InstanceIds": ["i-1"]}, ["TerminateInstances None"]),
    ],
)
def test_what_a_call_needs(call: str, params: Obj, expected: list[str]) -> None:
    service, operation = call.split()
    found = needs(Asked(service, operation, "us-east-1", params, lambda kind, name: None))
    assert [f"{each.action.split(':')[1]} {str(each.resource).split(':', 5)[-1]}" for each in found] == expected
