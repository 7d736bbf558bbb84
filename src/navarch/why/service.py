"""Explains a Service: its pods, its ports, its endpoints and its load balancer."""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from contextlib import suppress

from navarch.api.objects import is_active, is_ready, labels_of, pod_ips
from navarch.api.well_known import SERVICE_NAME, SERVICE_PROXY_NAME
from navarch.client.backends import ServicePort, by_port, endpoints
from navarch.client.resources import DEPLOYMENTS, PODS, SERVICES
from navarch.controllers.endpoints.backends import target_port
from navarch.machinery.names import parse_ip
from navarch.machinery.trees import get
from navarch.machinery.types import Obj, key_of
from navarch.why import generic, mending, names
from navarch.why.engine import Finding, Unknown
from navarch.why.explanation import first_cause
from navarch.why.mending import via
from navarch.why.selection import declared_ports, idle, why_no_pod
from navarch.why.sockets import sockets_of
from navarch.why.subject import Checks, Subject, brief
from navarch.why.words import label_list, nearest_or_only, some

IN_CLUSTER = re.compile(r"(?P<name>[^.]+)(\.(?P<namespace>[^.]+)(\.svc(\.(?P<domain>.+))?)?)?")
SIDE_PORT = re.compile("metrics|prom|health")
"""A port with such a name is not the one at which an application serves."""
OWN_SLICES = {"endpointslice.kubernetes.io/managed-by": "endpointslice-controller.k8s.io"}


def behind(subject: Subject, service: Obj, port: int | str | None = None) -> Finding | None:
    """Returns why a Service that the subject sends to does not answer. Its load balancer and its other ports are not on that way.

    To be idle is no fault of a Service, but it is one to send there."""
    ports: Sequence[Obj] = service["spec"].get("ports") or ()
    others = tuple(_sending(service, each) for each in ports if port and port not in (each["port"], each.get("name")))
    findings = [
        each
        for each in subject.findings_of(SERVICES, service)
        if each.check != "load-balancer" and not (each.check == "ports" and each.reason.startswith(others))
    ]
    found = first_cause(each._replace(result="failed") if each.check == "idle" else each for each in findings)
    return found and via(found, f"{subject} sends to Service {key_of(service).name}")


def main_port(ports: Sequence[Obj]) -> int | None:
    """Returns the one port of a Service at which its application serves; None where that cannot be told."""
    main = [each["port"] for each in ports if len(ports) == 1 or not _is_side_port(each)]
    return main[0] if len(main) == 1 else None


def _is_side_port(port: Obj) -> bool:
    return bool(SIDE_PORT.search(port.get("name", "")))


def _is_alias(subject: Subject) -> bool:
    return subject.spec["type"] == "ExternalName"


def _selected(subject: Subject) -> Sequence[Obj]:
    if _is_alias(subject) or not (selector := subject.spec.get("selector")):
        return ()
    return subject.facts.list(PODS, subject.namespace, labelSelector=label_list(selector))


def _serving(subject: Subject) -> list[Obj]:
    """Returns the pods that get traffic."""
    if subject.spec.get("publishNotReadyAddresses"):
        return [pod for pod in _selected(subject) if is_active(pod) and pod_ips(pod)]
    return [pod for pod in _selected(subject) if is_active(pod) and is_ready(pod)]


def _slices(subject: Subject) -> Sequence[Obj]:
    return names.slices_of(subject.facts, subject.namespace, subject.name)


def _type(subject: Subject) -> Iterator[Finding]:
    if _is_alias(subject):
        yield _alias(subject)
    elif subject.spec.get("clusterIP") == "None":
        details = [
            f"clients must use port {port['targetPort']}: nothing takes port {port['port']} there"
            for port in subject.spec.get("ports") or ()
            if port["targetPort"] != port["port"]
        ]
        yield Finding("ok", f"{subject} is headless: its name stands for the addresses of its pods", "", details)
    elif proxy := labels_of(subject.obj).get(SERVICE_PROXY_NAME):
        reason = f"{subject} is left to the proxy {proxy} by a label, so the cluster's own does not forward for it"
        yield Finding("failed", reason, subject.kubectl("label", f"{SERVICE_PROXY_NAME}-"))


def _alias(subject: Subject) -> Finding:
    target = subject.spec["externalName"].removesuffix(".")
    says = f"{subject} is another name for {target}"
    if parse_ip(target):
        remedy = "give it a DNS name, or use a Service without a selector and an EndpointSlice with the address"
        return Finding("failed", f"{says}, which DNS takes for a name and not for an address", remedy)
    if parts := IN_CLUSTER.fullmatch(target):
        name, namespace = parts["name"], parts["namespace"] or subject.namespace
        full = f"{name}.{namespace}.svc.{names.cluster_domain(subject.facts)}"
        service = None
        if target == full:
            if not (service := subject.facts.get(SERVICES, name, namespace)):
                reason = f"{says}, but namespace {namespace} has no Service {name}"
                return Finding("failed", reason, f"kubectl get services -n {namespace}")
            return behind(subject, service) or Finding("ok", says)
        with suppress(Unknown):  # then it is most likely a name of the world, such as example.com
            service = None if parts["domain"] else subject.facts.get(SERVICES, name, namespace)
        if service and key_of(service) != key_of(subject.obj):
            remedy = mending.merge(subject.obj, {"spec": {"externalName": full}})
            return Finding("failed", f"{says}, which DNS does not complete to {full}", remedy)
    return Finding("ok", says, details=["whether that answers cannot be seen from here"])


def _idleness(subject: Subject) -> Finding | None:
    with suppress(Unknown):  # the check of pods says so
        if not (_is_alias(subject) or any(map(is_active, _selected(subject))) or _has_given_endpoints(subject)):
            return _without_pods(subject)
    return None


def _without_pods(subject: Subject) -> Finding | None:
    if subject.spec.get("selector"):
        return idle(subject)
    if not subject.spec.get("ports"):  # as Patroni has one, so that the Endpoints with its settings stay
        return Finding("ok", f"{subject} has neither a selector nor ports: it only holds its name")
    return None


def _idle(subject: Subject) -> Iterator[Finding]:
    if found := _idleness(subject):
        yield found


def _pods(subject: Subject) -> Iterator[Finding]:
    if _is_alias(subject) or not subject.spec.get("selector"):
        return
    pods, serving = [pod for pod in _selected(subject) if is_active(pod)], _serving(subject)
    if not pods:
        if not _has_given_endpoints(subject) and not _idleness(subject):
            yield why_no_pod(subject, _selected(subject))
    elif serving:
        others = [key_of(pod).name for pod in pods if not is_ready(pod)]
        details = [f"not ready: {some(others)}"] if others else []
        yield Finding("ok", f"{subject} sends to {len(serving)} of {len(pods)} pods", details=details)
    elif found := subject.follow_pods(pods):
        yield via(found, f"no pod of {subject} is ready")
    else:
        yield Finding("waiting", f"no pod of {subject} is ready yet", mending.kubectl("get", pods[0], "--watch"))


def _has_given_endpoints(subject: Subject) -> bool:
    """Whether somebody gives the Service endpoints, whatever its selector finds."""
    with suppress(Unknown):
        given = [each for each in _slices(subject) if not OWN_SLICES.items() <= labels_of(each).items()]
        return any(end.ready for each in given for end in endpoints(each))
    return False


def _ports(subject: Subject) -> Iterator[Finding]:
    pods = _serving(subject) or [pod for pod in _selected(subject) if is_active(pod)]
    if not pods or subject.spec.get("clusterIP") == "None":
        return
    sockets = None
    with suppress(Unknown):  # then the ports that the pods declare have to do
        sockets = sockets_of(subject.facts, pods[0]) if is_ready(pods[0]) else None
    for index, port in enumerate(subject.spec["ports"]):
        if not any(target_port(pod, port) for pod in pods):
            yield _unknown_name(subject, index, pods[0])
        elif sockets is not None and target_port(pods[0], port):
            yield listening(subject, index, pods[0], sockets)
        elif _serving(subject):  # what pods declare is only a guess, and it is not why they are not ready
            yield _declared(subject, index, pods)


def _sending(service: Obj, port: Obj) -> str:
    """Returns the words with which every finding about a port begins."""
    return f"Service {key_of(service).name} sends port {port['port']} to {port['targetPort']}/{port['protocol']}"


def _sends(subject: Subject, index: int) -> str:
    return _sending(subject.obj, subject.spec["ports"][index])


def _retarget(subject: Subject, index: int, target: int | str) -> str:
    return mending.put(subject.obj, f"/spec/ports/{index}/targetPort", target)


def _other_protocol(subject: Subject, index: int, protocol: str) -> Finding:
    remedy = mending.put(subject.obj, f"/spec/ports/{index}/protocol", protocol)
    return Finding("failed", f"{_sends(subject, index)}, but its pods have that port for {protocol}", remedy)


def _unknown_name(subject: Subject, index: int, pod: Obj) -> Finding:
    port, declared = subject.spec["ports"][index], declared_ports(pod)
    if same := [each for each in declared if each.get("name") == port["targetPort"]]:
        return _other_protocol(subject, index, same[0]["protocol"])
    targets = {
        str(each.get("name") or each["containerPort"]): each.get("name") or each["containerPort"]
        for each in declared
        if each["protocol"] == port["protocol"]
    }
    reason = f"{_sends(subject, index)}, but no container of its pods has a port of that name"
    offered = [each for each in targets if SIDE_PORT.search(port["targetPort"]) or not SIDE_PORT.search(each)]
    better = nearest_or_only(port["targetPort"], offered)
    remedy = _retarget(subject, index, targets[better]) if better else "set targetPort to the number of the port"
    return Finding("failed", reason, remedy, [f"they have {some(list(targets))}"] if targets else [])


def listening(subject: Subject, index: int, pod: Obj, sockets: Sequence[Obj]) -> Finding:
    """Judges a port by the sockets that are open in a pod."""
    port, name = subject.spec["ports"][index], key_of(pod).name
    alike = [each for each in sockets if each["protocol"] == port["protocol"]]
    reachable = [each for each in alike if each["address"] in ("0.0.0.0", "::", *pod_ips(pod))]
    if any(each["port"] == target_port(pod, port) for each in reachable):
        return Finding("ok", f"{_sends(subject, index)}, where pod {name} listens")
    if bound := [each["address"] for each in alike if each["port"] == target_port(pod, port)]:
        reason = f"{_sends(subject, index)}, but pod {name} listens there only at {some(bound)}"
        return Finding("failed", reason, "make its server listen at 0.0.0.0")
    if not (others := sorted({each["port"] for each in reachable})):
        reason = f"{_sends(subject, index)}, but pod {name} listens on no such port"
        return Finding("failed", reason, mending.kubectl("logs", pod))
    reason = f"{_sends(subject, index)}, but pod {name} listens on {some(others)}"
    if meant := _meant_port(subject, port["protocol"], pod, others):
        return Finding("failed", reason, _retarget(subject, index, meant))
    return Finding("failed", reason, subject.kubectl("edit", f" # correct port {port['port']}, or take it out"))


def _meant_port(subject: Subject, protocol: str, pod: Obj, open_ports: Sequence[int]) -> int | None:
    """Picks an open port that the Service does not send to yet, and none for metrics.

    In the node's network, one that is not declared may be anybody's."""
    taken = {target_port(pod, each) for each in subject.spec["ports"] if each["protocol"] == protocol}
    taken |= {each["containerPort"] for each in declared_ports(pod) if _is_side_port(each)}
    declared = {each["containerPort"] for each in declared_ports(pod)}
    free = [
        each for each in open_ports if each not in taken and (each in declared or not pod["spec"].get("hostNetwork"))
    ]
    return min(free, key=lambda each: each not in declared, default=None)


def _declared(subject: Subject, index: int, pods: Sequence[Obj]) -> Finding:
    """Judges a port by those that pods declare. They need declare none, so it fails only where one is left over."""
    ports = subject.spec["ports"]
    declared = {(each["containerPort"], each["protocol"]) for pod in pods for each in declared_ports(pod)}
    wanted = [{(target_port(pod, each), each["protocol"]) for pod in pods} for each in ports]
    named = [each for pod in pods for each in declared_ports(pod) if _is_side_port(each)]
    spare = sorted(declared.difference(*wanted, ((each["containerPort"], each["protocol"]) for each in named)))
    if wanted[index] & declared:
        return Finding("ok", _sends(subject, index))
    if same := [protocol for number, protocol in spare if number == ports[index]["targetPort"]]:
        return _other_protocol(subject, index, same[0])
    if numbers := [number for number, protocol in spare if protocol == ports[index]["protocol"]]:
        reason = f"{_sends(subject, index)}, but its pods declare {some(numbers)}"
        details = ["a container may listen on a port that it does not declare; its sockets cannot be seen from here"]
        return Finding("failed", reason, _retarget(subject, index, numbers[0]), details)
    return Finding("ok", _sends(subject, index), details=["its pods do not declare that port, and need not"])


def _endpoints(subject: Subject) -> Iterator[Finding]:
    if _is_alias(subject) or (not subject.spec.get("selector") and _idleness(subject)):
        return
    ready = [end.address for each in _slices(subject) for end in endpoints(each) if end.ready]
    if not subject.spec.get("selector") and (found := _without_selector(subject, bool(ready))):
        yield found
    elif ready:
        yield Finding("ok", f"{subject} has the endpoints {some(ready)}")
    elif _serving(subject):
        yield Finding("waiting", f"the pods of {subject} are not among its endpoints yet", _see_slices(subject))


def _see_slices(subject: Subject) -> str:
    return f"kubectl get endpointslices -n {subject.namespace} -l {SERVICE_NAME}={subject.name}"


def _without_selector(subject: Subject, has_ready: bool) -> Finding | None:
    if (subject.namespace, subject.name) == ("default", "kubernetes") and not has_ready:
        return Finding(
            "ok",
            f"{subject} is the API server's own, which has no endpoint while it listens only on the loopback address",
        )
    if not (slices := _slices(subject)):
        remedy = f"give it a selector, or make an EndpointSlice with the label {SERVICE_NAME}={subject.name}"
        with suppress(Unknown):
            namesake = subject.facts.get(DEPLOYMENTS, subject.name, subject.namespace)
            if labels := get(namesake, "spec", "selector", "matchLabels"):
                remedy = subject.kubectl("set selector", label_list(labels))
        return Finding("failed", f"{subject} has no selector, and nobody has given it endpoints", remedy)
    if not has_ready:
        reason = f"{subject} has no selector, and none of the endpoints that it was given is ready"
        return Finding("failed", reason, _see_slices(subject))
    there = by_port(slices)
    for index, port in enumerate(() if subject.spec.get("clusterIP") == "None" else subject.spec["ports"]):
        if ServicePort(name := port.get("name", ""), port["protocol"]) not in there:
            others = [each.name for each in there if each.protocol == port["protocol"]]
            reason = (
                f'the endpoints of {subject} have no {port["protocol"]} port named "{name}", as port {port["port"]} is'
            )
            if len(others) == len(subject.spec["ports"]) == 1:
                return Finding("failed", reason, mending.put(subject.obj, f"/spec/ports/{index}/name", others[0]))
            return Finding("failed", reason, _see_slices(subject))
    return None


def addresses_of(obj: Obj | None) -> list[str]:
    """Returns the addresses of a Service's or an Ingress's load balancer."""
    given: Sequence[Obj] = get(obj, "status", "loadBalancer", "ingress", default=())
    return [each.get("ip") or each.get("hostname", "") for each in given]


def _load_balancer(subject: Subject) -> Iterator[Finding]:
    if subject.spec["type"] != "LoadBalancer":
        return
    if addresses := addresses_of(subject.obj):
        ranges = subject.spec.get("loadBalancerSourceRanges")
        details = [f"it lets in only {some(ranges)}"] if ranges else []
        yield Finding("ok", f"the load balancer of {subject} has {some(addresses)}", details=details)
        return
    lacks = f"{subject} gets no address from a load balancer"
    if warnings := subject.warnings():
        message = brief(warnings[0].get("message")).removeprefix("Error syncing load balancer: ")
        asked = subject.spec.get("loadBalancerIP")
        any_address = mending.merge(subject.obj, {"spec": {"loadBalancerIP": None}})
        remedy = any_address if asked and asked in message else subject.kubectl("describe")
        yield Finding("failed", f"{lacks}: {message}", remedy)
        return
    if wanted := subject.spec.get("loadBalancerClass"):
        remedy = mending.anew(subject.obj, {"spec": {"loadBalancerClass": None}})
        failed = Finding(
            "failed",
            f"{lacks}: no controller has taken its class {wanted}",
            remedy,
            mending.careful("without its class it may get a public address"),
        )
    elif subject.spec.get("loadBalancerSourceRanges"):  # a NodePort may have none
        failed = Finding("failed", f"{lacks}: no controller has answered", "install a controller for load balancers")
    else:
        remedy = mending.merge(subject.obj, {"spec": {"type": "NodePort"}})
        details = ["as a NodePort it is reached at the addresses of the nodes"]
        failed = Finding("failed", f"{lacks}: no controller has answered", remedy, details)
    yield generic.overdue(subject, f"{subject} waits for the address of its load balancer", failed)


CHECKS: Checks = {
    "type": _type,
    "idle": _idle,
    "pods": _pods,
    "ports": _ports,
    "endpoints": _endpoints,
    "load-balancer": _load_balancer,
}
