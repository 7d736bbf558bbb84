"""The command that drains a proxy before it ends.

The image has no program but Envoy, and no port may lead to the admin interface. So a second Envoy runs `drain.lua`,
which it does when it validates a configuration with that script in it.
"""

from __future__ import annotations

from pathlib import Path

import orjson

from navarch.ingress.envoy.bootstrap import Bootstrap
from navarch.ingress.envoy.messages import extension
from navarch.machinery.types import Obj

_SCRIPT = Path(__file__).with_suffix(".lua").read_text()


def drain_arguments(settings: Bootstrap, delay: float) -> list[str]:
    """Returns the second Envoy's command line. For `delay` seconds, the first serves as usual."""
    script = {"inline_string": f'{_SCRIPT}drain("{settings.admin_socket}", {settings.status_port}, {delay})'}
    manager = extension(
        "envoy.filters.network.http_connection_manager",
        "filters.network.http_connection_manager.v3.HttpConnectionManager",
        stat_prefix="drain",
        route_config={},
        http_filters=[
            extension("envoy.filters.http.lua", "filters.http.lua.v3.Lua", default_source_code=script),
            extension("envoy.filters.http.router", "filters.http.router.v3.Router"),
        ],
    )
    listener: Obj = {"address": {"pipe": {"path": "@unused"}}, "filter_chains": [{"filters": [manager]}]}
    configuration = orjson.dumps({"static_resources": {"listeners": [listener]}}).decode()
    return ["--mode", "validate", "--log-level", "error", "--config-yaml", configuration]
