"""The token of a client's requests."""

import asyncio
import contextvars
import re
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress

from .._arguments import check_type
from .._errors import HedgerowError, message_of
from .._runtime import helper_threads
from .._runtime.loop_thread import is_on_loop_thread
from .._runtime.timers import time_limit

Token = str | Callable[[], str | None] | None

_MAX_OPEN_CALLS = 10_000
"""Maximum calls of token functions that run or wait for a thread."""

_threads = helper_threads.HelperThreads("hedgerow-token", limit=32)
_running = contextvars.ContextVar[Sequence[object]]("hedgerow_token_functions", default=())
"""The token functions that wait for the running code."""


class TokenSource:
    def __init__(self, token: Token) -> None:
        self._function = token if callable(token) else None
        self._fixed_headers = {} if callable(token) else _headers_of(token)

    @property
    def needs_thread(self) -> bool:
        """Whether the caller must use `read_on_thread`. The loop of a `LoopThread` runs no code of the program."""
        return self._function is not None and is_on_loop_thread()

    def read(self) -> Mapping[str, str]:
        """Returns the headers with the current token."""
        if self._function is None:
            return self._fixed_headers
        if self._function in _running.get():
            problem = "a token function has called its own client, which needs the token"
            raise RuntimeError(f"{problem}: fetch the token on another thread, or with another client")
        restore = _running.set(running := [*_running.get(), self._function])
        try:
            return _headers_of(self._function())
        except Exception as error:  # renewals and background work retry only after a HedgerowError
            raise _failed_error(error) from error
        finally:
            running.clear()  # a task that the function has started keeps the list
            _running.reset(restore)

    async def read_on_thread(self, timeout: float) -> Mapping[str, str]:
        """Calls the function in the caller's context. A slow call delays only its own attempt."""
        loop, context = asyncio.get_running_loop(), contextvars.copy_context()
        outcome: asyncio.Future[Mapping[str, str] | HedgerowError] = loop.create_future()

        def settle(result: Mapping[str, str] | HedgerowError) -> None:
            if not outcome.done():
                outcome.set_result(result)

        def work() -> None:
            if not outcome.done():
                result = context.run(self._read_or_fail)
                with suppress(RuntimeError):  # the client has closed
                    loop.call_soon_threadsafe(settle, result)

        if _threads.open >= _MAX_OPEN_CALLS:
            raise _slow_error()
        _threads.submit(work)
        try:
            async with time_limit(timeout):
                result = await outcome
        except TimeoutError:
            raise _slow_error() from None
        if isinstance(result, HedgerowError):
            raise result
        return result

    def _read_or_fail(self) -> Mapping[str, str] | HedgerowError:
        try:
            with helper_threads.program_context():
                return self.read()
        except BaseException as error:
            return error if isinstance(error, HedgerowError) else _failed_error(error)


def _failed_error(error: BaseException) -> HedgerowError:
    return HedgerowError("unauthenticated", f"the token function failed: {message_of(error)}")


def _slow_error() -> HedgerowError:
    return HedgerowError("unavailable", "the token function has not returned in time: let it return a stored token")


def _headers_of(token: str | None) -> dict[str, str]:
    if token is None:
        return {}
    check_type(str, token=token)
    if not re.fullmatch(r"[!-~]+", token.strip()):
        raise ValueError("token is empty, or has spaces or non-ASCII characters: pass only the text after rw or ro")
    return {"authorization": f"Bearer {token.strip()}"}
