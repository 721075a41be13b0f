"""Sends a message with an id to the owner of a key."""

from functools import partial
from typing import NamedTuple

from protobuf.wkt import Duration

from .._arguments import Seconds, check_text, seconds_of
from .._errors import HedgerowError
from .._gen.hedgerow.v1 import hedgerow_pb as pb
from .._runtime.clock import now
from .calls import Calls
from .retry_rules import error_after_unknown_outcome, is_outcome_unknown, is_recorded_rejection
from .service import Service

_MIN_TIMEOUT = 0.001
_DEFAULT_TTL = 86_400
_RETRY_SHARE = 0.9
"""A retry must end within this share of the id's ttl. The rest is a margin for travel time and clock errors."""


class CallId(NamedTuple):
    id: str
    ttl: Duration | None
    """None leaves the retention to the node."""


def call_id_of(id: str | None, ttl: Seconds | None) -> CallId | None:
    """Returns None for a call without an id. Raises TypeError and ValueError."""
    if id is None:
        if ttl is not None:
            raise ValueError("id_ttl has no effect without id: add an id, or remove the ttl")
        return None
    check_text(id=id)
    return CallId(id, None if ttl is None else Duration.from_nanos(round(seconds_of("id_ttl", ttl, 1) * 1000) * 10**6))


async def send_call_with_id(calls: Calls, request: pb.SendToOwnerOnceRequest, timeout: Seconds | None) -> bytes:
    """Sends the call. Duplicates it once if the called node is silent, and retries it once if that node has failed.

    A node that reports an unknown outcome has retried already. More retries could take a call that kills its process to
    every pod. The retry ends before the id may expire.
    """
    deadline = now() + calls.timeout_of(timeout)
    retry_until = now() + _RETRY_SHARE * (_DEFAULT_TTL if request.id_ttl is None else request.id_ttl.to_seconds())
    send = partial(calls.call, Service.send_to_owner_once, request, "at_most_once")
    try:
        # A duplicate lasts until the deadline, and so must not outlast the id.
        return (await send(timeout, has_one_duplicate=deadline <= retry_until)).data
    except HedgerowError as first:
        if not _is_node_failure(first) or calls.closed.is_aborted or deadline - now() < _MIN_TIMEOUT:
            raise
        remaining = min(deadline, retry_until) - now()
        if remaining < _MIN_TIMEOUT:
            raise _expiring_id_error(first) from first
    try:
        return (await send(remaining)).data
    except HedgerowError as last:
        if retry_until < deadline and last.code in ("timeout", "unavailable"):
            raise _expiring_id_error(last) from last
        if is_outcome_unknown(last) or is_recorded_rejection(last):
            raise
        raise error_after_unknown_outcome(last) from last


def _expiring_id_error(last: HedgerowError) -> HedgerowError:
    problem = f"an attempt may have taken effect ({last.message}), and its id may expire before a retry"
    return HedgerowError("outcome_unknown", f"{problem}: check the effect, and raise the id's ttl")


def _is_node_failure(error: HedgerowError) -> bool:
    if isinstance(error.__cause__, HedgerowError):  # a refusal beside a duplicate has become an unknown outcome
        return _is_node_failure(error.__cause__)
    return error.code == "stopped" or (error.code == "outcome_unknown" and not error._is_from_node)
