"""Restarts `dev` by the rules of `runserver`: the same files, signals, variable and exit code.

Django's `run_with_reloader` does not fit. It ends its child before a worker has closed, and gives up at an error in
models.py, unless the command is `runserver`.
"""

import os
import signal
import subprocess
import sys
import time
from contextlib import suppress
from pathlib import Path

from django.apps import apps
from django.conf import settings
from django.utils.autoreload import (
    DJANGO_AUTORELOAD_ENV,
    StatReloader,
    autoreload_started,
    file_changed,
    get_child_arguments,
)

from .._runtime.threads import Latch

_POLL_INTERVAL = StatReloader.SLEEP_TIME
_RESTART_CODE = 3
"""The exit code by which the child asks for its restart."""
_DISCOVERED_MODULES = ("actors", "jobs", "tasks")


def project_folder() -> Path:
    """The folder from which Python imports the settings. It usually has manage.py."""
    name = settings.SETTINGS_MODULE or "__main__"
    file = Path(sys.modules[name].__file__ or "").resolve()
    return file.parents[name.count(".") + (file.name == "__init__.py")]


def is_reloaded_child() -> bool:
    return os.environ.get(DJANGO_AUTORELOAD_ENV) == "true"


def run_with_restarts() -> None:
    """Runs this program in a child process, until Ctrl-C or SIGTERM."""
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    is_first = True
    with suppress(KeyboardInterrupt):
        while True:
            sources = _source_times()
            child = subprocess.Popen(get_child_arguments(), env={**os.environ, DJANGO_AUTORELOAD_ENV: "true"})
            try:
                code = child.wait()
            finally:
                child.terminate()
                child.wait()
            if code != _RESTART_CODE:
                if is_first or code == 0:
                    sys.exit(code)
                while _source_times() == sources:  # the failure comes from an edit, and the next edit repairs it
                    time.sleep(_POLL_INTERVAL)
            is_first = False
            print("A file has changed, so the worker restarts.", flush=True)


class SourceWatcher:
    """Watches the files that `runserver` would watch, and the modules of the apps that a worker would discover."""

    def __init__(self) -> None:
        self._reloader = StatReloader()
        autoreload_started.send(sender=self._reloader)
        folders = [Path(app.path, name) for app in apps.get_app_configs() for name in _DISCOVERED_MODULES]
        modules = {file for folder in folders for file in (folder.with_suffix(".py"), folder / "__init__.py")}
        self._reloader.extra_files.update(modules)
        self._times = dict.fromkeys(modules, 0.0) | dict(self._reloader.snapshot_files())

    def exit_after_edit(self, closed: Latch) -> None:
        """Raises `SystemExit`, on which the worker closes in order. Returns if it is closed first."""
        while not closed.is_set():
            if self._needs_restart():
                sys.exit(_RESTART_CODE)
            closed.wait(_POLL_INTERVAL)

    def _needs_restart(self) -> bool:
        """Django's receivers reload a template or a translation in place."""
        for file, modified_at in self._reloader.snapshot_files():
            if self._times.setdefault(file, modified_at) != modified_at:
                self._times[file] = modified_at
                if not any(is_handled for _, is_handled in file_changed.send(sender=self._reloader, file_path=file)):
                    return True
        return False


def _source_times() -> dict[str, float]:
    """A child that has failed cannot say which modules it needs, so this lists all of the project."""
    times = {}
    for folder, folders, files in os.walk(project_folder()):
        is_environment = "pyvenv.cfg" in files or "conda-meta" in folders
        folders[:] = [name for name in folders if not (is_environment or name[0] == "." or name == "node_modules")]
        for path in (os.path.join(folder, name) for name in files if name.endswith(".py")):
            with suppress(OSError):  # an editor is replacing the file
                times[path] = os.path.getmtime(path)
    return times
