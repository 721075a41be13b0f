"""An auction that checks no time, so only its alarm keeps late bids out."""

import sys
from dataclasses import dataclass
from datetime import datetime

import hedgerow


@hedgerow.actor("auctions/")
@dataclass
class Auction:
    closed: bool = False
    price: int = 0

    @hedgerow.method
    def open(self, step: hedgerow.Step, deadline: datetime) -> None:
        step.set_alarm_at(deadline)

    @hedgerow.method
    def bid(self, step: hedgerow.Step, amount: int) -> None:
        if self.closed:
            raise hedgerow.Rejected("closed")
        self.price = amount

    def on_alarm(self, step: hedgerow.Step) -> None:
        self.closed = True


with hedgerow.attach(sys.argv[1], actors=[Auction], close_on_signal=True) as node:
    print("attached", flush=True)
    node.wait_closed()
