"""The backend that the setting `TASKS` names."""

import re
import uuid
from collections.abc import Mapping, Sequence
from datetime import datetime, timedelta
from typing import Any

from django.apps import apps
from django.core import checks
from django.core.exceptions import ImproperlyConfigured
from django.db import connections
from django.tasks import TaskResult
from django.tasks.backends.base import BaseTaskBackend
from django.tasks.exceptions import InvalidTask, TaskResultDoesNotExist
from django.tasks.signals import task_enqueued
from django.utils.asyncio import async_unsafe

from .._client import _offline, queue_call_using
from .._settings import read_settings
from ._actor import TaskActor
from ._lookup import Uncommitted, find_record
from ._options import Options, read_options
from ._record import MAX_VALUE_BYTES, AnyResult, Call, Record, current_time, dump_value, stored_time
from ._task import AnyTask, Task, changed_task, check_arguments, check_options, find_task

_ID = re.compile(r"[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}")
_MAX_DELAY = timedelta(days=3650)


class Backend(BaseTaskBackend):
    """Stores each task with the current transaction. `manage.py hedgerow worker` runs it after the commit."""

    task_class = Task
    supports_defer = True
    supports_async_task = True
    supports_get_result = True
    supports_priority = False

    def read_options(self) -> Options:
        return read_options(self.alias, self.queues, self.options)

    def validate_task(self, task: AnyTask) -> None:
        run_after: object = task.run_after
        # Django's reference allows a timedelta, but its check takes only a datetime.
        super().validate_task(changed_task(task, run_after=None) if isinstance(run_after, timedelta) else task)
        if isinstance(task, Task):
            check_options(task)

    @async_unsafe("enqueue would block the event loop: await aenqueue")
    def enqueue(self, task: AnyTask, args: Sequence[Any], kwargs: Mapping[str, Any]) -> TaskResult[Any, Any]:
        """Needs no node. Raises TypeError or ValueError for arguments that no worker could pass to the task."""
        self.validate_task(task)
        find_task(task.module_path)
        check_arguments(task, args, kwargs)
        id, now = str(uuid.uuid4()), current_time()
        call = Call(
            task.module_path, self.alias, task.queue_name, dump_value([args, kwargs]), now, _due_time(task, now)
        )
        if call.spare_bytes < 0:
            problem = f"the arguments of {call.path} have {MAX_VALUE_BYTES - call.spare_bytes} bytes"
            raise ValueError(
                f"{problem}, and the limit is {MAX_VALUE_BYTES}: store the data elsewhere, and pass its id"
            )
        self._store(id, call)
        result = Record(call).result_of(task, id)
        task_enqueued.send(type(self), task_result=result)
        return result

    @async_unsafe("reading a task's result would block the event loop: await aget_result or arefresh")
    def get_result(self, result_id: str) -> AnyResult:
        """Asks the nodes, and so may raise `HedgerowError`. Raises `InvalidTask` if this process lacks the task."""
        id = str(result_id)
        if not _ID.fullmatch(id) or (record := find_record(id)) is None:
            raise TaskResultDoesNotExist(result_id)
        return record.result_of(find_task(record.call.path), id)

    def check(self, **kwargs: Any) -> list[checks.CheckMessage]:
        messages: list[checks.CheckMessage] = []
        if not apps.is_installed("hedgerow.django"):
            problem = f'no worker can run the tasks of TASKS["{self.alias}"]: add "hedgerow.django" to INSTALLED_APPS'
            messages.append(checks.Error(problem, id="hedgerow.E001"))
        try:
            self.read_options()
        except ImproperlyConfigured as error:
            messages.append(checks.Error(str(error), id="hedgerow.E002"))
        if (warning := _database_problem(read_settings().database)) is not None:
            messages.append(checks.Warning(warning, id="hedgerow.W001"))  # tests without a node work
        return messages

    def _store(self, id: str, call: Call) -> None:
        alias, is_offline = read_settings().database, bool(_offline())
        if not is_offline and (problem := _database_problem(alias)) is not None:
            raise ImproperlyConfigured(problem)
        queue_call_using(alias, TaskActor, id, TaskActor.enqueue, call)
        if not is_offline and (connection := connections[alias]).in_atomic_block:
            connection.on_commit(Uncommitted(id, call))


def _due_time(task: AnyTask, now: datetime) -> datetime | None:
    given: datetime | timedelta | None = task.run_after
    if given is None:
        return None
    if (delay := given if isinstance(given, timedelta) else stored_time(given) - now) > _MAX_DELAY:
        raise InvalidTask(f"run_after is {given}: pass a time at most ten years ahead")
    return now + delay


def _database_problem(alias: str) -> str | None:
    if (connection := connections[alias]).vendor == "postgresql":
        return None
    fix = 'use PostgreSQL, or name its alias in HEDGEROW["DATABASE"]'
    return f"the database {alias!r} is {connection.display_name}, and stores no tasks: {fix}"
