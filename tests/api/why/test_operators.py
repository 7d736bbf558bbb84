"""What an operator has made is judged together with its custom resource."""

from __future__ import annotations

from click.testing import CliRunner
from tests.support.objects import pod

from navarch.cli.why import command
from navarch.testing import Cluster

DEFINITION = """
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: databases.example.com}
spec:
  group: example.com
  scope: Namespaced
  names: {kind: Database, plural: databases}
  versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}]
"""
DATABASE = "{apiVersion: example.com/v1, kind: Database, metadata: {name: db}, status: {phase: %s}}"


def test_a_database_without_replicas_is_well_and_one_that_is_not_hides_no_cause() -> None:
    with Cluster(nodes=1) as cluster:
        client = cluster.client

        def overview() -> str:
            return CliRunner().invoke(command, [], env={"KUBECONFIG": str(cluster.kubeconfig)}).output

        client.apply(DEFINITION)
        (database,) = client.wait(lambda: client.apply(DATABASE % "Running"))
        owner = {"apiVersion": "example.com/v1", "kind": "Database", "name": "db", "uid": database["metadata"]["uid"]}
        metadata = {"name": "db", "labels": {"role": "primary"}, "ownerReferences": [{**owner, "controller": True}]}
        client.create({**pod("db"), "metadata": metadata})
        spec = {"minAvailable": 1, "selector": {"matchLabels": {"role": "primary"}}}
        client.create({"apiVersion": "policy/v1", "kind": "PodDisruptionBudget", "metadata": metadata, "spec": spec})
        spec = {"selector": {"role": "replica"}, "ports": [{"port": 5432}]}
        client.create({"apiVersion": "v1", "kind": "Service", "metadata": metadata, "spec": spec})
        client.wait(lambda: "as Database db wants it" in str(cluster.why("pdb/db")))
        client.wait(lambda: overview().startswith("Nothing is broken"))

        client.apply(DATABASE % "Creating")
        client.delete("pdb", "db")
        client.delete("services", "db")
        client.create({**pod("db-2", nodeSelector={"disk": "none"}), "metadata": {**metadata, "name": "db-2"}})
        client.wait(lambda: "No node takes pod db-2" in (said := overview()) and "in phase Creating" in said)
        assert cluster.why("database/db").cause.startswith("No node takes pod db-2")
        client.create({**pod("db-3", nodeSelector={"disk": "none"}), "metadata": {**metadata, "name": "db-3"}})
        client.wait(lambda: "No node takes pod db-2" in (said := overview()) and "No node takes pod db-3" in said)
