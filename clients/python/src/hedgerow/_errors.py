"""The error of all calls, and the rules for repeating a call."""

from collections.abc import Mapping
from typing import Literal, Self

Idempotency = Literal["read", "idempotent", "at_most_once"]
"""Whether a call is safe to repeat. An `at_most_once` call is repeated only after an attempt that had no effect."""

_NO_EFFECT_CODES = frozenset({"no_leader", "not_leader", "moved", "unavailable", "overloaded"})
_OUTCOME_UNKNOWN_CODES = frozenset({"timeout", "outcome_unknown", "stopped"})


class HedgerowError(Exception):
    """A failed call. Decide by `code`: docs/reference/errors.md lists the codes."""

    def __init__(
        self, code: str, message: str, current: str | None = None, key: str | None = None, retry_delay: float = 0
    ) -> None:
        super().__init__(code, message)
        self.code = code
        self.message = message
        self.current = current
        """For `conflict`: the key's newest version, or "" if the key is absent."""
        self.key = key
        """For `conflict`: the key whose condition failed."""
        self.retry_delay = retry_delay
        """Minimum seconds before a repeated call can succeed."""

    def __str__(self) -> str:
        return f"{self.message} ({self.code})"

    def copy(self) -> Self:
        """Returns the error without its traceback, for raising it in several places."""
        return type(self)(self.code, self.message, self.current, self.key, self.retry_delay)


def is_outcome_unknown(error: HedgerowError) -> bool:
    return error.code in _OUTCOME_UNKNOWN_CODES


def is_transient(error: HedgerowError) -> bool:
    """Whether the call may succeed later, or at another node."""
    return error.code in _NO_EFFECT_CODES or is_outcome_unknown(error)


def may_repeat(error: HedgerowError, idempotency: Idempotency) -> bool:
    return error.code in _NO_EFFECT_CODES or (is_outcome_unknown(error) and idempotency != "at_most_once")


def is_permanent_refusal(error: HedgerowError, conditions: Mapping[str, str]) -> bool:
    """Whether the cause is permanent, so an earlier attempt cannot take effect either.

    Fencing tokens and versions are never reused. But a key may become absent again, the version `-` matches again, and
    a used id may be erased.
    """
    if error.code != "conflict":
        return error.code == "fenced"
    # Older releases name no key, and have one condition.
    version = next((version for key, version in conditions.items() if error.key in (None, key)), "")
    return error.current is not None and version not in ("", "-")


def error_after_unknown_outcome(last: HedgerowError) -> HedgerowError:
    return HedgerowError("outcome_unknown", f"an earlier attempt may have succeeded; {last.message}")


def message_of(error: BaseException) -> str:
    """The type and text of a program's error, as valid Unicode. It also survives a faulty `__str__`."""
    try:
        text = str(error)
    except Exception:
        text = ""
    message = f"{type(error).__name__}: {text}" if text else type(error).__name__
    return message.encode(errors="replace").decode()


def closed_error() -> HedgerowError:
    return HedgerowError("stopped", "the client is closed: connect again")
