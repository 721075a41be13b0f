"""Recognizes the values that stand for a text or a number in Django. It never imports that package."""

import sys
from enum import Enum
from typing import Any, Protocol


class LazyText(Protocol):
    """A result of `gettext_lazy` or the like, for type checkers."""

    def casefold(self) -> str: ...


def resolve_lazy_text[Value](value: Value) -> Value | str:
    """Returns a lazy text in the active language, and any other value as it is."""
    if isinstance(value, _class_of("django.utils.functional", "Promise")) and hasattr(value, "casefold"):
        return str.__str__(str(value))
    return value


def plain_value(value: object) -> object:
    """Returns the plain value of a lazy text, a safe text or a member of `Choices`, and any other value as it is."""
    if isinstance(value, Enum):
        return value.value if is_choices_class(type(value)) and type(value.value) in (str, int) else value
    if isinstance(value, _class_of("django.utils.safestring", "SafeString")):
        return str.__str__(value)
    return resolve_lazy_text(value)


def is_choices_class(kind: type) -> bool:
    return issubclass(kind, _class_of("django.db.models.enums", "Choices"))


def _class_of(module: str, name: str) -> Any:
    """Returns an empty tuple, of which nothing is an instance, unless the program has loaded the module."""
    return getattr(sys.modules.get(module), name, ())
