"""Charges an order once, unless it is canceled within 15 minutes.

Needs a payment service at port 3000.
"""

from dataclasses import dataclass
from urllib.request import Request, urlopen

import hedgerow


@dataclass
class Order:
    status: str = "new"
    cents: int = 0


def place_or_cancel(order: Order, data: bytes, step: hedgerow.Step) -> None:
    if order.status == "new" and data.isdigit():
        order.status, order.cents = "open", int(data)
        step.set_alarm(15 * 60)
    elif order.status == "open" and data == b"cancel":
        order.status = "canceled"
        step.cancel_alarm()
    else:
        raise hedgerow.Rejected(f"order_is_{order.status}")


def charge(order: Order, step: hedgerow.Step) -> None:
    if order.status == "open":
        order.status = "charging"  # stored before the first charge, so no cancellation can follow that
        step.set_alarm(0)
    elif order.status == "charging":
        request = Request("http://127.0.0.1:3000/charges", str(order.cents).encode(), {"Idempotency-Key": step.key})
        urlopen(request, timeout=10).close()
        order.status = "paid"


orders = hedgerow.KeyState(Order, on_message=place_or_cancel, on_alarm=charge)
with hedgerow.attach("http://127.0.0.1:9090", key_states={"orders/": orders}, close_on_signal=True) as node:
    node.wait_closed()
