"""An auction as a durable actor. auctioneer.py runs it, and bidder.py calls it."""

from dataclasses import dataclass
from datetime import datetime, timedelta
from typing import Literal

import hedgerow


@hedgerow.actor("auctions/")
@dataclass
class Auction:
    status: Literal["new", "open", "closed"] = "new"
    price: int = 0
    bidder: str = ""
    deadline: datetime | None = None

    @hedgerow.method
    def open(self, step: hedgerow.Step, seconds: int) -> None:
        if self.status != "new":
            raise hedgerow.Rejected("already_open")
        self.status = "open"
        self.deadline = step.time + timedelta(seconds=seconds)
        step.set_alarm_at(self.deadline)

    @hedgerow.method
    def bid(self, step: hedgerow.Step, bidder: str, amount: int) -> int:
        if self.status != "open" or self.deadline is None or step.time >= self.deadline:
            raise hedgerow.Rejected("closed")
        if amount <= self.price:
            raise hedgerow.Rejected("too_low", f"bid more than {self.price}")
        self.price, self.bidder = amount, bidder
        return self.price

    def on_alarm(self, step: hedgerow.Step) -> None:
        self.status = "closed"
