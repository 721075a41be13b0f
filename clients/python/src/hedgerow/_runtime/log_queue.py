"""Moves log records from a client's loop to a thread, since a handler may send a mail, use Django's ORM, or raise."""

import asyncio
import atexit
import contextvars
import logging
import os
import sys
import time
import traceback
from collections import deque
from collections.abc import Callable
from contextlib import suppress
from functools import partial
from typing import Any
from weakref import WeakSet

from .._log import logger
from . import helper_threads
from .timers import sleep

_MAX_RECORDS = 2_000
"""Maximum waiting records. One with an error keeps the variables of its stack in memory."""
_CLOSE_TIMEOUT = 2
"""Seconds that a closing client waits for the handlers. The records stay in the queue after that."""
_EXIT_TIMEOUT = 10
"""Seconds that the end of the program waits for the handlers. The remaining records then go to stderr."""
_POLL_INTERVAL = 0.005
_LOGGERS = ("hedgerow", "asyncio", "pyqwest", "pyqwest.access", "py.warnings")
"""The loggers that are used on a client's loop, beside those of OpenTelemetry's modules."""
_ORIGIN = ("created", "msecs", "relativeCreated", "thread", "threadName", "taskName")
"""The attributes of a record that say when and where it was logged."""

_protected_loops = WeakSet[asyncio.AbstractEventLoop]()
_thread = helper_threads.HelperThreads("hedgerow-log", limit=1)
_records: deque[tuple[logging.LogRecord, contextvars.Context]] = deque()
"""A record leaves when its handlers have returned."""
_calls: deque[tuple[Callable[[], None], contextvars.Context]] = deque()
"""The same for the functions of `call_in_log_thread`."""
_dropped = 0


class _PlainRecord(logging.LogRecord):
    """A record without the work of the program's record factory, which may raise or block as a handler does."""

    make: Callable[[], logging.LogRecord]

    def complete(self) -> logging.LogRecord:
        record = self.make()
        vars(record).update({name: getattr(self, name) for name in _ORIGIN})
        return record


def protect_loop(loop: asyncio.AbstractEventLoop) -> None:
    """From now on, the records of the client and its libraries run no code of the program on this loop."""
    if loop not in _protected_loops:
        _install_filters()
        _protected_loops.add(loop)


def call_in_log_thread(function: Callable[[], None], context: contextvars.Context) -> None:
    """Runs the program's code as a log handler: in order with the records, and with the same limit."""
    global _dropped
    if len(_calls) < _MAX_RECORDS:
        _calls.append((function, context))
        _thread.submit(_call_next)
    else:
        _dropped += 1


async def drain_log() -> None:
    """Waits for the handlers of the waiting records, for a limited time."""
    for _ in range(round(_CLOSE_TIMEOUT / _POLL_INTERVAL)):
        if not (_records or _calls):
            return
        await sleep(_POLL_INTERVAL)


def flush_log(timeout: float = _EXIT_TIMEOUT) -> None:
    """For the end of the process. Prints the records that the handlers have not finished within the timeout."""
    for _ in range(round(timeout / _POLL_INTERVAL)):
        if not (_records or _calls):
            return
        time.sleep(_POLL_INTERVAL)
    _calls.clear()
    with suppress(IndexError):  # no record is left
        _unlock_handlers(logging.getLogger(_records[0][0].name))
        while True:
            _print(_records.popleft()[0])


def _unlock_handlers(each: logging.Logger | None) -> None:
    """A handler that hangs keeps its lock, for which `logging` would wait at the exit."""
    while each is not None:
        for handler in each.handlers:
            handler.createLock()
        each = each.parent


def _install_filters() -> None:
    """A logger's filters do not see the records of its children, so each logger gets one, before the program's."""
    known = logging.root.manager.loggerDict.copy()
    tracing = [name for name in known if name.startswith("opentelemetry.") and isinstance(known[name], logging.Logger)]
    for each in map(logging.getLogger, (*_LOGGERS, *tracing)):
        if _pass_or_enqueue not in each.filters:
            each.filters.insert(0, _pass_or_enqueue)
            vars(each)["makeRecord"] = partial(_make_record, each)


def _is_on_protected_loop() -> bool:
    return (loop := asyncio._get_running_loop()) is not None and loop in _protected_loops


def _make_record(each: logging.Logger, *arguments: Any, **options: Any) -> logging.LogRecord:
    if _is_on_protected_loop() and not options:  # `logging` itself passes none
        return _plain_record(each, *arguments)
    return type(each).makeRecord(each, *arguments, **options)


def _plain_record(each: logging.Logger, *arguments: Any) -> _PlainRecord:
    """Takes the arguments of `makeRecord`, whose first seven are those of a record."""
    record = _PlainRecord(*arguments[:7])
    record.make = partial(type(each).makeRecord, each, *arguments)
    return record


def _pass_or_enqueue(record: logging.LogRecord) -> bool:
    global _dropped
    if not _is_on_protected_loop():
        return True
    if len(_records) < _MAX_RECORDS:
        _records.append((record, contextvars.copy_context()))
        _thread.submit(_handle_next)
    else:
        _dropped += 1
    return False


def _handle_next() -> None:
    """The warning about dropped records comes first, or it would wait for the end of the overload."""
    global _dropped
    if count := _dropped:
        _dropped -= count
        text = "%d log records were dropped, since the log's handlers are too slow: put them behind a QueueHandler"
        _handle(_plain_record(logger, logger.name, logging.WARNING, __file__, 0, text, (count,), None))
    with suppress(IndexError):  # `flush_log` has taken the record
        record, context = _records[0]
        context.run(_handle, record)
        _records.popleft()


def _call_next() -> None:
    with suppress(IndexError):  # `flush_log` has dropped the function
        function, context = _calls[0]
        context.run(_call, function)
        _calls.popleft()


def _call(function: Callable[[], None]) -> None:
    try:
        with helper_threads.program_context():
            function()
    except BaseException:
        with suppress(BaseException):
            sys.stderr.write(f"hedgerow: the report of a failure has failed:\n{traceback.format_exc()}")


def _handle(record: logging.LogRecord) -> None:
    try:
        with helper_threads.program_context():
            logging.getLogger(record.name).handle(record.complete() if isinstance(record, _PlainRecord) else record)
    except BaseException:
        _print(record)
        with suppress(BaseException):
            sys.stderr.write(f"hedgerow: a log handler has failed at that record:\n{traceback.format_exc()}")


def _print(record: logging.LogRecord) -> None:
    with suppress(BaseException):  # stderr may be closed, and no other output remains
        print(logging.Formatter("%(name)s: %(message)s").format(record), file=sys.stderr, flush=True)


atexit.register(flush_log)  # it runs after the close of each client, and before the end of `logging`
if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=_records.clear)
    os.register_at_fork(after_in_child=_calls.clear)
