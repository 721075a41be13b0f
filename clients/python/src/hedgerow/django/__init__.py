"""The Django app: add `"hedgerow.django"` to `INSTALLED_APPS`. docs/guide/django.md describes it."""

from ._async_calls import AsyncActor, aget_actor, aqueue_call, aqueue_call_using
from ._client import cluster, get_actor, queue_call, queue_call_using
from ._declarations import schedule, while_locked

__all__ = [
    "AsyncActor",
    "aget_actor",
    "aqueue_call",
    "aqueue_call_using",
    "cluster",
    "get_actor",
    "queue_call",
    "queue_call_using",
    "schedule",
    "while_locked",
]
