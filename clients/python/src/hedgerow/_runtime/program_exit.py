"""Tells the end of the program from the failure of one of its functions."""

import inspect
import signal
import traceback
from itertools import pairwise
from types import FrameType


def ends_program(error: BaseException) -> bool:
    """Whether an exception of a blocking task, job, handler or observer must end the program, instead of failing it.

    A function's own `sys.exit()` only fails it, as it would only end a thread. But with gevent such functions run on
    the main thread, where Ctrl-C and a signal handler's `sys.exit()` can interrupt them.
    """
    if isinstance(error, SystemExit):
        frames = (frame for frame, _ in traceback.walk_tb(error.__traceback__))
        return any(_is_signal_handler(frame, caller) for caller, frame in pairwise(frames))
    return isinstance(error, KeyboardInterrupt)


def is_in_signal_handler() -> bool:
    frames = (frame for frame, _ in traceback.walk_stack(inspect.currentframe()))
    return any(_is_signal_handler(frame, caller) for frame, caller in pairwise(frames))


def _is_signal_handler(frame: FrameType, caller: FrameType) -> bool:
    """A handler is installed, unless it has replaced itself. It also gets the interrupted frame as an argument."""
    installed = (getattr(signal.getsignal(number), "__code__", None) for number in signal.valid_signals())
    names, rest, _, values = inspect.getargvalues(frame)
    further = values.get(rest or "")  # the tuple of `*args`
    arguments = [*map(values.get, names), *(further if isinstance(further, tuple) else ())]
    return any(code is frame.f_code for code in installed) or any(each is caller for each in arguments)
