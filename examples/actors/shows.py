"""Version 2 of an actor, which has renamed its field `revenue` to `takings`. Needs `hedgerow dev`."""

from dataclasses import dataclass
from typing import Any

import hedgerow


def migrate(show: dict[str, Any], stored_version: int) -> dict[str, Any]:
    if stored_version < 2:
        show["takings"] = show.pop("revenue")
    return show


@hedgerow.actor("shows/", version=2, migrate=migrate)
@dataclass
class Show:
    takings: int = 0

    @hedgerow.method
    def sell(self, step: hedgerow.Step, cents: int) -> int:
        self.takings += cents
        return self.takings


with hedgerow.attach("http://127.0.0.1:9090", actors=[Show], close_on_signal=True) as node:
    node.wait_closed()
