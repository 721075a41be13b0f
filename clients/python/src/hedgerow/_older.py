"""Support for nodes of older releases."""

import re
from collections.abc import Iterable
from datetime import UTC, datetime, timedelta

from ._errors import HedgerowError

UNTIMED_FRESHNESS = 11
"""Seconds for which a watch's response without `elapsed` is fresh. Its node sends a heartbeat after 8 idle seconds."""

_EPOCH = datetime.fromtimestamp(0, UTC)
_UNKNOWN_READ = re.compile("HedgerowService/(Subscribe|SpillFind|SpillFetch) |ActorService/")
"""A node takes an unknown method for a write. These methods only read, so no node that has them refuses them so.

No node before 0.9.0 has ActorService.
"""
_UNKNOWN_CRON_FORM = re.compile("(@every|the last day of the month,) is not supported")
"""How nodes of 0.5.0 refuse `@every` and `L`."""


def derived_version(id: str, time: datetime) -> str:
    """Computes the version that an older node leaves empty. The id `-` would match every value of a `no_append` key."""
    return f"-@{(time - _EPOCH) // timedelta.resolution}" if id == "-" else id


def uncomparable_version_error(address: str, error: HedgerowError, versions: Iterable[str]) -> HedgerowError | None:
    """An older node refuses every version of a `no_append` key. After its conflict the caller would retry forever."""
    if error.current != "-" or not any(version.startswith("-@") for version in versions):
        return None
    problem = f"put: {address} is of an older release, which cannot compare versions of no_append puts"
    return HedgerowError("not_supported", f"{problem}: update the node")


def older_reason(code: str, message: str) -> tuple[str, str]:
    """Reads the reason and its `why` from an error that has arrived without a reason, as from a node before 0.9.0."""
    if code in ("not_supported", "not_found") and message.startswith("nothing is served at "):
        return "unknown_method", ""
    if code == "forbidden" and _UNKNOWN_READ.search(message):
        return "unknown_method", ""
    if code == "invalid_argument" and _UNKNOWN_CRON_FORM.search(message):
        return "unknown_cron_form", ""  # no node sends this reason
    if code == "claim_lost" and " is lost: " in message:
        return "claim_ended", message.rpartition(" is lost: ")[2]
    return "", ""


def missing_call_error(address: str, message: str) -> HedgerowError:
    """The error of a call that the node does not have."""
    fix = "update the node, or correct the address"
    return HedgerowError("not_supported", f"{address} lacks this call ({message}): {fix}")


def missing_topics_error(address: str, error: HedgerowError) -> HedgerowError | None:
    """Recognizes an older node's response to Publish or Subscribe."""
    if error.code != "not_supported":
        return None
    return HedgerowError("not_supported", f"{address} has no topics, which need release 0.6.0: update the nodes")


def missing_transfers_error(method: str, error: HedgerowError) -> HedgerowError | None:
    """The same for the calls of spill stores and streams."""
    if error._reason != "unknown_method":
        return None
    feature = "spill stores" if method.startswith("spill") else "streams"
    return HedgerowError("not_supported", f"this client's {feature} need nodes of release 0.7.0: update the nodes")


def missing_erasure_error(error: HedgerowError) -> HedgerowError | None:
    """The same for the erasure of an actor."""
    if error._reason != "unknown_method":
        return None
    problem = "erase_actor: the node is of an older release"
    return HedgerowError("not_supported", f"{problem}: update the nodes to 0.9.0 or later")
