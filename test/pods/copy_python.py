"""Copies this Python, the client and its dependencies into the root file system that the first argument names.

With the second argument `pip`, it copies pip in place of the client, as in the image python:slim.
"""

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
WHEEL_LIBRARIES = ("libdl.so.2", "librt.so.1", "libresolv.so.2", "libgcc_s.so.1", "libstdc++.so.6", "libz.so.1")
"""Libraries that a wheel may expect of the system."""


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


def copy_pip() -> None:
    shutil.copytree(str(distribution("pip").locate_file("pip")), modules / "site-packages/pip")
    (command := rootfs / "usr/bin/pip").write_text('#!/bin/sh\nexec python -m pip "$@"\n')
    command.chmod(0o755)
    system = f"usr/lib/{sysconfig.get_config_var('MULTIARCH')}"
    for name in WHEEL_LIBRARIES:
        copy(f"/{system}/{name}", rootfs / system / name)


copy(sys.executable, rootfs / "usr/bin/python")
shutil.copytree(sysconfig.get_path("stdlib"), modules, ignore=UNUSED)
if sys.argv[2:] == ["pip"]:
    copy_pip()
else:
    shutil.copytree(Path(hedgerow.__file__).parent, modules / "hedgerow")
    copy_dependencies("hedgerow")
copy_shared_libraries()
compileall.compile_dir(modules, quiet=1)  # or each pod would compile at its start
