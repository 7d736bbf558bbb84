"""Gets a token from the program that a kubeconfig's user names under `exec`, such as `aws eks get-token`."""

from __future__ import annotations

import asyncio
import os
import subprocess

import orjson

from navarch.machinery.clock import World, parse_time
from navarch.machinery.types import Obj

RUN_SECONDS = 300.0
"""Long enough for somebody to log in."""
EARLY_SECONDS = 30.0
"""So long before a token ends, a new one is asked for."""


class ExecPlugin:
    def __init__(self, config: Obj, world: World) -> None:
        self._config, self._world = config, world
        self._token, self._ends = "", 0.0
        self._running = asyncio.Lock()

    async def token(self) -> str:
        """Runs the program, unless its last token is still good. Raises ValueError."""
        async with self._running:
            if self._world.now() > self._ends - EARLY_SECONDS:
                self._token, self._ends = await asyncio.to_thread(self._run)
            return self._token

    def forget(self) -> None:
        """Drops a token that the server has refused."""
        self._ends = 0.0

    def _run(self) -> tuple[str, float]:
        status = credentials(self._config)
        if not (token := status.get("token")):
            raise ValueError(f"the kubeconfig's program {self._config.get('command')} gave no token")
        ends = status.get("expirationTimestamp")
        return token, parse_time(ends) if ends else float("inf")


def credentials(config: Obj) -> Obj:
    """Runs the program once, and returns the status of its ExecCredential. Raises ValueError."""
    asked = {"apiVersion": config.get("apiVersion", ""), "kind": "ExecCredential", "spec": {"interactive": False}}
    environment = {**os.environ, "KUBERNETES_EXEC_INFO": orjson.dumps(asked).decode()}
    environment |= {each["name"]: each["value"] for each in config.get("env") or ()}
    words = [config.get("command", ""), *(config.get("args") or ())]
    try:
        said = subprocess.check_output(words, env=environment, stdin=subprocess.DEVNULL, timeout=RUN_SECONDS)
        return dict(orjson.loads(said)["status"])
    except (OSError, subprocess.SubprocessError, ValueError, LookupError, TypeError) as error:
        why = error.strerror if isinstance(error, OSError) else "it failed, or printed something else"
        raise ValueError(f"the kubeconfig's program {words[0]} gave no token: {why}") from None
