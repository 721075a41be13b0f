"""The bridge between a program's threads and the client's event loop."""

import asyncio
import concurrent.futures
import inspect
import threading
from collections.abc import Callable, Coroutine, Iterator
from contextlib import AbstractAsyncContextManager, contextmanager, suppress
from queue import SimpleQueue
from typing import Any
from weakref import WeakSet

from .._arguments import check_callable
from .._errors import HedgerowError, closed_error, message_of
from .fatal_error import end_process
from .fork import ForkGuard, is_forked
from .log_queue import protect_loop
from .program_exit import ends_program
from .program_failure import ProgramFailure
from .program_work import running_job
from .threads import SIGNAL_POLL, Latch, has_greenlets, native_lock, native_queue, start_native_thread

_MAX_POLLS_PER_SECOND = 100
"""Of all threads that wait for one client, such as those of a thousand idle streams."""

_own_loops = WeakSet[asyncio.AbstractEventLoop]()


def is_on_loop_thread() -> bool:
    """Whether the caller runs on the loop of a `LoopThread`, and not on a loop of the program."""
    return (loop := asyncio._get_running_loop()) is not None and loop in _own_loops


def _poll_interval(waits: int) -> float:
    """Only the main thread runs signal handlers. Another must wake for an exception that a time limit raises in it."""
    if threading.current_thread() is threading.main_thread():
        return SIGNAL_POLL
    return max(SIGNAL_POLL, waits / _MAX_POLLS_PER_SECOND)


def _call_soon(loop: asyncio.AbstractEventLoop, function: Callable[[], object]) -> bool:
    """Returns False if the loop has closed."""
    try:
        loop.call_soon_threadsafe(function)
    except RuntimeError:
        if not loop.is_closed():  # a signal handler has raised it
            raise
        return False
    return True


class LoopThread:
    """An event loop on its own native thread, which renews leases while the program's threads work.

    It starts with the first call, so a program can create its client before it forks.
    """

    def __init__(self) -> None:
        self._lock = native_lock(reentrant=True)  # a signal handler may close the client
        """Keeps the loop from starting twice, or after `stop`."""
        self._waits: set[Latch] = set()
        """One for each `run`. The loop's end sets them all."""
        self._loop: asyncio.AbstractEventLoop | None = None
        self._ended = Latch()
        self._accepts_calls = True
        self._stopped = asyncio.Event()
        self._fork_guard = ForkGuard()

    @property
    def has_started(self) -> bool:
        return self._loop is not None

    @property
    def is_inherited(self) -> bool:
        """Whether the thread runs in a parent of this process."""
        return self._fork_guard.is_inherited

    def run[Result](self, call: Coroutine[Any, Any, Result]) -> Result:
        """Waits for the result. A KeyboardInterrupt cancels the call.

        A signal handler may interrupt it and close the client, so it uses no `concurrent.futures.Future`, which locks.
        """
        tasks: list[asyncio.Task[Result]] = []
        loop, done = self._loop_for(call), Latch()

        def start() -> None:
            if not self._stopped.is_set():
                tasks.append(task := loop.create_task(call))
                task.add_done_callback(end)

        def end(task: asyncio.Task[Result]) -> None:
            if not task.cancelled():
                task.exception()  # asyncio would log the error of a call whose caller was interrupted
            done.set()

        try:
            self._waits.add(done)
            if self._accepts_calls and _call_soon(loop, start):
                while not done.is_set():
                    done.wait(None if has_greenlets() else _poll_interval(len(self._waits)))
        except BaseException:
            _call_soon(loop, lambda: tasks[0].cancel() if tasks else call.close())
            raise
        finally:
            self._waits.discard(done)
        if not tasks:
            call.close()
        if not tasks or not tasks[0].done() or tasks[0].cancelled():
            raise closed_error()
        return tasks[0].result()

    async def run_async[Result](self, call: Coroutine[Any, Any, Result]) -> Result:
        """Awaits the result on a loop of the program, without a thread. Canceling the caller cancels the call."""
        loop = self._loop_for(call)
        with self._lock:
            if not self._accepts_calls:
                call.close()
                raise closed_error()
            result = asyncio.run_coroutine_threadsafe(call, loop)
        return await asyncio.wrap_future(result)

    def run_function[Result](self, function: Callable[[], Result]) -> Result:
        """Calls a plain function on the loop, and waits for the result."""

        async def call() -> Result:
            return function()

        return self.run(call())

    def loop_for_blocking(self) -> asyncio.AbstractEventLoop | None:
        """Returns the loop if the calling thread may block in a request of its own. Otherwise it must use `run`.

        `run` starts the loop, and refuses the loop's own thread. A forked child has no blocking transport. Under
        gevent, a blocking request would stop all greenlets.
        """
        return None if is_forked() or self._is_own_thread() or has_greenlets() else self._loop

    @contextmanager
    def enter[Result](self, manager: AbstractAsyncContextManager[Result]) -> Iterator[Result]:
        entered: list[Result] = []

        async def begin() -> None:
            entered.append(await manager.__aenter__())

        async def fail() -> None:
            if entered:  # also if an interrupt arrived just after `begin` succeeded
                # A substitute, since the block's own SystemExit or KeyboardInterrupt would end the loop.
                await manager.__aexit__(RuntimeError, RuntimeError("the block failed"), None)

        try:
            self.run(begin())
            yield entered[0]
        except BaseException:
            with suppress(HedgerowError):
                if not self.is_inherited:
                    self.run(fail())
            raise
        self.run(manager.__aexit__(None, None, None))

    def stop(self) -> None:
        with self._lock:
            self._accepts_calls = False
        if self._loop is not None:
            _call_soon(self._loop, self._stopped.set)
            self._ended.wait()

    def _is_own_thread(self) -> bool:
        return self._loop is not None and asyncio._get_running_loop() is self._loop

    def _loop_for(self, call: Coroutine[Any, Any, object]) -> asyncio.AbstractEventLoop:
        """Starts the loop for the first call. Closes a call that it refuses."""
        try:
            self._fork_guard.check()
            if self._is_own_thread():
                raise RuntimeError(
                    "the client was called on its own loop, as by a finalizer: call it on another thread"
                )
            if self._loop is not None:
                return self._loop
            with self._lock:
                if not self._accepts_calls:
                    raise closed_error()
                return self._loop or self._start()
        except BaseException:
            call.close()
            raise

    def _start(self) -> asyncio.AbstractEventLoop:
        def serve() -> None:
            try:
                loop = asyncio.new_event_loop()  # gevent binds its selector to this thread
            except Exception as error:
                created.put(error)
                return
            _own_loops.add(loop)
            protect_loop(loop)
            created.put(loop)
            try:
                with asyncio.Runner(loop_factory=lambda: loop) as runner:
                    try:
                        runner.run(self._stopped.wait())
                    except BaseException as error:  # before the runner cancels the tasks, and waits for them
                        end_process(error)
            finally:
                for latch in (self._ended, *self._waits.copy()):
                    latch.set()

        created: SimpleQueue[asyncio.AbstractEventLoop | Exception] = native_queue()
        start_native_thread("hedgerow", serve)
        if isinstance(result := created.get(), Exception):
            raise result
        self._loop = result
        return result


def check_blocking(**arguments: object) -> None:
    check_callable(**arguments)
    for name, function in arguments.items():
        if inspect.iscoroutinefunction(function):
            raise TypeError(f"{name} is an async function: pass a plain one, or use hedgerow.connect_async()")


async def call_in_thread(start: Callable[[Callable[[], None]], object], function: Callable[[], object]) -> None:
    """Runs a function with a `work_starter`. Threads cannot be canceled, so the first cancellation waits for it.

    Raises the function's error as a `ProgramFailure`.
    """
    result = concurrent.futures.Future[ProgramFailure | None]()
    job = running_job.get()

    def call() -> None:
        running_job.set(job)
        try:
            if inspect.iscoroutine(returned := function()):
                returned.close()
                raise TypeError("the function returned a coroutine: use hedgerow.connect_async()")
        except BaseException as error:
            result.set_result(ProgramFailure(_as_exception(error)))
            if has_greenlets() and ends_program(error):
                raise
        else:
            result.set_result(None)

    result.set_running_or_notify_cancel()
    start(call)
    ended = asyncio.wrap_future(result)
    with suppress(asyncio.CancelledError):
        await asyncio.wait([ended])
    if (failure := await ended) is not None:
        raise failure


def _as_exception(error: BaseException) -> Exception:
    """On a thread, `SystemExit` and the like only fail the function."""
    if isinstance(error, Exception) and not isinstance(error, StopIteration):
        return error
    substitute = RuntimeError(f"the function raised {message_of(error)}")
    substitute.__cause__ = error
    return substitute
