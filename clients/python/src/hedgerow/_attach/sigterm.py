"""Lets a program without a handler for SIGTERM detach before it ends."""

import os
import signal
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager, suppress


@contextmanager
def handling_sigterm(action: Callable[[], object]) -> Iterator[None]:
    """Calls `action` at SIGTERM during the block, unless the program has a handler. A forked child ends as usual."""

    def restore() -> None:
        if signal.getsignal(signal.SIGTERM) is handle:
            signal.signal(signal.SIGTERM, signal.SIG_DFL)

    def handle(*_: object) -> None:
        restore()
        if os.getpid() == pid:
            action()
        else:
            signal.raise_signal(signal.SIGTERM)

    pid = os.getpid()
    with ExitStack() as stack:
        if signal.getsignal(signal.SIGTERM) == signal.SIG_DFL:
            with suppress(ValueError):  # only the main thread can set a handler
                signal.signal(signal.SIGTERM, handle)
                stack.callback(restore)
        yield
