"""Ports of this machine: whether one is free, and who has it."""

from __future__ import annotations

import socket

ANY = "0.0.0.0"


def is_free(port: int, address: str = ANY, kind: int = socket.SOCK_STREAM) -> bool:
    """Whether the address is this machine's, and no program listens at the port there."""
    with socket.socket(socket.AF_INET6 if ":" in address else socket.AF_INET, kind) as probe:
        probe.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, kind == socket.SOCK_STREAM)  # closed ones linger
        try:
            probe.bind((address, port))
        except OSError:
            return False
        return True


def holder(port: int) -> str:
    """Names who listens at a port, as far as this can be found out."""
    import psutil  # lazily: only who found a port taken wants to know

    try:
        for connection in psutil.net_connections("tcp"):
            address = connection.laddr
            if connection.status == psutil.CONN_LISTEN and address and address.port == port and connection.pid:
                return f"{psutil.Process(connection.pid).name()} (process {connection.pid})"
    except psutil.Error:
        pass
    return "another program"
