"""Packs the example's image without a registry: the installed Envoy, and the distribution's nft and Python.

Usage: python image.py ARCHIVE
"""

import sys
from pathlib import Path

from envoy import get_envoy_path

from navarch.images import archive, debian, recipes, userland

available = debian.contents(debian.closure(["nftables", "python3", *userland.PACKAGES]))
available["usr/bin/envoy"] = Path(get_envoy_path()).read_bytes()
library = [path for path, data in available.items() if path.startswith("usr/lib/python3") and isinstance(data, bytes)]
files, links = recipes.system(available, ["usr/bin/envoy", "usr/sbin/nft", "usr/bin/python3", *library])
image = archive.Image(name="navarch.local/mesh:1", files=files, links=links, directories=recipes.BASE_DIRECTORIES)
archive.write(image, Path(sys.argv[1]))
