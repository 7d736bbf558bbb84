"""Copies this Python and some of its packages into a folder, which is then all that an image needs: gather.py FOLDER PACKAGE...

It takes the place of a base image and of `pip install`, and so needs no network.
"""

import re
import shutil
import subprocess
import sys
import sysconfig
from importlib import metadata
from pathlib import Path

NOT_NEEDED = shutil.ignore_patterns("__pycache__", "site-packages", "test", "config-*", "idlelib", "*tkinter*")


def copy(source, target):
    target.parent.mkdir(parents=True, exist_ok=True)
    shutil.copy(source, target)


def copy_python(root):
    """Each file gets the path that it has here, where Python and the linker will look for it."""
    program, library = Path(sys.executable).resolve(), Path(sysconfig.get_path("stdlib"))
    shutil.copytree(library, root / library.relative_to("/"), ignore=NOT_NEEDED)
    linked = subprocess.run(["ldd", program, *root.rglob("*.so")], capture_output=True, text=True, check=False).stdout
    for file in {program, *map(Path, re.findall(r"(/\S+) \(0x", linked))}:
        if not file.is_relative_to(root):
            copy(file, root / file.relative_to("/"))
    (root / "python").symlink_to(program)


def copy_packages(folder, names):
    """What they require comes with them, but for extras and what is for other systems."""
    waiting, done = [metadata.distribution(name) for name in names], set()
    while waiting:
        if (package := waiting.pop()).name in done:
            continue
        done.add(package.name)
        for file in package.files:
            if ".." not in file.parts and file.suffix != ".pyc":
                copy(file.locate(), folder / file)
        for required in package.requires or ():
            if "extra" not in required.partition(";")[2]:
                waiting += metadata.distributions(name=re.match(r"[-\w.]+", required)[0])


if __name__ == "__main__":
    root = Path(sys.argv[1]).resolve()
    try:
        copy_packages(root / "packages", sys.argv[2:])
    except metadata.PackageNotFoundError as error:
        sys.exit(f"The image needs {error.name}: {sys.executable} -m pip install {error.name}")
    copy_python(root)
