"""The error of all calls, with a subclass for each code."""

from dataclasses import dataclass
from functools import cached_property, update_wrapper
from typing import Any, Literal, Self, cast

ErrorCode = Literal[
    "invalid_argument",
    "too_large",
    "not_found",
    "conflict",
    "no_leader",
    "not_leader",
    "moved",
    "fenced",
    "unavailable",
    "timeout",
    "canceled",
    "outcome_unknown",
    "claim_lost",
    "already_held",
    "taken",
    "not_acquired",
    "other_limit",
    "no_space",
    "data_lost",
    "out_of_reach",
    "expired",
    "not_enough_nodes",
    "not_supported",
    "no_handler",
    "handler_failed",
    "rejected",
    "overloaded",
    "stopped",
    "other_cluster",
    "wrong_cluster",
    "wrong_node",
    "store_failed",
    "unauthenticated",
    "forbidden",
    "internal",
]
"""The codes of docs/reference/errors.md. At run time a newer node may send another code."""

CLIENT_CLOSED = "the client is closed"
"""In the message of each `stopped` and `claim_lost` that a client's own close causes."""


@dataclass(frozen=True)
class Rejection:
    """A handler's refusal of a message, as its sender gets it in a `RejectedError`."""

    code: str
    """The handler's own code, such as `not_your_turn`."""
    text: str = ""
    """The handler's text for people. Empty if it gave none."""

    def __str__(self) -> str:
        return f"{self.code}: {self.text}" if self.text else self.code


class HedgerowError(Exception):
    """A failed call. Catch the subclass of its code, or compare `code`. A newer node's unknown code has no subclass.

    As with `OSError`, the constructor chooses the subclass: `HedgerowError("conflict", "text")` is a `ConflictError`.

    Example:
        try:
            cluster.put("greeting", "hello", if_version="")
        except hedgerow.ConflictError as error:
            print("the key has the version", error.current)
    """

    lost: range | None = None
    """For `data_lost` and `out_of_reach`: the indices of the affected records, if the node has named them."""
    _is_caused_by_block = False
    """Whether the cause of this timeout or loss is that this process was blocked."""
    _is_from_node = False
    """Whether a node has sent the error. The others come from a connection, a proxy or the client."""
    _reason = ""
    """Tells a node's errors with one code apart. The client branches on it, and never on a node's message."""
    _why = ""
    """For `claim_lost`: the cause, if the node has named one."""

    def __new__(cls, *arguments: Any, **options: Any) -> Self:
        if cls is not HedgerowError:
            return super().__new__(cls, *arguments)
        code = arguments[0] if arguments else options.get("code", "")
        return cast(Self, super().__new__(_SUBCLASSES.get(code, cls), *arguments))

    def __init__(
        self, code: str, message: str, current: str | None = None, key: str | None = None, retry_delay: float = 0
    ) -> None:
        super().__init__(code, message)
        self.code: ErrorCode = cast(ErrorCode, code)
        self.message = message
        self.current = current
        """For `conflict`: the key's newest version, or "" if the key is absent."""
        self.key = key
        """For `conflict`: the key whose condition failed. For `forbidden`: the name that the token's scope lacks.
        For `list_actors`: the first key whose state is unreadable."""
        self.retry_delay = retry_delay
        """Minimum seconds before a repeated call can succeed."""

    # `inspect.signature` reads `__new__`, which must accept the arguments of a program's subclass.
    update_wrapper(__new__, __init__, assigned=())

    def __str__(self) -> str:
        return f"{self.message} ({self.code})"

    def copy(self) -> Self:
        """Returns the error without its traceback, for raising it in several places."""
        copied = type(self)(self.code, self.message, self.current, self.key, self.retry_delay)
        copied.lost, copied._is_caused_by_block = self.lost, self._is_caused_by_block
        copied._is_from_node, copied._reason, copied._why = self._is_from_node, self._reason, self._why
        return copied


class InvalidArgumentError(HedgerowError):
    """`invalid_argument`: the node has refused an argument. Nothing was done."""


class TooLargeError(HedgerowError):
    """`too_large`: a key, value, message or record exceeds its limit. If the reply is too large, the call was done."""


class NotFoundError(HedgerowError):
    """`not_found`: there is no such schedule, holder, spill store or route. Nothing was done."""


class ConflictError(HedgerowError):
    """`conflict`: the key `key` has the version `current`, or the write's id is taken. Nothing was done."""


class NoLeaderError(HedgerowError):
    """`no_leader`: no node leads. Nothing was done."""


class NotLeaderError(HedgerowError):
    """`not_leader`: another node leads. Nothing was done."""


class MovedError(HedgerowError):
    """`moved`: another node owns the key now. Nothing was done."""


class FencedError(HedgerowError):
    """`fenced`: the lock of the write's fence has another token now. Nothing was written."""


class UnavailableError(HedgerowError):
    """`unavailable`: a node or its database cannot be reached. Nothing was done."""


class TimedOutError(HedgerowError):
    """`timeout`: the timeout has passed. A write or message may have taken effect."""


class CanceledError(HedgerowError):
    """`canceled`: the caller has ended the call or the work. A write or message may have taken effect."""


class OutcomeUnknownError(HedgerowError):
    """`outcome_unknown`: an attempt got no response, and may still take effect."""


class ClaimLostError(HedgerowError):
    """`claim_lost`: the lock, permit, scheduled run or attachment has ended. Its work must stop."""


class AlreadyHeldError(HedgerowError):
    """`already_held`: the owner has a permit of this semaphore, or waits for one."""


class TakenError(HedgerowError):
    """`taken`: the lock is held, no permit is free, or the schedule is busy."""


class NotAcquiredError(HedgerowError):
    """`not_acquired`: a node has ended a wait for a lock or permit. This client reports that as `timeout`."""


class OtherLimitError(HedgerowError):
    """`other_limit`: the spill store has another limit."""


class NoSpaceError(HedgerowError):
    """`no_space`: no node has space for a record of a spill store."""


class DataLostError(HedgerowError):
    """`data_lost`: the node with records of a spill store is gone. `lost` has their indices."""


class OutOfReachError(HedgerowError):
    """`out_of_reach`: the node with records of a spill store does not respond. `lost` has their indices."""


class ExpiredError(HedgerowError):
    """`expired`: the next versions of a watch or list may be gone, or a write has arrived too late. Start again."""


class NotEnoughNodesError(HedgerowError):
    """`not_enough_nodes`: the cluster has fewer members than the call needs."""


class NotSupportedError(HedgerowError):
    """`not_supported`: an option of the node is off, or the node is too old. Nothing was done."""


class NoHandlerError(HedgerowError):
    """`no_handler`: no process handles such messages, or runs the schedule."""


class HandlerFailedError(HedgerowError):
    """`handler_failed`: a handler of a message, or a mirror's `on_change`, has raised an error."""


class RejectedError(HedgerowError):
    """`rejected`: a handler has refused the message by raising `Rejected`. The message was not done.

    Example:
        try:
            cluster.send_to_owner("games/7", "x")
        except hedgerow.RejectedError as error:
            print(error.rejection.code, error.rejection.text)
    """

    @cached_property
    def rejection(self) -> Rejection:
        """The handler's code and text. An error that the program constructs takes them from `CODE: TEXT`."""
        code, _, text = self.message.partition(": ")
        return Rejection(code, text)

    def copy(self) -> Self:
        copied = super().copy()
        copied.rejection = self.rejection
        return copied


class OverloadedError(HedgerowError):
    """`overloaded`: too many calls or streams are waiting. Nothing was done."""


class StoppedError(HedgerowError):
    """`stopped`: the client is closed, or the node is stopping. A write or message may have taken effect."""


class OtherClusterError(HedgerowError):
    """`other_cluster`: the other node belongs to another cluster. Nothing was done."""


class WrongClusterError(HedgerowError):
    """`wrong_cluster`: the node's settings differ from its cluster's. Nothing was done."""


class WrongNodeError(HedgerowError):
    """`wrong_node`: the process is attached to another node, as behind a load balancer. Nothing was done."""


class StoreFailedError(HedgerowError):
    """`store_failed`: the database has returned an error. Nothing was done."""


class UnauthenticatedError(HedgerowError):
    """`unauthenticated`: the token is missing or unknown, or a callback's signature is wrong. Nothing was done."""


class ForbiddenError(HedgerowError):
    """`forbidden`: the token is read-only or its scope lacks the name, or the host is unknown. Nothing was done."""


class InternalError(HedgerowError):
    """`internal`: Hedgerow has a defect: see the node's log. The call may have taken effect."""


_SUBCLASSES: dict[ErrorCode, type[HedgerowError]] = {
    "invalid_argument": InvalidArgumentError,
    "too_large": TooLargeError,
    "not_found": NotFoundError,
    "conflict": ConflictError,
    "no_leader": NoLeaderError,
    "not_leader": NotLeaderError,
    "moved": MovedError,
    "fenced": FencedError,
    "unavailable": UnavailableError,
    "timeout": TimedOutError,
    "canceled": CanceledError,
    "outcome_unknown": OutcomeUnknownError,
    "claim_lost": ClaimLostError,
    "already_held": AlreadyHeldError,
    "taken": TakenError,
    "not_acquired": NotAcquiredError,
    "other_limit": OtherLimitError,
    "no_space": NoSpaceError,
    "data_lost": DataLostError,
    "out_of_reach": OutOfReachError,
    "expired": ExpiredError,
    "not_enough_nodes": NotEnoughNodesError,
    "not_supported": NotSupportedError,
    "no_handler": NoHandlerError,
    "handler_failed": HandlerFailedError,
    "rejected": RejectedError,
    "overloaded": OverloadedError,
    "stopped": StoppedError,
    "other_cluster": OtherClusterError,
    "wrong_cluster": WrongClusterError,
    "wrong_node": WrongNodeError,
    "store_failed": StoreFailedError,
    "unauthenticated": UnauthenticatedError,
    "forbidden": ForbiddenError,
    "internal": InternalError,
}


def message_of(error: BaseException) -> str:
    """The type and text of a program's error, as valid Unicode. It also survives a faulty `__str__`."""
    try:
        text = str(error)
    except Exception, SystemExit:
        text = ""
    message = f"{type(error).__name__}: {text}" if text else type(error).__name__
    if isinstance(error, BaseExceptionGroup):  # its own text only counts its errors
        message += f": {'; '.join(map(message_of, error.exceptions))}"
    return message.encode(errors="replace").decode()


def closed_error() -> HedgerowError:
    return HedgerowError("stopped", f"{CLIENT_CLOSED}: connect again")
