"""Reads pods and claims for NodeRestriction."""

from __future__ import annotations

from collections.abc import Iterator

from navarch.api.storage import matching
from navarch.api.well_known import LOCAL_PROVISIONER, MIRROR, VOLUME_NODE
from navarch.apiserver.auth.node import named_by
from navarch.apiserver.storage.watchcache import CacheSet
from navarch.machinery import trees
from navarch.machinery.types import GroupResource, Obj

PODS, NODES, ACCOUNTS = (GroupResource("", name) for name in ("pods", "nodes", "serviceaccounts"))
CLAIMS = GroupResource("", "persistentvolumeclaims")
VOLUMES = GroupResource("", "persistentvolumes")
DRIVERS = GroupResource("storage.k8s.io", "csidrivers")
ASKING_VOLUMES = {
    "csi": "csidrivers (via CSI volumes)",
    "glusterfs": "endpoints (via glusterFS volumes)",
    "persistentVolumeClaim": "persistentvolumeclaims",
    "ephemeral": "persistentvolumeclaims (via ephemeral volumes)",
    "azureFile": "secrets (via azureFile volumes)",
}
ASKING_SOURCES = {
    "serviceAccountToken": "serviceaccounts (via projected volumes)",
    "clusterTrustBundle": "clustertrustbundles",
    "podCertificate": "podcertificates",
}
NODES_FIELDS = ("capacity", "conditions", "allocatedResources", "allocatedResourceStatuses")
"""What of a claim's status is a node's to write."""


def named_object(pod: Obj) -> str:
    """Returns which sort of API object a pod refers to, as a refusal names it; empty: none."""
    spec = pod["spec"]
    kinds = {kind for kind, _, _ in named_by(pod)}
    for kind in ("serviceaccounts", "secrets", "configmaps"):
        if kind in kinds:
            return kind
    if spec.get("resourceClaims"):
        return "resourceclaims"
    for volume in spec.get("volumes") or ():
        sources = trees.get(volume, "projected", "sources", default=[])
        for holder, words in ((volume, ASKING_VOLUMES), *((source, ASKING_SOURCES) for source in sources)):
            if found := next((words[field] for field in words if holder.get(field) is not None), ""):
                return found
    return ""


def unchanged_claim(old: Obj, new: Obj) -> bool:
    """Whether a claim's status differs in nothing but what is a node's to write."""
    return _of_others(old) == _of_others(new)


def _of_others(claim: Obj) -> Obj:
    metadata = {k: v for k, v in claim["metadata"].items() if k not in ("resourceVersion", "managedFields")}
    status = {k: v for k, v in (claim.get("status") or {}).items() if k not in NODES_FIELDS}
    return {**claim, "metadata": metadata, "status": status}


def selects_itself(old: Obj, new: Obj, node: str) -> bool:
    """Whether a node takes a claim for a local volume that has no node yet, and changes nothing else."""
    annotations = old["metadata"].get("annotations") or {}
    if annotations.get(matching.PROVISIONER) != LOCAL_PROVISIONER or matching.SELECTED_NODE in annotations:
        return False
    taken = {**old["metadata"], "annotations": {**annotations, matching.SELECTED_NODE: node}}
    return unchanged_claim({**old, "metadata": taken}, new)


def is_own_volume(caches: CacheSet, old: Obj | None, new: Obj | None, node: str) -> bool:
    """Whether a write concerns a folder of the node, for a claim that was sent there. With any other volume a node could have
    others mount what it likes, or get to read the Secrets that the volume names."""
    if any(trees.get(each, "metadata", "annotations", VOLUME_NODE) != node for each in (old, new) if each):
        return False
    if new is None:
        return old is not None
    spec = new.get("spec") or {}
    if old is not None:
        return {**old["spec"], "capacity": None} == {**spec, "capacity": None}
    reference = spec.get("claimRef") or {}
    claim = caches[CLAIMS].get(reference.get("namespace", ""), reference.get("name", ""))
    meta = claim.obj["metadata"] if claim else {}
    sent = {matching.PROVISIONER: LOCAL_PROVISIONER, matching.SELECTED_NODE: node}
    here = {"matchExpressions": [{"key": "kubernetes.io/hostname", "operator": "In", "values": [node]}]}
    return (
        bool(spec.get("local"))
        and trees.get(spec, "nodeAffinity", "required", "nodeSelectorTerms") == [here]
        and reference.get("uid") == meta.get("uid")
        and sent.items() <= (meta.get("annotations") or {}).items()
    )


def audiences(caches: CacheSet, pod: Obj) -> set[str]:
    """Returns the audiences for which the pod's volumes need tokens: those that are projected, and those that CSI drivers ask for."""
    found: set[str] = set()
    for volume in pod["spec"].get("volumes") or ():
        for source in trees.get(volume, "projected", "sources", default=[]):
            if token := source.get("serviceAccountToken"):
                found.add(token.get("audience", ""))
    for driver in _drivers(caches, pod):
        if entry := caches[DRIVERS].get("", driver):
            found |= {each.get("audience", "") for each in trees.get(entry.obj, "spec", "tokenRequests", default=[])}
    return found


def _drivers(caches: CacheSet, pod: Obj) -> Iterator[str]:
    metadata = pod["metadata"]
    for volume in pod["spec"].get("volumes") or ():
        if driver := trees.get(volume, "csi", "driver"):
            yield driver
        claim = trees.get(volume, "persistentVolumeClaim", "claimName", default="")
        if volume.get("ephemeral"):
            claim = f"{metadata['name']}-{volume['name']}"
        bound = caches[CLAIMS].get(metadata.get("namespace", ""), claim) if claim else None
        name = trees.get(bound.obj, "spec", "volumeName", default="") if bound else ""
        if (
            name
            and (entry := caches[VOLUMES].get("", name))
            and (driver := trees.get(entry.obj, "spec", "csi", "driver"))
        ):
            yield driver


def unfit_certificate_request(caches: CacheSet, namespace: str, spec: Obj, node: str) -> str:
    """Returns why a node may not ask for a pod's certificate: the pod is its own, and all is as it says; empty: it may."""
    if (named := spec.get("nodeName", "")) != node:
        return f'PodCertificateRequest.Spec.NodeName="{named}", which is not the requesting node "{node}"'
    for resource, space, thing in (
        (NODES, "", "node"),
        (PODS, namespace, "pod"),
        (ACCOUNTS, namespace, "serviceAccount"),
    ):
        name, uid = spec.get(f"{thing}Name", ""), spec.get(f"{thing}UID", "")
        entry = caches[resource].get(space, name)
        if entry is None:
            return f'{resource.resource} "{name}" not found'
        if (real := entry.obj["metadata"]["uid"]) != uid:
            return f'PodCertificateRequest names {thing} "{name}" with UID "{uid}", which differs from the real one ("{real}")'
        if resource == PODS and (wrong := _unfit_pod(entry.obj, spec)):
            return f'pod "{namespace}/{name}" {wrong}'
    return ""


def _unfit_pod(pod: Obj, spec: Obj) -> str:
    if pod["spec"].get("nodeName") != spec["nodeName"]:
        return f'is not running on node "{spec["nodeName"]}" named in the PodCertificateRequest'
    if MIRROR in (pod["metadata"].get("annotations") or {}):
        return "is a mirror pod"
    if (account := pod["spec"].get("serviceAccountName")) != spec.get("serviceAccountName"):
        return f'has the service account "{account}", not the one named in the PodCertificateRequest'
    return ""
