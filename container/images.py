"""Builds the images that a cluster starts with into a folder: `images.py DIRECTORY`."""

import sys
from pathlib import Path

from navarch.node import preload
from navarch.node.runtime import PAUSE_IMAGE

for recipe, name in {"pause": PAUSE_IMAGE, **preload.EXAMPLE_IMAGES}.items():
    preload.build(recipe, name, Path(sys.argv[1]) / f"{recipe}-{preload.fingerprint()}.tar")
