"""The API server's settings with `--hardened`. node/hardening.py has the nodes' part, and docs/hardening.md the reasons."""

from __future__ import annotations

from dataclasses import replace

from navarch.apiserver.config import ApiServerConfig
from navarch.cluster.apiserver_files import AccessFiles, BadFile

POD_SECURITY = {"defaults": {"enforce": "baseline", "warn": "baseline"}, "exemptions": {"namespaces": ["kube-system"]}}
"""kube-system is where storage drivers and their like are installed, which need the host."""


def hardened(config: ApiServerConfig, files: AccessFiles) -> ApiServerConfig:
    """Returns the stricter configuration. An administrator's own one of Pod Security stays. Raises BadFile."""
    if files.tokens:
        raise BadFile(f"{files.tokens}: a hardened cluster has no static tokens; remove the file, or use --no-hardened")
    admission = replace(
        config.admission,
        enabled=config.admission.enabled | {"DenyServiceExternalIPs"},
        configurations={"PodSecurity": POD_SECURITY, **config.admission.configurations},
    )
    return replace(config, admission=admission, extend_token_expiration=False)
