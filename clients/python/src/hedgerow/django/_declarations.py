"""The actors, cron jobs and work under locks of the installed apps."""

from collections.abc import Callable
from importlib import import_module
from types import ModuleType
from typing import Any, TypedDict, Unpack
from zoneinfo import ZoneInfo

from django.apps import apps
from django.conf import settings
from django.core.exceptions import ImproperlyConfigured
from django.utils.module_loading import module_has_submodule

from .._actors.declaration import _DECLARATION, declaration_of
from .._arguments import Seconds
from .._claims.claims import DEFAULT_LEASE
from .._runtime.loop_thread import check_blocking
from .._types import Held, Run
from ._task_actors import discover_task_actors

_MODULES = ("actors", "jobs")
_Registry = dict[str, tuple[Callable[[Any], object], dict[str, Any]]]
"""Functions with their options, by name."""


class ScheduleOptions(TypedDict, total=False):
    time_zone: str | ZoneInfo
    timeout: Seconds
    retries: int
    attempts: int
    catch_up: bool
    grace: Seconds


schedules: _Registry = {}
locked_work: _Registry = {}


def schedule[Job: Callable[[Run], object]](
    name: str, cron: str, **options: Unpack[ScheduleOptions]
) -> Callable[[Job], Job]:
    """Declares a cron job for the workers, with the options of `Cluster.schedule`. The default zone is `TIME_ZONE`."""
    return _declaring(schedules, name, {"cron": cron, "time_zone": settings.TIME_ZONE, **options})


def while_locked[Work: Callable[[Held], object]](
    name: str, *, lease: Seconds = DEFAULT_LEASE, label: str | None = None
) -> Callable[[Work], Work]:
    """Declares work that one worker at a time runs, with the options of `Cluster.while_locked`."""
    return _declaring(locked_work, name, {"lease": lease, "label": label})


def _declaring(registry: _Registry, name: str, options: dict[str, Any]) -> Callable[[Any], Any]:
    def declare(function: Callable[[Any], object]) -> object:
        check_blocking(**{name: function})
        if name in registry and (first := _path_of(registry[name][0])) != _path_of(function):
            raise ImproperlyConfigured(f"{first} and {_path_of(function)} both have the name {name!r}: rename one")
        registry[name] = function, options
        return function  # unchanged, so a test can call it

    return declare


def _path_of(function: Any) -> str:
    return f"{function.__module__}.{function.__qualname__}"


def discover() -> dict[str, type]:
    """Imports the modules `actors` and `jobs` of each installed app, and returns their actors by prefix."""
    actors = discover_task_actors()
    installed = apps.get_app_configs()
    names = [f"{app.name}.{end}" for app in installed for end in _MODULES if module_has_submodule(app.module, end)]
    for module in map(import_module, names):
        for name, kind in vars(module).items():
            is_actor = issubclass(type(kind), type) and _DECLARATION in vars(kind)
            if is_actor and _is_served(kind, name, module):
                prefix = declaration_of(kind).prefix
                if (first := actors.setdefault(prefix, kind)) is not kind:
                    problem = f"{_path_of(first)} and {_path_of(kind)} both have the prefix {prefix!r}"
                    raise ImproperlyConfigured(f"{problem}: change one")
                if declaration_of(kind).key_state._is_async:
                    raise ImproperlyConfigured(f"{_path_of(kind)} has async methods: a Django worker needs plain ones")
    return actors


def _is_served(kind: type, name: str, module: ModuleType) -> bool:
    """An imported actor may be the declaration of another service's actor, whose methods must not run here."""
    if f"{kind.__module__}.".startswith(f"{module.__name__}."):
        return True
    if (exported := getattr(module, "__all__", None)) is not None:
        return name in exported
    return apps.get_containing_app_config(kind.__module__) is not None
