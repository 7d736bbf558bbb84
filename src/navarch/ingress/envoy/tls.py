"""TLS towards clients and backends. Certificates are resources of their own (SDS), so renewal closes no connection."""

from __future__ import annotations

from navarch.ingress.envoy.messages import ADS, extension, present
from navarch.ingress.model import BackendTls, Certificate, FrontendTls
from navarch.machinery.types import Obj

SYSTEM_AUTHORITIES = "/etc/ssl/certs/ca-certificates.crt"

_TLS = "envoy.transport_sockets.tls"
_VERSIONS: Obj = {"tls_minimum_protocol_version": "TLSv1_2", "tls_maximum_protocol_version": "TLSv1_3"}


def frontend_socket(owner: str, tls: FrontendTls, protocols: list[str]) -> Obj:
    context = _frontend_context(owner, tls, protocols)
    return extension(_TLS, "transport_sockets.tls.v3.DownstreamTlsContext", **context)


def quic_socket(owner: str, tls: FrontendTls) -> Obj:
    return extension(
        "envoy.transport_sockets.quic",
        "transport_sockets.quic.v3.QuicDownstreamTransport",
        downstream_tls_context=_frontend_context(owner, tls, ["h3"]),
        enable_early_data=False,  # It can be replayed.
    )


def frontend_secrets(owner: str, tls: FrontendTls) -> list[Obj]:
    secrets = [_certificate_secret(each) for each in tls.certificates]
    if tls.client_authorities:
        validation = {
            "trusted_ca": {"inline_string": tls.client_authorities},
            "trust_chain_verification": "ACCEPT_UNTRUSTED" if tls.client_optional else "VERIFY_TRUST_CHAIN",
        }
        secrets.append({"name": _validation_name(owner), "validation_context": validation})
    return secrets


def backend_socket(owner: str, tls: BackendTls, protocols: list[str]) -> Obj:
    certificates = (tls.client_certificate,) if tls.client_certificate else ()
    common = _common_context(owner, certificates, protocols, verify=tls.trust != "anybody")
    context = present(common_tls_context=common, sni=tls.server_name)
    return extension(_TLS, "transport_sockets.tls.v3.UpstreamTlsContext", **context)


def backend_secrets(owner: str, tls: BackendTls) -> list[Obj]:
    secrets = [_certificate_secret(tls.client_certificate)] if tls.client_certificate else []
    if tls.trust != "anybody":
        names = [("DNS", name) for name in tls.dns_names] + [("URI", uri) for uri in tls.uris]
        if not names and tls.server_name:
            names = [("DNS", tls.server_name)]
        trusted = {"filename": SYSTEM_AUTHORITIES} if tls.trust == "system" else {"inline_string": tls.authorities}
        matchers = [{"san_type": kind, "matcher": {"exact": name}} for kind, name in names]
        validation = present(trusted_ca=trusted, match_typed_subject_alt_names=matchers)
        secrets.append({"name": _validation_name(owner), "validation_context": validation})
    return secrets


def _frontend_context(owner: str, tls: FrontendTls, protocols: list[str]) -> Obj:
    verify = bool(tls.client_authorities)
    return {
        "common_tls_context": _common_context(owner, tls.certificates, protocols, verify=verify),
        "require_client_certificate": verify and not tls.client_optional,
    }


def _common_context(owner: str, certificates: tuple[Certificate, ...], protocols: list[str], *, verify: bool) -> Obj:
    names = dict.fromkeys(_certificate_name(each) for each in certificates)
    return present(
        tls_params=_VERSIONS,
        alpn_protocols=protocols,
        tls_certificate_sds_secret_configs=[{"name": name, "sds_config": ADS} for name in names],
        validation_context_sds_secret_config=verify and {"name": _validation_name(owner), "sds_config": ADS},
    )


def _certificate_secret(certificate: Certificate) -> Obj:
    return {
        "name": _certificate_name(certificate),
        "tls_certificate": {
            "certificate_chain": {"inline_string": certificate.chain},
            "private_key": {"inline_string": certificate.private_key},
        },
    }


def _certificate_name(certificate: Certificate) -> str:
    return f"certificate/{certificate.secret}"


def _validation_name(owner: str) -> str:
    return f"validation/{owner}"
