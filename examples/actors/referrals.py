"""A new customer gives its referrer one free month, even if the activity runs twice. Needs `hedgerow dev`."""

from dataclasses import dataclass
from datetime import timedelta

import hedgerow

DAY = timedelta(days=1)


@hedgerow.actor("customers/")
@dataclass
class Customer:
    status: str = "new"
    referrer: str = ""
    free_months: int = 0

    @hedgerow.method
    def join(self, step: hedgerow.Step, referrer: str = "") -> None:
        if self.status != "new":
            raise hedgerow.Rejected("already_joined")
        if referrer and step.node.actor(Customer, referrer).find_state() is None:
            raise hedgerow.Rejected("unknown_referrer")
        self.status, self.referrer = "active", referrer
        if referrer:
            step.start(Customer.reward, referrer)

    @hedgerow.method
    def set_suspended(self, step: hedgerow.Step, is_suspended: bool) -> None:
        if self.status == "new":
            raise hedgerow.Rejected("not_joined")
        self.status = "suspended" if is_suspended else "active"

    @hedgerow.method
    def add_free_month(self, step: hedgerow.Step) -> None:
        if self.status != "active":
            raise hedgerow.Rejected(self.status)
        self.free_months += 1

    @hedgerow.activity(attempts=150)  # about a day
    @staticmethod
    def reward(activity: hedgerow.Activity, referrer_id: str) -> None:
        referrer = activity.node.actor(Customer, referrer_id)
        try:
            referrer.with_id(activity.id, ttl=30 * DAY).call(Customer.add_free_month)
        except hedgerow.RejectedError as error:  # each retry with this id would get it again
            raise hedgerow.Rejected(error.rejection.code) from error

    @reward.failed
    def not_rewarded(self, step: hedgerow.Step, failure: hedgerow.ActivityFailure) -> None:
        if failure.code == "suspended":
            step.set_alarm(7 * DAY)

    def on_alarm(self, step: hedgerow.Step) -> None:
        step.start(Customer.reward, self.referrer)  # with a new id


with hedgerow.attach("http://127.0.0.1:9090", actors=[Customer], close_on_signal=True) as node:
    node.wait_closed()
