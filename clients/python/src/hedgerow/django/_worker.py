"""A worker: runs the declared actors, cron jobs and work under locks, with database connections as in a request."""

import os
from collections.abc import Generator, Mapping, Sequence
from contextlib import contextmanager
from typing import Any

from .._actors.declaration import declaration_of
from .._attach.cluster import attach
from .._cluster import Cluster, connect
from ._client import worker_clients
from ._declarations import locked_work, schedules
from ._request import as_request
from ._settings import read_settings

_SHORT_GRACE = 1
"""Seconds for running activities after an edit in `dev`, and at the end of a test."""


@contextmanager
def running_worker(
    address: str | Sequence[str], actors: Mapping[str, type], *, is_production: bool = False, **options: Any
) -> Generator[Cluster]:
    """`options` are those of `connect`. Without actors the worker does not attach, so any node serves it."""
    client: Cluster
    if actors:
        found = read_settings()
        for kind in actors.values():
            for activity in declaration_of(kind).key_state._activities.values():
                # Each attempt may keep a connection, and the usual 100 would take all that PostgreSQL has.
                activity.default_max_concurrent = found.threads
        own = {"activity_grace": found.activity_grace, "max_handler_threads": found.threads, **found.worker_options}
        if not is_production:
            own["activity_grace"] = _SHORT_GRACE
        client = attach(address, actors=actors.values(), handler_context=as_request, **own, **options)
        client._async._process.expect_unstoppable_steps()
    else:
        client = connect(address, **options)
    worker_clients[os.getpid()] = client
    try:
        with client:
            for name, (job, job_options) in schedules.items():
                client.schedule(name, job=as_request()(job), **job_options)
            for name, (work, lock_options) in locked_work.items():
                client.while_locked(name, as_request()(work), **lock_options)
            yield client
    finally:
        del worker_clients[os.getpid()]
