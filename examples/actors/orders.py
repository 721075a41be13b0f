"""Charges an order once, unless it is canceled within 15 minutes.

Needs `hedgerow dev`, and a payment service at port 3000.
"""

from dataclasses import dataclass
from urllib.request import Request, urlopen

import hedgerow

CHARGES = "http://127.0.0.1:3000/charges"


@hedgerow.actor("orders/")
@dataclass
class Order:
    status: str = "new"
    cents: int = 0

    @hedgerow.method
    def place(self, step: hedgerow.Step, cents: int) -> None:
        if self.status != "new":
            raise hedgerow.Rejected(f"order_is_{self.status}")
        self.status, self.cents = "open", cents
        step.set_alarm(15 * 60)

    @hedgerow.method
    def cancel(self, step: hedgerow.Step) -> None:
        if self.status != "open":
            raise hedgerow.Rejected(f"order_is_{self.status}")
        self.status = "canceled"
        step.cancel_alarm()

    def on_alarm(self, step: hedgerow.Step) -> None:
        if self.status == "open":
            self.status = "charging"  # stored before the first charge, so no cancellation can follow that
            step.set_alarm(0)
        elif self.status == "charging":
            urlopen(Request(CHARGES, b"%d" % self.cents, {"Idempotency-Key": step.key}), timeout=10).close()
            self.status = "paid"


with hedgerow.attach("http://127.0.0.1:9090", actors=[Order], close_on_signal=True) as node:
    node.wait_closed()
