"""Each order has an actor, which decides between its payment and its expiry."""

from dataclasses import dataclass
from datetime import timedelta

import hedgerow

from .live import announce
from .models import Order


@hedgerow.actor("holds/")
@dataclass
class Hold:
    status: str = "held"

    @hedgerow.method
    def start(self, step: hedgerow.Step) -> None:
        step.set_alarm(timedelta(minutes=10), Hold.expire)

    @hedgerow.method
    def pay(self, step: hedgerow.Step) -> None:
        if self.status == "expired":
            raise hedgerow.Rejected("expired")
        self.status = "paid"
        step.set_alarm(0, Hold.save)

    @hedgerow.alarm
    def expire(self, step: hedgerow.Step) -> None:
        if self.status == "held":
            self.status = "expired"
            step.set_alarm(0, Hold.save)

    @hedgerow.alarm
    def save(self, step: hedgerow.Step) -> None:  # retried until it succeeds
        order = Order.objects.get(pk=step.key.removeprefix("holds/"))
        order.status = self.status
        order.save(update_fields=["status"])
        announce(order.show)
