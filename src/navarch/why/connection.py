"""`navarch why connection`: the checks, in the order in which a connection meets what they look at."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from contextlib import suppress
from ipaddress import ip_address, ip_network

from navarch.api.objects import condition_of, is_ready, is_terminal, phase_of, pod_ips
from navarch.api.well_known import SERVICE_NAME
from navarch.client.resources import NAMESPACES, NODES, PODS, SERVICE_CIDRS, SERVICES
from navarch.controllers.endpoints.backends import target_port
from navarch.machinery.names import ip_family
from navarch.machinery.types import Obj, key_of
from navarch.proxy.services import Kind, is_ours
from navarch.why import engine, names, policy
from navarch.why.engine import Facts, Fetch, Finding, Unknown
from navarch.why.sockets import NoSockets, sockets_of
from navarch.why.trace import MAX_DESTINATIONS, Destination, Target, Trace
from navarch.why.words import label_list, some


def explain(source: Obj, target: Target, fetch: Fetch) -> list[Finding]:
    """Returns what is found on the way from a pod to a target, up to the first thing that stops a connection."""
    trace = Trace(Facts(), source, target)
    return list(engine.until_failure(engine.run(CHECKS, trace, trace.facts, fetch)))


def _source(trace: Trace) -> Iterator[Finding]:
    yield _has_address(trace.source)


def _target(trace: Trace) -> Iterator[Finding]:
    if trace.target.kind == "pod":
        remedy = "one in another namespace is written pod/NAMESPACE/NAME:PORT"
        missing = Finding("failed", f"there is no pod {trace.target.host}", remedy)
        yield _has_address(trace.target_pod) if trace.target_pod else missing


def _has_address(pod: Obj) -> Finding:
    key = key_of(pod)
    if addresses := pod_ips(pod):
        return Finding("ok", f"pod {key} has {', '.join(addresses)} on node {pod['spec'].get('nodeName')}")
    return Finding("failed", f"pod {key} has no address: it is {phase_of(pod)}", ask_why(pod))


def ask_why(pod: Obj) -> str:
    return f"see navarch why pod {key_of(pod).name} -n {key_of(pod).namespace}"


def _dns_name(trace: Trace) -> Iterator[Finding]:
    if trace.target.kind != "name":
        return
    host, found = trace.target.host, trace.lookup
    ours = not found.forwarded or found.service or _is_short_name(trace.facts, host)
    if ours and not names.in_hosts_file(trace.source, host):
        yield from _name_server(trace)
    if found.addresses:
        yield Finding("ok", f"{found.name} is {some(found.addresses)}")
    elif found.forwarded and (found.service or not ours):
        hints = [meant] if not found.service and (meant := _meant(trace)) else []
        yield Finding(
            "unknown", f"{found.name} is asked of servers outside the cluster", "ask again with its address", hints
        )
    elif not found.service:  # of a headless Service without addresses, its endpoints tell more
        remedy = f"see kubectl get services -n {trace.namespace}; one of another namespace is called NAME.NAMESPACE"
        yield Finding(
            "failed", f"{host} has no address for pods of namespace {trace.namespace}", _meant(trace) or remedy
        )


def _meant(trace: Trace) -> str:
    """Says which Service or pod a name without an address may have meant; empty where there is none."""
    host = trace.target.host
    with suppress(Unknown):
        for other in trace.facts.list(SERVICES, fieldSelector=f"metadata.name={host.partition('.')[0]}"):
            if other["spec"]["type"] == "ExternalName":
                return f"look at spec.externalName of Service {key_of(other)}"
            return f"Service {key_of(other)} is called {key_of(other).name}.{key_of(other).namespace}"
    with suppress(Unknown):
        if trace.target_pod:
            return (
                f"a pod's name is not in DNS: use a Service, or ask about its address as pod/{host}:{trace.target.port}"
            )
    return ""


def _is_short_name(facts: Facts, host: str) -> bool:
    """Whether a name that cluster DNS does not have was meant to be a Service's."""
    rest = host.removesuffix(".svc").partition(".")[2]
    return not rest or ("." not in rest and facts.get(NAMESPACES, rest) is not None)


def _name_server(trace: Trace) -> Iterator[Finding]:
    servers = names.name_servers(trace.source, "cluster DNS")
    if not servers:
        spec = trace.source["spec"]
        better = "ClusterFirstWithHostNet" if spec.get("hostNetwork") else "ClusterFirst"
        yield Finding(
            "failed", "the pod asks its node's name servers, not cluster DNS", f"set spec.dnsPolicy to {better}"
        )
    elif servers[0] != "cluster DNS":
        service = names.dns_service(trace.facts)
        if not service or servers[0] not in service["spec"]["clusterIPs"]:
            raise Unknown(f"by its spec.dnsConfig the pod asks {servers[0]}, not cluster DNS")


def _service(trace: Trace) -> Iterator[Finding]:
    if not (service := trace.service):
        return
    name, port = f"Service {key_of(service)}", f"{trace.target.port}/{trace.target.protocol}"
    if not trace.proxied:
        yield Finding("ok", f"{name} is headless: clients go to {port} of its pods, whatever its targetPort says")
    elif not is_ours(service):
        yield Finding("failed", f"{name} is left to another proxy", "remove the label that ends in service-proxy-name")
    elif not (found := trace.port_of(service)):
        ports = [f"{each['port']}/{each['protocol']}" for each in service["spec"]["ports"]]
        yield Finding("failed", f"{name} has no port {port}", f"use {some(ports)}, or add it to spec.ports")
    elif found.source_ranges and not _within(trace.source_for(found.front.address), found.source_ranges):
        remedy = "use the Service's name, or add the pod's range to spec.loadBalancerSourceRanges"
        yield Finding("failed", f"the load balancer of {name} lets in only {some(found.source_ranges)}", remedy)
    elif found.kind is Kind.NODE_PORT and (at := trace.node_port_ranges()) and not _within(trace.addresses[0], at):
        remedy = "use such an address, or change nodePortAddresses: kubectl edit configmap/kube-proxy -n kube-system"
        yield Finding("failed", f"node ports are open only at {some(at)}, and not at {trace.addresses[0]}", remedy)
    else:
        yield Finding("ok", f"{name} has port {port}")


def _endpoints(trace: Trace) -> Iterator[Finding]:
    if not (service := trace.service):
        return
    if trace.endpoints:
        yield Finding("ok", some([f"{address} port {port}" for address, port in trace.endpoints]))
        if len(trace.endpoints) > MAX_DESTINATIONS:
            yield Finding("unknown", f"only the first {MAX_DESTINATIONS} are looked at")
        return
    anywhere = {**service, "spec": {**service["spec"], "internalTrafficPolicy": "Cluster"}}
    if trace.proxied and (port := trace.port_of(anywhere, trace.slices)) and port.endpoints:
        reason = f"spec.internalTrafficPolicy is Local, and no ready endpoint is on node {trace.node}"
        yield Finding("failed", reason, "set it to Cluster, or run the pods on every node with a DaemonSet")
    else:
        yield Finding("failed", *why_no_endpoint(trace, service))


def why_no_endpoint(trace: Trace, service: Obj) -> tuple[str, str]:
    """Returns a reason and a remedy."""
    spec, (namespace, name) = service["spec"], key_of(service)
    selector = label_list(spec.get("selector") or {})
    slices = f"kubectl get endpointslices -n {namespace} -l {SERVICE_NAME}={name}"
    if not selector:
        return "the Service has no selector, and no ready endpoint for this port", f"set spec.selector, or see {slices}"
    pods = [pod for pod in trace.facts.list(PODS, namespace, labelSelector=selector) if not is_terminal(pod)]
    if not pods:
        return (
            f"no pod has the labels {selector}",
            f"compare spec.selector with kubectl get pods -n {namespace} --show-labels",
        )
    for port in spec["ports"] if trace.proxied else ():
        meant = port["protocol"] == trace.target.protocol and trace.target.port in (port["port"], port.get("nodePort"))
        if meant and not any(target_port(pod, port) for pod in pods):
            reason = f"no container of its pods has a {port['protocol']} port named {port['targetPort']}"
            return reason, "give the container's port that name, or set the Service's targetPort to its number"
    if not any(map(is_ready, pods)):
        return f"none of its pods is ready: {some([key_of(pod).name for pod in pods])}", ask_why(pods[0])
    return f"it has ready pods, but none is an endpoint of {trace.target.host}", f"see {slices}"


def _route(trace: Trace) -> Iterator[Finding]:
    nodes = {trace.node: None}
    for end in trace.destinations:
        if not trace.source_for(end.address):
            yield Finding("failed", f"the source has no address in the family of {end.address}", "use the other family")
        elif end.pod:
            nodes[end.pod["spec"].get("nodeName", "")] = None
        elif _is_unassigned(trace.facts, end.address):
            reason = f"{end.address} is in a range of the cluster, and no pod or Service has it"
            yield Finding("failed", reason, "addresses change: use the name of a Service")
    for name in nodes:
        status = (trace.facts.get(NODES, name) or {}).get("status") or {}
        ready, network = condition_of(status, "Ready") or {}, condition_of(status, "NetworkUnavailable") or {}
        describe = f"see kubectl describe node {name}"
        if network.get("status") == "True":
            yield Finding("failed", f"node {name} has no pod network: {network.get('message', '')}", describe)
        elif ready.get("status") != "True":
            yield Finding(
                "failed", f"node {name} is not ready: {ready.get('message', 'it has not reported')}", describe
            )
        elif name in trace.silent_nodes:
            remedy = "see that it runs, and that no firewall between the two drops the pod network's packets"
            yield Finding("failed", f"node {name} does not answer node {trace.node}", remedy)
    yield Finding("ok", f"the nodes are ready: {some(list(nodes))}")


def _is_unassigned(facts: Facts, address: str) -> bool:
    """Whether an address is one for a pod or a Service. The first two of a node's range and the last are its own."""
    for node in facts.list(NODES):
        for network in map(ip_network, node["spec"].get("podCIDRs") or ()):
            if ip_address(address) in network:
                return 1 < int(ip_address(address)) - int(network[0]) < network.num_addresses - 1
    return any(_within(address, each["spec"]["cidrs"]) for each in facts.list(SERVICE_CIDRS))


def _port(trace: Trace) -> Iterator[Finding]:
    findings = [_listens(trace, end) for end in trace.destinations]
    if findings:
        yield min(findings, key=lambda finding: ("failed", "unknown", "ok").index(finding.result))


def _listens(trace: Trace, end: Destination) -> Finding:
    if not end.pod:
        return Finding("unknown", f"{end} is no pod: whether it answers cannot be seen from here")
    try:
        sockets = sockets_of(trace.facts, end.pod)
    except NoSockets as unknown:
        return Finding("unknown", str(unknown))
    port = f"{end.port}/{trace.target.protocol}"
    bound = [each["address"] for each in sockets if f"{each['port']}/{each['protocol']}" == port]
    anywhere = "::" if ip_family(end.address) == "IPv6" else "0.0.0.0"
    if {end.address, anywhere, "::"} & set(bound):
        return Finding("ok", f"{end if len(trace.destinations) == 1 else 'every pod'} listens on {port}")
    if bound:
        return Finding(
            "failed", f"{end} listens on {port} only at {some(bound)}", f"make its server listen at {anywhere}"
        )
    others = sorted({f"{each['port']}/{each['protocol']}" for each in sockets})
    use = "set the Service's targetPort to" if trace.proxied else "use"
    remedy = f"{use} a port that is open: {some(others)}" if others else "no port of it is open: see kubectl logs"
    if trace.loopback:
        remedy = f"{trace.target.host} is the pod itself: reach another pod by the name of its Service"
    return Finding("failed", f"nothing in {end} listens on {port}", remedy)


def _within(address: str, ranges: Sequence[str]) -> bool:
    return bool(address) and any(ip_address(address) in ip_network(each, strict=False) for each in ranges)


CHECKS = {
    "source": _source,
    "target": _target,
    "dns-policy": policy.dns_policy,
    "dns": _dns_name,
    "service": _service,
    "endpoints": _endpoints,
    "egress": policy.egress,
    "ingress": policy.ingress,
    "route": _route,
    "port": _port,
}
