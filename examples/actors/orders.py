"""Charges an order once, unless a cancellation comes first.

Needs `hedgerow dev`, and a payment service at port 3000.
"""

from dataclasses import dataclass
from http import HTTPStatus
from urllib.error import HTTPError
from urllib.request import Request, urlopen

import hedgerow

PAYMENTS = "http://127.0.0.1:3000"


def post(path: str, body: str, idempotency_key: str) -> str:
    """Raises `Rejected` if the card is declined, and another error if the outcome is unknown."""
    request = Request(PAYMENTS + path, body.encode(), {"Idempotency-Key": idempotency_key})
    try:
        with urlopen(request, timeout=10) as response:
            return str(response.read().decode())
    except HTTPError as error:
        if error.code == HTTPStatus.PAYMENT_REQUIRED:
            raise hedgerow.Rejected("declined") from error
        raise


@hedgerow.actor("orders/")
@dataclass
class Order:
    status: str = "new"
    charge_id: str = ""
    receipt: str = ""

    @hedgerow.method
    def place(self, step: hedgerow.Step, cents: int) -> None:
        if self.status != "new":
            raise hedgerow.Rejected(f"order_is_{self.status}")
        self.status = "charging"
        self.charge_id = step.start(Order.charge, cents)

    @hedgerow.activity(timeout=30)
    @staticmethod
    def charge(activity: hedgerow.Activity, cents: int) -> str:
        return post("/charges", str(cents), idempotency_key=activity.id)

    @charge.done
    def charged(self, step: hedgerow.Step, receipt: str) -> None:
        self.status, self.receipt = "paid", receipt

    @hedgerow.method
    def cancel(self, step: hedgerow.Step) -> None:
        if self.status != "charging":
            raise hedgerow.Rejected(f"order_is_{self.status}")
        step.cancel(self.charge_id)

    @charge.failed
    def not_charged(self, step: hedgerow.Step, failure: hedgerow.ActivityFailure) -> None:
        self.status = "declined" if failure.reason == "rejected" else "canceled"
        if failure.reason == "canceled" and failure.has_begun:  # only the response may have been lost
            step.start(Order.refund, self.charge_id)

    @hedgerow.activity
    @staticmethod
    def refund(activity: hedgerow.Activity, charge_id: str) -> None:
        post("/refunds", charge_id, idempotency_key=activity.id)


if __name__ == "__main__":
    with hedgerow.attach("http://127.0.0.1:9090", actors=[Order], close_on_signal=True) as node:
        node.wait_closed()
