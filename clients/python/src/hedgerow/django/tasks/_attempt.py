"""Runs one attempt of a task in a worker, and sends Django's signals."""

import asyncio
import contextvars
import inspect
import json
import math
import sys
import threading
import traceback
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass
from functools import partial
from typing import Any

from asgiref.sync import async_to_sync
from django.tasks import TaskContext, task_backends
from django.tasks.exceptions import InvalidTask
from django.tasks.signals import task_finished, task_started

from ..._activities.types import Activity
from ..._errors import HedgerowError
from ..._log import WARNING_INTERVAL, logger
from ..._rejected import rejection_of
from ..._runtime.clock import now
from ..._worker_name import worker_name
from .._client import _offline, _real_client
from .._request import as_request
from .._test_failures import task_failures
from .._test_runs import is_testing
from ._record import MAX_VALUE_BYTES, PREFIX, End, Record, Start, current_time, dump_value, error_of, stored_size
from ._task import AnyTask, check_arguments, find_task, pause_after, timeout_of

_next_warnings: dict[str, float] = {}


@dataclass
class Outcome:
    """The result of a task's activity."""

    start: Start
    end: End


def run_attempt(activity: Activity, record: Record) -> Outcome | None:
    """Returns None if this worker lacks the task or a parameter, as in a rollout."""
    args, kwargs = json.loads(record.call.arguments)
    try:
        task = find_task(record.call.path)
        check_arguments(task, args, kwargs)
    except (InvalidTask, TypeError) as error:
        warn_of_wait(activity.key, str(error))
        return None
    return _Attempt(activity, record, task).run(args, kwargs)


def warn_of_wait(key: str, reason: str) -> None:
    if now() >= _next_warnings.get(reason, -math.inf):
        _next_warnings[reason] = now() + WARNING_INTERVAL
        logger.warning("%r waits for another worker. In this one, %s", key, reason)


def sender_of(record: Record) -> type:
    """The sender of the signals."""
    return type(task_backends[record.call.backend])


def _fail_test(title: str, error: BaseException) -> None:
    """Lets `run_tasks` raise the error, which is otherwise only a result."""
    if offline := _offline():
        offline.offline_cluster().note_failure(title, error)
    else:
        task_failures.setdefault(_real_client(), []).append((title, error))


class _Attempt:
    """Ends once: when its function ends, or else on a timer's thread."""

    def __init__(self, activity: Activity, record: Record, task: AnyTask) -> None:
        self._activity = activity
        self._record = record
        self._task = task
        self._id = activity.key.removeprefix(PREFIX)
        self._start = Start(current_time(), worker_name(), activity.attempt)
        self._thread = threading.get_ident()
        self._cancel: Callable[[], object] = lambda: None
        self._may_retry = True
        self._ending = threading.Lock()
        self._outcome: Outcome | None = None

    def run(self, args: list[Any], kwargs: dict[str, Any]) -> Outcome:
        self._record.add_start(self._start)
        result = self._record.result_of(self._task, self._id)
        task_started.send_robust(sender_of(self._record), task_result=result)
        if self._task.takes_context:
            args = [TaskContext(task_result=result), *args]
        timer = self._start_timer()
        try:
            is_async = inspect.iscoroutinefunction(self._task.func)
            returned = async_to_sync(self._await_task)(args, kwargs) if is_async else self._task.call(*args, **kwargs)
            text = self._dump_returned(returned)
        except KeyboardInterrupt:
            raise
        except BaseException as error:
            return self._end(error)
        finally:
            if timer is not None:
                timer.cancel()
        return self._end(text)

    async def _await_task(self, args: list[Any], kwargs: dict[str, Any]) -> object:
        running = asyncio.current_task()
        assert running is not None
        self._cancel = partial(running.get_loop().call_soon_threadsafe, running.cancel)
        if self._outcome is not None:  # the timeout has passed already
            running.cancel()
        return await self._task.acall(*args, **kwargs)

    def _dump_returned(self, returned: object) -> str:
        self._may_retry = False  # the work is done, even if its value cannot be stored
        try:
            text = dump_value(returned)
        except (TypeError, ValueError) as error:
            error.add_note("The task's return value is no JSON: return plain values, such as an object's pk.")
            raise
        if returned is not None and (size := stored_size(text)) > self._record.call.spare_bytes:
            problem = f"the return value has {size} bytes, and may have {MAX_VALUE_BYTES} together with the arguments"
            raise ValueError(f"{problem}: store the data elsewhere, and return its id")
        return text

    def _start_timer(self) -> threading.Timer | None:
        if (timeout := timeout_of(self._task)) is None:
            return None
        timer = threading.Timer(timeout, contextvars.copy_context().run, [self._time_out, timeout])
        timer.daemon = True
        timer.start()
        return timer

    def _time_out(self, timeout: float) -> None:
        """No thread can be stopped. So the attempt ends, while its function keeps its place in the queue's limit."""
        error = TimeoutError(f"the task was not done within {timeout:g} s: look for a hung call, or raise its timeout")
        if frame := sys._current_frames().get(self._thread):
            error.add_note("Its thread was at:\n" + "".join(traceback.format_stack(frame)))
        with as_request():
            try:
                raise error
            except TimeoutError:
                self._activity._end_early(self._end(error))
        with suppress(RuntimeError):  # the task's event loop has closed meanwhile
            self._cancel()

    def _end(self, returned: str | BaseException) -> Outcome:
        """Called while an error is being handled, since the receivers of `task_finished` read `sys.exception()`."""
        with self._ending:
            if self._outcome is None:
                self._outcome = self._decide(returned)
            return self._outcome

    def _decide(self, returned: str | BaseException) -> Outcome:
        record, lost = self._record, self._lost_code()
        end = End(current_time())
        if isinstance(returned, str):
            end.return_value = returned
        else:
            end.error = error_of(type(returned), "".join(traceback.format_exception(returned)))
            if self._may_retry and lost is None and rejection_of(returned) is None:
                end.pause = pause_after(self._task, record.failures + 1)
        if lost in (None, "canceled"):  # after any other signal the client drops the outcome
            record.add_end(end)
            self._report(end)
            if not isinstance(returned, str) and rejection_of(returned) is None and is_testing():
                _fail_test(f"the task {record.call.path}", returned)
        return Outcome(self._start, end)

    def _lost_code(self) -> str | None:
        try:
            self._activity.raise_if_lost()
        except HedgerowError as error:
            return error.code
        return None

    def _report(self, end: End) -> None:
        record = self._record
        if end.pause is None:
            if end.error is not None:  # without DEBUG, Django's default logging prints nothing of `django.tasks`
                logger.error("the task %s (%r) has failed", record.call.path, self._activity.key, exc_info=True)
            task_finished.send_robust(sender_of(record), task_result=record.result_of(self._task, self._id))
        else:
            names = record.attempts, record.call.path, self._activity.key, end.pause
            logger.warning("attempt %d of %s (%r) failed, and is retried in %g s", *names, exc_info=True)
