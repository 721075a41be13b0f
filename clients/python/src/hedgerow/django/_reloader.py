"""Runs the command again after each edit of the project.

Django's own reloader misses new files, ends at an error in models.py, and kills its child before a worker has closed.
"""

import os
import signal
import subprocess
import sys
import time
from contextlib import suppress
from pathlib import Path

from django.conf import settings
from django.utils.autoreload import get_child_arguments

_POLL_INTERVAL = 0.5


def project_folder() -> Path:
    """The folder from which Python imports the settings. It usually has manage.py."""
    name = settings.SETTINGS_MODULE or "__main__"
    file = Path(sys.modules[name].__file__ or "").resolve()
    return file.parents[name.count(".") + (file.name == "__init__.py")]


def run_with_reloads(flag: str) -> None:
    """Runs this command with a further flag in a child process, until Ctrl-C or SIGTERM."""
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    is_first = True
    with suppress(KeyboardInterrupt):
        while True:
            sources = _modification_times()
            child = subprocess.Popen([*get_child_arguments(), flag])
            try:
                while _modification_times() == sources:
                    if is_first and child.poll() is not None:
                        sys.exit(child.returncode)  # a later failure comes from an edit, and the next edit repairs it
                    time.sleep(_POLL_INTERVAL)
            finally:
                child.terminate()
                child.wait()
            is_first = False
            print("A file has changed, so the worker restarts.", flush=True)


def _modification_times() -> dict[str, float]:
    times = {}
    for folder, folders, files in os.walk(project_folder()):
        is_environment = "pyvenv.cfg" in files or "conda-meta" in folders
        folders[:] = [name for name in folders if not (is_environment or name[0] == "." or name == "node_modules")]
        for path in (os.path.join(folder, name) for name in files if name.endswith((".py", ".html"))):
            with suppress(OSError):  # an editor is replacing the file
                times[path] = os.path.getmtime(path)
    return times
