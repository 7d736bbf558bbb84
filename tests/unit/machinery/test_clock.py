"""Two clocks: one tells the time and may be set, the other measures. Nothing measures by the first."""

from __future__ import annotations

import ast
from collections.abc import Iterator
from pathlib import Path

import navarch
from navarch.machinery.clock import RealWorld, moment_of, wall_time

TOLD_BY_OTHERS = {
    "apiserver/auth/bootstraptokens.py": "expiration of a token",
    "apiserver/auth/oidc.py": "exp of a token",
    "apiserver/auth/x509.py": "validity of a certificate",
    "apiserver/registry/components.py": "renewTime of a lease that another process holds",
    "awslocal/ecr/registry.py": "expiration of a password",
    "awslocal/eks/keeper.py": "when a node group was changed, as an earlier process has kept it",
    "awslocal/identity/gate.py": "expiration of temporary credentials",
    "cli/backup.py": "when a change was made, as a backup has it",
    "client/exec_plugin.py": "expiration of a credential, as its plugin says",
    "cluster/aws/identity/login.py": "expiration of a presigned URL",
    "kubelet/certificate_manager.py": "validity of a certificate",
    "kubelet/metrics.py": "validity of a certificate",
    "kubelet/usage_history.py": "from one clock to the other, for the times of a chart",
    "apiserver/registry/certificates.py": "when a certificate's life begins, as its signer says",
    "machinery/clock.py": "from one clock to the other",
    "proxy/health.py": "an endpoint's last change, as the controller's annotation has it",
}
"""Files that compare the time with times which only that clock can judge."""


class SetClock(RealWorld):
    def __init__(self) -> None:
        super().__init__(1)
        self.time, self.passed = 5000.0, 5000.0

    def now(self) -> float:
        return self.time

    def monotonic(self) -> float:
        return self.passed


def test_an_age_outlives_the_setting_of_the_clock() -> None:
    world = SetClock()
    began = moment_of(world, 4990.0)
    assert wall_time(world, began) == 4990.0
    for set_to in (9000.0, 1000.0):
        world.time, world.passed = set_to, world.passed + 5
        assert world.monotonic() - began == world.now() - wall_time(world, began) > 10
    assert moment_of(world, 4990.0) == world.monotonic()  # a time to come: the clock was set back


def measured(tree: ast.AST) -> Iterator[str]:
    """Sums, differences and comparisons of what a clock that may be set just told."""
    for node in ast.walk(tree):
        match node:
            case ast.BinOp(left=left, right=right):
                terms = [left, right]
            case ast.Compare(left=left, comparators=others):
                terms = [left, *others]
            case _:
                continue
        if any(isinstance(t, ast.Call) and isinstance(t.func, ast.Attribute) and t.func.attr == "now" for t in terms):
            yield f"line {node.lineno}: {ast.unparse(node)}"


def test_ages_and_periods_are_measured_on_the_clock_that_nobody_sets() -> None:
    root = Path(navarch.__file__).parent
    found = {str(path.relative_to(root)): [*measured(ast.parse(path.read_text()))] for path in root.rglob("*.py")}
    assert {name: lines for name, lines in found.items() if lines and name not in TOLD_BY_OTHERS} == {}
