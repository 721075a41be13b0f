"""Client of a Hedgerow cluster. `connect` is for threads, `connect_async` for asyncio."""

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
    from ._cluster import Cluster, Watch, connect
    from ._mirror import Mirror
    from ._tasks import Background
    from ._watches import AsyncWatch
else:
    # These modules load at their first use, so a service that only verifies callbacks loads no transport.
    _MODULES = {
        "AsyncCluster": "._async_cluster",
        "AsyncWatch": "._watches",
        "Background": "._tasks",
        "Cluster": "._cluster",
        "Mirror": "._mirror",
        "Watch": "._cluster",
        "connect": "._cluster",
        "connect_async": "._async_cluster",
    }

    def __getattr__(name: str) -> object:
        if name not in _MODULES:
            raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
        return getattr(import_module(_MODULES[name], __name__), name)

    def __dir__() -> list[str]:
        return __all__


__all__ = [
    "AsyncCluster",
    "AsyncWatch",
    "Background",
    "Batch",
    "Cluster",
    "Entry",
    "Fence",
    "HedgerowError",
    "Held",
    "Member",
    "Mirror",
    "Permit",
    "Reply",
    "Run",
    "RunInfo",
    "ScheduleInfo",
    "Updated",
    "Value",
    "Watch",
    "Written",
    "connect",
    "connect_async",
    "verify_callback",
]
