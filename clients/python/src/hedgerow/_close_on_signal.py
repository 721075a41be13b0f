"""The option `close_on_signal`: closes clients at SIGTERM and SIGINT, and then ends the process.

Python runs a signal handler on the main thread, between any two lines of the program. So the handler only starts the
close. Work on the main thread then gets its `lost` and its time, like all other work.
"""

import asyncio
import logging
import os
import signal
import sys
import threading
import time
from collections.abc import Awaitable, Callable
from contextlib import suppress
from dataclasses import dataclass, field
from functools import cache
from types import FrameType, TracebackType
from typing import Literal, NoReturn

from ._errors import CLIENT_CLOSED, ClaimLostError, StoppedError
from ._log import logger
from ._runtime.clock import now
from ._runtime.fork import ForkGuard
from ._runtime.log_queue import flush_log
from ._runtime.threads import hide_in_greenlets, start_native_thread, work_starter

_SIGNALS = (signal.SIGTERM, signal.SIGINT)

_EXIT_TIMEOUT = 8
"""Seconds from the signal until the process ends in any case, beyond its jobs' grace. Docker kills it after 10."""
_OWN_EXIT_TIMEOUT = 1
"""Seconds in which a program may end by itself after the close. Its last lines then run without an interruption."""
_ECHO_INTERVAL = 0.5
"""Seconds in which a further signal counts as the same. Programs such as `timeout` signal a process and its group."""
_POLL_INTERVAL = 0.02
"""Seconds between two checks whether the clients are closed. It is small beside the close's own requests."""


@dataclass(frozen=True, eq=False)
class ClosingClient:
    """A client with the option."""

    start_close: Callable[[], object]
    """Called in the signal handler, so it must not wait."""
    longest_grace: Callable[[], float]
    """Returns the seconds for which the client's jobs and activities may delay its close."""
    has_called: Callable[[], bool]
    creator: int = field(default_factory=os.getpid)

    @property
    def is_of_this_process(self) -> bool:
        """A forked child inherits its parent's clients, and may never use them."""
        return self.creator == os.getpid() or self.has_called()


_open_clients: set[ClosingClient] = set()
_exit: _ProcessExit | None = None
"""None until a signal arrives for which the program has no handler of its own."""
_hides_interruptions = False
"""True from a signal until the program shows by a new client that it continues."""
_interrupted_status = 0
"""The exit status of a program that the close cuts short: 128 plus the signal's number, as a shell reports it."""


def add_blocking_client(
    close: Callable[[], None], longest_grace: Callable[[], float], has_called: Callable[[], bool]
) -> ClosingClient:
    """A signal runs `close` on a new thread."""
    return _add_client(ClosingClient(lambda: work_starter()(close), longest_grace, has_called))


def add_async_client(
    close: Callable[[], Awaitable[None]], longest_grace: Callable[[], float], has_called: Callable[[], bool]
) -> ClosingClient:
    """A signal runs `close` on the loop that runs now, or in a forked child on the child's loop."""

    def start_close() -> None:
        loop = creator_loop if client.creator == os.getpid() else asyncio._get_running_loop()
        if loop is not None and loop.is_running():
            _start_close_task(close, loop)
        else:
            remove_client(client)

    try:
        creator_loop = asyncio.get_running_loop()
    except RuntimeError:
        raise RuntimeError("close_on_signal needs the client's loop: create the client in a coroutine") from None
    client = ClosingClient(start_close, longest_grace, has_called)
    return _add_client(client)


def _start_close_task(close: Callable[[], Awaitable[None]], loop: asyncio.AbstractEventLoop) -> None:
    """The task outlasts cancellations: a program's handler may cancel all tasks, and the end of `asyncio.run` does.

    It exists before that handler can call `sys.exit()`, since `asyncio.run` waits only for existing tasks.
    """

    async def close_completely() -> None:
        while True:
            with suppress(asyncio.CancelledError):
                await asyncio.sleep(0)
                return await close()

    closing = close_completely()
    closing.send(None)  # runs it up to the sleep, since a coroutine that has not begun cannot catch a cancellation
    asyncio.Task(closing, loop=loop)
    loop.call_soon_threadsafe(lambda: None)  # wakes the loop


def _add_client(client: ClosingClient) -> ClosingClient:
    """Installs the handlers. An ignored signal stays ignored, as SIGINT is in a shell's background job."""
    fix = "omit it, and call close() when the program stops"
    handlers = {number: signal.getsignal(number) for number in _SIGNALS}
    if None in handlers.values():
        raise RuntimeError(f"close_on_signal would replace a signal handler that is not written in Python: {fix}")
    try:
        for number, handler in handlers.items():
            if handler != signal.SIG_IGN:
                signal.signal(number, handler if isinstance(handler, _Handler) else _Handler(handler))
    except ValueError:
        raise RuntimeError(f"close_on_signal works only on the main thread: connect there, or {fix}") from None
    _open_clients.add(client)
    return client


def remove_client(client: ClosingClient) -> None:
    """Called when the client is closed. After the last client, the previous handlers return."""
    _open_clients.discard(client)
    if not _open_clients and _exit is None:
        for number in _SIGNALS:
            if isinstance(handler := signal.getsignal(number), _Handler):
                with suppress(ValueError):  # on another thread the handler stays, and passes each signal on
                    signal.signal(number, handler.previous)


@dataclass(frozen=True)
class _Handler:
    """The handler of one signal, in front of the handler that it has replaced."""

    previous: Callable[[int, FrameType | None], object] | int | None

    def __call__(self, number: int, frame: FrameType | None) -> None:
        global _exit
        if _exit is not None and _exit.fork_guard.is_inherited:
            _exit = None
        if not _own_clients() and _exit is None:
            self._call_previous(number, frame)
        elif self._has_own_handler(number):
            _close_clients(number)
            if callable(self.previous) and not _is_default(self.previous):
                self.previous(number, frame)
        elif _exit is None:
            _exit = _ProcessExit(number)
            _exit.start(_close_clients(number))
        else:
            _exit.on_further_signal()

    def _has_own_handler(self, number: int) -> bool:
        """Whether the program has an earlier handler, or a later one that has called this one. It ends the process."""
        return not _is_default(self.previous) or signal.getsignal(number) is not self

    def _call_previous(self, number: int, frame: FrameType | None) -> None:
        if callable(self.previous):
            self.previous(number, frame)
        else:
            signal.signal(number, signal.SIG_DFL)
            signal.raise_signal(number)


def _is_default(handler: object) -> bool:
    """`asyncio.run` replaces Python's handler for SIGINT by a method of its `Runner`, in a `partial`."""
    owner = getattr(getattr(handler, "func", None), "__self__", None)
    return handler in (signal.SIG_DFL, signal.default_int_handler) or isinstance(owner, asyncio.Runner)


def _own_clients() -> list[ClosingClient]:
    return [client for client in _open_clients.copy() if client.is_of_this_process]


def _close_clients(number: int) -> list[ClosingClient]:
    global _hides_interruptions, _interrupted_status
    _hides_interruptions = True
    _interrupted_status = 128 + number
    _install_error_hooks()
    clients = _own_clients()
    for client in clients:
        client.start_close()
    return clients


class _ProcessExit:
    """Ends the process after the close: by itself, else by `SystemExit` on the main thread, else by force."""

    def __init__(self, number: int) -> None:
        self.fork_guard = ForkGuard.of_this_process()
        self._number = number
        self._began_at = now()
        self._state: Literal["closing", "exit due", "exiting"] = "closing"

    def start(self, clients: list[ClosingClient]) -> None:
        start_native_thread("hedgerow-exit", lambda: self._run(clients))

    def on_further_signal(self) -> None:
        if self._state == "exit due":  # `_run` has sent this signal
            self._state = "exiting"
            _exit_main_thread()
        elif now() > self._began_at + _ECHO_INTERVAL:
            self._force()

    def _run(self, clients: list[ClosingClient]) -> None:
        deadline = self._began_at + _EXIT_TIMEOUT + max((client.longest_grace() for client in clients), default=0)
        while not _open_clients.isdisjoint(clients) and now() < deadline:
            time.sleep(_POLL_INTERVAL)
        if now() + _OWN_EXIT_TIMEOUT < deadline:
            time.sleep(_OWN_EXIT_TIMEOUT)
            self._state = "exit due"
            os.kill(os.getpid(), self._number)  # only a signal interrupts a main thread that waits
        time.sleep(max(0, deadline - now()))
        fix = "let its threads and tasks return when the client closes"
        logger.warning("the process still runs %.0f s after its signal, and is ended: %s", now() - self._began_at, fix)
        self._force()

    def _force(self) -> NoReturn:
        """Ends the process with the status of a signal. Process 1 of a container would ignore the signal itself."""
        try:
            flush_log(0)
            sys.stdout.flush()
        finally:
            os._exit(_interrupted_status)


def _exit_main_thread() -> None:
    if not threading.main_thread().is_alive():
        return  # the program has ended, and Python waits for its threads or runs its exit functions
    if (loop := asyncio._get_running_loop()) is None:
        sys.exit(_interrupted_status)
    loop.call_soon_threadsafe(sys.exit, _interrupted_status)  # inside a task, it would be logged as that task's error


def show_interruptions() -> None:
    """Called for each new client. Unless the process is ending, the signal explains no further errors."""
    global _hides_interruptions
    _hides_interruptions = _exit is not None


@cache
def _install_error_hooks() -> None:
    """An uncaught error of the close then ends the program, a thread or a task without a stack trace."""
    main_hook, thread_hook = sys.excepthook, threading.excepthook

    def on_main_error(kind: type[BaseException], error: BaseException, stack: TracebackType | None) -> None:
        if _is_interruption(error):
            sys.exit(_interrupted_status)
        main_hook(kind, error, stack)

    def on_thread_error(failure: threading.ExceptHookArgs) -> None:
        if not _is_interruption(failure.exc_value):
            thread_hook(failure)

    sys.excepthook, threading.excepthook = on_main_error, on_thread_error
    logging.getLogger("asyncio").addFilter(_is_no_interruption)
    hide_in_greenlets(_is_interruption)


def _is_no_interruption(record: logging.LogRecord) -> bool:
    return not (record.exc_info and _is_interruption(record.exc_info[1]))


def _is_interruption(error: BaseException | None) -> bool:
    if isinstance(error, BaseExceptionGroup):  # as from a TaskGroup
        return all(map(_is_interruption, error.exceptions))
    return _hides_interruptions and isinstance(error, StoppedError | ClaimLostError) and CLIENT_CLOSED in error.message
