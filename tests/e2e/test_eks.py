"""EKS in the box makes real clusters, and the instances of its node groups are real nodes."""

from __future__ import annotations

import json
import os
import signal
from collections.abc import Generator
from pathlib import Path
from typing import Any

import botocore.session
import pytest
from botocore.config import Config
from tests.support.harness import BIN, Cluster, Network, new_cluster, run, wait_for
from tests.support.pods import pod

from navarch.cluster import processes, state
from navarch.cluster.adminapi import AdminApi, hindrance_of
from navarch.cluster.aws import box

ROLE = "arn:aws:iam::123456789012:role/eks"
GROUP = {"clusterName": "Demo_1", "nodegroupName": "small"}
PODS = "/api/v1/namespaces/default/pods"


@pytest.fixture
def home(own_network: Network, archives: Path, tmp_path_factory: pytest.TempPathFactory) -> Generator[Cluster]:
    made = new_cluster("eks", tmp_path_factory.mktemp("eks"), archives)
    try:
        made.up("--cloud", "aws-local", "--ip-family", "ipv4")
        made.environment |= box.environment(made.config)
        yield made
    finally:
        print(processes.log_tail(made.place, processes.BOX, 40))
        made.navarch("down", check=False)


def aws(home: Cluster, line: str) -> str:
    return run(str(BIN / "aws"), *line.split(), env=home.environment).stdout


def client(home: Cluster, service: str) -> Any:
    names = "AWS_REGION", "AWS_ENDPOINT_URL", "AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY"
    region, endpoint, key, secret = (home.environment[name] for name in names)
    given: dict[str, Any] = {"endpoint_url": endpoint, "aws_access_key_id": key, "aws_secret_access_key": secret}
    return botocore.session.get_session().create_client(service, region, config=Config(proxies={}), **given)


def kill_box(home: Cluster) -> None:
    os.kill(killed := home.process(processes.BOX), signal.SIGKILL)
    wait_for("a new box", lambda: home.process(processes.BOX) != killed and box.is_ready(home.config))


def workers(api: AdminApi) -> list[Any]:
    return api.get("/api/v1/nodes?labelSelector=eks.amazonaws.com/nodegroup=small")["items"]


def test_from_create_cluster_to_down(home: Cluster) -> None:
    eks, scaling, ec2 = (client(home, service) for service in ("eks", "autoscaling", "ec2"))
    kubeconfig = home.kubeconfig.read_text()
    subnet = eks.describe_cluster(name=home.name)["cluster"]["resourcesVpcConfig"]["subnetIds"][0]
    said = aws(home, f"eks create-cluster --name Demo_1 --role-arn {ROLE} --resources-vpc-config subnetIds={subnet}")
    assert json.loads(said)["cluster"]["status"] == "CREATING"
    wait_for("its folder", lambda: len(state.all_clusters(home.place)) == 2)
    kill_box(home)
    wait_for("the cluster", lambda: eks.describe_cluster(name="Demo_1")["cluster"]["status"] != "CREATING", 180)
    aws(home, "eks wait cluster-active --name Demo_1")
    assert home.kubeconfig.read_text() == kubeconfig
    (made,) = (each for each in state.all_clusters(home.place) if each.name != home.name)
    api = AdminApi.of(made)

    aws(home, "eks update-kubeconfig --name Demo_1")
    home.apply(pod("web"))  # as the caller of create-cluster
    wait_for("no node for the pod", lambda: "taint" in api.get(f"{PODS}/web")["status"]["conditions"][0]["message"])
    aws(
        home,
        f"eks create-nodegroup --cluster-name Demo_1 --nodegroup-name small --node-role {ROLE} --subnets {subnet} "
        "--instance-types t3.micro --scaling-config minSize=0,maxSize=1,desiredSize=1 --labels tier=web",
    )
    wait_for("the group", lambda: eks.describe_nodegroup(**GROUP)["nodegroup"]["status"] == "ACTIVE", 120)
    assert ROLE in api.get("/api/v1/namespaces/kube-system/configmaps/aws-auth")["data"]["mapRoles"]
    (node,) = workers(api)
    (member,) = scaling.describe_auto_scaling_instances()["AutoScalingInstances"]
    (instance,) = ec2.describe_instances(InstanceIds=[member["InstanceId"]])["Reservations"][0]["Instances"]
    assert node["metadata"]["name"] == instance["PrivateDnsName"]
    assert node["status"]["addresses"][0]["address"] == instance["PrivateIpAddress"]
    assert (node["metadata"]["labels"]["tier"], node["status"]["capacity"]["memory"]) == ("web", "1Gi")
    wait_for("the pod runs", lambda: api.get(f"{PODS}/web")["status"]["phase"] == "Running")
    api.request("DELETE", f"{PODS}/web?gracePeriodSeconds=0")

    taints = {"addOrUpdateTaints": [{"key": "own", "effect": "NO_SCHEDULE"}]}
    update = eks.update_nodegroup_config(**GROUP, labels={"removeLabels": ["tier"]}, taints=taints)["update"]
    ended = {"name": "Demo_1", "nodegroupName": "small", "updateId": update["id"]}
    wait_for("the update", lambda: eks.describe_update(**ended)["update"]["status"] == "Successful")
    (node,) = workers(api)
    assert "tier" not in node["metadata"]["labels"]
    assert {"key": "own", "effect": "NoSchedule"} in node["spec"]["taints"]

    ec2.stop_instances(InstanceIds=[member["InstanceId"]])
    wait_for("its end", lambda: "-101" not in run("ip", "link").stdout)
    scaling.terminate_instance_in_auto_scaling_group(
        InstanceId=member["InstanceId"], ShouldDecrementDesiredCapacity=False
    )
    old = node["metadata"]["name"]
    wait_for(
        "another node", lambda: [(n["metadata"]["name"] == old, hindrance_of(n)) for n in workers(api)] == [(False, "")]
    )
    eks.delete_nodegroup(**GROUP)
    wait_for("no group", lambda: not eks.list_nodegroups(clusterName="Demo_1")["nodegroups"])
    assert not workers(api)

    update = eks.update_cluster_version(name="Demo_1", version="1.37")["update"]
    ended = {"name": "Demo_1", "updateId": update["id"]}
    wait_for("the upgrade", lambda: eks.describe_update(**ended)["update"]["status"] != "InProgress", 180)
    assert (eks.describe_update(**ended)["update"]["errors"], api.get("/version")["minor"]) == ([], "37")

    eks.delete_cluster(name="Demo_1")
    eks.create_cluster(name="second", roleArn=ROLE, resourcesVpcConfig={})
    wait_for("only the second", lambda: "Demo_1" not in eks.list_clusters()["clusters"], 180)
    assert not made.layout.state.exists()
    wait_for("the second", lambda: eks.describe_cluster(name="second")["cluster"]["status"] == "ACTIVE", 180)
    supervisors = [processes.process(place, processes.SUPERVISOR) for place in state.places(home.place)]
    home.navarch("down")
    assert [each and each.of(each.pid) for each in supervisors if each] == [None, None]
    assert not state.places(home.place)
