"""The bridge between a program's threads and the client's event loop."""

import asyncio
import concurrent.futures
import inspect
import threading
from collections.abc import Callable, Coroutine, Iterator
from contextlib import AbstractAsyncContextManager, ExitStack, contextmanager, suppress
from queue import SimpleQueue
from typing import Any, TypeVar

from .._arguments import check_callable
from .._errors import HedgerowError, closed_error, message_of
from .fork import check_process, is_forked
from .program_exit import ends_program
from .threads import SIGNAL_POLL, Latch, has_greenlets, native_lock, native_queue, start_native_thread

Result = TypeVar("Result")

_MAX_POLLS_PER_SECOND = 100
"""Of all waiting threads together, such as those of a thousand idle streams."""
_waits: set[object] = set()


def _poll_interval() -> float:
    """Only the main thread runs signal handlers. Another must wake for an exception that a time limit raises in it."""
    if threading.current_thread() is threading.main_thread():
        return SIGNAL_POLL
    return max(SIGNAL_POLL, len(_waits) / _MAX_POLLS_PER_SECOND)


class LoopThread:
    """An event loop on its own native thread, which renews leases while the program's threads work.

    It starts with the first call, so a program can create its client before it forks.
    """

    def __init__(self) -> None:
        self._lock = native_lock(reentrant=True)  # a signal handler may close the client
        self._loop: asyncio.AbstractEventLoop | None = None
        self._ended = Latch()
        self._accepts_calls = True
        self._stopped = asyncio.Event()

    @property
    def has_started(self) -> bool:
        return self._loop is not None

    def run(self, call: Coroutine[Any, Any, Result]) -> Result:
        """Waits for the result. A KeyboardInterrupt cancels the call."""
        with self._accepting(call) as loop:
            future = asyncio.run_coroutine_threadsafe(call, loop)
        try:
            _waits.add(future)
            if has_greenlets():
                done = Latch()
                future.add_done_callback(lambda _: done.set())
                done.wait()
            while not future.done():
                with suppress(TimeoutError):
                    future.exception(_poll_interval())
            return future.result()
        except concurrent.futures.CancelledError:
            raise closed_error() from None
        except BaseException:
            with self._lock:
                if self._accepts_calls:
                    future.cancel()
            raise
        finally:
            _waits.discard(future)

    def run_function(self, function: Callable[[], Result]) -> Result:
        """Calls a plain function on the loop, and waits for the result."""

        async def call() -> Result:
            return function()

        return self.run(call())

    def loop_for_blocking(self) -> asyncio.AbstractEventLoop | None:
        """Returns the loop if the calling thread may block in a request of its own. Otherwise it must use `run`.

        `run` starts the loop, and refuses forked children and the loop's own thread. Under gevent, a blocking request
        would stop all greenlets.
        """
        return None if is_forked() or self._is_own_thread() or has_greenlets() else self._loop

    @contextmanager
    def enter(self, manager: AbstractAsyncContextManager[Result]) -> Iterator[Result]:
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
                if not is_forked():
                    self.run(fail())
            raise
        self.run(manager.__aexit__(None, None, None))

    def stop(self) -> None:
        with self._lock:
            if self._accepts_calls and self._loop is not None:
                self._loop.call_soon_threadsafe(self._stopped.set)
            self._accepts_calls = False
        if self._loop is not None:
            self._ended.wait()

    def _is_own_thread(self) -> bool:
        return self._loop is not None and asyncio._get_running_loop() is self._loop

    @contextmanager
    def _accepting(self, call: Coroutine[Any, Any, object]) -> Iterator[asyncio.AbstractEventLoop]:
        """Yields the loop, which does not stop during the block."""
        with ExitStack() as refusal:
            refusal.callback(call.close)
            check_process()
            if self._is_own_thread():
                raise RuntimeError("a token function or log handler has called the client: call it on another thread")
            with self._lock:
                if not self._accepts_calls:
                    raise closed_error()
                refusal.pop_all()
                yield self._loop or self._start()

    def _start(self) -> asyncio.AbstractEventLoop:
        def serve() -> None:
            try:
                loop = asyncio.new_event_loop()  # gevent binds its selector to this thread
            except Exception as error:
                created.put(error)
                return
            created.put(loop)
            try:
                with asyncio.Runner(loop_factory=lambda: loop) as runner:
                    runner.run(self._stopped.wait())
            finally:
                self._ended.set()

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
    """Runs a function with a `work_starter`. Threads cannot be canceled, so the first cancellation waits for it."""
    result = concurrent.futures.Future[BaseException | None]()  # as its exception, a TimeoutError would lose its stack

    def call() -> None:
        try:
            if inspect.iscoroutine(returned := function()):
                returned.close()
                raise TypeError("the function returned a coroutine: use hedgerow.connect_async()")
        except BaseException as error:
            result.set_result(error)
            if has_greenlets() and ends_program(error):
                raise
        else:
            result.set_result(None)

    result.set_running_or_notify_cancel()
    start(call)
    ended = asyncio.wrap_future(result)
    with suppress(asyncio.CancelledError):
        await asyncio.wait([ended])
    error = await ended
    if error is None:
        return
    if isinstance(error, Exception) and not isinstance(error, StopIteration):
        raise error
    # A coroutine cannot raise StopIteration, and the others would cancel the task or end the client's loop.
    raise RuntimeError(f"the function raised {message_of(error)}") from error
