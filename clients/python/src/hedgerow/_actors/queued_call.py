"""Encodes a call that a service queues in its own database transaction."""

import re
from typing import NamedTuple

from .declaration import declaration_of
from .decorators import CalledMethod

# Words of a-z and digits, each followed by `_` or `/`. With single separators, no two such prefixes get one name.
_PLAIN_PREFIX = re.compile(r"(?:[a-z0-9]+[_/])*[a-z0-9]+/")
_MAX_NAME = 63
_FNV_OFFSET, _FNV_PRIME = 0xCBF29CE484222325, 0x100000001B3


class QueuedCall(NamedTuple):
    """The two arguments of the SQL function that queues a call."""

    key: str
    """The actor's prefix and id."""
    message: str
    """The method and its arguments, as JSON."""


def queued_call[Actor, **Arguments, Result](
    actor_type: type[Actor],
    id: str,
    method: CalledMethod[Actor, Arguments, Result],
    /,
    *args: Arguments.args,
    **kwargs: Arguments.kwargs,
) -> QueuedCall:
    """Encodes a call of an actor's method. It sends nothing, and needs no client.

    To queue the call, pass the result to the SQL function that `queue_function_name` names, inside your own
    transaction. The call then runs only if that transaction commits. Raises TypeError for a wrong method or argument,
    and ValueError for an empty id.

    Example:
        key, message = hedgerow.queued_call(Auction, "7", Auction.open, 60)  # for hedgerow.queue_auctions(%s, %s)
    """
    actor = declaration_of(actor_type)
    return QueuedCall(actor.key_of(id), actor.method_of(method).encode_call(args, kwargs))


def queue_function_name(prefix: str) -> str:
    """Returns the name of the SQL function that the nodes create for a prefix of actors, without its schema.

    The name needs no quotes. Raises ValueError unless the prefix ends in `/` or `:`.

    Example:
        sql = f"SELECT hedgerow.{hedgerow.queue_function_name('auctions/')}(%s, %s)"  # queue_auctions
    """
    if not isinstance(prefix, str) or len(prefix) < 2 or prefix[-1] not in "/:":
        raise ValueError("queue_function_name: the prefix is invalid: give one that ends in / or :")
    name = "queue_" + prefix[:-1].replace("/", "__")
    if _PLAIN_PREFIX.fullmatch(prefix) and len(name) <= _MAX_NAME:
        return name
    digest = _FNV_OFFSET
    for byte in prefix.encode():
        digest = (digest ^ byte) * _FNV_PRIME % 2**64
    return f"queue__{digest:016x}"
