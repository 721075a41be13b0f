"""Runs a coroutine in a context of its own, without a task of its own."""

import types
from collections.abc import Callable, Coroutine, Generator
from contextvars import Context
from typing import Any, cast


@types.coroutine
def in_context[Result](context: Context, coroutine: Coroutine[Any, Any, Result]) -> Generator[Any, Any, Result]:
    """Awaits the coroutine in the calling task, which `ProgramWork` may know. Each of its parts runs in `context`."""
    resume: Callable[[Any], object] = coroutine.send
    value: object = None
    while True:
        try:
            awaited = context.run(resume, value)
        except StopIteration as end:
            return cast(Result, end.value)
        try:
            resume, value = coroutine.send, (yield awaited)
        except BaseException as error:
            resume, value = coroutine.throw, error
