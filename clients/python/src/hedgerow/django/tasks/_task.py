"""A task with its options, and how a process finds it by its path."""

import inspect
import math
from annotationlib import Format
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, fields
from functools import cache
from typing import TYPE_CHECKING, Any

from django import tasks
from django.tasks.exceptions import InvalidTask
from django.utils.module_loading import import_string

from ..._activities.limits import MAX_ACTIVITY_TIMEOUT
from ..._arguments import Seconds, check_count, seconds_of

if TYPE_CHECKING:
    AnyTask = tasks.Task[..., Any]
else:
    AnyTask = tasks.Task  # only its stubs are generic

_FIRST_PAUSE = 1
_LONGEST_PAUSE = 600


@dataclass(frozen=True, slots=True, kw_only=True)
class Task(AnyTask):
    """The class of the backend's tasks. Its fields are further keywords of `@task`.

    Example:
        @task(retries=3, timeout=30)
        def charge(order_id: int) -> None: ...
    """

    retries: int = 0
    """Maximum further attempts after errors and timeouts. None follows a `hedgerow.Rejected`."""
    timeout: Seconds | None = None
    """Time after which an attempt fails with `TimeoutError`, at most a day. Without it, a task fails after a day."""
    first_pause: Seconds = _FIRST_PAUSE
    """Pause before the first retry. It doubles with each further one."""
    longest_pause: Seconds = _LONGEST_PAUSE


def check_options(task: Task) -> None:
    try:
        check_count(0, retries=task.retries)
        seconds_of("first_pause", task.first_pause, 0)
        seconds_of("longest_pause", task.longest_pause, 0)
        timeout_of(task)
    except (TypeError, ValueError) as error:
        raise InvalidTask(f"in {task.module_path}, {error}") from None


def timeout_of(task: AnyTask) -> float | None:
    if not isinstance(task, Task) or task.timeout is None:
        return None
    return seconds_of("timeout", task.timeout, maximum=MAX_ACTIVITY_TIMEOUT)


def pause_after(task: AnyTask, failures: int) -> float | None:
    """Returns the seconds until the retry after so many failed attempts, or None if the task has no retry left."""
    if not isinstance(task, Task) or failures > task.retries:
        return None
    doubled = math.ldexp(seconds_of("first_pause", task.first_pause, 0), min(failures - 1, 64))
    return min(doubled, seconds_of("longest_pause", task.longest_pause, 0))


def find_task(path: str) -> AnyTask:
    """Raises `InvalidTask` unless the path leads to a task, whatever its module raises."""
    try:
        found = None if "__main__" in path.split(".") else import_string(path)  # that import would run a program
    except Exception as error:
        raise InvalidTask(f"the import of the task {path} fails with {error!r}: define it with @task") from error
    if not isinstance(found, tasks.Task):
        raise InvalidTask(f"{path} is no task that a worker can import: put @task above its def, in a module of an app")
    return found


def check_arguments(task: AnyTask, args: Sequence[object], kwargs: Mapping[str, object]) -> None:
    """Raises TypeError unless the function takes these arguments."""
    try:
        _signature_of(task.func).bind(*(None,) * task.takes_context, *args, **kwargs)
    except TypeError as error:
        raise TypeError(f"the arguments do not fit {task.module_path} ({error}): pass those that it takes") from None


@cache
def _signature_of(function: Callable[..., object]) -> inspect.Signature:
    """A decorator may supply some arguments of the function that it wraps. An annotation may name no defined class."""
    return inspect.signature(function, follow_wrapped=False, annotation_format=Format.FORWARDREF)


def changed_task(task: AnyTask, **changes: object) -> AnyTask:
    """Like `Task.using`, without its checks, since the settings may no longer have a stored task's queue or alias."""
    changed = object.__new__(type(task))
    for each in fields(task):
        object.__setattr__(changed, each.name, changes.get(each.name, getattr(task, each.name)))
    return changed
