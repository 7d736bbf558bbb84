"""The WireGuard link of a node, in the kernel or else by wireguard-go. Calls block, and raise OSError."""

from __future__ import annotations

import shutil
import subprocess
from collections.abc import Iterable

from navarch.host.files import write_atomically
from navarch.host.platform import SEARCH_PATH
from navarch.kernel import iproute
from navarch.machinery.go_text import host_port
from navarch.network.config import NetworkConfig
from navarch.network.peers import ranges_of
from navarch.network.topology import Path

OVERHEAD = {4: 60, 6: 80}
"""Bytes that it adds to a packet, by the IP version between the nodes."""
PACKAGES = {"wg": "wireguard-tools", "wireguard-go": "wireguard-go wireguard-tools"}
TIMEOUT_SECONDS = 60.0


def peer_sections(config: NetworkConfig, paths: Iterable[Path]) -> str:
    """Returns the peers of a configuration file. Each may send from the addresses that are reached through it."""
    sections: dict[str, list[str]] = {}
    for path in paths:
        hop = path.hop.attachment
        endpoint = host_port(str(path.endpoint), hop.wireguard_port)
        head = ["[Peer]", f"PublicKey = {hop.wireguard_key}", f"Endpoint = {endpoint}"]
        allowed = ", ".join(map(str, (*ranges_of(config, path.peer), *path.peer.addresses)))
        sections.setdefault(path.hop.name, head).append(f"AllowedIPs = {allowed}")
    return "".join(f"{line}\n" for lines in sections.values() for line in lines)


def check() -> None:
    """Raises OSError, with the remedy, where this machine cannot encrypt. It changes nothing."""
    try:
        _run("unshare", "--net", _program("ip"), "link", "add", "trial", "type", "wireguard")
    except OSError:
        _program("wireguard-go")
    _program("wg")


def public_key(config: NetworkConfig) -> str:
    return _run("wg", "pubkey", text=_private_key(config))


def create(config: NetworkConfig) -> None:
    """Makes the link. wireguard-go outlives this process, and ends when its link is deleted."""
    try:
        iproute.run("link", "add", config.tunnel, "type", "wireguard")
    except iproute.IpError:
        _run("wireguard-go", config.tunnel)


def configure(config: NetworkConfig, paths: Iterable[Path]) -> None:
    """Sets the peers; sessions with those that stay go on."""
    own = f"[Interface]\nPrivateKey = {_private_key(config)}\nListenPort = {config.tunnel_port}\n"
    _run("wg", "syncconf", config.tunnel, "/dev/stdin", text=own + peer_sections(config, paths))


def _private_key(config: NetworkConfig) -> str:
    file = config.state_dir / "wireguard.key"
    if not file.exists():
        write_atomically(file, _run("wg", "genkey"))
    return file.read_text()


def _program(name: str) -> str:
    if not (program := shutil.which(name, path=SEARCH_PATH)):
        raise OSError(f"encryption between nodes needs {name}: apt-get install {PACKAGES.get(name, name)}")
    return program


def _run(name: str, *words: str, text: str = "") -> str:
    try:
        done = subprocess.run(
            [_program(name), *words],
            input=text,
            capture_output=True,
            text=True,
            env={},  # with LOG_LEVEL, wireguard-go would keep our pipes open
            start_new_session=True,
            timeout=TIMEOUT_SECONDS,
            check=False,
        )
    except subprocess.TimeoutExpired as error:
        raise OSError(str(error)) from None
    if done.returncode:
        raise OSError(f"{name} {words[0]}: {(done.stdout or done.stderr).strip()}")
    return done.stdout.strip()
