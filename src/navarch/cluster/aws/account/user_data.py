"""The script by which an instance brings itself up, or upgrades itself. It has no secret in it. Pure."""

from __future__ import annotations

import json
import shlex
from dataclasses import asdict, dataclass

from navarch.cluster.aws.account.settings import CONTROL_PLANE, Place, Settings

BEGINNING = r"""#!/bin/sh
# Has Navarch, from the cluster's bucket, carry out this instance's orders. It may be run again.
set -eu
{variables}
export HOME="${{HOME:-/root}}" PATH="$PATH:/usr/sbin:/sbin" DEBIAN_FRONTEND=noninteractive AWS_DEFAULT_REGION="$region"
venv=/opt/navarch/venv wheel=/opt/navarch/${{key##*/}}
mkdir -p /opt/navarch
exec 9>/opt/navarch/lock
flock 9
"""
INSTALLATION = r"""
again() {{ for pause in 5 10 20 40 80; do "$@" && return; sleep $pause; done; "$@"; }}
packages() {{ apt-get -q update && apt-get -q -y -o DPkg::Lock::Timeout=300 install --no-install-recommends "$@"; }}
install() {{ again $venv/bin/python -m pip install -q --disable-pip-version-check "$@"; }}

if [ "$(cat /opt/navarch/installed 2>/dev/null)" != "$digest" ]; then
  python3 -c 'import ensurepip' 2>/dev/null || again packages python3-venv
  [ -x $venv/bin/pip ] || python3 -m venv $venv
  install boto3
  again $venv/bin/python -c 'import boto3, sys; boto3.client("s3").download_file(*sys.argv[1:])' "$bucket" "$key" "$wheel"
  echo "$digest  $wheel" | sha256sum --check --quiet
  install --force-reinstall --no-deps "$wheel"
  install "$wheel[aws,ingress,kubectl]"
  echo "$digest" >/opt/navarch/installed
fi

missing=$($venv/bin/python -c 'from navarch.host.platform import missing_packages; print(*missing_packages())')
command -v catatonit >/dev/null || missing="$missing catatonit"
[ -z "$missing" ] || again packages $missing
if [ -n "$etcd" ] && ! command -v etcd >/dev/null; then
  again packages etcd-server
  systemctl disable --now etcd
fi
"""
END = r"""
$venv/bin/navarch aws boot "$orders" 9>&-
"""


@dataclass(frozen=True, slots=True, kw_only=True)
class Orders:
    """All that an instance is told."""

    place: Place
    role: str
    planes: tuple[str, ...]
    """The addresses of the control planes; the first begins the cluster."""
    api_name: str
    """The name of the load balancer in front of them."""
    kubernetes_version: str
    creator: str = ""
    vacant: tuple[str, ...] = ()
    """Addresses of control planes that have no instance. With these, a control plane only makes room for new ones."""


def script(place: Place, settings: Settings, role: str, api_name: str, vacant: tuple[str, ...] = ()) -> str:
    planes = tuple(address for _, address in settings.planes)
    orders = Orders(
        place=place,
        role=role,
        planes=planes,
        api_name=api_name,
        kubernetes_version=settings.kubernetes_version,
        creator=settings.creator,
        vacant=vacant,
    )
    variables = {
        "region": place.region,
        "bucket": place.bucket,
        "key": settings.wheel,
        "digest": settings.digest,
        "etcd": "yes" if role == CONTROL_PLANE else "",
        "orders": json.dumps(asdict(orders)),
    }
    text = BEGINNING + ("" if vacant else INSTALLATION) + END
    return text.format(variables="\n".join(f"{name}={shlex.quote(value)}" for name, value in variables.items()))
