"""What cert-manager writes for an HTTP-01 challenge, through a real Envoy."""

from dataclasses import replace

import pytest
from tests.support.gateways import make
from tests.support.ingresses import ingress, secured, translated
from tests.support.proxy_traffic import Echo, Site

from navarch.machinery.types import Obj

PATH = "/.well-known/acme-challenge/t_K-1"


def serve(site: Site, solver: Echo, *ingresses: Obj) -> None:
    made = translated(make("Service", "web", ports=[{"name": "http", "port": solver.upstream.port}]), *ingresses)
    site.envoy.serve(replace(made.listeners[0], port=site.port))


def test_no_annotation_counts_for_a_challenge_in_the_applications_own_ingress(site: Site, blue: Echo) -> None:
    annotations = {"backend_protocol": "HTTPS", "upstream_vhost": "inner", "whitelist_source_range": "10.0.0.1"}
    serve(site, blue, secured(ingress("a", f"app.test{PATH}", kind="Exact", **annotations)))
    assert site.ask(PATH).status == 200


@pytest.mark.parametrize(("host", "kind"), [("app.test", "Exact"), ("*.test", "Exact"), ("", "ImplementationSpecific")])
@pytest.mark.parametrize("with_default", [False, True])
def test_a_solver_takes_nothing_but_its_path(site: Site, blue: Echo, host: str, kind: str, with_default: bool) -> None:
    solver = ingress("solver", f"app.test{PATH}", kind=kind, whitelist_source_range="0.0.0.0/0,::/0")
    default = ingress("default") | {"spec": {"defaultBackend": {"service": {"name": "gone", "port": {"number": 80}}}}}
    serve(site, blue, secured(ingress("a", f"{host}/", force_ssl_redirect="true")), solver, *[default] * with_default)
    assert (site.ask(PATH).status, site.ask("/").status) == (200, 308)
    assert site.ask(PATH, {"host": "other.test"}).status != 200
