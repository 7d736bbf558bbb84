"""Lists the resources that are more than their kind: their registries, and the subresources that are objects of other kinds."""

from __future__ import annotations

from collections.abc import Callable, Mapping

from navarch.api.kind import Kind
from navarch.api.metrics.samples import GROUP as METRICS
from navarch.apiserver.aggregation.registry import ApiServiceRegistry
from navarch.apiserver.auth.authenticators import BearerTokens
from navarch.apiserver.auth.tokens import ServiceAccountTokens
from navarch.apiserver.core import Core
from navarch.apiserver.customresources.definitions import DefinitionRegistry
from navarch.apiserver.outbound.reverse_proxy import Pools
from navarch.apiserver.registry.addresses import ServiceRanges
from navarch.apiserver.registry.allocators import NodePorts
from navarch.apiserver.registry.certificates import CertificateRequestRegistry, PodCertificateRequestRegistry
from navarch.apiserver.registry.components import ComponentStatuses
from navarch.apiserver.registry.devices import ClaimRegistry, SliceRegistry, TaintRuleRegistry
from navarch.apiserver.registry.eviction import Eviction
from navarch.apiserver.registry.generic import Registry
from navarch.apiserver.registry.job import JobRegistry
from navarch.apiserver.registry.namespace import NamespaceRegistry
from navarch.apiserver.registry.pod import Binding, NamedBinding
from navarch.apiserver.registry.policies import AdmissionPolicyRegistry, PolicyBindingRegistry
from navarch.apiserver.registry.priorityclass import PriorityClassRegistry
from navarch.apiserver.registry.proxy import Proxies
from navarch.apiserver.registry.rbac import PolicyRegistry
from navarch.apiserver.registry.reviews import review_handlers
from navarch.apiserver.registry.scale import Scale
from navarch.apiserver.registry.service import ServiceRegistry
from navarch.apiserver.registry.streams import PodStreams
from navarch.apiserver.registry.subresource import SubresourceHandler
from navarch.apiserver.registry.tokenrequest import TokenRequest
from navarch.apiserver.registry.usage import NodeMetrics, PodMetrics
from navarch.apiserver.registry.volume import VolumeRegistry
from navarch.apiserver.served_resources import ConnectHandler, Subresource
from navarch.apiserver.storage.watchcache import ResourceCache
from navarch.apiserver.usage.scraper import Scraper
from navarch.machinery.types import GroupResource

Make = Callable[[Kind, ResourceCache, Core], Registry]
_ADMISSION, _RBAC = "admissionregistration.k8s.io", "rbac.authorization.k8s.io"
SPECIAL: Mapping[GroupResource, Make] = {
    GroupResource("", "namespaces"): NamespaceRegistry,
    GroupResource("", "persistentvolumes"): VolumeRegistry,
    GroupResource("apiextensions.k8s.io", "customresourcedefinitions"): DefinitionRegistry,
    GroupResource("batch", "jobs"): JobRegistry,
    GroupResource("certificates.k8s.io", "certificatesigningrequests"): CertificateRequestRegistry,
    GroupResource("certificates.k8s.io", "podcertificaterequests"): PodCertificateRequestRegistry,
    GroupResource("apiregistration.k8s.io", "apiservices"): ApiServiceRegistry,
    GroupResource(_ADMISSION, "mutatingadmissionpolicies"): AdmissionPolicyRegistry,
    GroupResource(_ADMISSION, "validatingadmissionpolicies"): AdmissionPolicyRegistry,
    GroupResource(_ADMISSION, "mutatingadmissionpolicybindings"): PolicyBindingRegistry,
    GroupResource(_ADMISSION, "validatingadmissionpolicybindings"): PolicyBindingRegistry,
    GroupResource("resource.k8s.io", "resourceclaims"): ClaimRegistry,
    GroupResource("resource.k8s.io", "resourceclaimtemplates"): ClaimRegistry,
    GroupResource("resource.k8s.io", "resourceslices"): SliceRegistry,
    GroupResource("resource.k8s.io", "devicetaintrules"): TaintRuleRegistry,
    GroupResource("scheduling.k8s.io", "priorityclasses"): PriorityClassRegistry,
    GroupResource(_RBAC, "roles"): PolicyRegistry,
    GroupResource(_RBAC, "rolebindings"): PolicyRegistry,
    GroupResource(_RBAC, "clusterroles"): PolicyRegistry,
    GroupResource(_RBAC, "clusterrolebindings"): PolicyRegistry,
}


def registry_for(kind: Kind, cache: ResourceCache, core: Core) -> Registry:
    if kind.group_resource == GroupResource("", "services"):
        config = core.config
        ranges = core.caches[GroupResource("networking.k8s.io", "servicecidrs")]
        addresses = core.caches[GroupResource("networking.k8s.io", "ipaddresses")]
        given = ServiceRanges(config.service_cidrs, ranges, addresses, core.world)
        ports = NodePorts(config.node_port_range, core.world.random(), config.free_node_ports)
        return ServiceRegistry(kind, cache, core, given, addresses, ports)
    if (make := SPECIAL.get(kind.group_resource)) is not None:
        return make(kind, cache, core)
    return Registry(kind, cache, core)


def connect_handlers(core: Core, pools: Pools) -> dict[Subresource, ConnectHandler]:
    """Subresources whose requests are carried on to where the object runs."""
    streams, proxies = PodStreams(core.lookup, pools), Proxies(core.lookup, core.slices_of, pools)
    found: dict[Subresource, ConnectHandler] = {
        (GroupResource("", "pods"), name): streams.handle for name in ("attach", "exec", "log", "portforward")
    }
    return found | {(GroupResource("", name), "proxy"): proxies.handle for name in ("nodes", "pods", "services")}


def subresource_handlers(
    core: Core,
    registries: Mapping[GroupResource, Registry],
    tokens: ServiceAccountTokens,
    bearer: BearerTokens,
    usage: Scraper,
) -> dict[Subresource, SubresourceHandler]:
    """Subresources that are objects of kinds of their own, and kinds that are never stored."""
    found: dict[Subresource, SubresourceHandler] = review_handlers(core, tokens, bearer)
    for resource, registry in registries.items():
        if registry.kind.has_subresource("scale"):
            found[resource, "scale"] = Scale(registry, core.field_manager)
    found[GroupResource("", "componentstatuses"), ""] = ComponentStatuses(core)
    found[GroupResource(METRICS, "nodes"), ""] = NodeMetrics(usage, core.caches[GroupResource("", "nodes")])
    found[GroupResource(METRICS, "pods"), ""] = PodMetrics(usage, core.caches[GroupResource("", "pods")])
    pods = GroupResource("", "pods")
    if registry := registries.get(pods):
        found[pods, "binding"] = binding = Binding(registry)
        found[GroupResource("", "bindings"), ""] = NamedBinding(binding)
        budgets = registries.get(GroupResource("policy", "poddisruptionbudgets"))
        found[pods, "eviction"] = Eviction(registry, budgets)
    accounts = GroupResource("", "serviceaccounts")
    if registry := registries.get(accounts):
        found[accounts, "token"] = TokenRequest(
            registry, registries, tokens, core.world, extend=core.config.extend_token_expiration
        )
    return found
