"""A cluster with AWS in a box, which the tests share."""

from __future__ import annotations

import json
import os
import signal
import sys
from collections.abc import Generator
from pathlib import Path
from typing import Any

import pytest
from tests.support.harness import BIN, Cluster, Network, new_cluster, run, wait_for

from navarch.cluster.aws import box


@pytest.fixture(scope="module")
def boxed(own_network: Network, archives: Path, tmp_path_factory: pytest.TempPathFactory) -> Generator[Cluster]:
    """A cluster of two nodes with a box. Its `environment` is that of the box's administrator."""
    made = new_cluster("box", tmp_path_factory.mktemp("box"), archives)
    try:
        print(made.up("--cloud", "aws-local", "--aws-region", "eu-west-1", "--nodes", "2"))
        shown = run("bash", "-c", f"{made.navarch('aws', 'env').stdout}\nenv -0", env=made.environment).stdout
        made.environment = dict(line.split("=", 1) for line in shown.split("\0") if line)
        yield made
    finally:
        made.navarch("down", check=False)


def aws(cluster: Cluster, *words: str) -> Any:
    """Returns what the stock `aws` command answers."""
    return json.loads(run(str(BIN / "aws"), *words, "--output", "json", env=cluster.environment).stdout or "null")


def test_the_machine_and_the_pods_of_all_nodes_reach_the_box(boxed: Cluster) -> None:
    assert aws(boxed, "sts", "get-caller-identity")["Arn"] == "arn:aws:iam::123456789012:user/admin"
    url = boxed.environment["AWS_ENDPOINT_URL"] + box.HEALTH
    for node in boxed.config.nodes:
        container = {"name": "ask", "image": "busybox", "command": ["wget", "-qO-", url]}
        spec = {"nodeName": node.name, "restartPolicy": "OnFailure", "containers": [container]}
        boxed.apply(
            {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": f"ask-{node.layout.number}"}, "spec": spec}
        )
    for name in ("ask-1", "ask-2"):
        wait_for(name, lambda name=name: boxed.get("pod", name)["status"]["phase"] == "Succeeded")
    assert "AWS in a box" in boxed.navarch("status").stdout
    assert "--cloud: cluster" in boxed.navarch("up", "--cloud", "aws", check=False).stderr


def test_a_pod_reaches_dynamodb_with_its_role_and_the_administrator_logs_in(boxed: Cluster, tmp_path: Path) -> None:
    issuer = aws(boxed, "eks", "describe-cluster", "--name", boxed.name)["cluster"]["identity"]["oidc"]["issuer"]
    made = aws(
        boxed, "iam", "create-open-id-connect-provider", "--url", issuer, "--client-id-list", "sts.amazonaws.com"
    )
    allow = {"Effect": "Allow", "Action": "sts:AssumeRoleWithWebIdentity"}
    trust = {
        "Version": "2012-10-17",
        "Statement": [allow | {"Principal": {"Federated": made["OpenIDConnectProviderArn"]}}],
    }
    role = aws(boxed, "iam", "create-role", "--role-name", "reader", "--assume-role-policy-document", json.dumps(trust))
    policy = "arn:aws:iam::aws:policy/AmazonDynamoDBReadOnlyAccess"
    aws(boxed, "iam", "attach-role-policy", "--role-name", "reader", "--policy-arn", policy)
    program = (
        "import boto3; db = boto3.client('dynamodb'); print(list(db.list_tables())); db.delete_table(TableName='any')"
    )
    lent = [path for path in {"/usr", "/lib", "/lib64", sys.base_prefix, sys.prefix} if os.path.exists(path)]
    mounts = [{"name": f"v{number}", "mountPath": path, "readOnly": True} for number, path in enumerate(lent)]
    container = {"name": "app", "image": "busybox", "command": [sys.executable, "-c", program], "volumeMounts": mounts}
    volumes = [{"name": each["name"], "hostPath": {"path": each["mountPath"]}} for each in mounts]
    spec = {"serviceAccountName": "reader", "restartPolicy": "Never", "containers": [container], "volumes": volumes}
    metadata = {"name": "reader", "annotations": {"eks.amazonaws.com/role-arn": role["Role"]["Arn"]}}
    boxed.apply(
        {"apiVersion": "v1", "kind": "ServiceAccount", "metadata": metadata},
        {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "reader"}, "spec": spec},
    )
    kubeconfig = "--kubeconfig", str(tmp_path / "kubeconfig")
    run(str(BIN / "aws"), "eks", "update-kubeconfig", "--name", boxed.name, *kubeconfig, env=boxed.environment)
    wait_for("the pod has ended", lambda: boxed.get("pod", "reader")["status"]["phase"] == "Failed", 120)
    said = boxed.kubectl("logs", "reader", *kubeconfig).stdout
    assert "TableNames" in said, said
    assert "is not authorized to perform: dynamodb:DeleteTable" in said


def test_services_and_ingresses_are_reached_through_load_balancers(boxed: Cluster) -> None:
    """The pod is on the local node. Without node ports, the Ingress has it as its target; the Service has the instances."""
    container = {"name": "ngx", "image": "nginx"}
    metadata, ports = {"name": "ngx", "labels": {"app": "ngx"}}, {"selector": {"app": "ngx"}, "ports": [{"port": 80}]}
    backend = {"service": {"name": "inner", "port": {"number": 80}}}
    boxed.apply(
        {
            "apiVersion": "v1",
            "kind": "Pod",
            "metadata": metadata,
            "spec": {"nodeName": boxed.config.nodes[1].name, "containers": [container]},
        },
        {"apiVersion": "v1", "kind": "Service", "metadata": metadata, "spec": {**ports, "type": "LoadBalancer"}},
        {"apiVersion": "v1", "kind": "Service", "metadata": {"name": "inner"}, "spec": ports},
        {
            "apiVersion": "networking.k8s.io/v1",
            "kind": "Ingress",
            "metadata": metadata,
            "spec": {"ingressClassName": "alb", "defaultBackend": backend},
        },
    )
    names = [
        wait_for(kind, lambda kind=kind: boxed.get(kind, "ngx")["status"]["loadBalancer"]["ingress"][0]["hostname"])
        for kind in ("service", "ingress")
    ]
    addresses = {line.split()[1]: line.split()[0] for line in boxed.hosts_file.read_text().splitlines()}
    for name in names:
        wait_for(name, lambda name=name: run("curl", "-fsS", "-m5", "--noproxy", "*", f"http://{addresses[name]}"))
    zone = aws(boxed, "route53", "create-hosted-zone", "--name=shop.test", "--caller-reference=1")["HostedZone"]["Id"]
    record = {"Name": "*.shop.test", "Type": "CNAME", "TTL": 60, "ResourceRecords": [{"Value": names[0]}]}
    batch = json.dumps({"Changes": [{"Action": "CREATE", "ResourceRecordSet": record}]})
    aws(boxed, "route53", "change-resource-record-sets", "--hosted-zone-id", zone, "--change-batch", batch)
    names.append("www.shop.test")
    for node in boxed.config.nodes:
        container = {"name": "ask", "image": "busybox", "command": ["wget", "-qO-", *(f"http://{n}" for n in names)]}
        spec = {"nodeName": node.name, "restartPolicy": "OnFailure", "containers": [container]}
        boxed.apply({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": f"lb-{node.layout.number}"}, "spec": spec})
    for name in ("lb-1", "lb-2"):
        wait_for(name, lambda name=name: boxed.get("pod", name)["status"]["phase"] == "Succeeded")
    boxed.kubectl("delete", "service/ngx", "ingress/ngx", "pod/ngx")
    wait_for("the names are gone", lambda: not boxed.hosts_file.read_text())


def test_an_ingress_of_the_class_alb_leads_to_pods_and_to_node_ports(boxed: Cluster) -> None:
    boxed.kubectl("run", "shop", "--image=nginx")
    boxed.kubectl("expose", "pod/shop", "--port=80", "--name=by-pod")
    boxed.kubectl("expose", "pod/shop", "--port=80", "--name=by-node", "--type=NodePort")
    boxed.kubectl("wait", "pod/shop", "--for=condition=Ready", "--timeout=100s")
    rules = (f"--rule={name}.test/*={name}:80" for name in ("by-pod", "by-node"))
    boxed.kubectl("create", "ingress", "shop", "--class=alb", *rules)
    (given,) = wait_for("its name", lambda: boxed.get("ingress", "shop")["status"]["loadBalancer"].get("ingress"))

    def status(host: str) -> str:
        known = [line.split()[0] for line in boxed.hosts_file.read_text().splitlines() if given["hostname"] in line]
        words = "curl", "-sm2", "--noproxy", "*", "-o/dev/null", "-w%{http_code}", f"-HHost: {host}"
        return run(*words, known[0], check=False).stdout if known else ""

    wait_for("it answers", lambda: [*map(status, ("by-pod.test", "by-node.test", "b.test"))] == ["200", "200", "404"])
    boxed.kubectl("delete", "ingress/shop", "service/by-pod", "service/by-node", "pod/shop")
    assert given["hostname"] not in str(aws(boxed, "elbv2", "describe-load-balancers"))


def test_both_names_of_the_registry_lead_all_nodes_to_the_box(boxed: Cluster) -> None:
    """Only the box can say that a tag is missing, and it tells only those who have logged in."""
    here = aws(boxed, "ecr", "create-repository", "--repository-name", "empty")["repository"]["repositoryUri"]
    names = here, "123456789012.dkr.ecr.eu-west-1.amazonaws.com/empty"
    for node, image in zip(reversed(boxed.config.nodes), names, strict=True):
        metadata = {"name": f"pull-{node.layout.number}"}
        spec = {"nodeName": node.name, "containers": [{"name": "app", "image": f"{image}:v1"}]}
        boxed.apply({"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": spec})
    for image in names:
        wait_for(image, lambda image=image: f"{image}:v1: not found" in boxed.kubectl("get", "events").stdout)
    boxed.kubectl("delete", "pod/pull-1", "pod/pull-2", "--wait=false")


def test_what_the_box_has_answered_outlasts_a_kill_and_down(boxed: Cluster) -> None:
    aws(boxed, "secretsmanager", "create-secret", "--name", "kept", "--secret-string", "for good")
    killed = boxed.process("box")
    os.kill(killed, signal.SIGKILL)
    wait_for("the box is back", lambda: boxed.process("box") != killed and box.is_ready(boxed.config))
    assert "not all of it" not in boxed.navarch("down", "--keep-data").stdout
    assert not box.is_ready(boxed.config)
    boxed.up()
    assert aws(boxed, "secretsmanager", "get-secret-value", "--secret-id", "kept")["SecretString"] == "for good"


def _holder(name: str, **spec: Any) -> list[dict[str, Any]]:
    """Returns a claim as the course writes it, and a pod that mounts it at /data."""
    asked = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "5Gi"}}, "storageClassName": "gp2"}
    mounts = [{"name": "data", "mountPath": "/data"}]
    pod = {
        "terminationGracePeriodSeconds": 0,
        "containers": [{"name": "main", "image": "busybox", "command": ["sleep", "3600"], "volumeMounts": mounts}],
        "volumes": [{"name": "data", "persistentVolumeClaim": {"claimName": name}}],
    }
    kinds = (("PersistentVolumeClaim", asked | spec), ("Pod", pod))
    return [{"apiVersion": "v1", "kind": kind, "metadata": {"name": name}, "spec": each} for kind, each in kinds]


def test_data_on_ebs_outlives_its_pod_grows_and_is_restored_from_a_snapshot(boxed: Cluster) -> None:
    def shell(name: str, script: str) -> str:
        boxed.kubectl("wait", "--for=condition=Ready", f"pod/{name}", "--timeout=90s")
        return boxed.kubectl("exec", name, "--", "sh", "-c", script).stdout.strip()

    claim, pod = _holder("ebs")
    boxed.apply(claim, pod)
    assert shell("ebs", "echo kept > /data/file && sync && grep ' /data ' /proc/mounts").startswith("/dev/loop")
    kind, named = {"apiVersion": "snapshot.storage.k8s.io/v1"}, {"metadata": {"name": "ebs"}}
    taken = {"volumeSnapshotClassName": "ebs", "source": {"persistentVolumeClaimName": "ebs"}}
    boxed.apply(
        {**kind, **named, "kind": "VolumeSnapshotClass", "driver": "ebs.csi.aws.com", "deletionPolicy": "Delete"},
        {**kind, **named, "kind": "VolumeSnapshot", "spec": taken},
    )
    boxed.kubectl("wait", "--for=jsonpath={.status.readyToUse}=true", "volumesnapshot/ebs", "--timeout=90s")
    shell("ebs", "echo later >> /data/file")
    boxed.apply(
        *_holder("copy", dataSource={"apiGroup": "snapshot.storage.k8s.io", "kind": "VolumeSnapshot", "name": "ebs"})
    )

    boxed.kubectl("delete", "pod", "ebs")
    boxed.kubectl("patch", "pvc", "ebs", "-p", '{"spec":{"resources":{"requests":{"storage":"6Gi"}}}}')
    boxed.kubectl("wait", "--for=condition=FileSystemResizePending", "pvc/ebs", "--timeout=90s")
    wait_for(
        "it is detached",
        lambda: boxed.get("pvc", "ebs")["spec"]["volumeName"] not in boxed.kubectl("get", "volumeattachments").stdout,
    )
    boxed.apply(pod)
    assert shell("ebs", "cat /data/file") == "kept\nlater"
    assert int(shell("ebs", "df -k /data | tail -1").split()[1]) > 5.5 * 2**20
    assert boxed.get("pvc", "ebs")["status"]["capacity"] == {"storage": "6Gi"}
    assert shell("copy", "cat /data/file") == "kept"

    boxed.kubectl("delete", "pod/ebs", "pod/copy", "volumesnapshot/ebs", "pvc/ebs", "pvc/copy")
    wait_for("the volumes are gone", lambda: not boxed.get("pv")["items"])
    assert not aws(boxed, "ec2", "describe-volumes", "--filters", "Name=tag-key,Values=CSIVolumeName")["Volumes"]
