"""Ports of this machine: whether one is free, and who has it."""

from __future__ import annotations

import socket
import sys

ANY = "0.0.0.0"
ESTABLISHED = "01"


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


def user_behind(client_port: int, server_port: int) -> int | None:
    """Finds the user whose connection to 127.0.0.1 comes from a port. None once it is closed: the kernel calls it root's then."""
    address = f"{int.from_bytes(socket.inet_aton('127.0.0.1'), sys.byteorder):08X}"
    wanted = [f"{address}:{client_port:04X}", f"{address}:{server_port:04X}", ESTABLISHED]
    with open("/proc/thread-self/net/tcp") as table:
        return next((int(words[7]) for words in map(str.split, table) if words[1:4] == wanted), None)


def answers(port: int) -> bool:
    """Whether something listens at a port of the loopback address."""
    with socket.socket() as probe:
        probe.settimeout(1)
        return probe.connect_ex(("127.0.0.1", port)) == 0
