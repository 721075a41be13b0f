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
        step.start(Hold.save, self.status)

    @hedgerow.alarm
    def expire(self, step: hedgerow.Step) -> None:
        if self.status == "held":
            self.status = "expired"
            step.start(Hold.save, self.status)

    @hedgerow.activity
    @staticmethod
    def save(activity: hedgerow.Activity, status: str) -> None:  # retried until it succeeds
        order = Order.objects.get(pk=activity.key.removeprefix("holds/"))
        order.status = status
        order.save(update_fields=["status"])
        announce(order.show)
