"""Limits each customer's calls over all pods. Needs `hedgerow dev`.

Before a customer's call, run `cluster.actor(RateLimit, customer).call(RateLimit.admit)`.
"""

from dataclasses import dataclass
from datetime import datetime, timedelta

import hedgerow


@hedgerow.actor("limits/", pure=True)
@dataclass
class RateLimit:
    window_end: datetime | None = None
    calls: int = 0

    @hedgerow.method
    def admit(self, step: hedgerow.Step) -> None:
        if self.window_end is None or step.time >= self.window_end:
            self.window_end, self.calls = step.time + timedelta(seconds=60), 0
            step.set_alarm_at(self.window_end)
        if self.calls >= 100:
            raise hedgerow.Rejected("rate_limited", f"try again at {self.window_end:%X} UTC")
        self.calls += 1

    def on_alarm(self, step: hedgerow.Step) -> None:
        step.delete()


with hedgerow.attach("http://127.0.0.1:9090", actors=[RateLimit], close_on_signal=True) as node:
    node.wait_closed()
