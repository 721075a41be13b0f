"""The simulated clock and connections of the Python client's runner."""

import asyncio
import base64
import faulthandler
import math
import os
import queue
import resource
import selectors
import sys
import threading
import time
from collections.abc import AsyncIterator, Callable, Iterator, Mapping
from contextlib import asynccontextmanager, contextmanager, suppress
from types import SimpleNamespace
from typing import Any
from unittest.mock import patch

import pyqwest

from hedgerow._runtime.threads import Latch

Json = dict[str, Any]
Headers = Mapping[str, str]

_STEP = 1e-6
"""Seconds by which the clock passes a timer, which rounding must not leave undue."""
_MAX_BUSY = 60
"""Real seconds after which a client that is never idle counts as hanging."""
_FORBIDDEN = {"status": 403, "next": "end"}

now = 1000.0
events: list[Json] = []
_alarms: dict[int, tuple[float, Callable[[], object]]] = {}
"""For each thread that sleeps: its time, and the function that wakes it."""
_busy_loops: set[int] = set()
"""The native ids of the threads that run a loop, and do not sleep on the simulated clock."""
_awaited_latches: dict[int, Latch] = {}
"""By the native id of the thread that waits."""
_wait_for_latch = Latch.wait


def install() -> None:
    patch("time.clock_gettime", lambda _: now).start()
    patch.object(Latch, "wait", _recorded_wait).start()
    patch("asyncio.new_event_loop", _Loop).start()
    patch("pyqwest.Client", lambda _: _AsyncClient()).start()
    patch("pyqwest.SyncClient", lambda _: _BlockingClient()).start()


def advance(seconds: float, is_done: Callable[[], object]) -> None:
    """Runs the client until it is idle, and then its timers until `is_done`, for at most `seconds`."""
    global now
    end = now + seconds
    _wait_until_idle()
    while now < end and not is_done():
        alarms = list(_alarms.values())
        now = min([end, *(at + _STEP for at, _ in alarms)])
        for at, wake in alarms:
            if at <= now:
                wake()
        _wait_until_idle()


def sleep(seconds: float) -> None:
    with suppress(TimeoutError):
        _take(queue.SimpleQueue(), now + seconds)


def wake_sleepers() -> None:
    """Lets a blocked thread notice a KeyboardInterrupt. With polls, hundreds of threads are never all idle."""
    for _, wake in list(_alarms.values()):
        wake()


def _take(parts: queue.SimpleQueue[Json | None], deadline: float) -> Json:
    """Blocks until a part arrives. Raises TimeoutError at the simulated deadline."""
    with _sleeping(deadline, lambda: parts.put(None)):
        while now < deadline:
            if part := parts.get():
                return part
        raise TimeoutError


@contextmanager
def _sleeping(until: float, wake: Callable[[], object]) -> Iterator[None]:
    thread = threading.get_native_id()
    runs_loop = thread in _busy_loops
    _alarms[thread] = until, wake
    _busy_loops.discard(thread)
    try:
        yield
    finally:
        if runs_loop:
            _busy_loops.add(thread)
        del _alarms[thread]


def _wait_until_idle() -> None:
    """Returns when all other threads have slept through two readings of their states.

    Each reading releases the GIL. So a thread that only waited for the GIL has woken in between. Without a GIL, a
    thread may sleep while it stops all others, as for a garbage collection. `_current_frames` waits for that stop.
    """
    previous, pause, began = None, 0.0001, time.monotonic()
    while (switches := _context_switches()) is None or switches != previous:
        previous = switches
        if time.monotonic() - began > _MAX_BUSY:
            faulthandler.dump_traceback()
            os._exit(1)
        if switches is None:
            time.sleep(pause)
            pause = min(2 * pause, 0.002)
        else:
            sys._current_frames()


def _context_switches() -> tuple[set[int], int] | None:
    """The other threads, and how often they have gone to sleep; None unless all sleep now."""
    before = _sleeps_of_others()
    threads = set(map(int, os.listdir("/proc/self/task"))) - {threading.get_native_id()}
    # To ask Linux about hundreds of waiting threads at each step would take minutes.
    waiting = {thread for thread, latch in _awaited_latches.copy().items() if not latch.is_set()}
    are_asleep = all(map(_is_asleep, threads - waiting)) and _sleeps_of_others() == before
    # A loop that sleeps elsewhere has no alarm, so the clock would pass all its timers.
    return (threads, before) if are_asleep and not _busy_loops else None


def _sleeps_of_others() -> int:
    return resource.getrusage(resource.RUSAGE_SELF).ru_nvcsw - resource.getrusage(resource.RUSAGE_THREAD).ru_nvcsw


def _is_asleep(thread: int) -> bool:
    try:
        with open(f"/proc/self/task/{thread}/stat", "rb", buffering=0) as file:
            return b") S " in file.read(64)
    except OSError:  # the thread has ended
        return False


def _recorded_wait(latch: Latch, timeout: float | None = None) -> None:
    thread = threading.get_native_id()
    try:
        _awaited_latches[thread] = latch
        _wait_for_latch(latch, timeout)
    finally:
        _awaited_latches.pop(thread, None)


class _Selector(selectors.DefaultSelector):
    """Sleeps until `advance` or another thread wakes it."""

    wake: Callable[[], object]

    def select(self, timeout: float | None = None) -> list[tuple[selectors.SelectorKey, int]]:
        if timeout == 0:
            return super().select(0)
        with _sleeping(math.inf if timeout is None else now + timeout, self.wake):
            return super().select()


class _Loop(asyncio.SelectorEventLoop):
    def __init__(self) -> None:
        super().__init__(selector := _Selector())
        selector.wake = lambda: self.call_soon_threadsafe(lambda: None)

    def run_forever(self) -> None:
        _busy_loops.add(thread := threading.get_native_id())
        try:
            super().run_forever()
        finally:
            _busy_loops.discard(thread)

    def time(self) -> float:
        return now


class Network:
    """The requests of one case."""

    def __init__(self) -> None:
        self._responders: list[Callable[[Json], object]] = []
        self._is_closed = False
        self._lock = threading.Lock()

    def send(self, url: str, headers: Headers, body: bytes, responder: Callable[[Json], object]) -> int:
        with self._lock:
            number = len(self._responders)
            self._responders.append(responder)
        timeout, encoded = headers.get("connect-timeout-ms", ""), base64.b64encode(body).decode()
        events.append({"event": "request", "number": number, "url": url, "timeout": timeout, "body": encoded})
        if self._is_closed:
            responder(_FORBIDDEN)
        return number

    def respond(self, number: int, part: Json) -> None:
        with suppress(RuntimeError):  # the request's loop has closed
            self._responders[number](part)

    def close(self) -> None:
        """Fails all present and later requests for good."""
        self._is_closed = True
        for number in range(len(self._responders)):
            self.respond(number, _FORBIDDEN)


network = Network()


def _headers_of(first: Json) -> pyqwest.Headers:
    if "status" not in first:
        raise _connection_error(first)
    return pyqwest.Headers(first.get("headers", {}))


def _connection_error(part: Json) -> Exception:
    """As in pyqwest, only a connection that was never made raises ConnectionError."""
    return ConnectionError("refused") if part["next"] == "refuse" else pyqwest.ReadError("reset")


def _whole_response(part: Json) -> pyqwest.FullResponse:
    headers = _headers_of(part)
    if part["next"] != "end":
        raise _connection_error(part)
    return pyqwest.FullResponse(part["status"], headers, base64.b64decode(part.get("body", "")), pyqwest.Headers())


class _BlockingClient:
    def post(self, url: str, headers: Headers, content: bytes, timeout: float) -> pyqwest.FullResponse:
        parts: queue.SimpleQueue[Json | None] = queue.SimpleQueue()
        number = network.send(url, headers, content, parts.put)
        try:
            return _whole_response(_take(parts, now + timeout))
        finally:
            events.append({"event": "abort", "number": number})


class _AsyncClient:
    async def post(self, url: str, headers: Headers, content: bytes) -> pyqwest.FullResponse:
        async with self._request(url, headers, content) as parts:
            return _whole_response(await parts.get())

    @asynccontextmanager
    async def stream(
        self, method: str, url: str, headers: Headers, content: bytes | AsyncIterator[bytes]
    ) -> AsyncIterator[SimpleNamespace]:
        async def chunks(part: Json) -> AsyncIterator[bytes]:
            yield base64.b64decode(part.get("body", ""))
            while part["next"] == "more":
                part = await parts.get()
                yield base64.b64decode(part.get("body", ""))
            if part["next"] != "end":
                raise _connection_error(part)

        body = content if isinstance(content, bytes) else b"".join([chunk async for chunk in content])
        async with self._request(url, headers, body) as parts:
            first = await parts.get()
            yield SimpleNamespace(
                headers=_headers_of(first), status=first["status"], content=chunks(first), trailers=pyqwest.Headers()
            )

    @asynccontextmanager
    async def _request(self, url: str, headers: Headers, body: bytes) -> AsyncIterator[asyncio.Queue[Json]]:
        loop, parts = asyncio.get_running_loop(), asyncio.Queue[Json]()
        number = network.send(url, headers, body, lambda part: loop.call_soon_threadsafe(parts.put_nowait, part))
        try:
            yield parts
        finally:
            events.append({"event": "abort", "number": number})
