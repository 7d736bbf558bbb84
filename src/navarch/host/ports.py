"""Ports of this machine: whether one is free, and who has it."""

from __future__ import annotations

import socket

ANY = "0.0.0.0"


def is_free(port: int, address: str = ANY) -> bool:
    with socket.socket(socket.AF_INET6 if ":" in address else socket.AF_INET) as probe:
        probe.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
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
