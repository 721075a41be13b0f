"""Runs the auctions of auction.py, in any number of processes. Needs `hedgerow dev`."""

from auction import Auction

import hedgerow

with hedgerow.attach("http://127.0.0.1:9090", actors=[Auction], close_on_signal=True) as node:
    node.wait_closed()
