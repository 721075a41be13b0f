"""Version 2 of an actor: its field `revenue` is now `takings`, and `sell` has a new parameter. Needs `hedgerow dev`."""

from dataclasses import dataclass
from typing import Any

import hedgerow


def migrate(show: dict[str, Any], stored_version: int) -> dict[str, Any]:
    if stored_version < 2 and "revenue" in show:  # a state may be older than the field
        show["takings"] = show.pop("revenue")
    return show


@hedgerow.actor("shows/", version=2, migrate=migrate)
@dataclass
class Show:
    takings: int = 0

    @hedgerow.method
    def sell(self, step: hedgerow.Step, cents: int, seats: int = 1) -> int:
        self.takings += cents * seats
        return self.takings


with hedgerow.attach("http://127.0.0.1:9090", actors=[Show], close_on_signal=True) as node:
    node.wait_closed()
