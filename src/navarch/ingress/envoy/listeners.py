"""Listeners (LDS). Each server is a filter chain, and Envoy drains only the chains that change."""

from __future__ import annotations

from navarch.ingress.envoy.http import connection_manager
from navarch.ingress.envoy.messages import BUFFER_BYTES, extension, present, socket_address
from navarch.ingress.envoy.streams import UDP_SOCKET, tcp_proxy, udp_proxy
from navarch.ingress.envoy.tls import frontend_socket, quic_socket
from navarch.ingress.model import ANY_HOST, Listener, RouteTable, Server, Stream
from navarch.machinery.types import Obj

_HANDSHAKE_TIMEOUT = "10s"
_TLS_INSPECTOR = extension("envoy.filters.listener.tls_inspector", "filters.listener.tls_inspector.v3.TlsInspector")


def chain_name(port: int, server: Server) -> str:
    return f"{port}/{server.server_name}"


def tcp_chain(listener: Listener, server: Server) -> Obj:
    chain = _chain(listener, server)
    if isinstance(server.handler, RouteTable):
        scheme = "https" if server.tls else "http"
        chain["filters"] = [connection_manager(listener, server.handler, scheme)]
        protocols = ["h2", "http/1.1"]
    else:
        chain["filters"] = [tcp_proxy(server.handler)]
        protocols = []
    if server.tls:
        chain["transport_socket"] = frontend_socket(chain["name"], server.tls, protocols)
        chain["transport_socket_connect_timeout"] = _HANDSHAKE_TIMEOUT
    return chain


def quic_chain(listener: Listener, server: Server) -> Obj | None:
    """Returns the chain for HTTP/3. A server that asks for client certificates has none."""
    if not server.tls or server.tls.client_authorities or not isinstance(server.handler, RouteTable):
        return None
    return _chain(listener, server) | {
        "filters": [connection_manager(listener, server.handler, "https", quic=True)],
        "transport_socket": quic_socket(chain_name(listener.port, server), server.tls),
    }


def tcp_listener(address: str, listener: Listener, chains: list[Obj]) -> Obj:
    result: Obj = {
        "name": f"tcp-{listener.port}",
        "address": _address(address, listener.port, "TCP"),
        "per_connection_buffer_limit_bytes": BUFFER_BYTES,
        "filter_chains": chains,
    }
    if listener.transport == "tls":
        result |= {"listener_filters": [_TLS_INSPECTOR], "listener_filters_timeout": _HANDSHAKE_TIMEOUT}
    return result


def quic_listener(address: str, port: int, chains: list[Obj]) -> Obj:
    return {
        "name": f"quic-{port}",
        "address": _address(address, port, "UDP"),
        "udp_listener_config": {"quic_options": {}},
        "filter_chains": chains,
    }


def udp_listener(address: str, port: int, stream: Stream) -> Obj:
    return {
        "name": f"udp-{port}",
        "address": _address(address, port, "UDP"),
        "udp_listener_config": {"downstream_socket_config": UDP_SOCKET},
        "listener_filters": [udp_proxy(stream)],
    }


def _chain(listener: Listener, server: Server) -> Obj:
    chain: Obj = {"name": chain_name(listener.port, server)}
    if listener.transport == "tls" and server.server_name != ANY_HOST:
        chain["filter_chain_match"] = {"server_names": [server.server_name]}
    return chain


def _address(address: str, port: int, protocol: str) -> Obj:
    return socket_address(address, port, **present(protocol=protocol, ipv4_compat=address == "::"))
