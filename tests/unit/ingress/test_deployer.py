import pytest
from tests.support.scheduling import cycle, node, pod

from navarch.client.resources import DAEMON_SETS, SERVICES
from navarch.controlloop.plan import Create, Delete, Update
from navarch.ingress.deployer import Deployed, Deployer, proxy_key
from navarch.ingress.envoy.bootstrap import Bootstrap
from navarch.ingress.model import Listener, Proxy
from navarch.machinery.names import dns1035_label

GATEWAY = {"metadata": {"namespace": "a", "name": "web", "uid": "1"}}
PROXY = Proxy(key=proxy_key(GATEWAY), listeners=(Listener(port=80, servers=()),))
DEPLOYER = Deployer(Bootstrap(xds_host="192.0.2.1", xds_port=1, address="::"))
ASKED = ({"team": "x"}, {"note": "y"}, "192.0.2.7")


def deployed() -> Deployed:
    actions = DEPLOYER.actions(Deployed(GATEWAY, {}), PROXY, *ASKED)
    return Deployed(GATEWAY, {each.resource: each.object for each in actions if isinstance(each, Create)})


def test_every_gateway_gets_a_valid_name_of_its_own() -> None:
    names = ["a.b", "a-b", "1", "a" * 253, "a" * 252, "a" * 55, "a" * 56]
    made = {proxy_key({"metadata": {"namespace": "a", "name": name}}).name for name in names}
    assert len(made) == len(names)
    assert not any(map(dns1035_label, made))


def test_what_is_no_longer_asked_for_is_taken_away() -> None:
    assert not DEPLOYER.actions(deployed(), PROXY, *ASKED)
    updates = [each for each in DEPLOYER.actions(deployed(), PROXY, {}, {}) if isinstance(each, Update)]
    assert len(updates) == 3
    assert not any(text in str(updates) for text in ("'team'", "'note'", "192.0.2.7"))
    assert [type(each) for each in DEPLOYER.actions(deployed(), None, {}, {})] == [Delete] * 3


@pytest.mark.parametrize("proxy", [PROXY, None])
def test_the_object_of_somebody_else_is_left_alone(proxy: Proxy | None) -> None:
    found = {SERVICES: {"metadata": PROXY.key._asdict(), "spec": {}}}
    assert not DEPLOYER.actions(Deployed(GATEWAY, found), proxy, {}, {})


def test_a_proxy_runs_on_a_first_machine_that_keeps_other_pods_off() -> None:
    on = cycle(node("first", taints=[{"key": "node-role.kubernetes.io/control-plane", "effect": "NoSchedule"}]))
    spec = deployed().found[DAEMON_SETS]["spec"]["template"]["spec"]
    assert on.decide(pod(tolerations=spec.get("tolerations"))).node == "first"
