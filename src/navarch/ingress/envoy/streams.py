"""Filters that pass connections and datagrams on as they are."""

from __future__ import annotations

from navarch.ingress.envoy.clusters import cluster_name
from navarch.ingress.envoy.logs import session_log, stream_log
from navarch.ingress.envoy.messages import extension, present
from navarch.ingress.model import Backend, Stream
from navarch.machinery.types import Obj

UDP_SOCKET: Obj = {"max_rx_datagram_size": 9000, "prefer_gro": False}
"""Envoy would drop datagrams of more than 1,500 bytes, such as large answers of DNS."""

_NOWHERE = (Backend(None),)
_SOURCE_PORT = extension("source_port", "matching.common_inputs.network.v3.SourcePortInput")


def tcp_proxy(stream: Stream) -> Obj:
    clusters = [{"name": cluster_name(each.upstream), "weight": each.weight} for each in _backends(stream)]
    return extension(
        "envoy.filters.network.tcp_proxy",
        "filters.network.tcp_proxy.v3.TcpProxy",
        stat_prefix="ingress_tcp",
        weighted_clusters={"clusters": clusters},
        max_connect_attempts=3,
        access_log=stream_log(stream.source),
    )


def udp_proxy(stream: Stream) -> Obj:
    """Returns the filter for UDP. Envoy has no weights there, so the last two digits of the client's port choose."""
    backends = _backends(stream)
    total = sum(each.weight for each in backends)
    matchers: list[Obj] = []
    before = 0
    for backend in backends[:-1]:
        if endings := range(round(100 * before / total), round(100 * (before + backend.weight) / total)):
            matchers.append({"predicate": _port_ends_in(endings), "on_match": _send_to(backend)})
        before += backend.weight
    return extension(
        "envoy.filters.udp_listener.udp_proxy",
        "filters.udp.udp_proxy.v3.UdpProxyConfig",
        stat_prefix="ingress_udp",
        matcher=present(matcher_list=present(matchers=matchers), on_no_match=_send_to(backends[-1])),
        upstream_socket_config=UDP_SOCKET,
        access_log=session_log(stream.source),
    )


def _backends(stream: Stream) -> tuple[Backend, ...]:
    return tuple(each for each in stream.backends if each.weight) or _NOWHERE


def _port_ends_in(endings: range) -> Obj:
    choices = "|".join(f"{ending:02}" for ending in endings)
    regex: Obj = {"google_re2": {}, "regex": f"[0-9]*(?:{choices})"}
    return {"single_predicate": {"input": _SOURCE_PORT, "value_match": {"safe_regex": regex}}}


def _send_to(backend: Backend) -> Obj:
    return {"action": extension("route", "filters.udp.udp_proxy.v3.Route", cluster=cluster_name(backend.upstream))}
