"""Compares the CPU time of a method's step with that of a handler that decodes the same JSON by hand. Needs no node.

Run it as `bun scripts/python.ts python tests/actor_speed.py`.
"""

import json
import statistics
import threading
import time
from dataclasses import dataclass, field
from datetime import UTC, datetime
from typing import Any

import hedgerow
from hedgerow._actors.declaration import declaration_of
from hedgerow._states.step_runner import StepRequest, StepRunner

MESSAGE = b'{"method":"bid","args":["ann",12]}'


@hedgerow.actor("auctions/")
@dataclass
class Auction:
    price: int = 0
    bids: dict[str, int] = field(default_factory=dict)

    @hedgerow.method
    def bid(self, step: hedgerow.Step, bidder: str, amount: int) -> int:
        self.price = self.bids[bidder] = amount
        return self.price


def by_hand(auction: Auction, data: bytes, step: hedgerow.Step) -> str:
    call = json.loads(data)
    if call["method"] != "bid":
        raise hedgerow.Rejected("unknown_method")
    return json.dumps(auction.bid(step, *call["args"]))


def microseconds_of(handlers: hedgerow.KeyState[Any, Any], state: str) -> float:
    run = StepRunner(handlers).run
    request = StepRequest("auctions/7", state, MESSAGE, 1, None, threading.Event(), object, datetime.now(UTC))
    start = time.process_time()
    for _ in range(1000):
        run(request)
    return (time.process_time() - start) * 1000


if __name__ == "__main__":
    both = declaration_of(Auction).key_state, hedgerow.KeyState(Auction, on_message=by_hand)
    for bids in 0, 100:
        state = json.dumps({"price": 1, "bids": {f"bidder-{number}": number for number in range(bids)}})
        rounds = [[microseconds_of(handlers, state) for handlers in both] for _ in range(41)]
        typed, manual = map(statistics.median, zip(*rounds, strict=True))
        ratio = statistics.median(first / second for first, second in rounds)
        print(f"{len(state)} bytes: method {typed:.1f} µs, by hand {manual:.1f} µs, ratio {ratio:.2f}")
