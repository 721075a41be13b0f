"""A latch whose waiter a signal handler interrupts."""

import threading
from typing import Any

from hedgerow._runtime.threads import Latch


def test_a_waiter_is_interrupted_while_it_registers_and_another_thread_can_set_the_latch() -> None:
    class Interrupted(list[Any]):
        def append(self, waker: Any) -> None:
            super().append(waker)
            setter.start()
            setter.join(30)  # as a signal handler that closes the client waits for the loop
            assert not setter.is_alive()

    latch = Latch()
    setter = threading.Thread(target=latch.set)
    latch._wakers, latch._gates = Interrupted(), Interrupted()
    latch.wait()
    assert setter.ident is not None
