"""Client of a Hedgerow cluster. `connect` and `attach` are for threads, the `_async` forms for asyncio."""

from importlib import import_module
from typing import TYPE_CHECKING

from ._errors import (
    AlreadyHeldError,
    CanceledError,
    ClaimLostError,
    ConflictError,
    DataLostError,
    ErrorCode,
    ExpiredError,
    FencedError,
    ForbiddenError,
    HandlerFailedError,
    HedgerowError,
    InternalError,
    InvalidArgumentError,
    MovedError,
    NoHandlerError,
    NoLeaderError,
    NoSpaceError,
    NotAcquiredError,
    NotEnoughNodesError,
    NotFoundError,
    NotLeaderError,
    NotSupportedError,
    OtherClusterError,
    OtherLimitError,
    OutcomeUnknownError,
    OutOfReachError,
    OverloadedError,
    RejectedError,
    Rejection,
    StoppedError,
    StoreFailedError,
    TakenError,
    TimedOutError,
    TooLargeError,
    UnauthenticatedError,
    UnavailableError,
    WrongClusterError,
    WrongNodeError,
)
from ._rejected import Rejected
from ._signature import verify_callback
from ._types import (
    Batch,
    Entry,
    ErasedActor,
    Fence,
    Held,
    Member,
    MirrorChange,
    Permit,
    Reply,
    Run,
    RunInfo,
    ScheduleInfo,
    TopicMessage,
    Updated,
    Value,
    Written,
)

if TYPE_CHECKING:
    from ._actors.argument_types import ignore_unknown_fields
    from ._actors.decorators import Method, actor, method
    from ._actors.handles import ActorHandle, AsyncActorHandle
    from ._actors.listing import ListedActor
    from ._actors.queued_call import QueuedCall, queue_function_name, queued_call
    from ._async_cluster import AsyncCluster, connect_async
    from ._attach.async_cluster import AsyncAttachedCluster, attach_async
    from ._attach.cluster import AttachedCluster, attach
    from ._attach.types import (
        KeyMessage,
        KeySet,
        LeaderMessage,
        LeaderStreamContext,
        Message,
        Owned,
        OwnedChange,
        StreamContext,
        Term,
    )
    from ._batches.iterators import AsyncStream, Stream
    from ._cluster import Cluster, Watch, connect
    from ._runtime.callbacks import to_thread
    from ._spill.async_store import AsyncSpillReader, AsyncSpillStore, AsyncSpillWriter
    from ._spill.store import SpillReader, SpillStore, SpillWriter
    from ._spill.types import SpillBatch, SpillLimits, SpillStats, TierStats
    from ._states.key_state import KeyState
    from ._states.named_alarms import Alarm, alarm
    from ._states.step import Step
    from ._tasks import Background
    from ._watches.async_subscription import AsyncSubscription
    from ._watches.async_watch import AsyncWatch
    from ._watches.mirror import Mirror
else:
    # These modules load at their first use, so a service that only verifies callbacks loads no transport.
    _MODULES = {
        "ActorHandle": "._actors.handles",
        "Alarm": "._states.named_alarms",
        "AsyncActorHandle": "._actors.handles",
        "AsyncAttachedCluster": "._attach.async_cluster",
        "AsyncCluster": "._async_cluster",
        "AsyncSpillReader": "._spill.async_store",
        "AsyncSpillStore": "._spill.async_store",
        "AsyncSpillWriter": "._spill.async_store",
        "AsyncStream": "._batches.iterators",
        "AsyncSubscription": "._watches.async_subscription",
        "AsyncWatch": "._watches.async_watch",
        "AttachedCluster": "._attach.cluster",
        "Background": "._tasks",
        "Cluster": "._cluster",
        "KeyMessage": "._attach.types",
        "KeySet": "._attach.types",
        "KeyState": "._states.key_state",
        "LeaderMessage": "._attach.types",
        "LeaderStreamContext": "._attach.types",
        "ListedActor": "._actors.listing",
        "Message": "._attach.types",
        "Method": "._actors.decorators",
        "Mirror": "._watches.mirror",
        "Owned": "._attach.types",
        "OwnedChange": "._attach.types",
        "QueuedCall": "._actors.queued_call",
        "SpillBatch": "._spill.types",
        "SpillLimits": "._spill.types",
        "SpillReader": "._spill.store",
        "SpillStats": "._spill.types",
        "SpillStore": "._spill.store",
        "SpillWriter": "._spill.store",
        "Step": "._states.step",
        "Stream": "._batches.iterators",
        "StreamContext": "._attach.types",
        "Term": "._attach.types",
        "TierStats": "._spill.types",
        "Watch": "._cluster",
        "actor": "._actors.decorators",
        "alarm": "._states.named_alarms",
        "attach": "._attach.cluster",
        "attach_async": "._attach.async_cluster",
        "connect": "._cluster",
        "connect_async": "._async_cluster",
        "ignore_unknown_fields": "._actors.argument_types",
        "method": "._actors.decorators",
        "queue_function_name": "._actors.queued_call",
        "queued_call": "._actors.queued_call",
        "to_thread": "._runtime.callbacks",
    }

    def __getattr__(name: str) -> object:
        if name not in _MODULES:
            raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
        return getattr(import_module(_MODULES[name], __name__), name)

    def __dir__() -> list[str]:
        return [*__all__, "__version__"]


__version__ = "0.12.0"

__all__ = [
    "ActorHandle",
    "Alarm",
    "AlreadyHeldError",
    "AsyncActorHandle",
    "AsyncAttachedCluster",
    "AsyncCluster",
    "AsyncSpillReader",
    "AsyncSpillStore",
    "AsyncSpillWriter",
    "AsyncStream",
    "AsyncSubscription",
    "AsyncWatch",
    "AttachedCluster",
    "Background",
    "Batch",
    "CanceledError",
    "ClaimLostError",
    "Cluster",
    "ConflictError",
    "DataLostError",
    "Entry",
    "ErasedActor",
    "ErrorCode",
    "ExpiredError",
    "Fence",
    "FencedError",
    "ForbiddenError",
    "HandlerFailedError",
    "HedgerowError",
    "Held",
    "InternalError",
    "InvalidArgumentError",
    "KeyMessage",
    "KeySet",
    "KeyState",
    "LeaderMessage",
    "LeaderStreamContext",
    "ListedActor",
    "Member",
    "Message",
    "Method",
    "Mirror",
    "MirrorChange",
    "MovedError",
    "NoHandlerError",
    "NoLeaderError",
    "NoSpaceError",
    "NotAcquiredError",
    "NotEnoughNodesError",
    "NotFoundError",
    "NotLeaderError",
    "NotSupportedError",
    "OtherClusterError",
    "OtherLimitError",
    "OutOfReachError",
    "OutcomeUnknownError",
    "OverloadedError",
    "Owned",
    "OwnedChange",
    "Permit",
    "QueuedCall",
    "Rejected",
    "RejectedError",
    "Rejection",
    "Reply",
    "Run",
    "RunInfo",
    "ScheduleInfo",
    "SpillBatch",
    "SpillLimits",
    "SpillReader",
    "SpillStats",
    "SpillStore",
    "SpillWriter",
    "Step",
    "StoppedError",
    "StoreFailedError",
    "Stream",
    "StreamContext",
    "TakenError",
    "Term",
    "TierStats",
    "TimedOutError",
    "TooLargeError",
    "TopicMessage",
    "UnauthenticatedError",
    "UnavailableError",
    "Updated",
    "Value",
    "Watch",
    "Written",
    "WrongClusterError",
    "WrongNodeError",
    "actor",
    "alarm",
    "attach",
    "attach_async",
    "connect",
    "connect_async",
    "ignore_unknown_fields",
    "method",
    "queue_function_name",
    "queued_call",
    "to_thread",
    "verify_callback",
]
