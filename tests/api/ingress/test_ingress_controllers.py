"""The controllers of Ingresses and the issuer, on a real API server. No proxy runs."""

import asyncio
import base64
import time

from cryptography import x509
from tests.support.custom import rig
from tests.support.gateways import AUTHORITY, SECRET, SERVICE, secret
from tests.support.hollow import until
from tests.support.ingresses import ingress, secured
from tests.support.outside import Outside

from navarch.client import resources
from navarch.client.informer import InformerFactory
from navarch.cluster.certificates import Authority
from navarch.controlloop.loop import ControllerLoop
from navarch.ingress.ingresses.controller import controllers
from navarch.ingress.issuer import ISSUE, ISSUED, Issuer, Observed
from navarch.ingress.model import CONTROLLER
from navarch.machinery.clock import RealWorld
from navarch.machinery.types import Key

CLASSES = "/apis/networking.k8s.io/v1/ingressclasses"
INGRESSES = "/apis/networking.k8s.io/v1/namespaces/default/ingresses"
CORE = "/api/v1/namespaces/default"


async def test_an_ingress_of_a_retired_form_from_its_address_to_the_end_of_its_class() -> None:
    annotations = {"kubernetes.io/ingress.class": "nginx", ISSUE: "true"}
    old = secured(ingress()) | {
        "apiVersion": "extensions/v1beta1",
        "metadata": {"name": "a", "annotations": annotations},
    }
    old["spec"]["rules"][0]["http"]["paths"] = [{"backend": {"serviceName": "web", "servicePort": "http"}}]
    async with rig() as api:
        client, world, outside = api.server.system, RealWorld(), Outside()
        await api.good("POST", CLASSES, {"metadata": {"name": "nginx"}, "spec": {"controller": CONTROLLER}})
        await api.good("POST", "/apis/extensions/v1beta1/namespaces/default/ingresses", old)
        informers = InformerFactory(client, world)
        loops = [
            ControllerLoop(each, client, informers, world)
            for each in (Issuer(Authority), *controllers(outside, outside))
        ]
        informers.start()
        try:
            await asyncio.gather(*(loop.start() for loop in loops))
            await api.until(f"{INGRESSES}/a", lambda found: "192.0.2.1" in str(found))
            await api.until(f"{CORE}/events", lambda found: "InvalidBackend" in str(found))
            await api.good("POST", f"{CORE}/services", SERVICE)
            await until("HTTPS is forwarded", lambda: "Forward" in repr(outside.published))
            public = await api.until("/api/v1/namespaces/kube-public/configmaps/navarch-ingress-ca", bool)
            issued = await api.until(f"{CORE}/secrets/tls", bool)
            leaf = x509.load_pem_x509_certificate(base64.b64decode(issued["data"]["tls.crt"]))
            leaf.verify_directly_issued_by(x509.load_pem_x509_certificate(public["data"]["ca.crt"].encode()))
            second = ingress("b", "b.test/")
            for name, served in (("nginx", True), ("other", False), ("nginx", True)):
                second["spec"]["ingressClassName"] = name
                await client.patch(resources.INGRESSES, "b", second, "default", type="apply", field_manager="test")
                await until(f"it is of {name}", lambda served=served: ("b.test" in repr(outside.published)) == served)
            await api.good("DELETE", f"{INGRESSES}/b")
            await until("it is gone", lambda: "b.test" not in repr(outside.published))
            assert "app.test" in repr(outside.published)
            await api.good("DELETE", f"{CLASSES}/nginx")
            await api.until(f"{INGRESSES}/a", lambda found: "192.0.2.1" not in str(found))
            await until("the proxy is gone", lambda: not outside.published)
        finally:
            await asyncio.gather(*(loop.stop() for loop in loops))
            await informers.stop()


async def test_only_our_own_secret_is_renewed_and_only_when_due() -> None:
    issuer, now = Issuer(Authority), time.time()
    seen = Observed(Key("default", "tls"), [], ["a.test"], None, secret(AUTHORITY.pem, AUTHORITY.key_pem), None)
    ours = {
        "metadata": {"name": "tls", "labels": {ISSUED: "true"}},
        "data": (await issuer.fetch(seen, None, now)).fresh,
    }
    assert not (await issuer.fetch(seen._replace(secret=SECRET), None, now)).fresh
    assert not (await issuer.fetch(seen._replace(secret=ours), None, now)).fresh
    assert (await issuer.fetch(seen._replace(secret=ours), None, now + 300 * 86400)).fresh
    assert (await issuer.fetch(seen._replace(secret=ours, names=["b.test"]), None, now)).fresh
