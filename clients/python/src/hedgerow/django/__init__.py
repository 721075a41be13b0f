"""The Django app: add `"hedgerow.django"` to `INSTALLED_APPS`. docs/guide/django.md describes it."""

from ._client import cluster, get_actor, queue_call, queue_call_using
from ._declarations import schedule, while_locked

__all__ = ["cluster", "get_actor", "queue_call", "queue_call_using", "schedule", "while_locked"]
