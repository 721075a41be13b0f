"""The setting `HEDGEROW`."""

import inspect
import os
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, fields
from typing import Any

from django.conf import settings
from django.core.exceptions import ImproperlyConfigured

from .._activities.limits import DEFAULT_ACTIVITY_GRACE
from .._arguments import Seconds, seconds_of
from .._cluster import connect

_CLIENT_OPTIONS = tuple(inspect.getfullargspec(connect).kwonlyargs)
_WORKER_OPTIONS = ("attach_timeout", "max_handler_threads", "activity_grace")
"""The options of `attach` that the app leaves to the project. Other processes ignore them."""


@dataclass(frozen=True)
class Settings:
    """Each field is a key of the setting, in lower case."""

    server: str | Sequence[str] = field(
        default_factory=lambda: os.environ.get("HEDGEROW_SERVER") or "http://127.0.0.1:9090"
    )
    token: Any = field(default_factory=lambda: os.environ.get("HEDGEROW_TOKEN") or None)
    options: Mapping[str, Any] = field(default_factory=dict)
    database: str = "default"
    schema: str = "hedgerow"
    threads: int = 8
    activity_grace: Seconds = DEFAULT_ACTIVITY_GRACE

    @property
    def addresses(self) -> Sequence[str]:
        """A text may have several URLs with commas between them, as for the command line."""
        return [url.strip() for url in self.server.split(",")] if isinstance(self.server, str) else self.server

    @property
    def client_options(self) -> dict[str, Any]:
        return {"token": self.token} | {name: self.options[name] for name in _CLIENT_OPTIONS if name in self.options}

    @property
    def worker_options(self) -> dict[str, Any]:
        return {name: self.options[name] for name in _WORKER_OPTIONS if name in self.options}


def read_settings() -> Settings:
    given, known = getattr(settings, "HEDGEROW", {}), [each.name.upper() for each in fields(Settings)]
    if not isinstance(given, Mapping):
        raise ImproperlyConfigured('the setting HEDGEROW is no dict: write HEDGEROW = {"SERVER": "http://…"}')
    if unknown := given.keys() - known:
        raise ImproperlyConfigured(f"the setting HEDGEROW has no key {min(unknown)!r}: use {', '.join(known)}")
    found = Settings(**{key.lower(): value for key, value in given.items()})
    if unknown := set(found.options).difference(options := _CLIENT_OPTIONS + _WORKER_OPTIONS):
        raise ImproperlyConfigured(f'HEDGEROW["OPTIONS"] has no option {min(unknown)!r}: use {", ".join(options)}')
    if type(found.threads) is not int or found.threads < 1:
        raise ImproperlyConfigured(f'HEDGEROW["THREADS"] is {found.threads!r}: give an integer from 1')
    try:
        seconds_of('HEDGEROW["ACTIVITY_GRACE"]', found.activity_grace, 0)
    except (TypeError, ValueError) as error:
        raise ImproperlyConfigured(error) from None
    if "DATABASE" in given and found.database not in settings.DATABASES:
        raise ImproperlyConfigured(f'HEDGEROW["DATABASE"] is {found.database!r}: give an alias of DATABASES')
    return found
