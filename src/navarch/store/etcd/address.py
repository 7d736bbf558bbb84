"""An etcd's address and login, as one line: `etcd://[USER@]HOST[:PORT],...[?ca=FILE&cert=FILE&key=FILE&password-file=FILE]`."""

from __future__ import annotations

import ipaddress
from dataclasses import dataclass
from pathlib import Path
from urllib.parse import parse_qsl, urlencode, urlsplit

SCHEME = "etcd://"
PORT = 2379
FILES = ("ca", "cert", "key", "password-file")


@dataclass(frozen=True, slots=True)
class EtcdAddress:
    """The members of one etcd, as targets of gRPC. With `ca` they are spoken to by TLS. It holds no secret."""

    members: tuple[str, ...]
    ca: Path | None = None
    cert: Path | None = None
    key: Path | None = None
    password_file: Path | None = None
    user: str = ""

    @staticmethod
    def parse(text: str) -> EtcdAddress:
        """Raises ValueError, which says what to write instead."""
        place, _, query = text.removeprefix(SCHEME).partition("?")
        user, _, hosts = place.rstrip("/").rpartition("@")
        options = dict(parse_qsl(query, keep_blank_values=True))
        if unknown := sorted(options.keys() - {*FILES, "tls"}):
            raise ValueError(f"there is no option {unknown[0]}; there are {', '.join(FILES)} and tls=off")
        ca, cert, key, password = (Path(options[name]).absolute() if options.get(name) else None for name in FILES)
        address = EtcdAddress(tuple(map(_member, hosts.split(","))), ca, cert, key, password, user)
        if ":" in user or bool(user) != bool(password):
            raise ValueError("name a user as USER@HOST, and the password as ?password-file=FILE")
        if bool(cert) != bool(key) or (cert and not ca):
            raise ValueError("a client certificate needs all of ?ca=FILE&cert=FILE&key=FILE")
        if address._is_exposed() and options.get("tls") != "off":
            raise ValueError("an etcd on another machine needs ?ca=FILE for TLS, or ?tls=off for plain text")
        return address

    def _is_exposed(self) -> bool:
        return not self.ca and not all(map(_is_loopback, self.members))

    def __str__(self) -> str:
        files = zip(FILES, (self.ca, self.cert, self.key, self.password_file), strict=True)
        options = {name: str(path) for name, path in files if path} | ({"tls": "off"} if self._is_exposed() else {})
        user = f"{self.user}@" if self.user else ""
        return f"{SCHEME}{user}{','.join(self.members)}?{urlencode(options, safe='/')}".removesuffix("?")


def _member(text: str) -> str:
    parts = urlsplit(f"//{text}")
    if not parts.hostname or parts.path:
        raise ValueError(f"{text!r} is not HOST or HOST:PORT")
    return text if parts.port else f"{text}:{PORT}"


def _is_loopback(member: str) -> bool:
    host = urlsplit(f"//{member}").hostname or ""
    try:
        return ipaddress.ip_address(host).is_loopback
    except ValueError:
        return host == "localhost"
