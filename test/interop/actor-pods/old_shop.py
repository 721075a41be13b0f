"""Version 1 of the shop, for the last release's client. migration.test.ts describes the shop."""

import json
import sys
from dataclasses import dataclass

import hedgerow


@dataclass
class Shop:
    revenue: int = 0
    serial: int = 0
    audits: int = 0


def sell(shop: Shop, data: bytes, step: hedgerow.Step) -> str:
    serial, amount = json.loads(data)["args"]
    if shop.serial == 0:
        step.set_alarm(2)
    if serial > shop.serial:
        shop.serial, shop.revenue = serial, shop.revenue + amount
    return str(shop.revenue)


def audit(shop: Shop, step: hedgerow.Step) -> None:
    shop.audits += 1
    step.set_alarm(2)


shops = hedgerow.KeyState(Shop, on_message=sell, on_alarm=audit)
with hedgerow.attach(sys.argv[1], key_states={"shops/": shops}, close_on_signal=True) as node:
    print("attached", flush=True)
    node.wait_closed()
