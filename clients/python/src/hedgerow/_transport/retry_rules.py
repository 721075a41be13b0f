"""Which errors allow another attempt of a call."""

from collections.abc import Mapping
from typing import Literal

from .._errors import HedgerowError, RejectedError

Idempotency = Literal["read", "idempotent", "at_most_once"]
"""Whether a call is safe to repeat. An `at_most_once` call is repeated only after an attempt that had no effect."""

_NO_EFFECT_CODES = frozenset({"no_leader", "not_leader", "moved", "unavailable", "overloaded"})
_OUTCOME_UNKNOWN_CODES = frozenset({"timeout", "outcome_unknown", "stopped"})


def is_outcome_unknown(error: HedgerowError) -> bool:
    return error.code in _OUTCOME_UNKNOWN_CODES


def had_no_effect(error: BaseException | None) -> bool:
    """Whether the request was refused, and may succeed later or at another node."""
    return isinstance(error, HedgerowError) and error.code in _NO_EFFECT_CODES


def is_outside_scope(error: HedgerowError) -> bool:
    """Whether the token's scope lacks the call's name. An operator can add it at any time."""
    return error.code == "forbidden" and error.key is not None


def is_transient(error: HedgerowError) -> bool:
    """Whether the call may succeed later, or at another node."""
    return error.code in _NO_EFFECT_CODES or is_outcome_unknown(error)


def needs_own_calls(error: HedgerowError) -> bool:
    """Whether a request for many claims or schedules has failed with an error that no outage explains.

    It may concern only one of them, the request's token, or its path at a proxy. So each must make its own call.
    """
    return not is_transient(error)


def lacks_route(error: HedgerowError) -> bool:
    """Whether a proxy has sent 404. The address is wrong, or the proxy has no ready pod, as with Traefik."""
    return error._reason == "no_route"


def as_outage(error: HedgerowError) -> HedgerowError:
    """The error of work that a node has served before. A proxy's missing route is then `unavailable`."""
    return HedgerowError("unavailable", error.message, retry_delay=error.retry_delay) if lacks_route(error) else error


def may_repeat(error: HedgerowError, idempotency: Idempotency) -> bool:
    return error.code in _NO_EFFECT_CODES or (is_outcome_unknown(error) and idempotency != "at_most_once")


def is_permanent_refusal(error: HedgerowError, conditions: Mapping[str, str]) -> bool:
    """Whether the cause is permanent, so an earlier attempt cannot take effect either.

    Fencing tokens and versions are never reused. But a key may become absent again, the version `-` matches again, and
    a used id may be erased.
    """
    if error.code != "conflict":
        return error.code == "fenced"
    version = conditions.get(error.key or "", "")
    return error.current is not None and version not in ("", "-")


def error_after_unknown_outcome(last: HedgerowError) -> HedgerowError:
    return HedgerowError("outcome_unknown", f"an earlier attempt may have succeeded; {last.message}")


def is_recorded_rejection(error: HedgerowError) -> bool:
    """Whether the node stores this error as the result of a call with an id.

    It stores no rejection with a `hedgerow.` code, such as for an unknown method, so another owner may have run the
    first attempt.
    """
    return isinstance(error, RejectedError) and not error.rejection.code.startswith("hedgerow.")
