"""Version 2 of the shop, which migration.test.ts describes."""

import sys
from dataclasses import dataclass
from typing import Any

import hedgerow


def migrate(shop: dict[str, Any], version: int) -> dict[str, Any]:
    shop["takings"] = shop.pop("revenue")
    return shop


@hedgerow.actor("shops/", version=2, migrate=migrate)
@dataclass
class Shop:
    takings: int = 0
    serial: int = 0
    audits: int = 0

    @hedgerow.method
    def sell(self, step: hedgerow.Step, serial: int, amount: int) -> int:
        if serial > self.serial:
            self.serial, self.takings = serial, self.takings + amount
        return self.takings

    def on_alarm(self, step: hedgerow.Step) -> None:
        self.audits += 1
        step.set_alarm(2)


with hedgerow.attach(sys.argv[1], actors=[Shop], close_on_signal=True) as node:
    print("attached", flush=True)
    node.wait_closed()
