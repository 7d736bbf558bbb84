"""The box as the cluster that has it sees it: where it listens, its first keys, and how it is. `awslocal/` is the box itself."""

from __future__ import annotations

import base64
import configparser
import http.client
import secrets
import shlex
from collections.abc import Iterable
from pathlib import Path
from typing import NamedTuple
from urllib.parse import urlsplit

from navarch.cluster import data_format, processes
from navarch.cluster.config import ClusterConfig
from navarch.dns import box_names
from navarch.host.files import write_atomically
from navarch.node.layout import MachineLayout

HEALTH = "/_box/health"
"""No bucket may have such a name."""
ADMINISTRATOR, CONTROL_PLANE = "admin", "navarch-control-plane"
"""The users that the box begins with."""


class AccessKey(NamedTuple):
    id: str
    secret: str

    @staticmethod
    def random() -> AccessKey:
        return AccessKey("AKIA" + base64.b32encode(secrets.token_bytes(10)).decode(), secrets.token_hex(20))

    @staticmethod
    def read(path: Path) -> AccessKey:
        """Raises OSError."""
        file = configparser.ConfigParser(interpolation=None)
        try:
            file.read_string(path.read_text())
            return AccessKey(file["default"]["aws_access_key_id"], file["default"]["aws_secret_access_key"])
        except (configparser.Error, KeyError):
            raise OSError(f"{path} has no key; remove it, and `navarch up` makes a new one") from None

    def write(self, path: Path) -> None:
        """Writes a file like ~/.aws/credentials."""
        write_atomically(path, f"[default]\naws_access_key_id = {self.id}\naws_secret_access_key = {self.secret}\n")


def folder(layout: MachineLayout) -> Path:
    return layout.state / data_format.BOX


def issuer_of(endpoint: str, name: str) -> str:
    """Returns `spec.aws.issuer` for a cluster of the box. As on EKS, the URL's fifth field tells clusters apart."""
    return f"{endpoint}/id/{name}"


def key_files(layout: MachineLayout) -> dict[str, Path]:
    """Returns the files with the keys of the first users, by their names."""
    return {ADMINISTRATOR: folder(layout) / "credentials", CONTROL_PLANE: layout.aws_credentials}


def ensure_keys(config: ClusterConfig) -> None:
    """Makes the keys before anything starts that needs one. The box learns them from these files, as it starts."""
    for path in key_files(config.layout).values() if config.has_box else ():
        if not path.exists():
            path.parent.mkdir(mode=0o700, exist_ok=True)
            AccessKey.random().write(path)
            processes.restart(config.layout, processes.BOX)


def environment(config: ClusterConfig) -> dict[str, str]:
    """Returns the variables with which `aws` and the SDKs act as the box's administrator. Raises OSError."""
    assert config.spec.aws
    key, aws = AccessKey.read(key_files(config.layout)[ADMINISTRATOR]), config.spec.aws
    return {
        "AWS_ENDPOINT_URL": aws.endpoint,
        "AWS_REGION": aws.region,
        "AWS_DEFAULT_REGION": aws.region,
        "AWS_ACCESS_KEY_ID": key.id,
        "AWS_SECRET_ACCESS_KEY": key.secret,
        "AWS_EC2_METADATA_DISABLED": "true",
    }


def unproxied(config: ClusterConfig) -> list[str]:
    """Returns the hosts that no proxy can reach: the box, its registry, its clusters' endpoints and its load balancers."""
    assert config.spec.aws
    return [urlsplit(config.spec.aws.endpoint).hostname or "", "localhost", "127.0.0.1", f".{box_names.ZONE}"]


def shell_text(variables: dict[str, str], direct: Iterable[str]) -> str:
    """Returns commands that set the variables, take away what is left of another identity, and exempt `direct` from proxies.

    The shell adds to its own exemptions, since sudo hides them from us. A `*` counts only where it stands alone."""
    exports = (f"export {name}={shlex.quote(value)}" for name, value in variables.items())
    hosts = ",".join(direct)
    exempt = (
        f'case ${{{name}:=${{{other}-}}}} in "*" | *{hosts}*) ;; *) {name}=${{{name}:+${name},}}{hosts} ;; esac'
        for name, other in (("no_proxy", "NO_PROXY"), ("NO_PROXY", "no_proxy"))
    )
    unset = "unset AWS_PROFILE AWS_SESSION_TOKEN AWS_SECURITY_TOKEN"
    return "\n".join([unset, *exports, *exempt, "export no_proxy NO_PROXY"])


def is_ready(config: ClusterConfig) -> bool:
    assert config.spec.aws
    connection = http.client.HTTPConnection(urlsplit(config.spec.aws.endpoint).netloc, timeout=5)
    try:
        connection.request("GET", HEALTH)
        return connection.getresponse().status == 200
    except (OSError, http.client.HTTPException):
        return False
    finally:
        connection.close()


def status(config: ClusterConfig) -> dict[str, str]:
    """Returns the cluster's cloud, in words; nothing where it has none."""
    if not (aws := config.spec.aws) or config.is_isolated:
        return {}
    if not config.has_box:
        return {"cloud": f"AWS, in {aws.region}" + (f" at {aws.endpoint}" if aws.endpoint else "")}
    return {"AWS in a box": f"ready at {aws.endpoint}, in {aws.region}" if is_ready(config) else "not answering"}
