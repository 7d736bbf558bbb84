"""script/bench state: the store, and what is built on it."""

from __future__ import annotations

import argparse
import subprocess
import sys
from pathlib import Path

PARTS = sorted(path.stem for path in Path(__file__).parent.glob("*.py") if "\ndef measure(" in path.read_text())


def main() -> None:
    parser = argparse.ArgumentParser(prog="script/bench state", description=__doc__)
    parser.add_argument("parts", nargs="*", metavar="PART", help=f"of {', '.join(PARTS)}; all by default")
    parts = parser.parse_args().parts or PARTS
    if unknown := set(parts) - set(PARTS):
        parser.error(f"there is no part {min(unknown)}, but: {', '.join(PARTS)}")
    codes = [subprocess.call([sys.executable, "-c", f"import bench.state.{part} as p; p.measure()"]) for part in parts]
    sys.exit(any(codes))


if __name__ == "__main__":
    main()
