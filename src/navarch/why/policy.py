"""The checks of a connection against network policies, by the verdicts of netpol/."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from navarch.api.objects import labels_of
from navarch.api.well_known import REGION, ZONE
from navarch.client.resources import CLUSTER_NETWORK_POLICIES, NAMESPACES, NETWORK_POLICIES, NODES
from navarch.dns.records import NAME_SERVER
from navarch.machinery.types import Obj, key_of
from navarch.netpol.evaluate import Connection, evaluate
from navarch.netpol.policies import Direction, Rule
from navarch.why import names
from navarch.why.engine import Finding, Unknown
from navarch.why.trace import Destination, Target, Trace
from navarch.why.words import label_list

GIVEN_LABELS = ("-hash", "/pod-name", "/pod-index", ZONE, REGION)
"""Ends of the labels that the cluster gives a pod, and that the next pod may not have."""


def dns_policy(trace: Trace) -> Iterator[Finding]:
    """Checks that the source may ask for the name: policies about egress often forget that."""
    if trace.target.kind != "name" or names.in_hosts_file(trace.source, trace.target.host):
        return
    if service := names.dns_service(trace.facts):
        query = Trace(trace.facts, trace.source, Target("address", service["spec"]["clusterIP"], 53, "UDP"))
        query.service = service
        yield from egress(query)
        yield from (finding for finding in ingress(query) if finding.result == "failed")


def egress(trace: Trace) -> Iterator[Finding]:
    return _judge(trace, "egress")


def ingress(trace: Trace) -> Iterator[Finding]:
    return _judge(trace, "ingress")


def _judge(trace: Trace, direction: Direction) -> Iterator[Finding]:
    facts, destinations = trace.facts, () if trace.loopback else trace.destinations
    dns_ips: Sequence[str] = ()
    if trace.service and key_of(trace.service) == NAME_SERVER and not any(each.pod for each in destinations):
        dns_ips = trace.addresses  # the nodes' own servers: policies see the Service's address
        destinations = [Destination(dns_ips[0], trace.target.port)]
    try:
        cluster_wide, nodes, caveat = facts.list(CLUSTER_NETWORK_POLICIES), facts.list(NODES), ()
    except Unknown as unknown:
        cluster_wide, nodes, caveat = (), (), (f"ClusterNetworkPolicies may say otherwise: {unknown}",)
    allowing: dict[str, None] = {}
    for end in destinations:
        subject = trace.source if direction == "egress" else end.pod
        policies = [*cluster_wide, *facts.list(NETWORK_POLICIES, key_of(subject).namespace)] if subject else []
        if not policies or not (source := trace.source_for(end.address)):
            continue
        if direction == "ingress":
            source = trace.masqueraded(end) or source
        pods = [trace.source, *filter(None, [end.pod])]
        spaces = {key_of(pod).namespace for pod in pods} | set(NAME_SERVER[:1] if dns_ips else ())
        verdict = evaluate(
            Connection(source, end.address, trace.target.protocol, end.port),
            policies=policies,
            pods=pods,
            namespaces=[found for name in spaces if (found := facts.get(NAMESPACES, name))],
            nodes=nodes,
            dns_ips=dns_ips,
        )
        rule = verdict.egress if direction == "egress" else verdict.ingress
        if rule and rule.action == "Deny":
            yield _denied(trace, direction, rule, end, bool(dns_ips))._replace(details=caveat)
            return
        if rule:
            allowing[f"{rule.path} of {rule.policies[0]}"] = None
    reason = f"allowed by {', '.join(allowing)}" if allowing else "no policy restricts it"
    yield Finding("unknown" if caveat else "ok", reason, details=caveat)


def _denied(trace: Trace, direction: Direction, rule: Rule, end: Destination, is_dns: bool) -> Finding:
    port, policies = f"{end.port}/{trace.target.protocol}", ", ".join(map(str, rule.policies))
    what = f"{port} to {'cluster DNS' if is_dns else end}"
    if rule.path:
        return Finding(
            "failed", f"{rule.path} of {policies} denies {what}", "put a rule that accepts it before that one"
        )
    if direction == "ingress" and (node := trace.masqueraded(end)):
        reason = f"by this address it comes from the node {node}, for which no rule of {policies} allows {what}"
        return Finding("failed", reason, "use the Service's name, by which the pod keeps its own address")
    if direction == "ingress":
        peer = f"from {_pods_like(trace.source)}"
    elif is_dns:
        port, peer = "53/UDP and 53/TCP", "to pods with k8s-app=kube-dns in namespace kube-system"
    else:
        peer = f"to {_pods_like(end.pod)}" if end.pod else f"to an ipBlock with {end.address}"
    return Finding("failed", f"no rule of {policies} allows {what}", f"add a rule to spec.{direction}: {port} {peer}")


def _pods_like(pod: Obj) -> str:
    if pod["spec"].get("hostNetwork"):
        return f"an ipBlock with the addresses of node {pod['spec'].get('nodeName')}"
    labels = label_list({key: value for key, value in labels_of(pod).items() if not key.endswith(GIVEN_LABELS)})
    return f"pods {f'with {labels} ' if labels else ''}in namespace {key_of(pod).namespace}"
