"""The way back from shows.py: the code of version 1, as version 3. Needs `hedgerow dev`."""

from dataclasses import dataclass
from typing import Any

import hedgerow


def undo(show: dict[str, Any], stored_version: int) -> dict[str, Any]:
    if stored_version == 2 and "takings" in show:
        show["revenue"] = show.pop("takings")
    return show


@hedgerow.actor("shows/", version=3, migrate=undo)
@dataclass
class Show:
    revenue: int = 0

    @hedgerow.method
    def sell(self, step: hedgerow.Step, cents: int) -> int:
        self.revenue += cents
        return self.revenue


with hedgerow.attach("http://127.0.0.1:9090", actors=[Show], close_on_signal=True) as node:
    node.wait_closed()
