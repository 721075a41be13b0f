"""Charges an order once, unless it is canceled within 15 minutes.

Needs `hedgerow dev`, and a payment service at port 3000.
"""

from dataclasses import dataclass
from http import HTTPStatus
from urllib.error import HTTPError
from urllib.request import Request, urlopen

import hedgerow

CHARGES = "http://127.0.0.1:3000/charges"


def charge(cents: int, idempotency_key: str) -> bool:
    """Returns False if the card is declined, and raises if the outcome is unknown."""
    try:
        urlopen(Request(CHARGES, b"%d" % cents, {"Idempotency-Key": idempotency_key}), timeout=10).close()
    except HTTPError as error:
        if error.code == HTTPStatus.PAYMENT_REQUIRED:
            return False
        raise
    return True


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
            self.status = "paid" if charge(self.cents, idempotency_key=step.key) else "declined"


with hedgerow.attach("http://127.0.0.1:9090", actors=[Order], close_on_signal=True) as node:
    node.wait_closed()
