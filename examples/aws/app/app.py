"""A list of users in a DynamoDB table. It has no key and no address of AWS: boto3 finds both in the pod."""

import os
import signal
import sys
import uuid

import boto3
from botocore.exceptions import BotoCoreError, ClientError
from flask import Flask, request

# A container's first process ignores SIGTERM unless it has a handler, and its pod would take 30 s to end.
signal.signal(signal.SIGTERM, lambda *_: sys.exit())

app = Flask(__name__)
table = boto3.resource("dynamodb").Table(os.environ["TABLE"])


@app.get("/")
def users():
    return table.scan(Limit=100)["Items"]


@app.post("/")
def add():
    user = {"id": str(uuid.uuid4()), "name": request.form["name"]}
    table.put_item(Item=user)
    return user, 201


@app.delete("/<user>")
def remove(user):
    """The role does not allow this: try it."""
    table.delete_item(Key={"id": user})
    return "", 204


@app.get("/healthz")
def health():
    return "ok\n"


@app.errorhandler(BotoCoreError)
@app.errorhandler(ClientError)
def refused(error):
    return {"error": str(error)}, 502
