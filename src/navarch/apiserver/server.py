"""The API server, put together: store, caches, registries, admission, authorization, and the HTTP routes over them.

Nothing below imports this module: parts get the core (core.py), and a client where they write.
"""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Iterator
from contextlib import suppress
from typing import TYPE_CHECKING

from navarch import __version__
from navarch.api.scheme import kinds
from navarch.api.well_known import LAST_USED, MASTERS
from navarch.apiserver.admission.built_in import BuiltInDaemonSets, BuiltInPodImage, BuiltInPodProtection
from navarch.apiserver.admission.certificates import CONFIG_MAPS, DenyListProtection
from navarch.apiserver.admission.chain import Chain
from navarch.apiserver.admission.cluster_settings import ClusterSettings
from navarch.apiserver.admission.metrics import AdmissionMetrics
from navarch.apiserver.admission.plugins import PluginContext, standard_plugins
from navarch.apiserver.aggregation.aggregator import Aggregator
from navarch.apiserver.aggregation.autoregister import Registering
from navarch.apiserver.aggregation.extension_client import Extensions
from navarch.apiserver.audit.log import AuditLog
from navarch.apiserver.auth.authenticators import BearerTokens, FixedTokens, TokenSource, Union
from navarch.apiserver.auth.bootstraptokens import BootstrapTokens
from navarch.apiserver.auth.frontproxy import FrontProxy
from navarch.apiserver.auth.interface import Attributes, Authenticator
from navarch.apiserver.auth.legacytokens import LegacyTokens
from navarch.apiserver.auth.node import NodeAuthorizer
from navarch.apiserver.auth.rbac import RbacAuthorizer
from navarch.apiserver.auth.tokens import ServiceAccountTokens
from navarch.apiserver.auth.union import AlwaysAllow, PrivilegedGroups, SelfAuthorizingPaths, UnionAuthorizer
from navarch.apiserver.auth.x509 import ClientCertificates
from navarch.apiserver.bootstrap import system_objects
from navarch.apiserver.bootstrap.flowschema_status import FlowStatuses
from navarch.apiserver.bootstrap.keeper import SystemObjectKeeper
from navarch.apiserver.bootstrap.peers import Presence
from navarch.apiserver.config import ApiServerConfig
from navarch.apiserver.core import Core
from navarch.apiserver.customresources.handler import CustomResources
from navarch.apiserver.endpoints import last_hour, server_metrics, zpages
from navarch.apiserver.endpoints.rest import Rest
from navarch.apiserver.endpoints.routes import Routes
from navarch.apiserver.fairness.debug import handlers
from navarch.apiserver.fairness.fairness import Fairness
from navarch.apiserver.field_manager import FieldManager
from navarch.apiserver.filters.access import authorize
from navarch.apiserver.filters.audit import Audit
from navarch.apiserver.filters.chain import Filter, build, standard_filters
from navarch.apiserver.filters.freshness import with_fresh_caches
from navarch.apiserver.filters.limits import InFlight
from navarch.apiserver.filters.metrics import RequestMetrics
from navarch.apiserver.filters.request_info import request_info
from navarch.apiserver.filters.responses import with_statuses
from navarch.apiserver.inprocess.client import Backend, InProcessClient
from navarch.apiserver.isolation import isolate
from navarch.apiserver.operations import Operations, version_of
from navarch.apiserver.outbound.reachability import Reachability
from navarch.apiserver.outbound.reverse_proxy import Pools
from navarch.apiserver.outbound.service_resolver import Services
from navarch.apiserver.outbound.webhook_client import Webhooks
from navarch.apiserver.registry.event_ttl import EventExpiry
from navarch.apiserver.registry.generic import Registry
from navarch.apiserver.request import Handler, Request, Response, User
from navarch.apiserver.scheme import Scheme
from navarch.apiserver.served_resources import ServedResources
from navarch.apiserver.storage.watchcache import CacheSet
from navarch.apiserver.storage_map import connect_handlers, registry_for, subresource_handlers
from navarch.apiserver.trace.tracer import Tracer
from navarch.apiserver.usage.scraper import Scraper, kubelets
from navarch.client.resources import FLOW_SCHEMAS, PRIORITY_LEVELS, SECRETS
from navarch.client.trace import PATH as TRACE_PATH
from navarch.history.config import PATH as HISTORY_PATH
from navarch.http.client import nowhere
from navarch.machinery import errors
from navarch.machinery.clock import World
from navarch.machinery.deny_list import DENY_LIST, is_revoked
from navarch.machinery.metrics import Metrics
from navarch.machinery.types import GroupResource, Obj
from navarch.store.encryption.store import EncryptedStore
from navarch.store.interface import Store
from navarch.store.shared import SharedStore

if TYPE_CHECKING:
    from navarch.history.recorder import Recorder

EXPLAIN_PATH = "/navarch/explain"
"""`why/endpoint.py` answers here, with what the user may read."""
SYSTEM = User("system:apiserver", groups=(MASTERS, "system:authenticated"))


def make_core(store: Store, world: World, config: ApiServerConfig) -> tuple[Core, dict[GroupResource, Registry]]:
    """The core of a server, and its registries; admission is installed later."""
    if config.encryption:
        store = EncryptedStore(store, config.encryption)
    scheme = Scheme(config.features.served(kinds()))
    caches = CacheSet(store, scheme.kinds)
    rbac = RbacAuthorizer(caches)
    of_cloud = [config.cloud.authorizer(rbac, lambda *which: core.lookup(*which))] if config.cloud else []
    own_paths = map(SelfAuthorizingPaths, (HISTORY_PATH, EXPLAIN_PATH, last_hour.PATH, TRACE_PATH))
    usual = UnionAuthorizer((PrivilegedGroups(MASTERS), NodeAuthorizer(caches), rbac, *of_cloud, *own_paths))
    registries: dict[GroupResource, Registry] = {}
    core = Core(
        world=world,
        config=config,
        store=store,
        scheme=scheme,
        caches=caches,
        rbac=rbac,
        authorizer=AlwaysAllow() if config.always_allow else usual,
        admission=Chain(),
        field_manager=FieldManager(world),
        registries=registries,
    )
    registries.update({cache.kind.group_resource: registry_for(cache.kind, cache, core) for cache in caches})
    return core, registries


class ApiServer:
    """One API server over one store. `start` before use, `stop` after."""

    def __init__(self, store: Store, world: World, config: ApiServerConfig = ApiServerConfig()) -> None:
        config = isolate(config) if config.isolated else config
        core, self._registries = make_core(store, world, config)
        self.core = core
        self.world = world
        self.metrics = Metrics()
        services = Services(core.lookup, core.slices_of)
        reachable = nowhere if config.isolated else Reachability(core.caches)
        self._webhooks = Webhooks(services, reachable)
        admission = PluginContext(
            caches=core.caches,
            authorize=core.decide,
            world=world,
            features=core.features,
            settings=config.admission,
            webhooks=self._webhooks,
            metrics=AdmissionMetrics(self.metrics),
            client=lambda: self.system,
            of_cloud=config.cloud.admission_plugins(core.lookup) if config.cloud else (),
        )
        of_settings = [ClusterSettings(core.decide, SYSTEM.name), BuiltInDaemonSets()] if config.has_settings else []
        own = DenyListProtection(core.decide), BuiltInPodProtection(), *of_settings
        core.admission.install([*own, *standard_plugins(admission), BuiltInPodImage()])
        operations = Operations(core.caches, core.admission, core.field_manager)

        self.tokens = ServiceAccountTokens(world, core.lookup, config.issuer, config.token_key_pem)
        self._bearer = BearerTokens(self._token_sources())
        self._pools = Pools(config.kubelets, reachable)
        nodes = core.caches[GroupResource("", "nodes")]
        self.usage = Scraper(kubelets(self._pools, world), lambda: (e.obj for e in nodes.range()), world)
        """What nodes and pods use."""
        self.resources = ServedResources(
            core,
            self._registries,
            subresource_handlers(core, self._registries, self.tokens, self._bearer, self.usage),
            connect_handlers(core, self._pools),
        )

        self.audit = self._audit()
        self.handle_as: Handler = with_statuses(with_fresh_caches(self._known, core.store))
        """Answers a request whose user is known: authorization, then the resource or path it names."""
        self._backend = Backend(core, self.resources, operations, self.handle_as, self.audit)
        self.system = self.client(SYSTEM, "kube-apiserver")
        """The server's own client: may do everything."""

        extensions = Extensions(services, config.proxy_client, reachable)
        self._aggregator = Aggregator(core, self.system, extensions, self.resources.remotes)
        """Versions of groups that extension servers serve."""
        self._registering = Registering(core, self.system)
        self.resources.on_change(self._registering.changed)
        self._custom = CustomResources(core, self.resources, operations, self._webhooks, self.system, SYSTEM)
        self._flow_statuses = FlowStatuses(core, self.system)
        self._event_expiry = EventExpiry(core)
        self._system_objects = SystemObjectKeeper(core, self.system)
        self._presence = Presence(core, self._system_objects.wake) if isinstance(store, SharedStore) else None
        self._rewriting: asyncio.Task[int] | None = None
        self._writing: set[asyncio.Task[None]] = set()

        self._rest = Rest(core, self.resources, operations)
        self.routes = Routes(core, self._aggregator, self.tokens, self.metrics)
        self.routes.extra |= zpages.handlers(world, __version__, self.routes.paths, config.flags)
        self.routes.below[last_hour.PATH] = last_hour.LastHour(core, self._pools).handle
        self._recorder = self._history(store)
        self.tracer = Tracer(core)
        self.routes.below[TRACE_PATH] = self.tracer.handle
        self.fairness = self._fair()
        self.handle: Handler = self._chain()
        """Answers an HTTP request: all filters, then the resource or path it names."""

    # -- how requests come in

    def client(self, user: User, manager: str = "") -> InProcessClient:
        """A client in this process that acts as `user`; `manager` owns what it writes (else the user's own name)."""
        return InProcessClient(self._backend, user, manager)

    def _chain(self) -> Handler:
        counted = RequestMetrics(self.metrics, self.resources.subresources, self._watches)
        server_metrics.add(self.metrics, self.core, self._aggregator, counted)
        anonymous = self.core.config.authentication.anonymous
        authenticator = Union(self._authenticators())
        decide, limit = self.core.authorizer.authorize, self._limit(counted)
        filters = standard_filters(
            self.world,
            self.core.store,
            authenticator,
            anonymous,
            decide,
            counted,
            limit,
            self.audit,
            self.tracer.with_trace,
        )
        return build(self._dispatch, filters)

    def _known(self, request: Request) -> Response | Awaitable[Response]:
        request.info = request_info(request)
        authorize(request, self.core.decide)
        return self._dispatch(request)

    def _dispatch(self, request: Request) -> Response | Awaitable[Response]:
        """Routes an authorized request. Raises StatusError, at once or when awaited."""
        if self._custom.is_behind(request.info):
            return self._route_later(request)
        return self._route(request)

    async def _route_later(self, request: Request) -> Response:
        await self._custom.catch_up(request.info)
        answer = self._route(request)
        return answer if isinstance(answer, Response) else await answer

    def _route(self, request: Request) -> Response | Awaitable[Response]:
        info, versions = request.info, self.resources.versions
        if self.resources.remotes and (remote := self._aggregator.of(info)):
            return self._aggregator.carry(request, remote)
        if info.is_resource and (info.group, info.version) in versions:
            return self._rest.handle(request, info)
        if info.is_resource and (not info.group or any(info.group == group for group, _ in versions)):
            raise errors.path_not_found()
        return self.routes.handle(request)

    # -- limits, metrics, audit

    def _limit(self, counted: RequestMetrics) -> Filter:
        """Returns what bounds how much is under way."""
        if self.fairness is not None:
            self.fairness.measure(self.metrics, counted.in_flight)
            self.routes.extra |= handlers(self.fairness)
            return self.fairness.with_fairness
        in_flight = InFlight(self.core.config.max_reads, self.core.config.max_writes)
        in_flight.measure(counted.in_flight)
        return in_flight.with_limit

    def _fair(self) -> Fairness | None:
        config, caches = self.core.config, self.core.caches
        if not config.fairness:
            return None
        schemas, levels = (caches[GroupResource(r.group, r.plural)] for r in (FLOW_SCHEMAS, PRIORITY_LEVELS))
        return Fairness(self.world, schemas, levels, caches.get, config.max_reads + config.max_writes)

    def _watches(self) -> Iterator[tuple[tuple[str, str], float]]:
        for cache in self.core.caches:
            if watchers := cache.fanout.watchers:
                yield cache.kind.group_resource, watchers

    def _audit(self) -> Audit | None:
        if self.core.config.audit is None:
            return None
        policy, file = self.core.config.audit
        return Audit(policy, AuditLog(file, self._typed, self.world, self.metrics), self.world)

    def _history(self, store: Store) -> Recorder | None:
        if self.core.config.history is None:
            return None
        from navarch.apiserver.history.endpoint import HistoryEndpoint
        from navarch.history.recorder import Recorder

        recorder = Recorder(store, self.world, self.core.config.history)
        self.routes.below[HISTORY_PATH] = HistoryEndpoint(self.core, recorder).handle
        return recorder

    def _typed(self, asked: Attributes) -> tuple[str, str]:
        """Kind and schema of what a request's body is."""
        resource = GroupResource(asked.group, asked.resource)
        if asked.subresource and (handler := self.resources.handler(resource, asked.subresource)):
            return handler.definition.rpartition(".")[2], handler.definition
        for kind in self.core.scheme.kinds:
            if kind.plural == asked.resource and (version := version_of(kind, asked.group, asked.version)):
                return kind.kind, version.definition
        return "", ""

    # -- who asks

    def publish_authorities(self) -> None:
        """Tells extension servers of authorities that were renewed."""
        self._system_objects.wake()

    def is_revoked(self, der: bytes) -> bool:
        """Whether a client's certificate is on the deny-list."""
        return is_revoked(self.core.lookup(CONFIG_MAPS, *DENY_LIST), der)

    def _authenticators(self) -> list[Authenticator]:
        """Upstream's order: front proxies, certificates, tokens."""
        found: list[Authenticator] = []
        config = self.core.config
        settings, revoked, files = config.authentication, self.is_revoked, config.authority_files
        if settings.front_proxy_ca_pem:
            found.append(
                FrontProxy(settings.front_proxy_ca_pem, settings.front_proxy_names, self.world, revoked, files)
            )
        if config.client_ca_pem:
            left = server_metrics.expirations(self.metrics)
            found.append(
                ClientCertificates(
                    config.client_ca_pem, self.world, seen=left.observe, is_revoked=revoked, renewed_in=files
                )
            )
        return [*found, self._bearer]

    def _token_sources(self) -> list[TokenSource]:
        """Upstream's order: what is known here first, then what others must be asked for."""
        lookup, config = self.core.lookup, self.core.config
        found: list[TokenSource] = [FixedTokens(dict(config.fixed_tokens)), self.tokens]
        found.append(LegacyTokens(self.tokens, lookup, self._token_used, self.world))
        if not config.isolated:  # no key signs them, so a copy of their Secret would do
            found.append(BootstrapTokens(lookup, self.world))
        if config.cloud:
            found.append(config.cloud.token_source(lookup, self.world))
        settings = config.authentication
        if settings.issuers:
            from navarch.apiserver.auth.oidc import OidcTokens

            found += [OidcTokens(issuer, self.world) for issuer in settings.issuers]
        if settings.webhook_kubeconfig:
            from navarch.apiserver.auth.webhook import WebhookTokens

            found.append(WebhookTokens.from_kubeconfig(settings.webhook_kubeconfig, self.world))
        return found

    def _token_used(self, secret: Obj, day: str) -> None:
        """Keeps the day in the secret, behind the request that its token was for."""
        meta = secret["metadata"]
        change = {"metadata": {"uid": meta["uid"], "labels": {LAST_USED: day}}}

        async def write() -> None:
            with suppress(errors.StatusError):
                await self.system.patch(SECRETS, meta["name"], change, meta["namespace"])

        task = asyncio.ensure_future(write())
        self._writing.add(task)
        task.add_done_callback(self._writing.discard)

    # -- start and stop

    async def start(self, housekeeping: bool = True) -> None:
        """Loads the caches. With `housekeeping` it also keeps the objects that every cluster has, and ends old events."""
        core, steps = self.core, self.core.progress.steps
        if self._recorder is not None:
            await self._recorder.start()
        await core.caches.start()
        steps.add("caches")
        if housekeeping and not await system_objects.ensure(core, self.system):
            self._system_objects.wake()
        steps.add("bootstrap")
        await self._custom.start()
        steps.add("custom")
        self._aggregator.start()
        if housekeeping:
            self._flow_statuses.start()
            self._event_expiry.start()
            self._system_objects.start()
            self._registering.start()
        steps.add("aggregation")
        if self.fairness is not None:
            self.fairness.start()
            steps.add("fairness")
        core.progress.started = True
        if self._presence is not None:
            self._presence.start()
        if housekeeping and isinstance(core.store, EncryptedStore):
            self._rewriting = asyncio.create_task(core.store.rewrite_until_done(self.world))

    async def stop(self) -> None:
        self.core.progress.stopping = True
        self._flow_statuses.stop()
        self._event_expiry.stop()
        self._system_objects.stop()
        self._aggregator.stop()
        self._registering.stop()
        self.usage.stop()
        if self.fairness is not None:
            self.fairness.stop()
        self._custom.stop()
        if self._presence is not None:
            await self._presence.stop()
        if self._rewriting is not None:
            self._rewriting.cancel()
        if isinstance(self.core.store, EncryptedStore):
            await self.core.store.release()
        if self.audit is not None:
            await self.audit.log.close()
        if self._recorder is not None:
            await self._recorder.stop()
        self._pools.close()
        self._webhooks.close()
        self.core.caches.stop()
