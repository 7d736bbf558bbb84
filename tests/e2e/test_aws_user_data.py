"""The user data of `navarch aws create`, run as it is: a control plane begins the cluster, and a node joins it.

Instances are machines of namespaces, and AWS is moto on their router. They have an /opt of their own, and their pip finds
Navarch's dependencies in this environment, so nothing is fetched, and nothing is installed on this machine.
"""

from __future__ import annotations

import asyncio
import base64
import json
import os
import ssl
import sys
import sysconfig
import urllib.request
from collections.abc import Generator
from contextlib import closing
from pathlib import Path

import pytest
from tests.support.harness import BIN, Network, wait_for
from tests.support.machines import Machine, Site

from navarch.cloud.aws.api import AwsApi
from navarch.cloud.aws.spec import AwsSpec
from navarch.cluster.adminapi import AdminApi
from navarch.cluster.aws.account import procedure, wheel
from navarch.cluster.aws.account.observed import observe
from navarch.cluster.aws.account.settings import ADMIN, DISCOVERY_KEY, NODE, NodeGroup, Place, Settings
from navarch.cluster.progress import Progress

ROUTER, PORT = "192.0.2.1", 5000
CREATOR = "arn:aws:iam::123456789012:user/ann"
AS_AN_INSTANCE = 'hostname "$1"; mount --bind "$2" /opt; shift 2; exec "$@"'


@pytest.fixture
def site(network: Network, archives: Path, tmp_path_factory: pytest.TempPathFactory) -> Generator[Site]:
    with closing(Site(tmp_path_factory.mktemp("u"), archives)) as made:
        yield made


@pytest.fixture
def api(site: Site, monkeypatch: pytest.MonkeyPatch) -> Generator[AwsApi]:
    from moto.server import ThreadedMotoServer

    for name in ("AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY"):
        monkeypatch.setenv(name, "testing")
    monkeypatch.setenv("AWS_ENDPOINT_URL", f"http://{ROUTER}:{PORT}")
    monkeypatch.setenv("MOTO_EC2_LOAD_DEFAULT_AMIS", "false")
    monkeypatch.setenv("no_proxy", "*")
    with site.router.entered(), closing(AwsApi(AwsSpec(region="eu-west-1", cluster=""), threads=1)) as made:
        server = ThreadedMotoServer(ROUTER, PORT, verbose=False)
        server.start()
        try:
            yield made
        finally:
            server.stop()


def boot(machine: Machine, script: str, shared: Path) -> str:
    """Instances share `shared`, so that only the first spends the time to install."""
    if not (shared / "opt").exists():
        for folder in ("opt", "bin", "packages"):
            (shared / folder).mkdir()
        (shared / "bin" / "apt-get").symlink_to("/bin/false")
        for each in Path(sysconfig.get_path("purelib")).iterdir():
            if "navarch" not in each.name:
                (shared / "packages" / each.name).symlink_to(each)
    (file := machine.directory / "user-data").write_text(script)
    file.chmod(0o700)
    environment = machine.environment | {
        "PATH": f"{shared / 'bin'}:{BIN}:{os.environ['PATH']}",
        "HOME": str(machine.directory),
        "PYTHONPATH": str(shared / "packages"),
        "PYTHONDONTWRITEBYTECODE": "",
        "PIP_NO_INDEX": "1",
        "PIP_COMPILE": "0",
        "NAVARCH_STATE_ROOT": str(machine.place.state_root),
        "NAVARCH_RUN_ROOT": str(machine.place.run_root),
    }
    words = "unshare", "--mount", "--uts", "sh", "-ec", AS_AN_INSTANCE, "-", machine.host.name, str(shared / "opt")
    done = machine.host.run(*words, str(file), env=environment, timeout=240)
    return done.stdout + done.stderr


@pytest.mark.skipif(
    any(each.startswith("/opt/") for each in (sys.prefix, sys.base_prefix)), reason="instances hide this machine's /opt"
)
def test_instances_bring_themselves_up(api: AwsApi, site: Site, tmp_path: Path) -> None:
    first, node = site.add("first"), site.add("node")
    place, own = Place(first.name, "eu-west-1", "123456789012"), wheel.pack()
    settings = Settings(
        cidr="192.0.2.0/24",
        zones=("eu-west-1a",),
        node_groups=(NodeGroup(minimum=0),),
        image=asyncio.run(api.call("ec2", "register_image", Name="ubuntu"))["ImageId"],
        root_device="/dev/sda1",
        wheel=own.key,
        creator=CREATOR,
    )
    asyncio.run(procedure.make(api, place, settings, own, Progress()))
    seen = asyncio.run(observe(api, place))
    scripts = {
        name.partition(".")[2]: base64.b64decode(each["LaunchTemplateData"]["UserData"]).decode()
        for name, each in seen.templates.items()
    }
    node.name = first.name  # so that `down` finds it
    said = boot(first, scripts["control-plane"], tmp_path) + boot(node, scripts["nodes"], tmp_path)

    admin, joining = (asyncio.run(procedure.secret(api, place, name)) or {} for name in (ADMIN, NODE))
    cluster = admin["clusters"][0]["cluster"]
    assert cluster["server"] == f"https://{seen.balancers[0]['DNSName']}:6443"
    assert all(joining["token"] not in text for text in (said, *scripts.values()))
    cluster["server"] = f"https://{first.address}:6443"
    through_the_secret = AdminApi(admin)
    assert through_the_secret.nodes() == {"first": "", "node": ""}
    entries = through_the_secret.get("/api/v1/namespaces/kube-system/configmaps/aws-access-entries")
    assert CREATOR in entries["data"]["creator"]
    assert " never " in first.navarch("token", "list").stdout
    wait_for("the node knows its instance", lambda: through_the_secret.get("/api/v1/nodes/first")["spec"]["providerID"])

    trusting = ssl.create_default_context(cadata=base64.b64decode(cluster["certificate-authority-data"]).decode())
    assert urllib.request.urlopen(f"{cluster['server']}/readyz", context=trusting).read() == b"ok"  # the health check

    def stored(key: str) -> dict[str, str]:
        return json.load(asyncio.run(api.call("s3", "get_object", Bucket=place.bucket, Key=key))["Body"])

    discovery = stored(DISCOVERY_KEY)
    assert discovery["issuer"] == through_the_secret.get("/.well-known/openid-configuration")["issuer"]
    assert stored(discovery["jwks_uri"].split("/", 3)[3]) == through_the_secret.get("/openid/v1/jwks")
