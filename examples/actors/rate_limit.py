"""Limits each customer's calls over all pods. Before a call, send an empty message to `limits/CUSTOMER`."""

import time
from dataclasses import dataclass

import hedgerow


@dataclass
class Window:
    end: float = 0.0
    calls: int = 0


def admit(window: Window, data: bytes, step: hedgerow.Step) -> None:
    now = time.time()
    if now >= window.end:  # the alarm only cleans up, so a late one blocks no call
        window.end, window.calls = now + 60, 0
        step.set_alarm(60)
    if window.calls >= 100:
        raise hedgerow.Rejected("rate_limited", f"try again in {window.end - now:.0f} s")
    window.calls += 1


limits = hedgerow.KeyState(Window, on_message=admit, on_alarm=lambda window, step: step.delete())
with hedgerow.attach("http://127.0.0.1:9090", key_states={"limits/": limits}, close_on_signal=True) as node:
    node.wait_closed()
