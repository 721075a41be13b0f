"""The `OPTIONS` of a backend in the setting `TASKS`."""

from collections.abc import Collection, Mapping
from datetime import timedelta
from typing import Any, NamedTuple

from django.core.exceptions import ImproperlyConfigured

from ..._activities.limits import MAX_CONCURRENT
from ..._arguments import seconds_of

DEFAULT_KEEP_RESULTS = timedelta(days=7)
_KEYS = ("LIMITS", "KEEP_RESULTS")


class Options(NamedTuple):
    limits: Mapping[str, int]
    """Maximum running tasks in one worker, by queue."""
    keep_results: float
    """Seconds from a task's end until its result is deleted."""


def read_options(alias: str, queues: Collection[str], given: Mapping[str, Any]) -> Options:
    """Raises `ImproperlyConfigured`."""
    name = f'TASKS["{alias}"]["OPTIONS"]'
    if unknown := given.keys() - _KEYS:
        raise ImproperlyConfigured(f"{name} has no key {min(unknown)!r}: use {' or '.join(_KEYS)}")
    if not isinstance(limits := given.get("LIMITS", {}), Mapping):
        raise ImproperlyConfigured(f'{name}["LIMITS"] is no dict: give limits by queue, as in {{"default": 4}}')
    for queue, limit in limits.items():
        if queues and queue not in queues:
            raise ImproperlyConfigured(f'{name}["LIMITS"] has the unknown queue {queue!r}: add it to QUEUES')
        if type(limit) is not int or not 1 <= limit <= MAX_CONCURRENT:
            raise ImproperlyConfigured(f'{name}["LIMITS"]["{queue}"] is {limit!r}: give 1 to {MAX_CONCURRENT}')
    try:
        return Options(
            limits, seconds_of(f'{name}["KEEP_RESULTS"]', given.get("KEEP_RESULTS", DEFAULT_KEEP_RESULTS), 0)
        )
    except (TypeError, ValueError) as error:
        raise ImproperlyConfigured(error) from None
