"""Build hook: puts into the wheel the release's published schemas, compiled, and the dashboard's npm packages."""

from __future__ import annotations

import importlib.util
from pathlib import Path
from types import ModuleType
from typing import Any

from hatchling.builders.hooks.plugin.interface import BuildHookInterface

API = Path("src", "navarch", "api")
PACKAGES = Path("src", "navarch", "dashboard", "packages.py")
HAS_NODE_WHEEL = "platform_machine == 'x86_64' or platform_machine == 'aarch64' or platform_machine == 'arm64'"


class Prepare(BuildHookInterface):
    def dependencies(self) -> list[str]:
        """Asks for npm from PyPI, where it is needed and the machine has none."""
        packages = self._load(PACKAGES)
        if self.target_name != "wheel" or packages.are_there() or packages.npm():
            return []
        return [f"{packages.NODE}; {HAS_NODE_WHEEL}"]

    def initialize(self, version: str, build_data: dict[str, Any]) -> None:
        if self.target_name != "wheel":
            return
        self._load(API / "compile_schemas.py").compile_into(Path(self.root) / API / "_compiled")
        packages = self._load(PACKAGES)
        try:
            packages.fetch()
        except packages.FetchError as error:
            if version != "editable":  # a checkout runs a cluster without them, and `navarch dashboard` says the remedy
                raise
            self.app.display_warning(f"The dashboard's packages are missing: {error}")

    def _load(self, path: Path) -> ModuleType:
        spec = importlib.util.spec_from_file_location(path.stem, Path(self.root) / path)
        if spec is None or spec.loader is None:
            raise FileNotFoundError(path)
        module = importlib.util.module_from_spec(spec)
        spec.loader.exec_module(module)
        return module
