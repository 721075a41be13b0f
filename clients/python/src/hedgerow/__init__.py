"""Client of a Hedgerow cluster. `connect` and `attach` are for threads, the `_async` forms for asyncio."""

from importlib import import_module
from typing import TYPE_CHECKING

from ._errors import HedgerowError
from ._signature import verify_callback
from ._types import (
    Batch,
    Entry,
    Fence,
    Held,
    Member,
    Permit,
    Reply,
    Run,
    RunInfo,
    ScheduleInfo,
    Updated,
    Value,
    Written,
)

if TYPE_CHECKING:
    from ._async_cluster import AsyncCluster, connect_async
    from ._attach.async_cluster import AsyncAttachedCluster, attach_async
    from ._attach.cluster import AttachedCluster, attach
    from ._attach.types import KeyMessage, KeySet, Message, Owned, OwnedChange, Term
    from ._callbacks import to_thread
    from ._cluster import Cluster, Watch, connect
    from ._mirror import Mirror
    from ._tasks import Background
    from ._watches import AsyncWatch
else:
    # These modules load at their first use, so a service that only verifies callbacks loads no transport.
    _MODULES = {
        "AsyncAttachedCluster": "._attach.async_cluster",
        "AsyncCluster": "._async_cluster",
        "AsyncWatch": "._watches",
        "AttachedCluster": "._attach.cluster",
        "Background": "._tasks",
        "Cluster": "._cluster",
        "KeyMessage": "._attach.types",
        "KeySet": "._attach.types",
        "Message": "._attach.types",
        "Mirror": "._mirror",
        "Owned": "._attach.types",
        "OwnedChange": "._attach.types",
        "Term": "._attach.types",
        "Watch": "._cluster",
        "attach": "._attach.cluster",
        "attach_async": "._attach.async_cluster",
        "connect": "._cluster",
        "connect_async": "._async_cluster",
        "to_thread": "._callbacks",
    }

    def __getattr__(name: str) -> object:
        if name not in _MODULES:
            raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
        return getattr(import_module(_MODULES[name], __name__), name)

    def __dir__() -> list[str]:
        return __all__


__all__ = [
    "AsyncAttachedCluster",
    "AsyncCluster",
    "AsyncWatch",
    "AttachedCluster",
    "Background",
    "Batch",
    "Cluster",
    "Entry",
    "Fence",
    "HedgerowError",
    "Held",
    "KeyMessage",
    "KeySet",
    "Member",
    "Message",
    "Mirror",
    "Owned",
    "OwnedChange",
    "Permit",
    "Reply",
    "Run",
    "RunInfo",
    "ScheduleInfo",
    "Term",
    "Updated",
    "Value",
    "Watch",
    "Written",
    "attach",
    "attach_async",
    "connect",
    "connect_async",
    "to_thread",
    "verify_callback",
]
