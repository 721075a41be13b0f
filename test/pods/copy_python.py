"""Copies this Python, the client and its dependencies into the root file system that the argument names."""

import compileall
import re
import shutil
import subprocess
import sys
import sysconfig
from importlib.metadata import distribution
from pathlib import Path

from packaging.requirements import Requirement

import hedgerow

rootfs = Path(sys.argv[1])
modules = rootfs / f"usr/lib/python{sysconfig.get_python_version()}"
UNUSED = shutil.ignore_patterns("site-packages", "test", "config-*", "*.opt-?.pyc", "idlelib", "lib2to3", "*tkinter*")


def copy(source: str, target: Path) -> None:
    target.parent.mkdir(parents=True, exist_ok=True)
    shutil.copy(source, target)


def copy_dependencies(package: str) -> None:
    for requirement in map(Requirement, distribution(package).requires or []):
        if requirement.marker is None or requirement.marker.evaluate({"extra": ""}):
            for file in distribution(requirement.name).files or []:
                copy(str(file.locate()), modules / file)
            copy_dependencies(requirement.name)


def copy_shared_libraries() -> None:
    # Python's own modules may find their libraries by a path from their original folder.
    originals = Path(sysconfig.get_path("stdlib"), "lib-dynload").glob("*.so")
    listing = subprocess.check_output(["ldd", sys.executable, *modules.rglob("*.so"), *originals], text=True)
    libraries = set(re.findall(r"(\S+) => (/\S+)", listing))
    # Python's own build of a library replaces the system's, which may be too old for it.
    for name, path in sorted(libraries, key=lambda library: library[1].startswith(sys.base_prefix)):
        copy(path, rootfs / "usr/lib" / name)


copy(sys.executable, rootfs / "usr/bin/python")
shutil.copytree(sysconfig.get_path("stdlib"), modules, ignore=UNUSED)
shutil.copytree(Path(hedgerow.__file__).parent, modules / "hedgerow")
copy_dependencies("hedgerow")
copy_shared_libraries()
compileall.compile_dir(modules, quiet=1)  # or each pod would compile at its start
